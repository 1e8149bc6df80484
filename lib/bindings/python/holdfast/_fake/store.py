"""What fake servers know: who holds each name, who waits for it, and which jobs have run."""
from __future__ import annotations

import copy
import math
import threading
import time
from collections.abc import Iterable
from typing import NamedTuple

from .._errors import (
    AlreadyRunError,
    CancelledError,
    Error,
    HeldError,
    LostError,
    MisconfiguredError,
    NoQuorumError,
    UndecidedError,
)
from .._native import UNFINISHED
from .clock import Timekeeper, real_now_ms
from .entry import Entry
from .jobs import Run, RunRecords

_JOB_POLL_MS = 50
_TIME_TO_TAKE_OVER_MS = 1000  # A job waits this much longer than a dead holder's lock may last.
# Real fencing tokens are microseconds since 1970. These bounds apply if a test has set the clock.
_FIRST_FENCE = 1_700_000_000_000_000
_LATEST_CLOCK_FENCE = 2**52


class _Outsider(NamedTuple):
    """Another process, to which a test has given a name."""

    holder: str
    remaining_ms: float


class _Refusal(NamedTuple):
    error: Error
    is_final: bool = False  #: Whether the call fails even if it may still wait.


class FakeStore:
    """The caller of each method holds `mutex`."""

    def __init__(self) -> None:
        self.mutex = threading.RLock()
        self._waiters: list[Entry] = []  # They are in order of arrival.
        self._holders: dict[str, list[Entry]] = {}  # The keys are names, as in the next two.
        self._outsiders: dict[str, _Outsider] = {}
        self._permits: dict[str, int] = {}
        self._runs = RunRecords()
        self._timekeeper = Timekeeper(self.mutex, self._handle_deadlines)
        self._is_available = True
        self._last_fence = _FIRST_FENCE

    # What a test does.

    def give_to_outsider(self, name: str, holder: str, remaining_ms: float) -> None:
        self._outsiders[name] = _Outsider(holder, remaining_ms)
        for entry in self._holders_of([name]):
            if not entry.is_detached:
                self._lose(entry, "it was taken away")
        # A lock without a holder keeps its other names.
        for entry in self._holders_of([name]):
            self._free_names(entry, frozenset([name]))

    def take_from_all(self, name: str) -> None:
        # An outsider keeps the waiters out until all holders are gone.
        self.give_to_outsider(name, "another process", remaining_ms=0)
        self._outsiders.pop(name, None)
        self._serve_waiters()

    def set_available(self, is_available: bool) -> None:
        self._is_available = is_available
        self._serve_waiters()

    # What a client does.

    def acquire(self, entry: Entry) -> None:
        """Finishes the entry's call, now or later."""
        entry.ends_at_ms = real_now_ms() + entry.terms.wait_ms
        self._waiters.append(entry)
        self._attempt(entry)
        if entry in self._waiters:
            self._timekeeper.wake_at(_next_attempt_ms(entry))

    def attach(self, entry: Entry, token: str) -> None:
        """As `acquire`, but makes the entry another holder of the lock that has this token."""
        entry.token = token
        entry.is_attached = True
        self.acquire(entry)

    def confirm(self, entry: Entry) -> bool:
        """Begins the automatic extension. Without it, a granted lock ends after one ttl."""
        if not entry.is_held:
            return False
        entry.is_confirmed = True
        if entry.terms.max_hold_ms is not None:
            entry.is_extended = True
            self._end_after(entry, entry.terms.max_hold_ms)
        return True

    def abandon(self, entry: Entry) -> None:
        """Limits the extension of a lock that its holder can no longer release."""
        limit_ms = entry.terms.hold_if_forgotten_ms
        if not entry.is_held or limit_ms == math.inf:
            return
        if entry.ends_at_ms == math.inf:
            self._end_after(entry, entry.granted_at_ms + limit_ms - real_now_ms())
        entry.announce_forgotten(limit_ms)

    def extend(self, entry: Entry, ttl_ms: float) -> Error | None:
        error = self._why_unusable(entry)
        if error is None:
            entry.ttl_ms = max(entry.ttl_ms, ttl_ms)
            self._end_after(entry, max(ttl_ms, entry.ends_at_ms - real_now_ms()))
        return error

    def release(self, entry: Entry, outcome: bytes) -> Error | None:
        """Ends the lock even if it returns an error."""
        error = self._why_unusable(entry)
        if entry.terms.run:
            entry.terms.run.record_end(outcome, was_lost=not entry.is_held)
        # A lost lock may still be kept. If it was attached, it is left to the next worker.
        if entry.is_held or not entry.is_attached:
            self._free_detached_twins(entry)
        self._end_hold(entry)
        self._serve_waiters()
        return error

    def finish(self, entry: Entry, outcome: bytes) -> Error | None:
        """As `release`, but leaves a kept lock until its kept time, or detaches the lock."""
        if entry.terms.detaches_on_failure and entry.is_held:
            self.detach(entry)
            return None
        if not entry.kept_ms:
            return self.release(entry, outcome)
        error = self._why_unusable(entry)
        self._leave_if_kept(entry)
        self._end_hold(entry)
        return error

    def cancel(self, entry: Entry) -> None:
        """Ends a wait, or gives up a lock that was not used."""
        if entry in self._waiters:
            self._refuse(entry, entry.error(CancelledError, "the wait was cancelled"))
        elif entry.is_attached:
            self.detach(entry)  # Another worker may take it over instead.
        else:
            if entry.terms.run:
                self._runs.withdraw(entry.name, entry.terms.run)
            self._end_hold(entry)

    def detach(self, entry: Entry) -> None:
        """Leaves the lock to expire after its ttl or its kept time, and to the next worker."""
        entry.is_detached = True
        entry.is_extended = False
        self._end_after(entry, entry.remaining_ms)
        self._serve_waiters()

    def break_lock(self, name: str) -> Error | None:
        """Returns a LostError if the name has no holder."""
        if not self._is_available:
            return _outage()
        if name not in self._outsiders and not self._blockers_of(name):
            return LostError(f"{name}: there was nothing to break")
        self.take_from_all(name)
        return None

    def inspect(self, name: str) -> Error | None:
        """Returns a HeldError if the name is locked."""
        if not self._is_available:
            return _outage()
        if name in self._outsiders:
            return _held_error(name, *self._outsiders[name])
        holders = self._blockers_of(name)
        if not holders:
            return None
        remaining_ms = max(holder.remaining_ms for holder in holders)
        return _held_error(name, _describe(holders), remaining_ms)

    # Whether a waiting call gets its lock.

    def _serve_waiters(self) -> None:
        for entry in self._waiters.copy():
            if entry in self._waiters:  # A listener may have ended it.
                self._attempt(entry)

    def _attempt(self, entry: Entry) -> None:
        """Grants the lock, refuses it, or lets the entry wait on."""
        run = entry.terms.run
        if run:
            refusal = self._refusal_of_job(entry, run)
        elif entry.is_attached:
            refusal = self._refusal_of_takeover(entry)
        else:
            refusal = self._refusal_of_lock(entry)
        if refusal is None and entry.is_attached:
            self._grant_takeover(entry)
        elif refusal is None:
            self._grant(entry)
        elif refusal.is_final or real_now_ms() >= entry.ends_at_ms:
            self._refuse(entry, refusal.error)

    def _refusal_of_job(self, entry: Entry, run: Run) -> _Refusal | None:
        job = entry.name
        if not self._is_available:
            return _Refusal(_outage(), is_final=not run.waits_for_servers)
        unfinished = self._runs.unfinished_start(job, run)
        if unfinished:
            return self._refusal_of_recovery(entry, run, unfinished)
        if self._runs.is_taken(job, run):
            return self._refusal_of_repeat(entry, self._runs.earlier_outcome(job, run))
        if run.skips_overlap and any(holder.terms.run for holder in self._blockers_of(job)):
            overlap = entry.error(HeldError, "the previous run is still in progress")
            overlap.holder = _describe(self._blockers_of(job))
            return _Refusal(overlap, is_final=True)
        held = self.inspect(job)
        if held:
            # An outsider counts as the previous run.
            return _Refusal(held, is_final=run.skips_overlap and job in self._outsiders)
        if not run.is_due:
            return _Refusal(entry.error(UndecidedError, "undecided: the job is not due yet"))
        return None

    def _refusal_of_recovery(self, entry: Entry, run: Run, earlier: Run) -> _Refusal | None:
        """`earlier` is a start of the same run that is in progress, or was interrupted."""
        job = entry.name
        is_in_progress = any(holder.terms.run is earlier for holder in self._blockers_of(job))
        if earlier.recovery >= run.recoveries and not is_in_progress:
            return self._refusal_of_repeat(entry, earlier.outcome or "unknown")
        held = self.inspect(job)
        if not held:
            return None
        _extend_wait_once(entry)
        error = entry.error(HeldError, f"this run has not finished: {earlier.owner} started it")
        error.holder = earlier.owner
        error.remaining = held.remaining
        error.outcome = UNFINISHED
        return _Refusal(error)

    def _refusal_of_repeat(self, entry: Entry, outcome: str | None) -> _Refusal:
        owner = self._runs.latest_owner(entry.name)
        repeat = entry.error(AlreadyRunError, f"already run by {owner}")
        repeat.holder = owner
        repeat.outcome = outcome
        return _Refusal(repeat, is_final=True)

    def _refusal_of_lock(self, entry: Entry) -> _Refusal | None:
        if not self._is_available:
            return _Refusal(_outage())
        wanted = entry.terms.permits
        known = self._permits.get(entry.name, wanted)
        if wanted and known != wanted:
            reason = f"its number of permits is {known}, not {wanted}: ask with the same number"
            return _Refusal(entry.error(MisconfiguredError, reason), is_final=True)
        for name in sorted(entry.names):
            held = self._why_no_room(entry, name)
            if held:
                return _Refusal(held)
        return None

    def _refusal_of_takeover(self, entry: Entry) -> _Refusal | None:
        if not self._is_available:
            return _Refusal(_outage())
        for held in self._holders_of(self._holders):
            if held.token == entry.token and not held.is_detached:
                return _Refusal(_held_error(entry.name, held.terms.owner, held.valid_ms))
        held_names = {name for twin in self._twins_of(entry) for name in twin.names}
        if not entry.names <= held_names:
            loss = entry.error(LostError, "lost: the server does not have this lock")
            return _Refusal(loss, is_final=True)
        return None

    def _why_no_room(self, entry: Entry, name: str) -> Error | None:
        holders = self._blockers_of(name)
        if not holders or not _may_join(entry, holders):
            return self.inspect(name)
        if self._is_behind_writer(entry, name):
            holder = f"{_describe(holders)} with a writer waiting"
            return _held_error(name, holder, holders[0].valid_ms)
        return None

    def _is_behind_writer(self, entry: Entry, name: str) -> bool:
        earlier = self._waiters[: self._waiters.index(entry)]
        writers = [waiter for waiter in earlier if waiter.terms.is_exclusive]
        return any(name in writer.names and not writer.is_attached for writer in writers)

    def _grant(self, entry: Entry) -> None:
        self._waiters.remove(entry)
        if entry.terms.permits:
            self._permits[entry.name] = entry.terms.permits
            taken = {holder.slot for holder in self._blockers_of(entry.name)}
            entry.slot = min(set(range(1, len(taken) + 2)) - taken)
        if entry.terms.run:
            entry.terms.run.owner = entry.owner
            self._runs.add(entry.name, entry.terms.run)
        if entry.terms.keep_for_ms:
            entry.kept_until_ms = real_now_ms() + entry.terms.keep_for_ms
        clock_fence = min(int(time.time() * 1_000_000), _LATEST_CLOCK_FENCE)
        self._last_fence = max(self._last_fence + 1, clock_fence)
        entry.fence = self._last_fence
        entry.create_token()
        self._begin_hold(entry)
        entry.announce("acquired")
        entry.call.finish(None)

    def _grant_takeover(self, entry: Entry) -> None:
        self._waiters.remove(entry)
        original = self._twins_of(entry)[0]
        entry.terms = entry.terms._replace(
            is_shared=original.terms.is_shared, permits=original.terms.permits
        )
        entry.slot = original.slot
        entry.owner = original.owner
        self._begin_hold(entry)
        entry.call.finish(None)

    def _refuse(self, entry: Entry, error: Error) -> None:
        self._waiters.remove(entry)
        entry.call.finish(error)
        if entry.terms.is_exclusive:
            self._serve_readers()

    def _serve_readers(self) -> None:
        """Serves those who may have waited only because a writer was ahead of them."""
        for entry in self._waiters.copy():
            if not entry.terms.is_exclusive and entry in self._waiters:
                self._attempt(entry)

    # Held locks.

    def _holders_of(self, names: Iterable[str]) -> list[Entry]:
        entries = [entry for name in names for entry in self._holders.get(name, [])]
        return list(dict.fromkeys(entries))

    def _blockers_of(self, name: str) -> list[Entry]:
        return [entry for entry in self._holders.get(name, []) if entry.blocks_others]

    def _twins_of(self, entry: Entry) -> list[Entry]:
        """Returns the detached entries that hold some of the entry's names under its token."""
        holders = self._holders_of(entry.terms.names)
        return [held for held in holders if held.token == entry.token and held.is_detached]

    def _why_unusable(self, entry: Entry) -> Error | None:
        """Returns why the lock cannot be extended or released, or None."""
        if not entry.is_held:
            return entry.error(LostError, "lost: it has expired, or was taken away")
        return None if self._is_available else _outage()

    def _begin_hold(self, entry: Entry) -> None:
        entry.is_held = True
        entry.granted_at_ms = real_now_ms()
        for name in entry.names:
            self._holders.setdefault(name, []).append(entry)
        self._end_after(entry, entry.ttl_ms)

    def _end_after(self, entry: Entry, duration_ms: float) -> None:
        entry.ends_at_ms = real_now_ms() + duration_ms
        self._timekeeper.wake_at(entry.ends_at_ms)

    def _free_names(self, entry: Entry, names: frozenset[str]) -> None:
        """This may be repeated after a signal has interrupted it."""
        for name in names:
            others = [holder for holder in self._holders.get(name, []) if holder is not entry]
            if others:
                self._holders[name] = others
            else:
                self._holders.pop(name, None)
        entry.names -= names
        entry.is_held = bool(entry.names)

    def _free_detached_twins(self, entry: Entry) -> None:
        for twin in self._twins_of(entry):
            self._free_names(twin, entry.terms.names)

    def _leave_if_kept(self, entry: Entry) -> None:
        """Lets a detached twin hold the names of an ending lock until its kept time."""
        if not (entry.is_held and entry.kept_ms):
            return
        twin = copy.copy(entry)
        twin.is_detached = True
        self._begin_hold(twin)
        self._end_after(twin, entry.kept_ms)

    def _end_hold(self, entry: Entry) -> None:
        if entry.is_held:
            self._free_names(entry, entry.names)
            entry.announce("released")
            self._serve_waiters()

    def _lose(self, entry: Entry, reason: str) -> None:
        if entry.is_held:
            self._leave_if_kept(entry)
            self._free_names(entry, entry.names)
            entry.announce_loss(entry.error(LostError, reason))
            self._serve_waiters()

    # Time.

    def _handle_deadlines(self) -> float:
        """Ends the locks and waits whose time is over. Returns when to do that again."""
        for entry in self._holders_of(self._holders):
            if real_now_ms() >= entry.ends_at_ms:
                self._expire(entry)
        self._serve_waiters()
        deadlines = [entry.ends_at_ms for entry in self._holders_of(self._holders)]
        deadlines += map(_next_attempt_ms, self._waiters)
        return min(deadlines, default=math.inf)

    def _expire(self, entry: Entry) -> None:
        was_never_used = not entry.is_confirmed and not entry.is_attached
        if was_never_used:
            self.cancel(entry)  # That is no loss, and its job may run elsewhere.
        elif entry.is_extended:
            if entry.terms.run:
                entry.terms.run.has_reached_max_hold = True
            reason = "it was held for its max_hold; raise that limit if the work takes longer"
            self._lose(entry, reason)
        else:
            self._lose(entry, "it was not extended in time")


def _next_attempt_ms(waiter: Entry) -> float:
    """A job polls, because a test may move the clock by which it becomes due."""
    if waiter.terms.run:
        return min(waiter.ends_at_ms, real_now_ms() + _JOB_POLL_MS)
    return waiter.ends_at_ms


def _extend_wait_once(waiter: Entry) -> None:
    """Lets a job wait until the lock of a dead holder would have expired."""
    if waiter.has_extended_wait or not waiter.terms.wait_ms:
        return
    waiter.has_extended_wait = True
    taken_over_by_ms = real_now_ms() + waiter.ttl_ms + _TIME_TO_TAKE_OVER_MS
    waiter.ends_at_ms = max(waiter.ends_at_ms, taken_over_by_ms)


def _may_join(entry: Entry, holders: list[Entry]) -> bool:
    """Whether the entry can hold a name together with its present holders."""
    present = holders[0].terms
    if entry.terms.is_shared:
        return present.is_shared
    return present.permits > 0 and _count(holders) < entry.terms.permits


def _count(holders: list[Entry]) -> int:
    return len({holder.token for holder in holders})


def _describe(holders: list[Entry]) -> str:
    """Returns the `holder` of an error, such as "2 readers"."""
    terms = holders[0].terms
    if terms.is_shared:
        return _plural(_count(holders), "reader")
    if terms.permits:
        return f"{_count(holders)} of {_plural(terms.permits, 'permit')}"
    return holders[0].owner


def _plural(count: int, noun: str) -> str:
    return f"1 {noun}" if count == 1 else f"{count} {noun}s"


def _held_error(name: str, holder: str, remaining_ms: float) -> HeldError:
    error = HeldError(f"{name}: held by {holder}")
    error.holder = holder
    error.remaining = remaining_ms / 1000
    return error


def _outage() -> NoQuorumError:
    return NoQuorumError("the servers are unavailable")
