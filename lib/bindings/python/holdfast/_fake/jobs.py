"""What fake servers know of jobs: which scheduled times have run, and how those runs ended."""
from __future__ import annotations

import re
import time
from dataclasses import dataclass

from .._claim import CLIENT_CLOSED
from .._native import STOPPED

_CLOCK_TOLERANCE_MS = 1000
_MOST_RECORDS_PER_JOB = 20
_LONGEST_OUTCOME_BYTES = 64
_LOST = "lost"


@dataclass(eq=False)
class Run:
    """One scheduled run of a job."""

    at_ms: float
    window_ms: float  #: Scheduled times that differ by less are the same run.
    skips_overlap: bool
    allows_overlap: bool
    waits_for_servers: bool  #: Otherwise, a test of an outage need not sit out the default wait.
    recoveries: int  #: How many times the run may be started again after an interruption.
    owner: str = ""  #: It is set when the run starts, as is `recovery`.
    recovery: int = 0
    has_reached_max_hold: bool = False
    outcome: str | None = None

    @property
    def is_due(self) -> bool:
        """This reads the program's clock, so a test may move it."""
        return self.at_ms <= time.time() * 1000 + _CLOCK_TOLERANCE_MS

    @property
    def is_unfinished(self) -> bool:
        """Whether the run has `recoveries`, and is in progress or was interrupted."""
        return self.recoveries > 0 and self.outcome in (None, STOPPED, _LOST)

    def is_same_as(self, other: Run) -> bool:
        return abs(other.at_ms - self.at_ms) < self.window_ms

    def record_end(self, outcome: bytes, was_lost: bool) -> None:
        """Stores the outcome as servers do: shortened, and without their separators."""
        stored = re.sub(rb"[:\x00-\x1f\x7f]", b" ", outcome[:_LONGEST_OUTCOME_BYTES])
        self.outcome = stored.decode(errors="backslashreplace") or "ok"
        if not self.recoveries:
            if was_lost and self.outcome == "ok":
                self.outcome = "lock lost"
        elif was_lost:
            self.outcome = "max hold" if self.has_reached_max_hold else _LOST
        elif self.outcome in (CLIENT_CLOSED, "CANCELLED"):
            self.outcome = STOPPED


class RunRecords:
    def __init__(self) -> None:
        self._runs: dict[str, list[Run]] = {}  # Each job has its latest run first.

    def add(self, job: str, run: Run) -> None:
        interrupted = self.unfinished_start(job, run)
        if interrupted:
            run.at_ms = interrupted.at_ms
            run.recovery = interrupted.recovery + 1
        runs = [run, *self._runs.get(job, [])]
        self._runs[job] = runs[:_MOST_RECORDS_PER_JOB]

    def withdraw(self, job: str, run: Run) -> None:
        """Forgets a run that has not begun, so that another caller may run it."""
        self._runs[job] = [other for other in self._runs.get(job, []) if other is not run]

    def is_taken(self, job: str, run: Run) -> bool:
        """Whether the job has been started for the same time, or for a later one."""
        runs = self._runs.get(job)
        if not runs:
            return False
        return run.at_ms < runs[0].at_ms + run.window_ms

    def unfinished_start(self, job: str, run: Run) -> Run | None:
        """Returns the earlier start that `run` may have to recover. A later run rules that out."""
        runs = self._runs.get(job)
        if not runs or not run.recoveries:
            return None
        latest = runs[0]
        return latest if latest.is_unfinished and run.is_same_as(latest) else None

    def latest_owner(self, job: str) -> str:
        return self._runs[job][0].owner

    def earlier_outcome(self, job: str, run: Run) -> str | None:
        """Returns what has become of a run whose time is taken."""
        runs = self._runs[job]
        for earlier in runs:
            if run.is_same_as(earlier):
                return earlier.outcome
        may_be_trimmed = len(runs) == _MOST_RECORDS_PER_JOB and run.at_ms < runs[-1].at_ms
        return "unknown" if may_be_trimmed else "overtaken"
