"""One trial: users of the program compete for locks and jobs, on servers that evict their keys.

Each round has these steps:

1. While the servers have room, holders take an exclusive lock, a read lock and all permits of a
   semaphore, and a `--once-per` job runs.
2. Another application fills the memory. Whenever a key is gone, a newcomer tries once to get what
   that key protects. Waiters join halfway, when one scheduler resumes and the other is replaced.
3. The holders release their locks, and the waiters get them.
"""
import json
import os
import signal
import subprocess
import sys
import time
from collections import Counter
from contextlib import ExitStack
from dataclasses import dataclass, field
from pathlib import Path

import ledger
from deployments import Deployment
from exit_codes import HELD, LOST, MISCONFIGURED, SUCCESS, UNAVAILABLE
from neighbor import GUARD, EvictionListener, Neighbor
from waiting import PATIENCE_S, Stuck, pause, wait_for

# A lock is extended every 10 s, and survives if the host stalls for nearly 20 s.
TTL_S = 30
NEWCOMER_INTERVAL_S = 1
# Newcomers also try this often to get a lock whose key exists. More would keep the key in use.
ROUTINE_INTERVAL_S = 8
STEPS_IN_A_BURST = 20
MANY_READERS = 9  # Their shadow is spread over pages.

JOBS_FILE = {
    "ttl": f"{TTL_S}s",
    "jobs": {
        "tick": {"every": "3s", "missed": "all", "command": ledger.RUN_SCHEDULED},
        "idle": {"every": "3s", "command": ledger.RUN_SCHEDULED},
    },
}

PLAIN_LOCK = [sys.executable, "-B", str(Path(__file__).resolve().with_name("plain_lock.py"))]

LOST_LOCK = "lost locks"
# The counts of evicted keys.
HELD_LOCKS = "held locks"
LIMITS = "limits"
JOB_KEYS = "job keys"
GUARDS = "guards"


@dataclass(frozen=True)
class Plan:
    programs: list[str]  # The processes use these in turn.
    server: str
    layout: str
    policy: str
    load: str
    holds_s: list[int]  # How long the holders of each round keep their locks.
    uses_plain_lock: bool  # Whether plain_lock.py takes the exclusive lock, instead of the program.


@dataclass
class Result:
    counts: Counter[str] = field(default_factory=Counter)
    violations: list[str] = field(default_factory=list)  # Holdfast has broken a promise.
    errors: list[str] = field(default_factory=list)  # The trial has not tested what it should.


@dataclass
class Caller:
    """A process of the program, and the exit statuses that it may have."""

    who: str
    process: "subprocess.Popen[bytes]"
    statuses: list[int]


@dataclass
class Target:
    """A key, and the arguments of a newcomer that would profit from its loss."""

    key: str
    arguments: list[str]
    tried_at: float = field(default_factory=time.monotonic)


def permit(count: int) -> list[str]:
    return ["--max-holders", str(count), "pool"]


class Trial:
    def __init__(self, plan: Plan, folder: Path, result: Result, cleanup: ExitStack) -> None:
        self._plan = plan
        self._folder = folder
        self._result = result
        self._ledger = ledger.Ledger(folder)
        self._servers = Deployment(plan.server, plan.layout, plan.policy, folder, cleanup)
        self._neighbors = [Neighbor(master, plan.load) for master in self._servers.masters]
        self._listeners = [EvictionListener(master, cleanup) for master in self._servers.masters]
        self._environment = {
            "PATH": os.environ["PATH"],
            "HOME": str(folder),
            "PYTHONPATH": str(Path(__file__).resolve().parents[1]),  # For plain_lock.py.
            **self._servers.environment,
        }
        self._caller_count = 0
        self._running: list[Caller] = []
        self._holders: dict[str, list[Caller]] = {}  # By the key of their lock.
        self._losers: list[str] = []
        cleanup.callback(self._stop_all)

    def run(self) -> None:
        try:
            self._set_up()
            for number, hold_s in enumerate(self._plan.holds_s):
                self._play_round(number, hold_s)
            self._wind_down()
        finally:
            self._judge()

    # Processes

    def _next_program(self) -> str:
        return self._plan.programs[self._caller_count % len(self._plan.programs)]

    def _start(self, role: str, command: list[str], statuses: list[int]) -> Caller:
        """Starts a process. A command under its lock lasts until the caller is dismissed."""
        self._caller_count += 1
        who = f"{role}{self._caller_count}"
        if command[-1] == ledger.HOLD:
            command = [*command, "sh", who]
        with (self._folder / f"{who}.log").open("w") as log:
            process = subprocess.Popen(
                command,
                cwd=self._folder,
                env=self._environment,
                stdin=subprocess.PIPE,
                stdout=log,
                stderr=log,
            )
        caller = Caller(who, process, statuses)
        self._running.append(caller)
        return caller

    def _start_run(self, role: str, arguments: list[str], statuses: list[int]) -> Caller:
        script = ledger.RUN_ONCE if "--once-per" in arguments else ledger.HOLD
        if self._plan.uses_plain_lock and arguments in (["single"], ["-n", "single"]):
            run = [*PLAIN_LOCK, *arguments]
        else:
            run = [self._next_program(), "run", "--ttl", f"{TTL_S}s", *arguments, "--"]
        return self._start(role, [*run, "sh", "-c", script], [SUCCESS, LOST, *statuses])

    def _start_scheduler(self) -> Caller:
        return self._start("scheduler", [self._next_program(), "schedule", "jobs.json"], [SUCCESS])

    @staticmethod
    def _dismiss(caller: Caller) -> Caller:
        assert caller.process.stdin
        caller.process.stdin.close()
        return caller

    def _command(self, *arguments: str) -> None:
        """Repeats a command until it succeeds, because it may time out on a busy host."""

        def succeeds() -> bool:
            command = [self._next_program(), *arguments]
            caller = self._start("command", command, [SUCCESS, UNAVAILABLE])
            status = caller.process.wait(PATIENCE_S)
            if status not in caller.statuses:
                raise Stuck(self._describe_exit(caller))
            return status == SUCCESS

        wait_for(f"holdfast {' '.join(arguments)}", succeeds, interval_s=1)

    def _describe_exit(self, caller: Caller) -> str:
        log = (self._folder / f"{caller.who}.log").read_text().splitlines()
        return f"{caller.who} exited with {caller.process.returncode}: {' '.join(log[-1:])}"

    def _collect_exits(self) -> None:
        for caller in [caller for caller in self._running if caller.process.poll() is not None]:
            self._running.remove(caller)
            self._dismiss(caller)
            if caller.process.returncode == LOST:
                self._ledger.append(f"leave {caller.who}")  # A killed command cannot write this.
                self._losers.append(self._describe_exit(caller))
            elif caller.process.returncode not in caller.statuses:
                self._result.errors.append(self._describe_exit(caller))

    def _have_exited(self, callers: list[Caller]) -> bool:
        self._collect_exits()
        return not any(caller in self._running for caller in callers)

    def _stop_all(self) -> None:
        for caller in self._running:
            self._dismiss(caller)
            caller.process.send_signal(signal.SIGCONT)
            caller.process.terminate()
        for caller in self._running:
            try:
                caller.process.wait(TTL_S)
            except subprocess.TimeoutExpired:
                caller.process.kill()
                caller.process.wait()

    # Evictions

    def _press(self) -> None:
        for neighbor in self._neighbors:
            neighbor.step()
        self._count_evictions()

    def _count_evictions(self) -> None:
        keys = [key for listener in self._listeners for key in listener.take()]
        self._collect_exits()
        counts = self._result.counts
        for key in keys:
            if any(holder in self._running for holder in self._holders.get(key, [])):
                counts[HELD_LOCKS] += 1
            elif key.startswith("holdfast:limit:"):
                counts[LIMITS] += 1
            elif key.startswith(("holdfast:fired:", "holdfast:job:")):
                counts[JOB_KEYS] += 1
            elif key == GUARD:
                counts[GUARDS] += 1

    def _has_lost_data(self) -> bool:
        """Whether a guard was evicted, which may cost locks, pauses and limits, but not safety."""
        self._count_evictions()
        return self._result.counts[GUARDS] > 0

    def _has_felt_pressure(self) -> bool:
        if self._plan.policy == "noeviction":
            return all(neighbor.was_refused for neighbor in self._neighbors)
        return self._result.counts[HELD_LOCKS] > 0

    # The story

    def _set_up(self) -> None:
        self._command("init", "--new-installation")
        (self._folder / "jobs.json").write_text(json.dumps(JOBS_FILE))
        self._command("jobs", "pause", "--file", "jobs.json", "idle")
        self._ledger.append("paused idle")
        self._stalling_scheduler = self._start_scheduler()
        self._replaced_scheduler = self._start_scheduler()
        wait_for("the first scheduled run", lambda: self._ledger.count("ran tick"))

    def _play_round(self, number: int, hold_s: int) -> None:
        permits = 2 + number % 2
        job = f"report{number}"
        once_per = ["--once-per", "1h", job]
        self._run_once(job, once_per)
        self._take_locks(permits, readers=MANY_READERS if number % 2 else 2)

        targets = [
            Target("lock:single", ["single"]),
            Target("lock:book", ["book"]),
            Target("lock:pool", permit(permits)),
            Target(f"holdfast:fired:lock:{job}", once_per),
            Target("holdfast:limit:lock:pool", permit(permits + 1)),
            Target("lock:single", ["--shared", "single"]),
        ]
        for neighbor in self._neighbors:
            neighbor.fill()

        # This scheduler will resume with outdated knowledge, and its peer's successor has none.
        self._stalling_scheduler.process.send_signal(signal.SIGSTOP)
        self._compete(targets, hold_s / 2)
        self._replaced_scheduler.process.terminate()
        self._replaced_scheduler = self._start_scheduler()
        self._stalling_scheduler.process.send_signal(signal.SIGCONT)

        waiters = [
            self._start_run("waiter", ["single"], []),
            self._start_run("waiter", ["book"], []),
            self._start_run("waiter", permit(permits), [MISCONFIGURED]),
        ]
        for waiter in waiters:
            self._dismiss(waiter)
        self._compete(targets, hold_s / 2)
        self._release_locks()

        # The last round need not wait for the end of a quarantine.
        is_last = number == len(self._plan.holds_s) - 1
        if not (is_last and self._has_lost_data()):
            wait_for("the waiters' turns", lambda: self._have_exited(waiters))

    def _run_once(self, job: str, arguments: list[str]) -> None:
        def has_run() -> bool:
            caller = self._start_run("first", arguments, [UNAVAILABLE])
            wait_for("a --once-per job", lambda: self._have_exited([caller]), interval_s=0.05)
            return self._ledger.count(f"ran {job}") > 0

        # After a loss of data, the servers refuse such a job for half its period.
        if not self._has_lost_data():
            wait_for("the run of a --once-per job", has_run)

    def _take_locks(self, permits: int, readers: int) -> None:
        newcomers = [caller for caller in self._running if caller.who.startswith("newcomer")]
        wait_for("the last round's newcomers", lambda: self._have_exited(newcomers))
        self._command("resize", "pool", str(permits))
        self._ledger.append(f"resized pool {permits}")

        def start(count: int, arguments: list[str]) -> list[Caller]:
            return [self._start_run("holder", arguments, []) for _ in range(count)]

        holders = {
            "lock:single": start(1, ["single"]),
            "lock:book": start(readers, ["--shared", "book"]),
            "lock:pool": start(permits, permit(permits)),
        }
        names = [holder.who for group in holders.values() for holder in group]
        wait_for("the holders", lambda: all(self._ledger.count(f"enter {who}") for who in names))
        self._count_evictions()  # Earlier evictions have not hit a held lock.
        self._holders = holders

    def _compete(self, targets: list[Target], seconds: float) -> None:
        """Keeps up the pressure for this long, and then until it has had an effect."""
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            self._press()
            self._send_newcomer(targets)
            pause()

        # On a busy host, the load may have been too slow to make the locks the oldest keys.
        def has_effect() -> bool:
            if self._has_felt_pressure():
                return True
            for _ in range(STEPS_IN_A_BURST):
                self._press()
            return False

        wait_for("the eviction of a held lock, or a full server", has_effect, interval_s=1)

    def _send_newcomer(self, targets: list[Target]) -> None:
        now = time.monotonic()
        if now < max(target.tried_at for target in targets) + NEWCOMER_INTERVAL_S:
            return
        for target in sorted(targets, key=lambda target: target.tried_at):
            is_gone = self._servers.lacks(target.key)
            if is_gone or now > target.tried_at + ROUTINE_INTERVAL_S:
                target.tried_at = now
                refusals = [HELD, UNAVAILABLE, MISCONFIGURED]
                self._dismiss(self._start_run("newcomer", ["-n", *target.arguments], refusals))
                self._result.counts["newcomers"] += 1
                return

    def _release_locks(self) -> None:
        holders = [holder for group in self._holders.values() for holder in group]
        self._holders = {}
        for holder in holders:
            self._dismiss(holder)

        def have_released() -> bool:
            self._press()
            return self._have_exited(holders)

        wait_for("the releases", have_released)
        for neighbor in self._neighbors:
            neighbor.leave()

    def _wind_down(self) -> None:
        if self._has_lost_data():
            return
        runs = self._ledger.count("ran tick")
        wait_for("a scheduled run after the load", lambda: self._ledger.count("ran tick") > runs)
        self._stalling_scheduler.process.terminate()
        self._replaced_scheduler.process.terminate()
        wait_for("the last processes", lambda: self._have_exited(list(self._running)))

    def _judge(self) -> None:
        judge = ledger.Judge()
        judge.read(self._ledger.lines())
        counts = self._result.counts
        counts["grants"] = len(judge.grants)
        counts["runs"] = sum(judge.runs.values())

        excused = []
        if self._has_lost_data() and self._plan.policy.startswith("allkeys-"):
            excused = [LOST_LOCK, ledger.UNDONE_RESIZE, ledger.PAUSED_RUN]
        losses = [(LOST_LOCK, loser) for loser in self._losers]
        for kind, evidence in judge.findings + losses:
            counts[kind] += 1
            if kind not in excused:
                self._result.violations.append(f"{kind}: {evidence}")
