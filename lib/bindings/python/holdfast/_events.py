"""Waits for the library's events in Python, so that signals, asyncio and gevent work."""
from __future__ import annotations

import asyncio
import ctypes
import itertools
import logging
import os
import select
import socket
import time
import weakref
from collections.abc import Callable
from contextlib import ExitStack, closing, suppress

from ._errors import Error
from ._native import DONE, NOTICE, Event, check, lib, take_error

log = logging.getLogger("holdfast")
tags = itertools.count(1)
_of_loops: weakref.WeakKeyDictionary[asyncio.AbstractEventLoop, Queue] = weakref.WeakKeyDictionary()


class Queue:
    """Serves one blocking call, or all calls of an event loop. Any thread may dispatch."""

    def __init__(self, of_loop: bool = False) -> None:
        self.handle, self.pid, self.of_loop = ctypes.c_void_p(), os.getpid(), of_loop
        check(lib.holdfast_queue_new(ctypes.byref(self.handle)))
        self.close = weakref.finalize(self, lib.holdfast_queue_free, self.handle)
        self.close.atexit = False  # Daemon threads may still use the queue.
        self.fd: int = lib.holdfast_queue_fd(self.handle)
        self.expected: dict[tuple[int, int], Result] = {}

    def dispatch(self) -> None:
        event = Event()
        while True:
            check(lib.holdfast_queue_next(self.handle, 0, ctypes.byref(event)))
            if not event.type:
                return
            error = take_error(event.error) if event.error else None
            if event.type == NOTICE:
                log.warning("%s", error)
            elif result := self.expected.get((event.type, event.tag)):
                result.set(error)


class Result:
    """An event that a queue may deliver."""

    def __init__(self, queue: Queue, kind: int, tag: int) -> None:
        self.error: Error | None = None
        self._wakers: list[Callable[[], object]] = []
        self.ready, self._expected, self._key = False, queue.expected, (kind, tag)
        queue.expected[kind, tag] = self

    def set(self, error: Error | None = None) -> None:
        self.error, self.ready = self.error or error, True
        self._expected.pop(self._key, None)
        for wake in self._wakers.copy():
            with suppress(OSError, RuntimeError):  # The waiter's socket or event loop is closed.
                wake()

    def wait(self, queue: Queue, timeout: float | None = None) -> Error | None:
        """Without a timeout, no other thread may know the queue."""
        poll = select.poll()
        poll.register(queue.fd, select.POLLIN)
        with ExitStack() as cleanup:
            if timeout is not None:  # Another thread may take the event, and must then wake us.
                ours, theirs = (cleanup.enter_context(end) for end in socket.socketpair())
                poll.register(ours, select.POLLIN)
                self._wakers.append(wake := lambda: theirs.shutdown(socket.SHUT_WR))
                cleanup.callback(self._wakers.remove, wake)
            start, left = time.monotonic(), timeout
            while not self.ready and (left is None or left >= 0):
                poll.poll(None if left is None else min(left, 86_400) * 1000)
                queue.dispatch()
                left = None if timeout is None else start + timeout - time.monotonic()
        return self.error

    async def wait_async(self, queue: Queue, timeout: float | None = None) -> Error | None:
        loop, woken = asyncio.get_running_loop(), asyncio.Event()
        with ExitStack() as cleanup:
            self._wakers.append(wake := lambda: loop.call_soon_threadsafe(woken.set))
            cleanup.callback(self._wakers.remove, wake)
            if queue is not _of_loops.get(loop):
                # A loop has only one reader for each descriptor, and several tasks may wait.
                cleanup.callback(os.close, fd := os.dup(queue.fd))
                loop.add_reader(fd, queue.dispatch)
                cleanup.callback(loop.remove_reader, fd)
            if timeout is not None:
                cleanup.callback(loop.call_later(timeout, woken.set).cancel)
            if not self.ready:
                await woken.wait()
        return self.error


def loop_queue() -> Queue:
    loop = asyncio.get_running_loop()
    queue = _of_loops.get(loop)
    if queue is None or queue.pid != os.getpid():
        queue = _of_loops[loop] = Queue(of_loop=True)
        loop.add_reader(queue.fd, queue.dispatch)
    return queue


def call(start: Callable[..., int | None], *arguments: object) -> None:
    """Calls holdfast_start_extend or holdfast_start_release, and waits for the result."""
    with closing(Queue()) as queue:
        check(start(*arguments, queue.handle, 0))
        if error := Result(queue, DONE, 0).wait(queue):
            raise error


async def call_async(start: Callable[..., int | None], *arguments: object) -> None:
    done = Result(queue := loop_queue(), DONE, tag := next(tags))
    if refusal := start(*arguments, queue.handle, tag):
        done.set(take_error(refusal))
    if error := await done.wait_async(queue):
        raise error
