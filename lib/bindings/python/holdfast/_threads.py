"""The package's own threads, which must not disturb the program.

A program may join all of threading.enumerate(), so these threads are started without `threading`.
A program may also fork, and its child would inherit any mutex that one of these threads holds.
Both matter most while such a thread runs the user's code: a listener, a log handler or a password
function.
"""
from __future__ import annotations

import _thread
import gc
import os
import sys
import threading
import weakref
from collections.abc import Callable, Iterator
from contextlib import contextmanager

from . import _greenlets
from ._interpreter import allows_daemon_threads

_FORK_PATIENCE_SECONDS = 10
_POLL_SECONDS = 0.005

# These sets have a process ID and a thread ID for each thread, because uWSGI forks without running
# the hooks that could clear them. For the same reason, no mutex guards them.
_hidden: set[tuple[int, int]] = set()
_in_user_code: set[tuple[int, int]] = set()
_forking: set[tuple[int, int]] = set()


class _Lifetime:
    """The argument of a hidden thread, which Python frees after the thread's last line of code."""


_lifetimes: set[weakref.ref[_Lifetime]] = set()
_must_end = False


def real_monotonic() -> float:
    """freezegun replaces time.monotonic in all modules but a few, such as `threading`."""
    monotonic: Callable[[], float] = vars(threading)["_time"]
    return monotonic()


def _this_thread() -> tuple[int, int]:
    return os.getpid(), threading.get_ident()


def _has_other_thread(threads: set[tuple[int, int]]) -> bool:
    """Whether the set has a thread of this process other than the current one."""
    others = threads - {_this_thread()}
    return any(pid == os.getpid() for pid, _ in others)


def others_need_this_thread() -> bool:
    """Whether the current code must not wait, because the program's calls then make no progress.

    That is so on a hidden thread, and in the greenlet that schedules all others.
    """
    return _this_thread() in _hidden or _greenlets.is_in_hub()


def start_hidden_thread(function: Callable[[], object]) -> bool:
    """Runs `function` on a new thread or greenlet. Returns False if none can start, as at exit."""

    def run(_lifetime: _Lifetime) -> None:
        thread = _this_thread()
        _hidden.add(thread)
        try:
            function()
        finally:
            _hidden.discard(thread)

    if _must_end:
        return False
    lifetime = _Lifetime()
    _lifetimes.add(weakref.ref(lifetime, _lifetimes.discard))
    try:
        _thread.start_new_thread(run, (lifetime,))
    except RuntimeError:
        return False
    return True


def hidden_threads_must_end() -> bool:
    """Each loop that may run on a hidden thread tests this at least once per second."""
    return _must_end


def end_hidden_threads() -> None:
    """Waits for the end of all hidden threads. One that outlives its subinterpreter would crash."""
    global _must_end
    _must_end = True
    # Once the whole process is exiting, Python lets no other thread run.
    while _lifetimes and not sys.is_finalizing():
        _greenlets.sleep(_POLL_SECONDS)


def _threads_with_frames() -> list[int]:
    # Python 3.11 may collect garbage while it holds the mutex of its list of threads. The process
    # then hangs for good if a finalizer starts a thread, or if a `threading.local` is freed.
    if not gc.isenabled():
        return list(sys._current_frames())
    try:
        gc.disable()
        return list(sys._current_frames())
    finally:
        gc.enable()


def program_has_other_threads() -> bool:
    """Whether a thread exists that is neither the current one nor one of this package."""
    running = {(os.getpid(), ident) for ident in _threads_with_frames()}
    if _has_other_thread(running - _hidden):
        return True
    # A thread that a C library has started has no frames between its calls into Python.
    listed = {thread for thread in threading.enumerate() if not isinstance(thread, _StandIn)}
    return bool(listed - {threading.current_thread()})


@contextmanager
def running_user_code() -> Iterator[None]:
    """Surrounds each call of the user's code that may happen on a hidden thread."""
    thread = _this_thread()
    if thread not in _hidden or thread in _in_user_code:
        yield
        return
    with _delaying_forks(thread), _standing_in():
        yield


class _StandIn(threading.Thread):
    """What threading.current_thread() returns on a hidden thread."""

    def join(self, timeout: float | None = None) -> None:
        """Returns at once, because the program has no reason to wait for this thread."""


@contextmanager
def _standing_in() -> Iterator[None]:
    """Keeps current_thread(), which `logging` calls, from listing a dummy thread forever."""
    listed_threads = vars(threading)["_active"]
    ident = threading.get_ident()
    listed_threads[ident] = _StandIn(name="holdfast", daemon=allows_daemon_threads())
    try:
        yield
    finally:
        listed_threads.pop(ident, None)


@contextmanager
def _delaying_forks(thread: tuple[int, int]) -> Iterator[None]:
    """Waits for a fork that has begun, and then makes later forks wait."""
    # Each side announces itself before it looks for the other, so they cannot both go ahead.
    _in_user_code.add(thread)
    while _has_other_thread(_forking):
        _in_user_code.discard(thread)
        _greenlets.sleep(_POLL_SECONDS)
        _in_user_code.add(thread)
    try:
        yield
    finally:
        _in_user_code.discard(thread)


def _before_fork() -> None:
    """Waits until no hidden thread runs the user's code."""
    _forking.add(_this_thread())
    for _ in range(round(_FORK_PATIENCE_SECONDS / _POLL_SECONDS)):
        if not _has_other_thread(_in_user_code):
            return
        _greenlets.sleep(_POLL_SECONDS)
    if _greenlets.is_full(sys.stderr):
        return  # Until the fork, a listener would keep its thread from reporting losses.
    # The log cannot take this message, because a log handler may be what hangs.
    print(
        f"holdfast: a fork has waited {_FORK_PATIENCE_SECONDS} s for a password function, listener "
        "or log handler, whose mutexes stay locked in the child: give that function a timeout",
        file=sys.stderr,
    )


def _after_fork() -> None:
    _forking.discard(_this_thread())


if hasattr(os, "register_at_fork"):  # The fake servers also work on Windows.
    os.register_at_fork(
        before=_before_fork, after_in_parent=_after_fork, after_in_child=_forking.clear
    )
