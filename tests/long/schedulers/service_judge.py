"""Judges the schedulers of several services by what an operator can see from outside."""
import math
from collections import Counter, defaultdict
from collections.abc import Iterator
from dataclasses import dataclass, field
from datetime import datetime, timezone
from itertools import pairwise
from typing import NamedTuple

DOUBLED_RUN = "a time ran twice"
NO_OUTCOME = "a due time has no outcome"
FALSE_OUTCOME = "an outcome is not true"
SILENT_STOP = "a job has stopped, and the check does not say so"
SILENT_FAULT = "a fault has lasted, and the check does not say so"
FALSE_ALERT = "the check reports a healthy job"

DISABLED = 0  # The interval of a job with `enabled: false`.
OVERDUE_AFTER_S = 45  # A deleted job may take 40 s to retire, and must not be overdue before.
LONGEST_SILENCE_S = OVERDUE_AFTER_S + 15  # The last run may precede the fault by an interval.
# By then, a takeover is over, and a run has cleared the times that were missed.
SETTLING_S = 75
LONGEST_SILENT_FAULT_S = 120
RELOAD_NOTICED_S = 20  # The heartbeat of a scheduler that was killed counts for 15 s.
# A run that still waits when its job is deleted gets no outcome.
LONGEST_WAIT_S = 20


class Run(NamedTuple):
    """A line that a job's command has written."""

    job: str
    interval: int
    time: int


class Outcome(NamedTuple):
    """An entry of a job's history."""

    job: str
    first: int
    last: int
    kind: str


@dataclass
class Moment:
    """What was deployed at one time, and what `holdfast jobs` said then."""

    time: float
    # For each job, the intervals that live schedulers give it, or else its current release.
    intervals: dict[str, set[int]]
    # The jobs for which an alert is right, such as those of a service without schedulers.
    troubled: set[str] = field(default_factory=set)
    jobs_without_scheduler: set[str] = field(default_factory=set)
    # The jobs that need an alert although they run, or although no release has them.
    faulty: set[str] = field(default_factory=set)
    # The pods of each job that several groups have. A deploy starts the check's delay again.
    sharing_pods: dict[str, set[int]] = field(default_factory=dict)
    has_failed_reload: bool = False
    are_servers_calm: bool = True
    problems: dict[str, str] = field(default_factory=dict)
    reports_failed_reload: bool = False
    has_failed_for_all: bool = False  # As it does without a quorum.
    # For each job, the interval that the servers have, and since when.
    stored: dict[str, tuple[int, str]] = field(default_factory=dict)

    def awaits_takeover(self, job: str) -> bool:
        """Whether the servers have a schedule that none of the job's schedulers has."""
        return job in self.stored and self.stored[job][0] not in self.intervals.get(job, ())


def time_text(time: float) -> str:
    return f"{datetime.fromtimestamp(time, timezone.utc):%H:%M:%S}"


def multiples(interval: int, after: float, up_to: float) -> Iterator[int]:
    first = (math.floor(after) // interval + 1) * interval
    return iter(range(first, math.floor(up_to) + 1, interval))


class Judge:
    def __init__(self, moments: list[Moment], runs: list[Run], outcomes: set[Outcome]) -> None:
        self.findings: list[tuple[str, str]] = []
        self.figures: Counter[str] = Counter()
        self._moments = moments
        self._runs = runs
        self._outcomes = outcomes
        self._check_runs()
        self._check_due_times()
        self._check_stops()
        self._check_faults()
        self._check_reloads()
        self._check_alerts()

    def _report(self, kind: str, job: str, time: float, detail: str = "") -> None:
        self.findings.append((kind, f"{job} at {time_text(time)} {detail}".strip()))

    def _kinds_of(self, job: str, time: int) -> set[str]:
        return {
            outcome.kind
            for outcome in self._outcomes
            if outcome.job == job and outcome.first <= time <= outcome.last
        }

    def _check_runs(self) -> None:
        counts = Counter((run.job, run.time) for run in self._runs)
        self.figures["runs"] = len(self._runs)
        for (job, time), count in counts.items():
            if count > 1:
                self._report(DOUBLED_RUN, job, time)
            kinds = self._kinds_of(job, time)
            if not kinds:
                self._report(NO_OUTCOME, job, time, "(it ran)")
            if kinds & {"missed", "skipped"}:
                self._report(FALSE_OUTCOME, job, time, "(it ran)")
        for outcome in sorted(self._outcomes):
            if outcome.kind == "ran" and (outcome.job, outcome.first) not in counts:
                self._report(FALSE_OUTCOME, outcome.job, outcome.first, "(it did not run)")

    def _due_times(self) -> set[tuple[str, int]]:
        """A time is due if the servers have its schedule, or all who have the job agree on it."""
        due = set()
        registered: set[str] = set()
        for before, after in pairwise(self._moments):
            registered |= set(before.stored)
            for job in registered & set(before.intervals):
                intervals = set()
                if job in before.stored and before.stored[job] == after.stored.get(job):
                    intervals.add(before.stored[job][0])
                wanted = before.intervals[job]
                is_agreed = len(wanted) == 1 and wanted == after.intervals.get(job)
                if is_agreed and self._standby_owes_times(job, before):
                    intervals |= wanted
                for interval in intervals - {DISABLED}:
                    due |= {(job, time) for time in multiples(interval, before.time, after.time)}
        return due

    def _has_standby_gone(self, job: str, start: Moment) -> bool:
        """Whether all schedulers were gone during this period in which another schedule was stored.

        Those that come after such an outage register their schedule from their own start on (J6).
        """
        earlier = [moment for moment in reversed(self._moments) if moment.time < start.time]
        later = [moment for moment in self._moments if moment.time > start.time]
        for moments in ([start, *earlier], [start, *later]):
            for moment in moments:
                if job not in moment.stored:
                    continue
                if {moment.stored[job][0]} == start.intervals[job]:
                    break
                if job in moment.jobs_without_scheduler:
                    return True
        return False

    def _standby_owes_times(self, job: str, start: Moment) -> bool:
        """It owes none if it or its schedule goes first."""
        if self._has_standby_gone(job, start):
            return False
        for moment in self._moments:
            if moment.time < start.time:
                continue
            if job in moment.stored and {moment.stored[job][0]} == start.intervals[job]:
                return True
            if len(moment.intervals.get(job, ())) > 1:
                return False
        return True

    def _is_about_to_go(self, job: str, time: int) -> bool:
        if time + LONGEST_WAIT_S > self._moments[-1].time:
            return True
        soon = [moment for moment in self._moments if 0 <= moment.time - time <= LONGEST_WAIT_S]
        return any(job not in moment.intervals for moment in soon)

    def _check_due_times(self) -> None:
        for job, time in sorted(self._due_times()):
            kinds = self._kinds_of(job, time)
            if not kinds and self._is_about_to_go(job, time):
                continue
            best = [kind for kind in ("ran", "skipped", "missed", "unknown") if kind in kinds]
            self.figures["due times"] += 1
            if best:
                self.figures[f"due times: {best[0]}"] += 1
            else:
                self._report(NO_OUTCOME, job, time)

    def _check_stops(self) -> None:
        """Jobs of one name count as one job only if their schedules are equal."""
        run_times = defaultdict(list)
        for run in self._runs:
            run_times[run.job, run.interval].append(run.time)
        enabled_since: dict[tuple[str, int], float] = {}
        changed_at: dict[str, float] = defaultdict(lambda: -math.inf)
        for before, moment in pairwise(self._moments):
            enabled_since = {
                (job, interval): enabled_since.get((job, interval), moment.time)
                for job, intervals in moment.intervals.items()
                for interval in intervals - {DISABLED}
            }
            for (job, interval), since in enabled_since.items():
                # The check times a standby from the last change of the stored schedule.
                has_read_both = before.stored and moment.stored
                if has_read_both and before.stored.get(job) != moment.stored.get(job):
                    changed_at[job] = moment.time
                earlier_runs = [time for time in run_times[job, interval] if time <= moment.time]
                stopped_for = moment.time - max([since, *earlier_runs])
                # A job that was just taken back needs no alert, although its next time is to come.
                resumes_by = moment.time + interval
                is_back = any(moment.time < time <= resumes_by for time in run_times[job, interval])
                is_standby_new = moment.time <= changed_at[job] + OVERDUE_AFTER_S
                if stopped_for <= LONGEST_SILENCE_S or is_back or is_standby_new:
                    continue
                self.figures["checks of a stopped job"] += 1
                if job not in moment.problems and not moment.has_failed_for_all:
                    detail = f"(every {interval} s, no run for {stopped_for:.0f} s)"
                    self._report(SILENT_STOP, job, moment.time, detail)

    def _check_faults(self) -> None:
        faulty_since: dict[str, float] = {}
        earlier_pods: dict[str, set[int]] = {}
        for moment in self._moments:
            for job, pods in moment.sharing_pods.items():
                if pods != earlier_pods.get(job):
                    faulty_since[job] = moment.time
            earlier_pods = moment.sharing_pods
            faulty_since = {job: faulty_since.get(job, moment.time) for job in moment.faulty}
            for job, since in faulty_since.items():
                if moment.time - since <= LONGEST_SILENT_FAULT_S or not moment.are_servers_calm:
                    continue
                self.figures["checks of a lasting fault"] += 1
                if job not in moment.problems and not moment.has_failed_for_all:
                    self._report(SILENT_FAULT, job, moment.time)

    def _check_reloads(self) -> None:
        changed_at = -math.inf
        for before, moment in pairwise(self._moments):
            if before.has_failed_reload != moment.has_failed_reload:
                changed_at = moment.time
            if moment.time < changed_at + RELOAD_NOTICED_S or not moment.are_servers_calm:
                continue
            if moment.has_failed_reload:
                self.figures["checks of a failed reload"] += 1
            if moment.reports_failed_reload != moment.has_failed_reload:
                kind = SILENT_FAULT if moment.has_failed_reload else FALSE_ALERT
                self._report(kind, "the reload", moment.time)

    def _check_alerts(self) -> None:
        """A deploy that leaves a job as it is must cause no alert either."""
        jobs = {job for moment in self._moments for job in moment.intervals}
        for job in sorted(jobs):
            troubled_at = -math.inf
            for moment in self._moments:
                is_disputed = len(moment.intervals.get(job, ())) > 1
                if job in moment.troubled or job in moment.faulty or is_disputed:
                    troubled_at = moment.time
                # An outage of the servers postpones a takeover (J16) and a retirement (J17).
                if moment.awaits_takeover(job) and not moment.are_servers_calm:
                    troubled_at = moment.time
                if moment.time < troubled_at + SETTLING_S or not moment.are_servers_calm:
                    continue
                self.figures["checks of a calm job"] += 1
                if job in moment.problems:
                    self._report(FALSE_ALERT, job, moment.time, f"({moment.problems[job]})")
