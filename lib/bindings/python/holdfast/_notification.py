"""One thread tells others that something has happened."""
from __future__ import annotations

import math
import threading
from collections.abc import Callable
from contextlib import suppress

from ._errors import Error
from ._greenlets import new_gate

_POLL_SECONDS = 0.25


class Notification:
    """Like threading.Event, but it may carry an error, and tasks can wait for it too.

    It takes no mutex, so a signal handler or a finalizer may set it.
    """

    __slots__ = ("is_set", "error", "wakers")

    def __init__(self) -> None:
        self.is_set = False
        self.error: Error | None = None
        #: The functions that `set` calls, each with the ID of the thread that it wakes.
        self.wakers: dict[Callable[[], object], int | None] = {}

    def set(self, error: Error | None = None) -> None:
        """Wakes all who wait. The first error stays."""
        self.error = self.error or error
        self.is_set = True
        if not self.wakers:
            return
        for wake in self.wakers.copy():
            with suppress(RuntimeError):  # The waiter is awake, or its event loop is closed.
                wake()

    def call_when_set(self, function: Callable[[], object]) -> None:
        """`function` runs on the thread that calls `set`, unless that has happened already."""
        self.wakers[function] = None

    def wait(self, timeout: float = math.inf, poll: Callable[[], None] | None = None) -> bool:
        """Returns whether it was set in time. Meanwhile calls `poll` a few times per second."""
        gate = new_gate()
        try:
            self.wakers[gate.release] = threading.get_ident()
            while not self.is_set and timeout > 0:
                if gate.acquire(timeout=min(timeout, _POLL_SECONDS)):
                    break
                timeout -= _POLL_SECONDS  # This reads no clock, which a test may have frozen.
                if poll:
                    poll()
        finally:
            self.wakers.pop(gate.release, None)
        return self.is_set

    async def wait_async(self, timeout: float = math.inf) -> None:
        import asyncio

        loop = asyncio.get_running_loop()
        woken = asyncio.Event()

        def wake() -> None:
            loop.call_soon_threadsafe(woken.set)

        timer = loop.call_later(timeout, woken.set) if timeout < math.inf else None
        try:
            self.wakers[wake] = threading.get_ident()
            if not self.is_set:
                await woken.wait()
        finally:
            self.wakers.pop(wake, None)
            if timer:
                timer.cancel()
