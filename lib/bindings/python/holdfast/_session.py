"""A client of the C interface, and its events: the layer that the fake replaces."""
from __future__ import annotations

import _thread
import asyncio
import ctypes
import itertools
import math
import os
import selectors
import threading
import weakref
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from typing import Any, NamedTuple

from ._arguments import encode, log
from ._errors import Error
from ._native import (
    DONE,
    LOCK_EVENTS,
    NOTICE,
    PASSWORD,
    TOKEN_SIZE,
    Event,
    Options,
    check,
    library,
    take_error,
)

Password = Callable[[str], str]
sessions: weakref.WeakSet[Session] = weakref.WeakSet()  # Those of real servers.
tags = itertools.count(1)
_freeing: dict[_thread.LockType, int] = {}  # A held mutex and the pid for each _free() under way.
_FINALIZER_PATIENCE = 0.1  # Seconds.


class LockEvent(NamedTuple):
    type: str  #: "acquired", "released" or "lost".
    name: str
    duration: float  #: The wait of an acquired lock, and otherwise the hold, in seconds.


Listener = Callable[[LockEvent], object]
Labeler = Callable[[str], "str | None"]


class Session:
    """It works only in the process that has opened it."""

    def __init__(self, listener: Listener | None, metric_label: Labeler | None = None) -> None:
        self._listener, self._metric_label = listener, metric_label
        self.pid, self.closed = os.getpid(), False
        self.handle, self.queue = ctypes.c_void_p(), ctypes.c_void_p()
        self.expected: dict[tuple[int, int], Result] = {}  # By the event's type and tag.
        self.held: dict[tuple[object, str], list[Any]] = {}  # Locks, by caller and name.
        self.suspect = ""  # The last name for which a possible deadlock was logged.

    def open(self, text: bytes | None, path: bytes | None, password: Password | None) -> Session:
        lib, self._password = library(blocking=True), password
        check(lib.holdfast_queue_new(ctypes.byref(self.queue)))
        # The reader shares the queue. Daemon threads may still use both objects at exit.
        weakref.finalize(self.queue, lib.holdfast_queue_free, self.queue.value).atexit = False
        check(
            lib.holdfast_open_with(
                text, path, self.queue, bool(password), ctypes.byref(self.handle)
            )
        )
        self.free = weakref.finalize(self, _free, self.handle, self.queue)
        self.free.atexit = False
        self.invoke("listen", self.queue if self._listener else None)
        sessions.add(self)
        Result(weakref.proxy(self), DONE, 0)  # The last event.
        _spawn(_read_events, weakref.proxy(self), self.queue)
        return self

    def close(self) -> None:
        library(blocking=True).holdfast_close(self.handle)  # Does nothing in a forked child.

    def invoke(self, function: str, target: Any, *more: Any) -> Any:
        return getattr(library(), "holdfast_" + function)(self.handle, target, *more)

    def acquire(
        self,
        names: list[bytes],
        token: bytes | None,
        options: Options,
        tag: int,
        number: ctypes.c_uint64,
    ) -> None:
        label = b"other" if self._metric_label else None
        if self._metric_label:
            with suppress(Exception):
                label = encode("label", self._metric_label(min(names).decode()) or "")
        check(
            self.invoke(
                "start_acquire_with",
                (ctypes.c_char_p * len(names))(*names),
                (ctypes.c_size_t * len(names))(*map(len, names)),
                len(names),
                token,
                label,
                ctypes.byref(options),
                self.queue,
                tag,
                ctypes.byref(number),
            )
        )

    def metrics(self, labels: bytes) -> str:
        check(self.invoke("metrics", labels, ctypes.byref(text := ctypes.c_char_p())))
        page = text.value or b""
        ctypes.pythonapi.free(text)  # The process's own, which may not be that of libc.
        return page.decode()

    def detach(self, number: ctypes.c_uint64) -> str:
        check(self.invoke("detach", number, token := ctypes.create_string_buffer(TOKEN_SIZE)))
        return token.value.decode()

    def start(self, operation: str, *arguments: object) -> Result:
        done = Result(self, DONE, tag := next(tags))
        if refusal := self.invoke("start_" + operation, *arguments, self.queue, tag):
            done.set(take_error(refusal))
        return done

    def dispatch(self) -> None:
        while self.queue and self.pid == os.getpid():
            check(library().holdfast_queue_next(self.queue, 0, ctypes.byref(event := Event())))
            if not event.type:
                return
            self.deliver(event.type, event.tag, take_error(event.error) if event.error else None)

    def deliver(self, kind: int, tag: int, error: Error | None = None) -> None:
        if kind == NOTICE:
            with suppress(Exception):  # A broken log handler must not end the reader.
                log.warning("%s", error)
        elif kind in LOCK_EVENTS and self._listener:
            try:
                self._listener(LockEvent(LOCK_EVENTS[kind], str(error), tag / 1e6))
            except (Exception, SystemExit) as failure:
                self.deliver(NOTICE, 0, Error(f"the listener failed: {failure!r}"))
        elif kind == PASSWORD:
            _spawn(self._give_password, self._password, tag, str(error))
        elif result := self.expected.get((kind, tag)):
            result.set(error)

    def _give_password(self, password: Password, tag: int, server: str) -> None:
        try:
            self.invoke("give_password", tag, encode("its result", password(server)), False)
        except BaseException as error:  # Also sys.exit, which would end this thread in silence.
            self.invoke("give_password", tag, b"the password function failed: %a" % error, True)


def _free(handle: ctypes.c_void_p, queue: ctypes.c_void_p) -> None:
    """Frees a dropped client. That can take seconds, and a finalizer may run in an event loop."""

    def free(_queue_to_keep_alive: ctypes.c_void_p) -> None:
        library(blocking=True).holdfast_free(handle)
        del _freeing[under_way]
        under_way.release()

    under_way = _thread.allocate_lock()
    under_way.acquire()
    _freeing[under_way] = os.getpid()
    try:
        # `threading` takes mutexes, which the code that a finalizer interrupts may hold.
        _thread.start_new_thread(free, (queue,))
    except RuntimeError:  # Python starts no thread while it exits.
        free(queue)
    if under_way.acquire(timeout=_FINALIZER_PATIENCE):
        under_way.release()


def await_dropped_clients() -> None:
    """Waits until the clients that this process has dropped have sent their last releases."""
    for under_way, pid in _freeing.copy().items():
        if pid == os.getpid():
            under_way.acquire()
            under_way.release()


def _spawn(function: Callable[..., None], *arguments: object) -> None:
    with suppress(RuntimeError):  # Python starts no thread while it exits.
        threading.Thread(target=function, args=arguments, name="holdfast", daemon=True).start()


def _read_events(session: Session, queue: ctypes.c_void_p) -> None:
    """Waits in Python, because it may be a greenlet. `session` is a weak proxy."""
    selector = getattr(selectors, "PollSelector", selectors.SelectSelector)()  # eventlet has none.
    selector.register(library().holdfast_queue_fd(queue), selectors.EVENT_READ)
    with suppress(ReferenceError):
        while (DONE, 0) in session.expected and session.pid == os.getpid():
            selector.select()
            session.dispatch()


class Result:
    """An event that a session may deliver. The waits raise the error of a call."""

    def __init__(self, session: Session, kind: int, tag: int) -> None:
        self.error: Error | None = None
        self.wakers: dict[Callable[[], object], threading.Thread] = {}
        self.ready, self._session, self._key = False, session, (kind, tag)
        session.expected[kind, tag] = self

    def set(self, error: Error | None = None) -> None:
        self.error, self.ready = self.error or error, True
        self._session.expected.pop(self._key, None)
        for wake in self.wakers.copy():
            with suppress(RuntimeError):  # The waiter is awake, or its event loop is closed.
                wake()

    def wait(self, timeout: float = math.inf) -> None:
        (gate := threading.Lock()).acquire()
        with self._waiting(gate.release):
            while not self.ready and timeout > 0 and not gate.acquire(timeout=min(timeout, 0.25)):
                timeout -= 0.25  # Reads no clock, which a test may have frozen.
                self._session.dispatch()  # The reader stops while Python exits.

    async def wait_async(self, timeout: float = math.inf) -> None:
        loop, woken = asyncio.get_running_loop(), asyncio.Event()
        with self._waiting(lambda: loop.call_soon_threadsafe(woken.set)):
            if not self.ready:
                with suppress(asyncio.TimeoutError):
                    await asyncio.wait_for(woken.wait(), timeout if timeout < math.inf else None)

    @contextmanager
    def _waiting(self, wake: Callable[[], object]) -> Iterator[None]:
        self.wakers[wake] = threading.current_thread()
        try:
            yield
        finally:
            del self.wakers[wake]
        if self.error and self._key[0] == DONE:
            raise self.error
