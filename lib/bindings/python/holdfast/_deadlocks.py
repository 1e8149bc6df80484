"""Detects a caller that waits for a lock that it holds itself.

That is not always a deadlock: a lock from acquire() may have been passed to another thread, which
releases it. So the caller gets DeadlockError at once only if nothing else can end its lock.
Otherwise it gets a warning, and waits.
"""
from __future__ import annotations

import math
import signal
import time
from typing import Any

from . import _greenlets
from ._claim import Claim, held_claims
from ._errors import DeadlockError, Error, HeldError
from ._loaded import running_loop
from ._loop_calls import is_loop_queue_callback
from ._native import DEFAULT, OVERLAP, WAIT_OF_ATOMIZE, Options
from ._threads import program_has_other_threads
from ._tokens import is_of_exclusive_lock


def check_before_wait(wanted: Claim, is_async: bool) -> None:
    """Raises DeadlockError if the wait cannot succeed. Logs a warning if it may not."""
    for name in wanted.names:
        if (wanted.caller, name) in held_claims:
            _check_name(wanted, name, is_async)


def check_after_refusal(wanted: Claim, refusal: Error) -> None:
    """Raises DeadlockError if the wait has failed because of the caller's own lock."""
    if type(refusal) is not HeldError or wanted.options.max_holders != DEFAULT:
        return
    for name in wanted.names:
        if _excludes(_own_claims(wanted, name), wanted):
            raise DeadlockError(_describe(name)) from refusal


def _check_name(wanted: Claim, name: str, is_async: bool) -> None:
    """Checks one of the wanted names against the caller's own locks."""
    own = _own_claims(wanted, name)
    if not _excludes(own, wanted):
        return
    # Only the locks that are sure to last for the whole wait make the deadlock certain.
    nobody_can_release = not _other_code_may_run(is_async)
    lasting = [
        claim
        for claim in own
        if claim.is_in_with_statement or (nobody_can_release and _outlasts(claim, wanted))
    ]
    if _excludes(lasting, wanted):
        raise DeadlockError(_describe(name))
    wanted.session.warn_once(
        f"possible deadlock, unless another one releases it: {_describe(name)}"
    )


def _describe(name: str) -> str:
    return (
        f"this thread or task has acquired the lock {name!r} before, and locks are not re-entrant"
    )


def _own_claims(wanted: Claim, name: str) -> list[Claim]:
    """Returns the locks on this name that the same caller holds with the same client."""
    return [
        claim
        for claim in held_claims.get((wanted.caller, name), ())
        if claim.session is wanted.session
        and claim.remaining_seconds() > 0
        and _may_be_in_the_way(claim, wanted)
    ]


def _may_be_in_the_way(held: Claim, wanted: Claim) -> bool:
    if wanted.is_attached:
        return held.token == wanted.token  # It waits only for the worker that has the same token.
    if held.token and not is_of_exclusive_lock(held.token):
        return _capacity(wanted.options) == 1  # The number of its permits is unknown.
    return bool(held.options.overlap != OVERLAP["allow"])


def _excludes(holders: list[Claim], wanted: Claim) -> bool:
    """Whether `wanted` must wait as long as all of `holders` hold the name."""
    if not holders or wanted.options.skips_overlap:
        return False
    capacity = _capacity(wanted.options)
    is_other_kind_of_lock = _capacity(holders[0].options) != capacity
    return is_other_kind_of_lock or len(holders) >= capacity


def _capacity(options: Options) -> float:
    """Returns how many callers may hold such a lock at once."""
    if options.shared == 1:
        return math.inf
    return 1 if options.max_holders == DEFAULT else int(options.max_holders)


def _outlasts(held: Claim, wanted: Claim) -> bool:
    """Whether the lock lasts for the whole wait, unless it is released. Some are left to expire."""
    if held.options.auto_extend == 0:
        seconds_left = held.remaining_seconds()
    elif held.options.max_hold_ms > 0 and held.granted_at is not None:
        seconds_left = held.granted_at + held.options.max_hold_ms / 1000 - time.monotonic()
    else:
        return True
    if wanted.options.wait_ms in (DEFAULT, WAIT_OF_ATOMIZE):
        return False  # The configuration may set any wait.
    return bool(wanted.options.wait_ms / 1000 < seconds_left)


def _other_code_may_run(is_async: bool) -> bool:
    """Whether any of the program's code can run during the wait, and so might release a lock."""
    if (
        _greenlets.share_this_thread()
        or program_has_other_threads()
        or _a_signal_handler_releases()
    ):
        return True
    # A blocking wait also blocks the event loop of its thread.
    return is_async and _loop_has_other_work(running_loop())


def _a_signal_handler_releases() -> bool:
    """Most services have handlers, which only stop them. One counts if it calls `release`."""
    for number in signal.valid_signals():
        code = getattr(signal.getsignal(number), "__code__", None)
        if code and "release" in code.co_names:
            return True
    return False


def _loop_has_other_work(loop: Any) -> bool:
    """Whether the loop has other tasks, callbacks, timers or descriptors to serve.

    Only private attributes tell that. A loop that lacks them, such as uvloop, may have any work.
    """
    import asyncio

    if len(asyncio.all_tasks(loop)) > 1:
        return True
    try:
        handles = [*loop._ready, *loop._scheduled]
        for registration in loop._selector.get_map().values():
            if registration.fileobj != loop._ssock.fileno():  # That socket only wakes the loop.
                handles += registration.data
        callbacks = [handle._callback for handle in handles if handle and not handle.cancelled()]
    except AttributeError:
        return True
    return any(map(_may_run_programs_code, callbacks))


def _may_run_programs_code(callback: object) -> bool:
    only_cancels_task = getattr(callback, "__module__", None) == "asyncio.timeouts"
    return not only_cancels_task and not is_loop_queue_callback(callback)
