"""A fake of the native layer and of the servers. The real client and lock classes run on it."""
from __future__ import annotations

import ctypes
import math
import os
import threading
import time
from collections.abc import Callable
from typing import Any

from ._client import Client
from ._errors import (
    AlreadyRunError,
    CancelledError,
    Error,
    HeldError,
    InvalidArgumentError,
    LostError,
    NoQuorumError,
)
from ._native import (
    DEFAULT,
    DONE,
    LOCK_ACQUIRED,
    LOCK_LOST,
    LOCK_RELEASED,
    LOST,
    NOTICE,
    OVERLAP,
    Options,
)
from ._session import Listener, Session

_DEFAULT_TTL_MS = 10_000
_SHORTEST_TTL_MS = 10


class _Claim:
    """A waiting call, and then its lock. Times are milliseconds."""

    tell: Callable[[int, Error | None], None]
    session: Session | None  # None while the lock is detached.

    def __init__(self, names: list[bytes], given: Options, max_ttl: float) -> None:
        def option(field: str, default: float) -> float:
            return default if getattr(given, field) == DEFAULT else float(getattr(given, field))

        self.names = set(map(os.fsdecode, names))
        self.job = names[0] if max(given.once_at_ms, given.once_per_ms) >= 0 else None
        self.at, self.apart = option("once_at_ms", time.time() * 1000), given.once_per_ms / 2
        max_hold = option("max_hold_ms", 3.6e6) or math.inf
        ttl_within_max_hold = max(max_hold, _SHORTEST_TTL_MS)
        self.ttl = option("ttl_ms", min(_DEFAULT_TTL_MS, max_ttl, ttl_within_max_hold))
        skips = self.job and given.overlap <= OVERLAP["skip"]
        self.wait = 0 if skips else option("wait_ms", 10_000 if self.job else 0)
        self.lifetime = max_hold if given.auto_extend else self.ttl
        shares = given.shared == 1 or given.overlap == OVERLAP["allow"]
        self.capacity = math.inf if shares else option("max_holders", 1)
        self.fence, self.slot, self.ends = 0, int(given.max_holders > 0), 0.0
        self.token, self.timer = os.urandom(16).hex().encode(), threading.Timer(0, lambda: None)
        self.since = time.monotonic()  # The start of the wait, and then of the hold, in seconds.

    def announce(self, kind: int) -> None:
        start, self.since, name = self.since, time.monotonic(), ", ".join(sorted(self.names))
        if self.session:
            self.session.deliver(kind, round((self.since - start) * 1e6), Error(name))

    @property
    def valid_ms(self) -> float:
        return min(self.ttl, max(self.ends - time.monotonic() * 1000, 1)) if self.ends else 0


class FakeServers:
    """Lock servers in this process, for unit tests on any system."""

    def __init__(self, max_ttl: float = 30) -> None:
        self._mutex, self._max_ttl = threading.RLock(), max_ttl * 1000
        self._claims: list[_Claim] = []  # In order of arrival. Those with `ends` are held.
        self._busy: dict[str, str] = {}
        self._last_runs: dict[bytes | None, float] = {}
        self._available, self._fence = True, 0

    def client(self, *, listener: Listener | None = None) -> Client:
        """All clients of these servers exclude each other."""
        members = {"_open": lambda _: _FakeSession(self, listener), "metrics": lambda _, **__: ""}
        fake: type[Client] = type("Client", (Client,), members)
        return fake("fake", listener=listener)

    def hold(self, name: str, holder: str = "another process") -> None:
        """Makes another process hold the lock, until `lose`. Present holders lose it."""
        with self._mutex:
            self._busy[name] = holder
            for claim in self._holders({name}):
                self._end(claim, LostError(f"lost the lock {name}: it was taken away"))

    def lose(self, name: str) -> None:
        """Takes the lock from all its holders."""
        with self._mutex:
            self.hold(name)
            del self._busy[name]
            self._serve()

    def set_available(self, available: bool) -> None:
        """While the servers are unavailable, calls wait or fail with NoQuorumError."""
        with self._mutex:
            self._available = available
            self._serve()

    def _holders(self, names: set[str]) -> list[_Claim]:
        return [claim for claim in self._claims if claim.ends and claim.names & names]

    def _refusal(self, names: set[str], capacity: float = 1) -> Error | None:
        if not self._available:
            return NoQuorumError("the servers are unavailable")
        holders, busy = self._holders(names), [self._busy[name] for name in names & {*self._busy}]
        if not busy and len(holders) < capacity and all(h.capacity == capacity for h in holders):
            return None
        holder, left = (busy[0], self._max_ttl) if busy else ("fake", holders[0].valid_ms)
        error = HeldError(f"{sorted(names)}: held by {holder}")
        error.holder, error.remaining = holder, left / 1000
        return error

    def _serve(self) -> None:
        for claim in self._claims.copy():
            if claim.ends or claim not in self._claims:
                continue
            since_run = claim.at - self._last_runs.get(claim.job, -math.inf)
            if claim.job and self._available and since_run < max(claim.apart, 1):
                self._end(claim, AlreadyRunError(f"{sorted(claim.names)}: it has already run"))
            elif not (refusal := self._refusal(claim.names, claim.capacity)):
                while claim.slot and claim.slot in [h.slot for h in self._holders(claim.names)]:
                    claim.slot += 1
                claim.fence = self._fence = self._fence + 1
                self._last_runs[claim.job] = claim.at
                self._limit(claim, claim.lifetime)
                claim.announce(LOCK_ACQUIRED)
                claim.tell(DONE, None)
            elif not claim.wait:
                self._end(claim, refusal)

    def _limit(self, claim: _Claim, ms: float, holds: bool = True) -> None:
        """Sets when the lock or the wait ends."""

        def time_out() -> None:
            with self._mutex:
                if claim.timer is timer and claim.ends:
                    self._end(claim, LostError(f"lost the lock {sorted(claim.names)}: it expired"))
                claim.wait = 0
                self._serve()

        claim.timer.cancel()
        claim.ends = time.monotonic() * 1000 + ms if holds else 0
        claim.timer = timer = threading.Timer(min(ms / 1000, 86_400), time_out)
        timer.daemon = True
        timer.start()

    def _end(self, claim: _Claim, error: Error | None = None) -> None:
        if claim in self._claims:
            self._claims.remove(claim)
            claim.timer.cancel()
            kind, claim.ends = LOST if claim.ends else DONE, 0
            if isinstance(error, LostError):
                claim.tell(NOTICE, error)
            if kind == LOST:
                claim.announce(LOCK_LOST if isinstance(error, LostError) else LOCK_RELEASED)
            claim.tell(kind, error)
            self._serve()

    def _problem(self, claim: _Claim | None) -> Error | None:
        return self._refusal(set()) if claim and claim.ends else LostError("the lock is not held")

    def _check_ttl(self, ttl: float) -> None:
        if not _SHORTEST_TTL_MS <= ttl <= self._max_ttl:
            raise InvalidArgumentError(f"ttl must be 0.01 to {self._max_ttl / 1000} seconds")

    def _extend(self, claim: _Claim | None, ttl: float) -> Error | None:
        self._check_ttl(ttl)
        if not (problem := self._problem(claim)) and claim:
            claim.ttl = max(claim.ttl, ttl)
            self._limit(claim, max(ttl, claim.ends - time.monotonic() * 1000))
        return problem


class _FakeSession(Session):
    def __init__(self, servers: FakeServers, listener: Listener | None) -> None:
        super().__init__(listener)
        self._servers = servers
        self._claims: dict[int, _Claim] = {}

    def close(self) -> None:
        with self._servers._mutex:
            for claim in reversed(self._claims.values()):
                self._servers._end(claim, CancelledError("the client was closed"))

    def acquire(
        self,
        names: list[bytes],
        token: bytes | None,
        options: Options,
        tag: int,
        number: ctypes.c_uint64,
    ) -> None:
        if not (1 <= len(names) <= 16 and all(names)):
            raise InvalidArgumentError("give 1 to 16 names")
        with (servers := self._servers)._mutex:
            number.value, claim = tag, _Claim(names, options, servers._max_ttl)
            claim.session, claim.tell = self, lambda kind, error: self.deliver(kind, tag, error)
            servers._check_ttl(claim.ttl)
            if token is None:
                self._claims[tag] = claim
                servers._claims.append(claim)
                servers._limit(claim, claim.wait, holds=False)
                return servers._serve()
            old = {c.token: c for c in servers._claims if claim.names <= c.names}.get(token)
            if not (problem := servers._extend(old, claim.ttl)) and old:
                self._claims[tag], old.tell, old.fence = old, claim.tell, 0
                old.session, old.since = self, claim.since
            self.deliver(DONE, tag, problem)

    def detach(self, number: ctypes.c_uint64) -> str:
        with self._servers._mutex:
            self._servers._limit(claim := self._claims.pop(number.value), claim.valid_ms)
            claim.session = None
        return claim.token.decode()

    def invoke(self, function: str, target: Any, *more: Any) -> Any:
        with (servers := self._servers)._mutex:
            if function == "start_inspect":
                return self.deliver(DONE, more[-1], servers._refusal({os.fsdecode(target)}))
            claim = self._claims.get(target.value)
            if function in ("valid_ms", "fence", "slot"):
                return getattr(claim, function, 0)
            if function == "start_extend":
                return self.deliver(DONE, more[-1], servers._extend(claim, more[0]))
            if function == "start_release":
                self.deliver(DONE, more[-1], servers._problem(claim))
            if claim:  # It is released or cancelled.
                servers._end(self._claims.pop(target.value))
