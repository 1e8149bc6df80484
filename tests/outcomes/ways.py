"""The ways to run a job, as processes that the test can control alike.

A *worker* is such a process: the `holdfast` command, or a small program that uses a library. Each
has a directory of its own. The programs read their Settings from variables with those names in
capitals. They shut down at SIGTERM, and print "result WORD" when Holdfast reports a run's result.

The job's work is the same everywhere. It prints "started", and waits. If the file `succeed` or
`fail` appears in its directory, it does that. If Holdfast tells it to stop, it prints "told to
stop" and succeeds, so that only Holdfast can know that the run was no success.
"""
import json
import os
import signal
import subprocess
import sys
from contextlib import ExitStack, suppress
from dataclasses import asdict, dataclass
from datetime import datetime, timezone
from pathlib import Path

from waiting import PATIENCE_S, expect, wait_for

WORK = str(Path(__file__).with_name("work.sh"))
POLL_INTERVAL_S = 0.05
# With this TTL, the first extension comes after the test has ended.
LONG_TTL_S = 3600
# The least period that --once-per takes. Starts within half of it count as the same run.
ONCE_PER_S = 2


@dataclass(frozen=True)
class Settings:
    """All times are in seconds, and a limit of 0 means none."""

    job: str = ""
    at: int = 0  # The scheduled time of a single run.
    every: int = 0  # The interval of a scheduler's job.
    wait: int = PATIENCE_S
    ttl: int = LONG_TTL_S
    max_hold: int = 0
    timeout: int = 0  # Only for `holdfast schedule`.
    stop_timeout: int = PATIENCE_S  # How long a scheduler's jobs may go on after SIGTERM.
    on_lost: str = "term"  # Only for the `holdfast` command.


class Worker:
    is_scheduler = False

    def __init__(self, way: str, settings: Settings, directory: Path, cleanup: ExitStack) -> None:
        self.way = way
        self.settings = settings
        self.directory = directory
        self._output = directory / "output"
        variables = {name.upper(): str(value) for name, value in asdict(settings).items()}
        with self._output.open("a") as output:
            self._process = subprocess.Popen(
                self._command(),
                cwd=directory,
                env=os.environ | variables,
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=output,
            )
        cleanup.callback(self._process.wait)
        cleanup.callback(self._process.kill)

    def _command(self) -> list[str]:
        return ["outcomes_worker", self.way]

    def results(self) -> list[str]:
        """Returns what Holdfast has reported to the job's caller so far."""
        lines = self.output().splitlines()
        return [line.removeprefix("result ") for line in lines if line.startswith("result ")]

    def output(self) -> str:
        return self._output.read_text()

    def count_lines(self, line: str) -> int:
        return self.output().splitlines().count(line)

    def has_exited(self) -> bool:
        return self._process.poll() is not None

    def await_output(self, text: str) -> None:
        wait_for(f"'{text}'", lambda: self.has_exited() or text in self.output(), POLL_INTERVAL_S)
        expect(text in self.output(), f"the worker exited without printing '{text}'")

    def await_result(self) -> str:
        wait_for("a result", lambda: self.has_exited() or self.results(), POLL_INTERVAL_S)
        expect(self.results(), "the worker exited without a result")
        return self.results()[0]

    def await_exit(self) -> None:
        wait_for("the worker's exit", self.has_exited, POLL_INTERVAL_S)

    def let_work(self, order: str) -> None:
        """`order` is "succeed" or "fail"."""
        (self.directory / order).touch()

    def shut_down(self) -> None:
        self._process.send_signal(signal.SIGTERM)


class CppScheduler(Worker):
    is_scheduler = True


class Python(Worker):
    def _command(self) -> list[str]:
        return [sys.executable, os.path.abspath("worker.py")]


class Node(Worker):
    def _command(self) -> list[str]:
        return ["node", os.path.abspath("worker.mjs")]


class RunOnceAt(Worker):
    def _once_flag(self) -> str:
        time = datetime.fromtimestamp(self.settings.at, timezone.utc)
        return f"--once-at={time:%Y-%m-%dT%H:%M:%SZ}"

    def _command(self) -> list[str]:
        flags = [
            self._once_flag(),
            f"--wait={self.settings.wait}s",
            f"--ttl={self.settings.ttl}s",
            f"--on-lost={self.settings.on_lost}",
        ]
        if self.settings.max_hold:
            flags.append(f"--max-hold={self.settings.max_hold}s")
        return ["holdfast", "run", *flags, self.settings.job, "--", WORK]

    def results(self) -> list[str]:
        status = self._process.poll()
        if status is None:
            return []
        return [f"exit {status}" if status >= 0 else signal.Signals(-status).name]


class RunOncePer(RunOnceAt):
    def _once_flag(self) -> str:
        return f"--once-per={ONCE_PER_S}s"


class Schedule(Worker):
    is_scheduler = True

    def _command(self) -> list[str]:
        job = {
            "command": [WORK],
            "every": f"{self.settings.every}s",
            "ttl": f"{self.settings.ttl}s",
            "onLost": self.settings.on_lost,
        }
        if self.settings.max_hold:
            job["maxHold"] = f"{self.settings.max_hold}s"
        if self.settings.timeout:
            job["timeout"] = f"{self.settings.timeout}s"
        file = self.directory / "jobs.json"
        file.write_text(json.dumps({"jobs": {self.settings.job: job}}))
        stop_timeout = f"--stop-timeout={self.settings.stop_timeout}s"
        return ["holdfast", "schedule", "--json", stop_timeout, str(file)]

    def results(self) -> list[str]:
        results = []
        for line in self.output().splitlines():
            with suppress(json.JSONDecodeError):  # The work's own output is not JSON.
                entry = json.loads(line)
                if entry.get("event") == "end":
                    results.append(entry["result"])
                elif entry.get("event") in ("skipped", "missed", "unknown"):
                    results.append(entry["event"])
        return results


WAYS: dict[str, type[Worker]] = {
    "RunOnce": Worker,
    "CoRunOnce": Worker,
    "Scheduler": CppScheduler,
    "CoScheduler": CppScheduler,
    "C": Worker,
    "Python": Python,
    "Node": Node,
    "once-at": RunOnceAt,
    "once-per": RunOncePer,
    "schedule": Schedule,
}
