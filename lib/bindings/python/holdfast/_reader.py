"""Reads a client's own queue on a hidden thread, whatever the program's threads and loops do.

That queue has the losses of locks, lines for the log, events for the listener, requests for
passwords, and the results of relayed calls.
"""
from __future__ import annotations

import os
import weakref
from collections import defaultdict
from collections.abc import Callable, Iterator
from ctypes import c_void_p
from functools import partial

from . import _greenlets
from ._errors import Error
from ._log import Topic, await_log, warn_soon
from ._native import (
    EVENT_DONE,
    EVENT_LOST,
    EVENT_NONE,
    EVENT_NOTICE,
    EVENT_PASSWORD,
    LISTENER_EVENTS,
    Event,
    library,
    take_error,
)
from ._passwords import Passwords
from ._session import Listener, LockEvent, LossHandler, RelayedCall, tell_listener
from ._threads import hidden_threads_must_end, start_hidden_thread

_TAG_OF_CLOSE = 0
# A wait does not end when the program closes the queue's descriptor.
_LONGEST_WAIT_SECONDS = 1


class Reader:
    def __init__(
        self,
        queue: c_void_p,
        on_loss: LossHandler,
        on_failure: Callable[[Error], None],
        listener: Listener | None,
        passwords: Passwords | None,
    ) -> None:
        self._queue = queue
        self._on_loss = on_loss
        self._on_failure = on_failure
        self._failure: Error | None = None
        self._listener = listener
        self._passwords = passwords
        self._pid = os.getpid()
        self._unfinished: dict[int, RelayedCall] = {}  # The keys are the tags of the calls.
        self._client_is_closed = False
        self._thread_identity: object = None  # Only the thread with this object goes on reading.
        self._thread_is_greenlet: bool | None = None  # None until the thread has started.

    def ensure_started(self) -> None:
        """Starts the reading thread. If gevent has patched threads since then, starts a new one.

        Only the first call of the client starts it. So no password function runs in a process that
        just creates the client, and then forks its workers.
        """
        if (
            self._thread_is_greenlet is _greenlets.are_threads_replaced()
            or self._pid != os.getpid()
        ):
            return
        if self._passwords:
            self._passwords.begin()
        identity = object()
        self._thread_identity = identity
        self.deliver_events()  # Warnings about the configuration come before the call's own.
        start_hidden_thread(partial(_read, weakref.ref(self), self._queue, identity))
        self._thread_is_greenlet = _greenlets.are_threads_replaced()
        await_log()

    def new_call(self) -> RelayedCall:
        """Returns a call that this reader finishes when its result arrives."""
        call = RelayedCall(self._queue, poll=self.deliver_events)
        self._unfinished[call.tag] = call
        call.done.call_when_set(partial(self._unfinished.pop, call.tag, None))
        if self._failure:
            call.finish(self._failure)
        return call

    def deliver_events(self) -> None:
        """Empties the queue. Threads that wait call this too, because ours stops at exit."""
        has_started = self._thread_identity is not None
        if not has_started or self._pid != os.getpid():
            return
        # Requests for the same password may have piled up. One call of the function answers them.
        password_requests = defaultdict(list)
        for kind, tag, error in self._take_events():
            if kind == EVENT_PASSWORD:
                server = str(error)
                password_requests[server].append(tag)
            else:
                self._deliver(kind, tag, error)
        if self._passwords:
            for server, tags in password_requests.items():
                self._passwords.answer_soon(server, tags)

    def _take_events(self) -> Iterator[tuple[int, int, Error | None]]:
        """Yields the type, tag and error of each event."""
        event = Event()
        while True:
            failure = library().holdfast_queue_next(self._queue, 0, event)
            if failure:
                self._give_up(take_error(failure))
                return
            if event.type == EVENT_NONE:
                return
            yield event.type, event.tag, take_error(event.error) if event.error else None

    def _give_up(self, cause: Error) -> None:
        """No more events will come, as after the program has closed the client's descriptors."""
        self._client_is_closed = True
        self._failure = cause
        for call in self._unfinished.copy().values():
            call.finish(cause)
        self._on_failure(cause)

    def _deliver(self, kind: int, tag: int, error: Error | None) -> None:
        if kind == EVENT_DONE and tag == _TAG_OF_CLOSE:
            self._client_is_closed = True
        elif kind == EVENT_DONE:
            call = self._unfinished.get(tag)
            if call:
                call.finish(error)
        elif kind == EVENT_LOST and error:
            self._on_loss(tag, error)
        elif kind == EVENT_NOTICE:
            warn_soon(str(error), Topic.of_notice(error))
        elif kind in LISTENER_EVENTS and self._listener:
            # These events have the lock's names as their message, and microseconds as their tag.
            event = LockEvent(LISTENER_EVENTS[kind], name=str(error), duration=tag / 1e6)
            tell_listener(self._listener, event)

    def deliver_on_thread(self, identity: object) -> bool:
        """Delivers events for the reading thread. Returns whether that thread must go on."""
        if identity is not self._thread_identity or self._pid != os.getpid():
            return False
        self.deliver_events()
        return not self._client_is_closed


def _read(reference: weakref.ref[Reader], queue: c_void_p, identity: object) -> None:
    """Runs the reading thread. It waits in Python, because it may be a greenlet.

    The reference is weak, so that a client that the program has dropped is freed.
    """
    descriptor = library().holdfast_queue_fd(queue)
    while not hidden_threads_must_end():
        reader = reference()
        if reader is None or not reader.deliver_on_thread(identity):
            return
        del reader  # No strong reference may last through the wait.
        _greenlets.wait_until_readable(descriptor, _LONGEST_WAIT_SECONDS)
