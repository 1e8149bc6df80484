"""What fake servers know of one call, and how they report to its client."""
from __future__ import annotations

import math
import os
import time
from typing import TypeVar

from .._claim import report_loss
from .._errors import Error
from .._log import Topic, warn_soon
from .._session import Call, Listener, LockEvent, tell_listener
from .._tokens import SLOT_SEPARATOR
from .clock import real_now_ms
from .terms import Terms

SomeError = TypeVar("SomeError", bound=Error)


class Entry:
    """A waiting call, and then its lock."""

    def __init__(self, terms: Terms, call: Call, listener: Listener | None) -> None:
        self.terms = terms
        self.call = call
        self.names = terms.names  #: A detached lock loses the names that are released by its token.
        self.token = ""  #: The grant sets it. An attached lock shares it with the detached one.
        self.owner = terms.owner  #: An attached lock has that of the detached one.
        self.is_held = False
        self.is_confirmed = False
        self.is_attached = False
        self.is_detached = False
        self.is_extended = False  #: Whether it is extended automatically.
        self.has_extended_wait = False  #: Whether a job has found its own run unfinished.
        self.granted_at_ms = math.inf
        self.ends_at_ms = math.inf  #: When the wait or the lock ends, in real time.
        self.kept_until_ms = -math.inf  #: It is set only for a lock that is acquired with keep_for.
        self.ttl_ms = terms.ttl_ms
        self.fence = 0
        self.slot = 0
        self._listener = listener
        self._since = time.monotonic()  # It is the start of the wait, and then of the hold.

    @property
    def name(self) -> str:
        """All names as one text. A job or a permit has only one."""
        return ", ".join(sorted(self.terms.names))

    @property
    def blocks_others(self) -> bool:
        """A job that allows overlap needs its name only to start."""
        return not (self.terms.run and self.terms.run.allows_overlap)

    @property
    def valid_ms(self) -> float:
        if not self.is_held:
            return 0
        left_ms = self.ends_at_ms - real_now_ms()
        return max(min(left_ms, self.ttl_ms), 1)  # It stays held until its holder is notified.

    @property
    def kept_ms(self) -> float:
        """The rest of the kept time, or 0."""
        return max(self.kept_until_ms - real_now_ms(), 0)

    @property
    def remaining_ms(self) -> float:
        """For how long others are refused, unless the lock is extended or released."""
        return max(self.valid_ms, self.kept_ms)

    def create_token(self) -> None:
        suffix = "" if self.terms.is_exclusive else f"{SLOT_SEPARATOR}{self.slot}"
        self.token = os.urandom(16).hex() + suffix

    def error(self, error_class: type[SomeError], reason: str) -> SomeError:
        return error_class(f"{self.name}: {reason}")

    def announce(self, event_type: str) -> None:
        """Tells the listener of the end of the wait or of the hold."""
        now = time.monotonic()
        event = LockEvent(event_type, self.name, duration=max(now - self._since, 0))
        self._since = now
        if self._listener and not self.is_detached:
            tell_listener(self._listener, event)

    def announce_forgotten(self, limit_ms: float) -> None:
        warn_soon(
            f'the lock "{self.name}" was garbage-collected without having been released, so it '
            f"ends {_duration_text(limit_ms)} after it was acquired; keep a reference to it until "
            "you release it"
        )

    def announce_loss(self, error: Error) -> None:
        if self.is_detached:
            return
        warn_soon(f"lost the lock {error}", Topic.LOSS)
        self.announce("lost")
        report_loss(self.call.tag, error)


def _duration_text(ms: float) -> str:
    for unit, unit_ms in ("h", 3_600_000), ("min", 60_000), ("s", 1000):
        if ms % unit_ms == 0:
            return f"{ms / unit_ms:.0f} {unit}"
    return f"{ms:.0f} ms"
