"""Real time for fake servers. Tests freeze and move clocks, which must end no lock or wait."""
from __future__ import annotations

import math
import os
import threading
from collections.abc import Callable

from .._notification import Notification
from .._threads import hidden_threads_must_end, real_monotonic, start_hidden_thread

_LONGEST_SLEEP_MS = 1000  # The thread ends this soon after the last lock.


def real_now_ms() -> float:
    return real_monotonic() * 1000


class Timekeeper:
    """One thread for all deadlines of some fake servers. It runs only while there are any."""

    def __init__(self, mutex: threading.RLock, handle_deadlines: Callable[[], float]) -> None:
        """`handle_deadlines` runs under the mutex, and returns the next deadline or infinity."""
        self._mutex = mutex
        self._handle_deadlines = handle_deadlines
        self._next_ms = math.inf
        self._has_earlier_deadline = Notification()
        self._running_in: int | None = None  # It is a process ID, because a fork ends the thread.

    def wake_at(self, deadline_ms: float) -> None:
        """The caller holds the mutex."""
        if self._running_in != os.getpid():
            if start_hidden_thread(self._run):
                self._running_in = os.getpid()
        elif deadline_ms < self._next_ms:
            self._has_earlier_deadline.set()

    def _run(self) -> None:
        while not hidden_threads_must_end():
            with self._mutex:
                self._has_earlier_deadline = Notification()
                self._next_ms = self._handle_deadlines()
                if self._next_ms == math.inf:
                    self._running_in = None
                    return
            sleep_ms = min(self._next_ms - real_now_ms(), _LONGEST_SLEEP_MS)
            self._has_earlier_deadline.wait(sleep_ms / 1000)
