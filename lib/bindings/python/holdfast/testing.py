"""Fake servers for unit tests. The real client and lock classes run on them."""
from __future__ import annotations

import math
import os
import threading
import time
from collections.abc import Callable
from ctypes import c_uint64, c_void_p

from ._claim import CLIENT_CLOSED, report_loss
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
from ._native import DEFAULT, OVERLAP, Options
from ._notification import Notification
from ._session import Call, Listener, LockEvent, RelayedCall, Session, tell_listener
from ._threads import start_hidden_thread, warn

_DEFAULT_TTL_MS = 10_000
_SHORTEST_TTL_MS = 10
_DEFAULT_MAX_HOLD_MS = 3_600_000
_DEFAULT_JOB_WAIT_MS = 10_000
_MOST_NAMES = 16


def _now_ms() -> float:
    return time.monotonic() * 1000


def _or_default(option: int, default: float) -> float:
    return default if option == DEFAULT else option


class _Timer:
    """Calls a function after a while, on a thread that threading.enumerate() does not list."""

    def __init__(self, function: Callable[[_Timer], None]) -> None:
        self._function = function
        self._cancelled = Notification()

    def start(self, delay_ms: float) -> None:
        def run() -> None:
            if not self._cancelled.wait(delay_ms / 1000):
                self._function(self)

        start_hidden_thread(run)

    def cancel(self) -> None:
        self._cancelled.set()


class _Run:
    """The record of a job's scheduled run."""

    def __init__(self, job: bytes, options: Options) -> None:
        self.job = job
        self.at_ms = _or_default(options.once_at_ms, time.time() * 1000)
        self.outcome: str | None = None
        self._window_ms = max(options.once_per_ms / 2, 1)

    def repeats(self, earlier: _Run) -> bool:
        return bool(self.at_ms - earlier.at_ms < self._window_ms)


class _Entry:
    """What the servers know of a waiting call, and then of its lock."""

    def __init__(
        self,
        session: _FakeSession,
        call: Call,
        names: list[bytes],
        options: Options,
        max_ttl_ms: float,
    ) -> None:
        self.session: _FakeSession | None = session  #: None while the lock is detached.
        self.call = call
        self.names = set(map(os.fsdecode, names))
        self.run = _Run(names[0], options) if options.is_job else None

        max_hold_ms = _or_default(options.max_hold_ms, _DEFAULT_MAX_HOLD_MS) or math.inf
        default_ttl_ms = min(_DEFAULT_TTL_MS, max_ttl_ms, max(max_hold_ms, _SHORTEST_TTL_MS))
        self.ttl_ms = _or_default(options.ttl_ms, default_ttl_ms)
        self.lifetime_ms = max_hold_ms if options.auto_extend else self.ttl_ms
        default_wait_ms = _DEFAULT_JOB_WAIT_MS if options.is_job else 0
        self.wait_ms = 0 if options.skips_overlap else _or_default(options.wait_ms, default_wait_ms)
        is_shared = options.shared == 1 or options.overlap == OVERLAP["allow"]
        self.capacity = math.inf if is_shared else _or_default(options.max_holders, 1)
        self.is_permit = options.max_holders != DEFAULT

        self.is_held = False
        self.is_attached = False
        self.ends_at_ms = 0.0
        self.fence = 0
        self.slot = 0
        self.token = os.urandom(16).hex().encode()
        self.timer: _Timer | None = None
        self.since_ms = _now_ms()  #: The start of the wait, and then of the hold.

    @property
    def valid_ms(self) -> float:
        if not self.is_held:
            return 0
        return min(self.ttl_ms, max(self.ends_at_ms - _now_ms(), 1))

    def tell_listener(self, event_type: str) -> None:
        """Reports the end of the wait or of the hold."""
        duration = (_now_ms() - self.since_ms) / 1000
        self.since_ms = _now_ms()
        if self.session and self.session.listener:
            event = LockEvent(event_type, ", ".join(sorted(self.names)), duration)
            tell_listener(self.session.listener, event)

    def cancel_timer(self) -> None:
        if self.timer:
            self.timer.cancel()
        self.timer = None


class FakeServers:
    """Lock servers in this process, for unit tests on any system."""

    def __init__(self, max_ttl: float = 30) -> None:
        self._mutex = threading.RLock()
        self._max_ttl_ms = max_ttl * 1000
        self._entries: list[_Entry] = []  # They are in order of arrival.
        self._foreign_holders: dict[str, str] = {}  # The keys are the names given to `hold`.
        self._last_runs: dict[bytes, _Run] = {}  # The keys are the names of the jobs.
        self._available = True
        self._last_fence = 0

    def client(self, *, listener: Listener | None = None) -> Client:
        """All clients of these servers exclude each other."""
        servers = self

        class FakeClient(Client):
            def _open(self) -> Session:
                return _FakeSession(servers, listener)

        return FakeClient("fake", listener=listener)

    def hold(self, name: str, holder: str = "another process") -> None:
        """Makes another process hold the lock, until `lose`. Present holders lose it."""
        with self._mutex:
            self._foreign_holders[name] = holder
            for entry in self._holders({name}):
                self._end(entry, LostError(f"lost the lock {name}: it was taken away"))

    def lose(self, name: str) -> None:
        """Takes the lock from all its holders."""
        with self._mutex:
            self.hold(name)
            del self._foreign_holders[name]
            self._serve_waiters()

    def set_available(self, available: bool) -> None:
        """While the servers are unavailable, calls wait or fail with NoQuorumError."""
        with self._mutex:
            self._available = available
            self._serve_waiters()

    # The caller of each of the following methods holds the mutex.

    def _holders(self, names: set[str]) -> list[_Entry]:
        return [entry for entry in self._entries if entry.is_held and entry.names & names]

    def _outage(self) -> Error | None:
        return None if self._available else NoQuorumError("the servers are unavailable")

    def _refusal(self, names: set[str], capacity: float = 1) -> Error | None:
        """Returns why a lock with room for `capacity` holders cannot be granted now, or None."""
        if not self._available:
            return self._outage()
        for name in sorted(names):
            if name in self._foreign_holders:
                return _held_error(names, self._foreign_holders[name], self._max_ttl_ms)
        holders = self._holders(names)
        if len(holders) >= capacity or any(holder.capacity != capacity for holder in holders):
            return _held_error(names, "fake", holders[0].valid_ms)
        return None

    def _repeat_error(self, entry: _Entry) -> Error | None:
        """Returns AlreadyRunError if the entry is that of a job which has run for its time."""
        if entry.run is None or not self._available:
            return None
        earlier = self._last_runs.get(entry.run.job)
        if earlier is None or not entry.run.repeats(earlier):
            return None
        error = AlreadyRunError(f"{sorted(entry.names)}: it has already run")
        error.outcome = earlier.outcome
        return error

    def _enqueue(self, entry: _Entry) -> None:
        self._entries.append(entry)
        if entry.wait_ms:
            self._set_timer(entry, entry.wait_ms)
        self._serve_waiters()

    def _serve_waiters(self) -> None:
        for entry in self._entries.copy():
            if not entry.is_held and entry in self._entries:  # Serving one may end others.
                self._serve(entry)

    def _serve(self, entry: _Entry) -> None:
        """Grants the lock, refuses it, or lets the entry wait on."""
        repeat = self._repeat_error(entry)
        refusal = self._refusal(entry.names, entry.capacity)
        if repeat:
            self._end(entry, repeat)
        elif refusal is None:
            self._grant(entry)
        elif not entry.wait_ms:
            self._end(entry, refusal)

    def _grant(self, entry: _Entry) -> None:
        if entry.is_permit:
            taken = {holder.slot for holder in self._holders(entry.names)}
            entry.slot = min(set(range(1, len(taken) + 2)) - taken)
        if entry.run:
            self._last_runs[entry.run.job] = entry.run
        self._last_fence += 1
        entry.fence = self._last_fence
        self._hold_for(entry, entry.lifetime_ms)
        entry.tell_listener("acquired")
        entry.call.finish(None)

    def _hold_for(self, entry: _Entry, duration_ms: float) -> None:
        entry.is_held = True
        entry.ends_at_ms = _now_ms() + duration_ms
        self._set_timer(entry, duration_ms)

    def _set_timer(self, entry: _Entry, delay_ms: float) -> None:
        """Sets when the entry's wait or lock ends."""

        def time_out(timer: _Timer) -> None:
            with self._mutex:
                if timer is not entry.timer:
                    return
                if entry.is_held:
                    self._end(entry, LostError(f"lost the lock {sorted(entry.names)}: it expired"))
                else:
                    entry.wait_ms = 0
                    self._serve_waiters()

        entry.cancel_timer()
        entry.timer = _Timer(time_out)
        entry.timer.start(delay_ms)

    def _end(self, entry: _Entry, error: Error | None = None) -> None:
        """Ends a wait or a lock, and tells its client. Without an error, the lock is released."""
        if entry not in self._entries:
            return
        self._entries.remove(entry)
        entry.cancel_timer()
        was_held = entry.is_held
        entry.is_held = False
        if not was_held:
            entry.call.finish(error)
        elif isinstance(error, LostError):
            warn(str(error))
            entry.tell_listener("lost")
            report_loss(entry.call.tag, error)
        else:
            entry.tell_listener("released")
        self._serve_waiters()

    def _check_ttl(self, ttl_ms: float) -> Error | None:
        if _SHORTEST_TTL_MS <= ttl_ms <= self._max_ttl_ms:
            return None
        return InvalidArgumentError(f"ttl must be 0.01 to {self._max_ttl_ms / 1000} seconds")

    def _check_held(self, entry: _Entry | None) -> Error | None:
        """Returns why a request about this lock fails, or None."""
        if entry is None or not entry.is_held:
            return LostError("the lock is not held")
        return self._outage()

    def _extend(self, entry: _Entry | None, ttl_ms: float) -> Error | None:
        error = self._check_ttl(ttl_ms) or self._check_held(entry)
        if entry and not error:
            entry.ttl_ms = max(entry.ttl_ms, ttl_ms)
            self._hold_for(entry, max(ttl_ms, entry.ends_at_ms - _now_ms()))
        return error

    def _find_by_token(self, token: bytes, names: set[str]) -> _Entry | None:
        for entry in self._entries:
            if entry.token == token and names <= entry.names:
                return entry
        return None


def _held_error(names: set[str], holder: str, remaining_ms: float) -> HeldError:
    error = HeldError(f"{sorted(names)}: held by {holder}")
    error.holder = holder
    error.remaining = remaining_ms / 1000
    return error


class _FakeSession(Session):
    """Session describes the methods."""

    def __init__(self, servers: FakeServers, listener: Listener | None) -> None:
        super().__init__()
        self.listener = listener
        self._servers = servers
        self._entries: dict[int, _Entry] = {}  # The keys are the numbers of the locks.

    def relayed_call(self) -> RelayedCall:
        return RelayedCall(queue=c_void_p())

    def start_acquire(
        self, call: Call, names: list[bytes], options: Options, token: bytes | None, lock: c_uint64
    ) -> None:
        if not 1 <= len(names) <= _MOST_NAMES or not all(names):
            call.finish(InvalidArgumentError(f"give 1 to {_MOST_NAMES} names"))
            return
        with self._servers._mutex:
            entry = _Entry(self, call, names, options, self._servers._max_ttl_ms)
            lock.value = call.tag
            invalid = self._servers._check_ttl(entry.ttl_ms)
            if invalid:
                call.finish(invalid)
            elif token is None:
                self._entries[lock.value] = entry
                self._servers._enqueue(entry)
            else:
                call.finish(self._attach(entry, token, lock))

    def _attach(self, wanted: _Entry, token: bytes, lock: c_uint64) -> Error | None:
        """Takes over the lock that has this release token."""
        entry = self._servers._find_by_token(token, wanted.names)
        error = self._servers._extend(entry, wanted.ttl_ms)
        if entry and not error:
            self._entries[lock.value] = entry
            entry.session = self
            entry.call = wanted.call
            entry.since_ms = wanted.since_ms
            entry.is_attached = True
            entry.fence = 0
        return error

    def confirm(self, lock: c_uint64) -> bool:
        return self.valid_ms(lock) > 0

    def cancel(self, lock: c_uint64) -> None:
        with self._servers._mutex:
            entry = self._entries.pop(lock.value, None)
            if entry and not entry.is_attached:
                self._servers._end(entry, CancelledError("the wait for the lock was cancelled"))

    def start_extend(self, call: Call, lock: c_uint64, ttl_ms: int) -> None:
        with self._servers._mutex:
            call.finish(self._servers._extend(self._entries.get(lock.value), ttl_ms))

    def start_release(self, call: Call, lock: c_uint64, outcome: bytes) -> None:
        with self._servers._mutex:
            entry = self._entries.pop(lock.value, None)
            error = self._servers._check_held(entry)
            if entry and entry.run:
                is_lost_success = outcome == b"ok" and not entry.is_held
                entry.run.outcome = "lock lost" if is_lost_success else os.fsdecode(outcome)
            if entry:
                self._servers._end(entry)
            call.finish(error)

    def detach(self, lock: c_uint64) -> str:
        with self._servers._mutex:
            entry = self._entries.pop(lock.value, None)
            if entry is None or not entry.is_held:
                raise LostError("the lock is not held")
            self._servers._hold_for(entry, entry.valid_ms)
            entry.session = None
            return entry.token.decode()

    def start_inspect(self, call: Call, name: bytes) -> None:
        with self._servers._mutex:
            call.finish(self._servers._refusal({os.fsdecode(name)}))

    def valid_ms(self, lock: c_uint64) -> int:
        entry = self._entries.get(lock.value)
        return int(entry.valid_ms) if entry else 0

    def fence(self, lock: c_uint64, name: bytes | None) -> int:
        entry = self._entries.get(lock.value)
        return entry.fence if entry else 0

    def slot(self, lock: c_uint64) -> int:
        entry = self._entries.get(lock.value)
        return entry.slot if entry else 0

    def metrics(self, labels: bytes) -> str:
        return ""

    def disconnect(self) -> None:
        with self._servers._mutex:
            # Waiting calls go first, so that they do not get the locks that are released here.
            for entry in reversed(list(self._entries.values())):
                self._servers._end(entry, CancelledError(CLIENT_CLOSED))
