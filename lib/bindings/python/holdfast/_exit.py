"""Releases the locks when the process exits, as late as possible.

The program's exit handlers and finalizers may still need their locks, and daemon threads work
until the process is gone. So the order is:

1. All exit handlers run.
2. The holders are notified, and daemon threads that watch a lock get a moment to end.
3. Python flushes open files and runs finalizers.
4. The locks are released, except those of daemon threads, which are left to expire. A lock with
   `keep_for` stays until its kept time, and one with `detach_on_failure` is detached.

If a log handler hangs, steps 2 and 4 come first, because step 1 would never end.
The end of a subinterpreter takes the same steps, and ends the package's threads before step 3.
"""
from __future__ import annotations

import atexit
import sys
import threading
import time
from collections.abc import Callable
from contextlib import suppress
from functools import partial

from ._claim import Claim, active_claims, background_releases
from ._finalizers import await_dropped_clients
from ._interpreter import is_subinterpreter
from ._log import finish_log
from ._native_session import NativeSession, all_sessions
from ._threads import end_hidden_threads

_PATIENCE_FOR_RELEASE_SECONDS = 5
_PATIENCE_FOR_WATCHERS_SECONDS = 1


class _CallsWhenFreed(list[Callable[[], object]]):
    """Functions that are called when the list is freed. By then, module globals may be gone."""

    def __del__(self) -> None:
        for function in self:
            function()


def register() -> None:
    # Handlers that were registered earlier run later, but atexit frees its arguments after all.
    atexit.register(_on_exit, _CallsWhenFreed())


def _on_exit(after_all_handlers: _CallsWhenFreed) -> None:
    # If Python code has run the handlers, as multiprocessing does, os._exit may follow.
    interpreter_ends = sys._getframe().f_back is None
    if not finish_log():
        _end_locks(interpreter_ends=False)  # The exit handler of `logging` is about to hang too.
    after_all_handlers.append(partial(_end_locks, interpreter_ends))


def _end_locks(interpreter_ends: bool) -> None:
    for claim in active_claims.copy().values():
        claim.lock_watch = None  # Python is about to drop all objects, which forgets no lock.
    sessions = set(all_sessions)
    for session in sessions:
        session.deliver_events()
        session.closed = True  # From now on, daemon threads get no more locks.
        session.never_free()
    await_dropped_clients()
    _await_background_releases()

    daemons = {thread for thread in threading.enumerate() if thread.daemon}
    daemons.discard(threading.current_thread())
    ending: list[Claim] = []
    releases = _CallsWhenFreed()
    for session in sessions:
        claims = [claim for claim in active_claims.copy().values() if claim.session is session]
        if not session.is_inherited:
            ending += [claim for claim in claims if claim.caller.thread not in daemons]
            releases += _deferred_releases(session, claims, daemons)
    if interpreter_ends:
        # Python clears `sys` last. Otherwise `releases` is freed at the end of this function.
        vars(sys)["_holdfast_releases"] = releases
    _tell_holders(ending, daemons)
    finish_log()
    if interpreter_ends and is_subinterpreter():
        end_hidden_threads()


def _await_background_releases() -> None:
    for claim, call in background_releases.copy().values():
        if not claim.session.is_inherited:
            call.done.wait(_PATIENCE_FOR_RELEASE_SECONDS, poll=claim.session.deliver_events)


def _deferred_releases(
    session: NativeSession, claims: list[Claim], daemons: set[threading.Thread]
) -> list[Callable[[], object]]:
    """Returns the calls that release all of the session's locks that no daemon thread uses."""
    ending = [claim for claim in claims if claim.caller.thread not in daemons]
    if len(ending) == len(claims):
        return [session.deferred_disconnect()]
    return [
        session.deferred_finish(claim.number, claim.outcome_of_interruption(b"SystemExit"))
        for claim in ending
    ]


def _tell_holders(claims: list[Claim], daemons: set[threading.Thread]) -> None:
    """Makes wait_lost return, and gives the daemon threads that have called it time to end."""
    watcher_ids = {ident for claim in claims for ident in claim.ended.wakers.copy().values()}
    watchers = [thread for thread in daemons if thread.ident in watcher_ids]
    for claim in claims:
        claim.ended.set(claim.loss_error("the program exits"))
    deadline = time.monotonic() + _PATIENCE_FOR_WATCHERS_SECONDS
    for thread in watchers:
        with suppress(AssertionError, RuntimeError):  # Python has not started that thread.
            thread.join(max(deadline - time.monotonic(), 0))
