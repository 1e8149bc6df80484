"""Closes a client without taking a lock from a running block.

Closing cancels the waiting calls, and releases the locks that are in no block. Each block is asked
to stop, but keeps its lock and those that it has acquired. The session disconnects after the last
block has ended.
"""
from __future__ import annotations

import math
import threading
import time
from functools import partial
from typing import TYPE_CHECKING

from . import _greenlets
from ._blocks import Block, surrounding_blocks
from ._claim import Claim, active_claims
from ._loaded import running_loop
from ._log import await_log_for_close, warn
from ._notification import Notification
from ._session import RelayedCall, Session
from ._threads import hidden_threads_must_end, others_need_this_thread, start_hidden_thread

if TYPE_CHECKING:
    import asyncio

_POLL_SECONDS = 0.005
_SECONDS_BEFORE_WARNING = 2
_PATIENCE_AT_EXIT_SECONDS = 1
_PATIENCE_FOR_RELEASES_SECONDS = 1


def close(session: Session, timeout: float) -> None:
    session.closed = True
    if session.is_inherited:
        return  # The locks are the parent's.
    _close(session, _blocks_around_caller(awaiting_loop=None), _patience(), timeout)


async def close_async(session: Session, timeout: float) -> None:
    """Closes the session on another thread, which goes on if the task is cancelled."""
    session.closed = True
    if session.is_inherited:
        return
    own_blocks = _blocks_around_caller(awaiting_loop=running_loop())
    done = Notification()

    def close_and_notify() -> None:
        try:
            _close(session, own_blocks, patience=math.inf, timeout=timeout)
        finally:
            done.set()

    if not start_hidden_thread(close_and_notify):
        _close(session, own_blocks, patience=0, timeout=timeout)
        return
    await done.wait_async()


def _close(session: Session, own_blocks: set[Block], patience: float, timeout: float) -> None:
    """Waits for the running blocks, except the caller's own.

    Both times limit that wait: `patience` is what the thread allows, and `timeout` the program.
    """
    for block in own_blocks:
        block.has_called_close = True
    try:
        releases = _end_claims(session)
        running = _await_blocks(session, bool(own_blocks), seconds=min(patience, timeout))
        if running and timeout < math.inf:
            warn(
                f"close() has timed out. The blocks that hold the locks {_names_of(running)} still "
                "run, and keep them until they end"
            )
    except BaseException:  # Closing must finish even after Ctrl-C.
        start_hidden_thread(partial(_disconnect_after_blocks, session))
        raise
    if _claims_in_blocks(session):
        start_hidden_thread(partial(_disconnect_after_blocks, session))
    else:
        releases += _end_claims(session)  # The blocks may have left locks behind.
        session.disconnect()
    for release in releases:  # The caller expects these locks to be free.
        if not release.done.wait(min(patience, _PATIENCE_FOR_RELEASES_SECONDS)):
            break
    await_log_for_close()


def _patience() -> float:
    """Returns for how many seconds the current thread may wait for running blocks."""
    if others_need_this_thread():
        return 0
    if _is_exit_handler():  # Only daemon threads still run, and Python does not wait for those.
        return _PATIENCE_AT_EXIT_SECONDS
    return math.inf


def _is_exit_handler() -> bool:
    """Python marks the main thread as ended before it runs the exit handlers on it."""
    thread = threading.current_thread()
    return thread is threading.main_thread() and not thread.is_alive()


def _claims_of(session: Session) -> list[Claim]:
    return [claim for claim in active_claims.copy().values() if claim.session is session]


def _claims_in_blocks(session: Session) -> list[Claim]:
    """Returns the claims that running blocks hold. A lost lock is no longer among them."""
    return [claim for claim in _claims_of(session) if claim.block and claim.granted_at is not None]


def _blocks_around_caller(awaiting_loop: asyncio.AbstractEventLoop | None) -> set[Block]:
    """Returns the blocks of any client that cannot end while the caller waits.

    Those are the blocks that it is in, and all others of its thread. But if the caller awaits, the
    other tasks of its event loop go on.
    """
    surrounding = surrounding_blocks()
    blocks = set()
    for claim in active_claims.copy().values():
        block = claim.block
        if block is None or claim.granted_at is None:
            continue
        goes_on = awaiting_loop is not None and claim.caller.loop is awaiting_loop
        if block in surrounding or (claim.caller.needs_this_thread and not goes_on):
            blocks.add(block)
    return blocks


def _end_claims(session: Session) -> list[RelayedCall]:
    """Cancels waits, tells blocks to stop, and starts the other locks' releases. Returns those."""
    session.deliver_events()  # A lock that is lost already keeps its real reason.
    granted = []
    for claim in _claims_of(session):
        if claim.granted_at is None:
            session.cancel(claim.number)
        else:
            granted.append(claim)
    running_blocks = {claim.block for claim in granted if claim.block}
    releases = []
    for claim in granted:
        if claim.block or running_blocks.intersection(claim.outer_blocks):
            claim.ask_block_to_stop()
        elif not claim.is_released:
            releases.append(claim.take_away())
    return releases


def _await_blocks(session: Session, is_in_block: bool, seconds: float) -> list[Claim]:
    """Waits for the blocks that can end meanwhile. Returns the claims of those that have not."""
    claims = _claims_in_blocks(session)
    has_warned = False
    started_at = time.monotonic()
    waited = 0.0
    while True:
        claims = [claim for claim in claims if _is_worth_waiting_for(claim, is_in_block)]
        if not claims or waited >= seconds or hidden_threads_must_end():
            return claims
        if waited >= _SECONDS_BEFORE_WARNING and not has_warned:
            warn(
                f"close() waits for the blocks that hold the locks {_names_of(claims)}: to end "
                "sooner, they should call check() or wait_lost()"
            )
            has_warned = True
        _greenlets.sleep(_POLL_SECONDS)
        # A sleep may take much longer, but a test may have frozen the clock.
        waited = max(waited + _POLL_SECONDS, time.monotonic() - started_at)


def _names_of(claims: list[Claim]) -> list[str]:
    return sorted({name for claim in claims for name in claim.names})


def _is_worth_waiting_for(claim: Claim, waiter_is_in_block: bool) -> bool:
    """Whether the claim's block still has its lock, and can end while close() waits."""
    block = claim.block
    if block is None or not claim.is_active:
        return False
    if waiter_is_in_block and block.has_called_close:
        return False  # It is the waiter's own block, or one that may be waiting for that.
    # If the thread or task that entered the block has ended, only a generator or an ExitStack keeps
    # the block open. The code that calls close() may own that object, so waiting could hang.
    return not claim.caller.has_ended


def _disconnect_after_blocks(session: Session) -> None:
    """Finishes a close() that has returned, or was interrupted, while blocks still run."""
    _end_claims(session)
    for claim in _claims_in_blocks(session):
        while claim.is_active:
            if hidden_threads_must_end():
                return  # The exit of the interpreter disconnects.
            _greenlets.sleep(_POLL_SECONDS)
    _end_claims(session)  # The blocks may have left locks behind.
    session.disconnect()
