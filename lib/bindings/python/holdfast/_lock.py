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
from collections.abc import Callable, Coroutine, Iterator
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from functools import partial
from typing import Any, TypeVar, cast

from ._arguments import Time, encode, log, milliseconds
from ._errors import (
    AlreadyRunError,
    CancelledError,
    DeadlockError,
    Error,
    HeldError,
    LostError,
    OtherError,
    UndecidedError,
)
from ._native import DONE, LOST, NOTICE, OVERLAP, WAIT_FOREVER, Options, library
from ._session import Result, Session, await_dropped_clients, sessions, tags

Function = TypeVar("Function", bound=Callable[..., Any])
_live_locks: set[Lock] = set()  # Also those being acquired. They keep their sessions alive.
_releasing: dict[Result, Lock] = {}  # Background releases, which do so too.
_caller: ContextVar[tuple[weakref.ref[object], object]] = ContextVar("holdfast_caller")
_next_exit: ContextVar[Any] = ContextVar("holdfast_exit", default=(None, None))


def _current_caller() -> object:
    """Identifies the task, greenlet or thread. Calls with their own context in a pool differ."""
    runner: object = threading.current_thread()
    with suppress(RuntimeError):
        runner = asyncio.current_task() or runner
    caller = _caller.get(None)
    if caller is None or caller[0]() is not runner:  # New tasks inherit the variable.
        _caller.set(caller := (weakref.ref(runner), object()))
    return caller[1]


class Lock:
    """A lock that was acquired. Any thread or task may use it."""

    fence: int = 0  #: The fencing token. With several names, that of the first in byte order.
    fences: dict[str, int]  #: The fencing token of each name.
    slot: int | None  #: The number of a permit, from 1. Fencing tokens rise only within a slot.
    _block: object = None  # Set while a `with` statement owns the lock.
    _ended = False

    def __init__(self, session: Session, request: LockRequest, tag: int) -> None:
        self.names, self._options = tuple(request._names), request._options
        self._session, self._request, self._number = session, request, ctypes.c_uint64()
        self._done, self._lost = Result(session, DONE, tag), Result(session, LOST, tag)
        self._caller, self._thread = _current_caller(), threading.current_thread()
        self._capacity = math.inf if self._options.shared > 0 else max(self._options.max_holders, 1)

    def __repr__(self) -> str:
        return f"<holdfast.Lock {list(self.names)} fence={self.fence} held={self.held}>"

    @property
    def remaining(self) -> float:
        """For how many seconds the lock is certain to be held. Sends no request."""
        return float(self._session.invoke("valid_ms", self._number) / 1000)

    @property
    def held(self) -> bool:
        return self.remaining > 0

    def check(self) -> None:
        """Raises LostError unless the lock is held. Sends no request."""
        if not self.held:
            state = "was released" if self._ended else "has expired"
            raise LostError(str(self._loss().error or f"the lock {list(self.names)} {state}"))

    def wait_lost(self, timeout: Time | None = None) -> bool:
        """Returns True once the lock is lost, or False after its release or the timeout."""
        self._loss().wait(milliseconds("timeout", timeout, default=WAIT_FOREVER) / 1000)
        return bool(self._lost.error)

    async def wait_lost_async(self, timeout: Time | None = None) -> bool:
        await self._loss().wait_async(milliseconds("timeout", timeout, default=WAIT_FOREVER) / 1000)
        return bool(self._lost.error)

    def extend(self, ttl: Time) -> None:
        """Makes the lock last for `ttl` from now. Never shortens it."""
        self.check()
        self._session.start("extend", self._number, milliseconds("ttl", ttl)).wait()

    async def extend_async(self, ttl: Time) -> None:
        self.check()
        await self._session.start("extend", self._number, milliseconds("ttl", ttl)).wait_async()

    def release(self, outcome: str = "ok") -> None:
        """Raises LostError if the lock was lost before. A second release does nothing."""
        self._start_release(outcome).wait()

    async def release_async(self, outcome: str = "ok") -> None:
        await self._start_release(outcome).wait_async()

    def detach(self) -> str:
        """Stops extending the lock without releasing it. Returns the release token for `attach`."""
        self.check()
        token = self._session.detach(self._number)
        self._start_release("")  # The library has forgotten the lock, so this sends nothing.
        return token

    def _loss(self) -> Result:
        if self._session.pid != os.getpid():
            self._lost.wakers.clear()
            self._lost.set(LostError(f"the lock {list(self.names)} is the parent process's"))
        return self._lost

    def _start_release(self, outcome: str) -> Result:
        encoded, ended, self._ended = encode("outcome", outcome), self._ended, True
        # The library ignores a repeat, which completes a release that a signal has interrupted.
        done = self._session.start("release", self._number, encoded)
        if done.error:  # After `close` or a fork, the library does not know the reason.
            done.error = self._loss().error or done.error
        _live_locks.discard(self)
        self._request._locks.pop(self, None)
        for key in ((self._caller, name) for name in self.names):
            if others := [lock for lock in self._session.held.pop(key, ()) if not lock._ended]:
                self._session.held.setdefault(key, []).extend(others)
        self._done.set()
        self._lost.set()
        return self._done if ended else done

    def _leave(self, outcome: str) -> Result:
        self._request._entered.discard(self)
        done, self._block = self._start_release(outcome), None
        return done

    def _waits_for_itself(self, certainly: bool) -> str:
        """Returns the name, or "". Another thread may release a lock that is in no block."""
        wanted = self._options
        if max(wanted.once_at_ms, wanted.once_per_ms) >= 0 and wanted.overlap <= OVERLAP["skip"]:
            return ""  # Such a job does not wait for its previous run.
        for name in self.names:
            own = [
                lock._capacity
                for lock in self._session.held.get((self._caller, name), ())
                if lock.held
                and lock._options.overlap != OVERLAP["allow"]
                and (lock._block or not certainly)
            ]
            if own and (len(own) >= self._capacity or own[0] != self._capacity):
                return name
        return ""


class _ExitMethod(property):
    """Gives each `with` statement its own exit function. Freeing that releases the block's lock.

    A signal handler may raise just after __enter__ or at the start of __exit__, where no `try` can
    help. But the statement always drops its exit function, and no traceback refers to that.
    """

    def __get__(self, request: Any, _: object = None) -> Any:
        if request is None:
            return self.fget
        function = partial(cast(Any, self.fget).__get__(request))
        _next_exit.set((weakref.ref(function), weakref.ref(function.func)))
        return function


_exit_method: Callable[[Function], Function] = cast(Any, _ExitMethod)
_OWN = "this thread or task has acquired the lock %r before, and locks are not re-entrant"
_SHARED = "a lock object that is used several times at once: call locks.lock() for each block"


class LockRequest:
    """Names and options, for `with`, `async with` or `acquire`. Each use is a separate holder."""

    def __init__(
        self,
        session: Callable[[], Session],
        names: dict[str, bytes],
        options: Options,
        token: bytes | None = None,
    ) -> None:
        self._session, self._names, self._options, self._token = session, names, options, token
        self._locks: dict[Lock, None] = {}  # Those not released, in order.
        self._entered: set[Lock] = set()
        self._users: set[object] = set()  # The first two callers.

    def __repr__(self) -> str:
        return f"<holdfast.LockRequest {list(self._names)}>"

    def acquire(self) -> Lock:
        """Returns the lock. Call its `release`, or that of this object."""
        with self._acquiring(block=False) as lock:
            lock._done.wait()
        return lock

    async def acquire_async(self) -> Lock:
        with self._acquiring(block=False) as lock:
            await lock._done.wait_async()
        return lock

    def try_acquire(self) -> Lock | None:
        """Returns None if the lock is held, or the job has run. Other failures still raise."""
        with suppress(HeldError, AlreadyRunError):
            return self.acquire()
        return None

    async def try_acquire_async(self) -> Lock | None:
        with suppress(HeldError, AlreadyRunError):
            return await self.acquire_async()
        return None

    def release(self, outcome: str = "ok") -> None:
        """Releases the lock that the caller has acquired with this object."""
        self._own_lock().release(outcome)

    async def release_async(self, outcome: str = "ok") -> None:
        await self._own_lock().release_async(outcome)

    def __enter__(self) -> Lock:
        with self._acquiring(block=True) as lock:
            lock._done.wait()
        return lock

    async def __aenter__(self) -> Lock:
        with self._acquiring(block=True) as lock:
            await lock._done.wait_async()
        return lock

    @_exit_method
    def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
        done = self._leave(kind)
        with self._logging_errors(kind):
            done.wait()

    @_exit_method
    def __aexit__(self, kind: type[BaseException] | None, *_: object) -> Coroutine[Any, Any, None]:
        async def wait(done: Result) -> None:
            with self._logging_errors(kind):
                await done.wait_async()

        return wait(self._leave(kind))  # The exit function is freed before the coroutine runs.

    def _own_lock(self) -> Lock:
        locks = list(self._locks)
        own = [lock for lock in locks if lock._caller is _current_caller()]
        # If threads share this object, one whose acquire has failed must not release for another.
        if own or len(locks) == len(self._users) == 1:
            return (own or locks)[-1]
        raise LostError(
            f"this thread or task does not hold the lock {list(self._names)}: to "
            "release it for another one, use the result of acquire()"
        )

    def _begin_block(self, lock: Lock) -> None:
        # The end of a block finds its lock by the caller, so each caller may have only one.
        if any(other._caller is lock._caller for other in self._entered.copy()):
            raise DeadlockError(f"this thread or task is already in a block of {_SHARED}")
        function, method = _next_exit.get()  # Weak references, because tracebacks keep variables.
        _next_exit.set((None, None))
        if function and function() and method().__self__ is self:
            # If both go together, the garbage collector is about to close a generator. That ends
            # the block, after cleanup code that still needs the lock.
            lock._block = weakref.ref(function(), lambda _: method() and lock._leave("interrupted"))

    @contextmanager
    def _acquiring(self, block: bool) -> Iterator[Lock]:
        lock = Lock(session := self._session(), self, tag := next(tags))
        number, own = lock._number, lock._waits_for_itself(certainly=False)
        try:
            _live_locks.add(lock)  # Before the test, which races with the exit hook.
            if session.closed:
                raise CancelledError("the client was closed")
            if len(self._users) < 2:
                self._users.add(lock._caller)
            if block:
                self._begin_block(lock)
            if own and lock._waits_for_itself(certainly=True):
                raise DeadlockError(_OWN % own)
            if own and own != session.suspect:
                log.warning(f"possible deadlock, unless another one releases it: {_OWN}", own)
                session.suspect = own
            session.acquire(list(self._names.values()), self._token, self._options, tag, number)
            yield lock
            lock.fence = session.invoke("fence", number, None, 0)
            lock.fences = {
                name: session.invoke("fence", number, encoded, len(encoded))
                for name, encoded in self._names.items()
            }
            lock.slot = session.invoke("slot", number) or None
            if session.closed:  # The fencing tokens may be gone.
                raise CancelledError("the client was closed")
            if not lock.held:  # Another task has blocked the event loop since the grant.
                raise UndecidedError(f"the lock {list(lock.names)} ended before its work began")
            for name in lock.names:
                session.held.setdefault((lock._caller, name), []).append(lock)
            self._locks[lock] = None
            if block:
                self._entered.add(lock)
        except BaseException as error:
            session.invoke("cancel", number)
            lock._leave("")
            refused = type(error) is HeldError and self._options.max_holders < 1
            if refused and lock._waits_for_itself(certainly=False):
                raise DeadlockError(_OWN % own) from error
            raise

    def _leave(self, kind: type[BaseException] | None) -> Result:
        # Some frameworks leave a block in another thread or task than the one that entered it.
        caller, entered = _current_caller(), list(self._entered)
        lock, *others = [lock for lock in entered if lock._caller is caller] or entered
        if others:
            raise OtherError(f"another thread or task has entered this block of {_SHARED}")
        # The release of a lost lock fails at once. A session is also closed while Python exits.
        waits = not self._options.release_in_background or not lock.held or lock._session.closed
        done = lock._leave(kind.__name__ if kind else "ok")
        if waits:
            return done
        _releasing[done] = lock
        done.wakers[partial(_report_release, weakref.ref(done))] = lock._thread
        if done.ready:
            _report_release(weakref.ref(done))
        return lock._done

    @contextmanager
    def _logging_errors(self, kind: type[BaseException] | None) -> Iterator[None]:
        try:
            yield
        except Error as error:
            if isinstance(error, LostError) and kind is None:
                raise
            log.warning("releasing the lock %s: %s", list(self._names), error)


def _report_release(result: weakref.ref[Result]) -> None:
    if (done := result()) and (lock := _releasing.pop(done, None)) and done.error:
        notice = Error(f"releasing the lock {list(lock.names)}: {done.error}")
        lock._session.deliver(NOTICE, 0, notice)


def close(session: Session) -> None:
    session.closed = True
    session.dispatch()
    for lock in [lock for lock in _live_locks.copy() if lock._session is session]:
        lock._lost.set(LostError(f"{', '.join(lock.names)}: the client was closed"))
        _live_locks.discard(lock)
    session.close()


class _Deferred(list[Callable[[], object]]):
    """Calls that are made when the list is freed. By then, the module's globals may be gone."""

    def __del__(self) -> None:
        for function in self:
            function()


def _end_locks(interpreter_ends: bool) -> None:
    for session in (ours := set(sessions)):
        session.dispatch()
        session.closed = True  # From now on, daemon threads get no more locks.
        session.free.detach()
    await_dropped_clients()
    for done, lock in _releasing.copy().items():
        with suppress(Error):  # It is logged.
            done.wait(5 if lock._session.pid == os.getpid() else 0)
    # These threads run until the process is gone, so their locks must last until then.
    daemons = {t for t in threading.enumerate() if t.daemon} - {threading.current_thread()}
    locks = {lock for lock in _live_locks.copy() if lock._session.pid == os.getpid()}
    busy = {lock._session for lock in locks if lock._thread in daemons}
    ending = [lock for lock in locks if lock._thread not in daemons and lock._session in ours]
    releases = _Deferred(
        partial(library(True).holdfast_release, lock._session.handle, lock._number, b"SystemExit")
        for lock in ending
        if lock._session in busy
    )
    releases.extend(partial(library(True).holdfast_close, each.handle) for each in ours - busy)
    if interpreter_ends:
        # Python clears `sys` last, after it has flushed open files and run the other finalizers.
        vars(sys)["_holdfast_releases"] = releases
    watchers = {thread for lock in ending for thread in list(lock._lost.wakers.values())} & daemons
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
