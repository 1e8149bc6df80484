"""Calls whose thread does the client's I/O itself while it waits, which saves thread switches."""
from __future__ import annotations

from ctypes import c_void_p

from ._errors import Error
from ._finalizers import free_queue_when_dropped
from ._log import warn
from ._native import EVENT_DONE, EVENT_NOTICE, Event, blocking_library, check, library, take_error
from ._session import tags

_MOST_IDLE_CALLS = 64
# Python runs signal handlers only between calls into C, and a signal that another thread receives
# ends no such call. That is most likely at the start of a wait, because I/O blocks signals.
_FIRST_SIGNAL_CHECK_MS = 10
_LONGEST_SIGNAL_CHECK_MS = 250


class DrivingCall:
    """A call with a driving queue of its own. Once it has its result, it joins `idle_calls`.

    An interrupted call is not used again, because its result may still arrive. It becomes garbage.
    """

    def __init__(self, client: c_void_p, idle_calls: list[DrivingCall]) -> None:
        self.queue = c_void_p()
        check(library().holdfast_queue_new_driving(client, self.queue))
        free_queue_when_dropped(self.queue)
        self.tag = next(tags)  # The session sets a new one for each further use.
        self._idle_calls = idle_calls
        self._event = Event()
        self._lib = blocking_library()
        self._refusal: Error | None = None

    def finish(self, error: Error | None) -> None:
        """Takes the error with which the library has refused to start the call."""
        self._refusal = error

    def wait(self) -> Error | None:
        if self._refusal:
            return self._refusal
        event = self._event
        timeout_ms = _FIRST_SIGNAL_CHECK_MS
        while True:
            failure = self._lib.holdfast_queue_next(self.queue, timeout_ms, event)
            if failure:
                return take_error(failure)
            error = take_error(event.error) if event.error else None
            if event.type == EVENT_DONE:
                break
            if event.type == EVENT_NOTICE:
                warn(str(error))
            timeout_ms = min(2 * timeout_ms, _LONGEST_SIGNAL_CHECK_MS)
        if len(self._idle_calls) < _MOST_IDLE_CALLS:
            self._idle_calls.append(self)
        return error
