"""The lowest layer of a client, which the native library and the fake servers both implement."""
from __future__ import annotations

import itertools
import os
import time
from abc import ABC, abstractmethod
from collections.abc import Callable
from ctypes import c_uint64, c_void_p
from typing import NamedTuple, Protocol

from ._errors import Error
from ._log import await_log, warn, warn_soon
from ._native import Options
from ._notification import Notification
from ._threads import running_user_code

_MOST_REMEMBERED_WARNINGS = 1000
RETRY_SECONDS = 0.05  #: The pause before a call that `Session.should_retry` asks for.

#: Each call has a number, its tag, by which the events about it are found.
tags = itertools.count(1)


class LockEvent(NamedTuple):
    type: str  #: "acquired", "released" or "lost".
    name: str
    duration: float  #: The wait of an acquired lock, and otherwise the hold, in seconds.


Listener = Callable[[LockEvent], object]
#: Gets the tag of the call that has acquired a lock, and the reason why the lock is lost.
LossHandler = Callable[[int, Error], None]


def tell_listener(listener: Listener, event: LockEvent) -> None:
    try:
        with running_user_code():
            listener(event)
    except (Exception, SystemExit) as failure:
        warn_soon(f"the listener failed: {failure!r}")


class Call(Protocol):
    """One operation of a session. Its result is an error, or None for success."""

    queue: c_void_p  #: The native library sends the result to this queue.
    tag: int

    def finish(self, error: Error | None) -> None:
        """Sets the result."""


class BlockingCall(Call, Protocol):
    def wait(self) -> Error | None:
        ...


class AsyncCall(Call, Protocol):
    async def wait_async(self) -> Error | None:
        ...


class RelayedCall:
    """A call that another thread finishes. Any thread or task may wait for it, or none."""

    def __init__(self, queue: c_void_p, poll: Callable[[], None] | None = None) -> None:
        """A blocking wait calls `poll` now and then, in case that other thread has stopped."""
        self.queue = queue
        self.tag = next(tags)
        self.done = Notification()
        self._poll = poll

    def finish(self, error: Error | None) -> None:
        self.done.set(error)

    def wait(self) -> Error | None:
        self.done.wait(poll=self._poll)
        await_log()  # Another thread has queued the notices about this call.
        return self.done.error

    async def wait_async(self) -> Error | None:
        await self.done.wait_async()
        return self.done.error


class Session(ABC):
    """A client's connection to the servers. It works only in the process that has opened it.

    An operation has three steps: get a call, pass it to a `start_` method, and wait for the call.
    The session finishes each started call once. The methods mirror the functions of holdfast/c.h.
    """

    def __init__(self) -> None:
        self.pid = os.getpid()
        self.client_created_at = time.monotonic()
        self.closed = False  #: Set when closing begins. Running blocks may still use the session.
        self._warnings: set[str] = set()

    @property
    def is_inherited(self) -> bool:
        """Whether this process is a forked child of the one that has opened the session."""
        return self.pid != os.getpid()

    def warn_once(self, message: str) -> None:
        if message in self._warnings:
            return
        if len(self._warnings) >= _MOST_REMEMBERED_WARNINGS:
            self._warnings.clear()
        self._warnings.add(message)
        warn(message)

    def blocking_call(self) -> BlockingCall:
        """Returns a call that the current thread must wait for."""
        return self.relayed_call()

    def async_call(self) -> AsyncCall:
        """Returns a call that a task of the running event loop must wait for."""
        return self.relayed_call()

    @abstractmethod
    def relayed_call(self) -> RelayedCall:
        """Returns a call that finishes even if nobody waits for it."""

    def should_retry(self, error: Error) -> bool:
        """Whether a call has failed only because the session was late to ask for its passwords."""
        return False

    def deliver_events(self) -> None:
        """Delivers the losses and results that the session's own thread has not delivered yet."""

    @abstractmethod
    def start_acquire(
        self, call: Call, names: list[bytes], options: Options, token: bytes | None, lock: c_uint64
    ) -> None:
        """Acquires a lock, or takes it over by its release token. Writes its number to `lock`."""

    @abstractmethod
    def confirm(self, lock: c_uint64) -> bool:
        """Accepts a lock that was granted. Returns False if it has ended meanwhile."""

    @abstractmethod
    def cancel(self, lock: c_uint64) -> None:
        """Gives up an acquire, and the lock if it was granted. An attached lock is left alone."""

    @abstractmethod
    def abandon(self, lock: c_uint64) -> None:
        """Limits the extension of a forgotten lock. A finalizer calls it, so it must not wait."""

    @abstractmethod
    def start_extend(self, call: Call, lock: c_uint64, ttl_ms: int) -> None:
        """Makes the lock last for `ttl_ms` from now."""

    @abstractmethod
    def start_release(self, call: Call, lock: c_uint64, outcome: bytes) -> None:
        """Releases and forgets the lock. The call fails with LostError if it was not held."""

    @abstractmethod
    def start_finish(self, call: Call, lock: c_uint64, outcome: bytes) -> None:
        """As `start_release`, but a lock with `keep_for` or `detach_on_failure` stays."""

    @abstractmethod
    def detach(self, lock: c_uint64) -> str:
        """Forgets the lock without releasing it, and returns its release token."""

    @abstractmethod
    def start_inspect(self, call: Call, name: bytes) -> None:
        """The call fails with HeldError if the name is locked."""

    @abstractmethod
    def start_break(self, call: Call, name: bytes) -> None:
        """Removes the name's holders. The call fails with LostError if there were none."""

    @abstractmethod
    def valid_ms(self, lock: c_uint64) -> int:
        """Returns how long the lock is certain to be held, or 0."""

    @abstractmethod
    def fence(self, lock: c_uint64) -> int:
        """Returns the lock's fencing token."""

    @abstractmethod
    def slot(self, lock: c_uint64) -> int:
        """Returns the number of a permit."""

    @abstractmethod
    def recovery(self, lock: c_uint64) -> int:
        """Returns which recovery of a job's run this is, or 0."""

    @abstractmethod
    def metrics(self, labels: bytes) -> str:
        """Returns Prometheus text."""

    @abstractmethod
    def disconnect(self) -> None:
        """Ends all calls and locks, and waits for the last replies. A repeat does nothing."""
