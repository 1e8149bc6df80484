"""Locks from the acquire to the release, or to the exit of the process."""
from __future__ import annotations

import asyncio
import atexit
import ctypes
import math
import os
import sys
import threading
import time
import weakref
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from functools import partial

from ._arguments import Time, encode, milliseconds
from ._errors import CancelledError, DeadlockError, Error, LostError, OtherError, UndecidedError
from ._events import Queue, Result, call, call_async, log, loop_queue, tags
from ._native import DONE, LOST, OVERLAP, WAIT_FOREVER, Options, blocking, check, lib

_live_locks: set[Lock] = set()  # Also those being acquired. They keep their sessions alive.
_sessions: weakref.WeakSet[Session] = weakref.WeakSet()
_caller: ContextVar[tuple[weakref.ref[object], object]] = ContextVar("holdfast_caller")


def _current_caller() -> object:
    """Identifies the task, greenlet or thread. Calls with their own context in a pool differ."""
    runner: object = threading.current_thread()
    with suppress(RuntimeError):
        runner = asyncio.current_task() or runner
    caller = _caller.get(None)
    if caller is None or caller[0]() is not runner:  # New tasks inherit the variable.
        _caller.set(caller := (weakref.ref(runner), object()))
    return caller[1]


class Session:
    """A native client. It works only in the process that has opened it."""

    def __init__(self, text: bytes | None, path: bytes | None) -> None:
        self.handle, self.pid, self.closed = ctypes.c_void_p(), os.getpid(), False
        self.held: dict[tuple[object, str], list[Lock]] = {}  # By caller and name.
        function = blocking.holdfast_open_file if path else blocking.holdfast_open
        check(function(path or text, ctypes.byref(self.handle)))
        self.free = weakref.finalize(self, blocking.holdfast_free, self.handle)
        self.free.atexit = False
        _sessions.add(self)

    def close(self) -> None:
        self.closed = True
        blocking.holdfast_close(self.handle)  # Does nothing in a forked child.
        _live_locks.difference_update(lock for lock in _live_locks.copy() if lock._session is self)


class Lock:
    """A lock that was acquired. Any thread or task may use it.

    `fences` maps each of `names` to its fencing token, and `fence` is that of the first name in
    byte order. `slot` is the number of a permit, from 1, or None for other locks. Fencing tokens
    increase only within a slot. For a job, `holdfast jobs` shows the `outcome` of `release`.
    """

    fence: int  #: The fencing token. With several names, that of the first in byte order.
    fences: dict[str, int]  #: The fencing token of each name.
    slot: int | None  #: The number of a semaphore's permit, from 1.
    _watched = False

    def __init__(self, session: Session, names: tuple[str, ...], options: Options,
                 queue: Queue, tag: int) -> None:
        self.names, self._session, self._options = names, session, options
        self._handles = session.handle, ctypes.c_uint64()
        self._queue: Queue | None = queue  # None after the release.
        self._done, self._lost = Result(queue, DONE, tag), Result(queue, LOST, tag)
        self._caller, self._thread = _current_caller(), threading.current_thread()
        self._watchers: list[threading.Thread] = []  # Those in wait_lost or wait_lost_async.
        self._capacity = math.inf if options.shared == 1 else max(options.max_holders, 1)

    @property
    def remaining(self) -> float:
        """For how many seconds the lock is certain to be held. Sends no request."""
        return float(lib.holdfast_valid_ms(*self._handles) / 1000)

    @property
    def held(self) -> bool:
        return self.remaining > 0

    def check(self) -> None:
        """Raises LostError unless the lock is held. Sends no request."""
        if not self.held:
            state = "has expired" if self._watch() else "was released"
            raise LostError(str(self._lost.error or f"the lock {list(self.names)} {state}"))

    def wait_lost(self, timeout: Time | None = None) -> bool:
        """Returns True once the lock is lost, or False after its release or the timeout."""
        ms, queue = milliseconds("timeout", timeout, default=WAIT_FOREVER), self._watch()
        with self._watching():
            return bool(self._lost.wait(queue, ms / 1000) if queue else self._lost.error)

    async def wait_lost_async(self, timeout: Time | None = None) -> bool:
        ms, queue = milliseconds("timeout", timeout, default=WAIT_FOREVER), self._watch()
        with self._watching():
            error = await self._lost.wait_async(queue, ms / 1000) if queue else self._lost.error
        return bool(error)

    def extend(self, ttl: Time) -> None:
        """Makes the lock last for `ttl` from now. Never shortens it."""
        self.check()
        call(lib.holdfast_start_extend, *self._handles, milliseconds("ttl", ttl))

    async def extend_async(self, ttl: Time) -> None:
        self.check()
        await call_async(lib.holdfast_start_extend, *self._handles, milliseconds("ttl", ttl))

    def release(self, outcome: str = "ok") -> None:
        """Raises LostError if the lock was lost before. A second release does nothing."""
        with self._releasing(outcome) as arguments:
            if arguments:
                call(lib.holdfast_start_release, *arguments)

    async def release_async(self, outcome: str = "ok") -> None:
        with self._releasing(outcome) as arguments:
            if arguments:
                await call_async(lib.holdfast_start_release, *arguments)

    def _watch(self) -> Queue | None:
        self._watched = True  # First, so that a concurrent release does not close the queue.
        if self._session.pid != os.getpid():
            self._lost.error = LostError(f"the lock {list(self.names)} is the parent process's")
            return None
        if queue := self._queue:
            queue.dispatch()
        return queue

    @contextmanager
    def _watching(self) -> Iterator[None]:
        self._watchers.append(thread := threading.current_thread())
        try:
            yield
        finally:
            self._watchers.remove(thread)

    @contextmanager
    def _releasing(self, outcome: str) -> Iterator[tuple[object, ...] | None]:
        arguments = (*self._handles, encode("outcome", outcome))
        if self._session.pid != os.getpid():
            self.check()
        try:
            yield arguments if self._forget() else None
        except LostError as error:
            raise self._lost.error or error from None  # After `close`, only the event says why.
        except BaseException:
            # If the release has not started, the lock would be extended until `max_hold`.
            lib.holdfast_error_free(blocking.holdfast_release(*arguments))
            raise

    def _forget(self) -> bool:
        queue, self._queue = self._queue, None
        _live_locks.discard(self)
        for key in ((self._caller, name) for name in self.names):
            if others := [lock for lock in self._session.held.pop(key, ()) if lock._queue]:
                self._session.held.setdefault(key, []).extend(others)
        if queue:
            queue.dispatch()
        if queue and not queue.of_loop and not self._watched:
            queue.close()  # The garbage collector would leave it open for any stored traceback.
        self._done.set()
        self._lost.set()
        return queue is not None

    def _refuse_deadlock(self) -> None:
        wanted = self._options
        if max(wanted.once_at_ms, wanted.once_per_ms) >= 0 and wanted.overlap <= OVERLAP["skip"]:
            return  # Such a job does not wait for its previous run.
        for name in self.names:
            own = [lock._capacity for lock in self._session.held.get((self._caller, name), ())
                   if lock.held and lock._options.overlap != OVERLAP["allow"]]
            if own and (len(own) >= self._capacity or own[0] != self._capacity):
                raise DeadlockError(f"this thread or task already holds the lock {name!r}, and "
                                    "locks are not re-entrant: release it first, or pass it on")


_SHARED = "a lock object that is used several times at once: call locks.lock() for each block"


class LockRequest:
    """Names and options, for `with`, `async with` or `acquire`. Each use is a separate holder."""

    def __init__(self, session: Callable[[], Session], names: dict[str, bytes],
                 options: Options) -> None:
        self._session, self._names, self._options = session, names, options
        self._entered: list[Lock] = []

    def acquire(self) -> Lock:
        """Returns the lock, which you must release."""
        with self._acquiring(self._session(), queue := Queue()) as lock:
            lock._done.wait(queue)
        return lock

    async def acquire_async(self) -> Lock:
        with self._acquiring(self._session(), queue := loop_queue()) as lock:
            await lock._done.wait_async(queue)
        return lock

    def __enter__(self) -> Lock:
        self._refuse_nesting()
        self._entered.append(lock := self.acquire())
        return lock

    async def __aenter__(self) -> Lock:
        self._refuse_nesting()
        self._entered.append(lock := await self.acquire_async())
        return lock

    def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
        with self._leaving(kind) as (lock, outcome):
            lock.release(outcome)

    async def __aexit__(self, kind: type[BaseException] | None, *_: object) -> None:
        with self._leaving(kind) as (lock, outcome):
            await lock.release_async(outcome)

    def _refuse_nesting(self) -> None:
        # The end of a block finds its lock by the caller, so each caller may have only one.
        if any(lock._caller is _current_caller() for lock in self._entered.copy()):
            raise DeadlockError(f"this thread or task is already in a block of {_SHARED}")

    @contextmanager
    def _acquiring(self, session: Session, queue: Queue) -> Iterator[Lock]:
        lock = Lock(session, tuple(self._names), self._options, queue, tag := next(tags))
        (client, number), names = lock._handles, list(self._names.values())
        try:
            _live_locks.add(lock)  # Before the test, which races with the exit hook.
            if session.closed:
                raise CancelledError("the client was closed")
            lock._refuse_deadlock()
            check(lib.holdfast_start_acquire(
                client, (ctypes.c_char_p * len(names))(*names),
                (ctypes.c_size_t * len(names))(*map(len, names)), len(names),
                ctypes.byref(self._options), queue.handle, tag, ctypes.byref(number)))
            yield lock
            if lock._done.error:
                raise lock._done.error
            lock.fence = lib.holdfast_fence(client, number, None, 0)
            lock.fences = {name: lib.holdfast_fence(client, number, encoded, len(encoded))
                           for name, encoded in self._names.items()}
            lock.slot = lib.holdfast_slot(client, number) or None
            if session.closed:  # The fencing tokens may be gone.
                raise CancelledError("the client was closed")
            if not lock.held:  # Another task has blocked the event loop since the grant.
                raise UndecidedError(f"the lock {list(lock.names)} ended before its work began")
            for name in lock.names:
                session.held.setdefault((lock._caller, name), []).append(lock)
        except BaseException:
            lib.holdfast_cancel(client, number)
            lock._forget()
            raise

    @contextmanager
    def _leaving(self, kind: type[BaseException] | None) -> Iterator[tuple[Lock, str]]:
        # Some frameworks leave a block in another thread or task than the one that entered it.
        caller, entered = _current_caller(), self._entered.copy()
        lock, *others = [lock for lock in entered if lock._caller is caller] or entered
        if others:
            raise OtherError(f"another thread or task has entered this block of {_SHARED}")
        self._entered.remove(lock)
        try:
            yield lock, kind.__name__ if kind else "ok"
        except Error as error:
            if isinstance(error, LostError) and kind is None:
                raise
            log.warning("releasing the lock %s: %s", list(lock.names), error)


class _Deferred(list[Callable[[], object]]):
    """Calls that are made when the list is freed. By then, the module's globals may be gone."""

    def __del__(self) -> None:
        for function in self:
            function()


def _end_locks(interpreter_ends: bool) -> None:
    for session in (sessions := set(_sessions)):
        session.closed = True  # From now on, daemon threads get no more locks.
        session.free.detach()
    # These threads run until the process is gone, so their locks must last until then.
    daemons = {t for t in threading.enumerate() if t.daemon} - {threading.current_thread()}
    locks = {lock for lock in _live_locks.copy() if lock._session.pid == os.getpid()}
    busy = {lock._session for lock in locks if lock._thread in daemons}
    ending = [lock for lock in locks if lock._thread not in daemons]
    releases = _Deferred(partial(blocking.holdfast_release, *lock._handles, b"SystemExit")
                         for lock in ending if lock._session in busy)
    releases.extend(partial(blocking.holdfast_close, each.handle) for each in sessions - busy)
    if interpreter_ends:
        # Python clears `sys` last, after it has flushed open files and run the other finalizers.
        vars(sys)["_holdfast_releases"] = releases
    watchers = {thread for lock in ending for thread in lock._watchers.copy()} & daemons
    for lock in ending:
        lock._lost.set(LostError(f"{', '.join(lock.names)}: the program exits"))
    deadline = time.monotonic() + 1
    for thread in watchers:
        with suppress(AssertionError, RuntimeError):  # Python has not started that thread.
            thread.join(max(deadline - time.monotonic(), 0))


def _at_exit(last: _Deferred) -> None:
    # If Python code has run the handlers, as multiprocessing does, os._exit may follow.
    last.append(partial(_end_locks, interpreter_ends=sys._getframe().f_back is None))


# Handlers that were registered earlier run later. But atexit frees its arguments after all of them.
atexit.register(_at_exit, _Deferred())
