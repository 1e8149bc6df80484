"""Calls of asyncio tasks. The event loop does the client's I/O, which saves thread switches."""
from __future__ import annotations

import contextvars
import os
import weakref
from contextlib import suppress
from ctypes import c_void_p
from typing import TYPE_CHECKING

from ._errors import Error, OtherError
from ._finalizers import free_queue_when_dropped
from ._log import warn
from ._native import EVENT_DONE, EVENT_NONE, EVENT_NOTICE, Event, check, library, read_error
from ._session import tags

if TYPE_CHECKING:
    import asyncio


class LoopCall:
    """A call whose result is set by the event loop of its task."""

    def __init__(self, loop_queue: LoopQueue) -> None:
        self.queue = loop_queue.handle
        self.tag = next(tags)
        self._result: asyncio.Future[Error | None] = loop_queue.loop.create_future()
        self._loop_queue = loop_queue
        loop_queue.unfinished[self.tag] = self

    def finish(self, error: Error | None) -> None:
        if not self._result.done():  # Cancelling the task also cancels the future.
            self._result.set_result(error)
        self._loop_queue.unfinished.pop(self.tag, None)

    async def wait_async(self) -> Error | None:
        self._loop_queue.send_requests()
        return await self._result


class LoopQueue:
    """The driving queue for the calls that one event loop makes on one client."""

    def __init__(self, client: c_void_p, loop: asyncio.AbstractEventLoop) -> None:
        self.handle = c_void_p()
        check(library().holdfast_queue_new_driving(client, self.handle))
        free_queue_when_dropped(self.handle)
        self.loop = loop
        self.unfinished: dict[int, LoopCall] = {}  #: The keys are the tags of the calls.
        self._pid = os.getpid()
        self._event = Event()
        self._drive_is_scheduled = False
        self._is_staying_awake = False
        self._descriptor = library().holdfast_queue_fd(self.handle)
        if self._descriptor < 0:
            raise OtherError("the process has no file descriptor left for an event loop's queue")
        # With the current context, the loop would keep the variables of this task alive.
        contextvars.Context().run(loop.add_reader, self._descriptor, self._on_readable)

    def send_requests(self) -> None:
        """Sends a lone call at once. Calls that start in one iteration of the loop go together."""
        if self._drive_is_scheduled:
            return
        if len(self.unfinished) == 1:
            event_count = library().holdfast_queue_drive(self.handle)
            if event_count == 0:
                if not self._is_staying_awake:
                    self._stay_awake()
                return
        # Events are delivered only by a callback, so that each call lets other tasks run.
        self.loop.call_soon(self._drive)
        self._drive_is_scheduled = True

    def _stay_awake(self) -> None:
        """Keeps the loop from sleeping while a reply is due sooner than it could wake up."""
        self._is_staying_awake = False
        if self.unfinished and library().holdfast_queue_expects_reply(self.handle):
            self.loop.call_soon(self._stay_awake)
            self._is_staying_awake = True

    def stop_soon(self) -> None:
        """Makes the loop deliver the last results, and drop this queue. Any thread may call it."""
        if self._pid == os.getpid():
            with suppress(RuntimeError):  # The loop is closed.
                self.loop.call_soon_threadsafe(self._stop)

    def _stop(self) -> None:
        self._drive()
        self.loop.remove_reader(self._descriptor)

    def _on_readable(self) -> None:
        event_count = self._drive()
        # A forked child cannot read its parent's queue, whose descriptor may stay readable. But it
        # shares the loop's epoll instance, so it may remove the reader only if the parent has gone.
        owner_has_gone = event_count == 0 and self._pid not in (os.getpid(), os.getppid())
        if owner_has_gone:
            self.loop.remove_reader(self._descriptor)

    def _drive(self) -> int:
        """Does the I/O that is due, and delivers the events. Returns their number."""
        try:
            self._drive_is_scheduled = False
            self._deliver_event()  # An interruption may have left one behind.
            count = library().holdfast_queue_drive(self.handle)
            for _ in range(count):
                check(library().holdfast_queue_next(self.handle, 0, self._event))
                self._deliver_event()
            return count
        except Error:
            raise  # Another try would fail again.
        except BaseException:
            # After KeyboardInterrupt the loop may run again, and the descriptor may show nothing.
            self.loop.call_soon(self._drive)
            raise

    def _deliver_event(self) -> None:
        """Delivers `_event`, and only then clears it, so that an interruption loses no result."""
        event = self._event
        if event.type == EVENT_NONE:
            return
        error = read_error(event.error) if event.error else None
        if event.type == EVENT_NOTICE:
            warn(str(error))
        elif event.type == EVENT_DONE and event.tag in self.unfinished:
            self.unfinished[event.tag].finish(error)
        event.type = EVENT_NONE
        if error:
            library().holdfast_error_free(event.error)


class LoopQueues:
    """A client's queue for each event loop.

    Only the loop keeps its queue alive, as a reader. So closing the loop frees the descriptor.
    """

    def __init__(self) -> None:
        # A queue refers to its loop, so the loop's id is not used again while the entry exists.
        self._by_loop_id: weakref.WeakValueDictionary[
            int, LoopQueue
        ] = weakref.WeakValueDictionary()

    def get(self, client: c_void_p, loop: asyncio.AbstractEventLoop) -> LoopQueue:
        queue = self._by_loop_id.get(id(loop))
        if queue is None:
            queue = LoopQueue(client, loop)
            self._by_loop_id[id(loop)] = queue
        return queue

    def stop_soon(self) -> None:
        """Frees the descriptors in the loops that outlive the client."""
        for reference in self._by_loop_id.valuerefs():
            queue = reference()
            if queue:
                queue.stop_soon()


def is_loop_queue_callback(callback: object) -> bool:
    """Whether a callback of an event loop only delivers the results of calls."""
    return isinstance(getattr(callback, "__self__", None), LoopQueue)
