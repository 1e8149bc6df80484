"""A file to which the commands under Holdfast's locks append what they do, and its judge.

The order of the lines is the order of the events, so the judge needs no clock and no server:

    enter WHO NAME MODE FENCE SLOT PERMITS   A command has begun under a lock.
    leave WHO                                That command has ended. The line may be repeated.
    ran JOB TIME                             A job has run for this scheduled time.
    resized NAME PERMITS                     `holdfast resize` has succeeded.
    paused JOB                               `holdfast jobs pause` has succeeded.
"""
from collections import Counter
from dataclasses import dataclass, field
from pathlib import Path

OVERLAP = "overlaps"
FALLING_TOKEN = "falling tokens"
DOUBLED_RUN = "doubled runs"
UNDONE_RESIZE = "undone resizes"
PAUSED_RUN = "paused runs"

# This script holds its lock until its input ends. Its argument is WHO.
HOLD = """
trap 'echo "leave $1" >>ledger' EXIT
trap 'exit 143' TERM
permit="${HOLDFAST_SLOT:-0} ${HOLDFAST_MAX_HOLDERS:-0}"
echo "enter $1 $HOLDFAST_NAME $HOLDFAST_MODE $HOLDFAST_FENCE $permit" >>ledger
read -r _ || true
"""
RUN_SCHEDULED = 'echo "ran $HOLDFAST_NAME $HOLDFAST_INSTANT" >>ledger'
RUN_ONCE = 'echo "ran $HOLDFAST_NAME once" >>ledger'


class Ledger:
    def __init__(self, folder: Path) -> None:
        self._path = folder / "ledger"
        self._path.touch()

    def append(self, line: str) -> None:
        with self._path.open("a") as file:
            file.write(line + "\n")

    def lines(self) -> list[str]:
        return self._path.read_text().splitlines()

    def count(self, start: str) -> int:
        """Counts the lines that begin with these words."""
        return sum(line.startswith(start + " ") for line in self.lines())


@dataclass(frozen=True)
class Grant:
    name: str
    mode: str
    fence: int
    slot: int
    permits: int

    def excludes(self, other: "Grant") -> bool:
        """Whether the two must be held one after the other, and so with rising tokens."""
        if self.name != other.name:
            return False
        if self.mode != other.mode or self.mode == "exclusive":
            return True
        return self.mode == "permit" and self.slot == other.slot


@dataclass
class Judge:
    """Reads a ledger. `findings` has the kind of each violation, and the line that shows it."""

    findings: list[tuple[str, str]] = field(default_factory=list)
    grants: list[Grant] = field(default_factory=list)
    runs: Counter[tuple[str, str]] = field(default_factory=Counter)
    _holders: dict[str, Grant] = field(default_factory=dict)
    _permits: dict[str, int] = field(default_factory=dict)
    _paused: set[str] = field(default_factory=set)

    def read(self, lines: list[str]) -> None:
        for line in lines:
            self.findings += [(kind, line) for kind in self._read_line(line)]

    def _read_line(self, line: str) -> list[str]:
        match line.split():
            case ["enter", who, name, mode, fence, slot, permits]:
                return self._enter(who, Grant(name, mode, int(fence), int(slot), int(permits)))
            case ["ran", job, scheduled_time]:
                return self._run(job, scheduled_time)
            case ["leave", who]:
                self._holders.pop(who, None)
            case ["resized", name, permits]:
                self._permits[name] = int(permits)
            case ["paused", job]:
                self._paused.add(job)
            case _:
                raise ValueError(f"the ledger has an unknown line: {line}")
        return []

    def _enter(self, who: str, grant: Grant) -> list[str]:
        violations = []
        others = [held for held in self._holders.values() if held.name == grant.name]
        # After a resize, only the larger number is guaranteed until the earlier holders have left.
        most_permits = max(held.permits for held in [grant, *others])
        is_one_too_many = grant.mode == "permit" and len(others) >= most_permits
        if is_one_too_many or any(map(grant.excludes, others)):
            violations.append(OVERLAP)

        earlier_fences = [earlier.fence for earlier in self.grants if grant.excludes(earlier)]
        if grant.fence <= max(earlier_fences, default=0):
            violations.append(FALLING_TOKEN)

        if grant.permits != self._permits.get(grant.name, grant.permits):
            violations.append(UNDONE_RESIZE)

        self._holders[who] = grant
        self.grants.append(grant)
        return violations

    def _run(self, job: str, scheduled_time: str) -> list[str]:
        violations = []
        if self.runs[job, scheduled_time]:
            violations.append(DOUBLED_RUN)
        if job in self._paused:
            violations.append(PAUSED_RUN)
        self.runs[job, scheduled_time] += 1
        return violations
