"""One cell of the table: a job of its own, its workers, and what Redis has recorded of it."""
import itertools
import json
import subprocess
import tempfile
import time
from contextlib import ExitStack
from dataclasses import replace
from datetime import datetime
from pathlib import Path
from typing import Any

from waiting import PATIENCE_S, Stuck, expect, wait_for

from .ways import WAYS, Settings, Worker


def holdfast(*arguments: str) -> subprocess.CompletedProcess[str]:
    command = ["holdfast", *arguments]
    return subprocess.run(
        command, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=PATIENCE_S
    )


def holdfast_json(*arguments: str) -> list[Any]:
    """Returns the objects that a successful command prints, one on each line."""
    done = holdfast(*arguments, "--json")
    expect(done.returncode == 0, f"this command failed: {done}")
    return [json.loads(line) for line in done.stdout.splitlines()]


def to_seconds(text: str) -> float:
    return datetime.fromisoformat(text.replace("Z", "+00:00")).timestamp()


def interval_due_once(earliest: int) -> tuple[int, int]:
    """Returns a time from `earliest` on, and an interval of over a day that is due at that time.

    Intervals are counted from 1970, so the interval must divide the time. It may be at most a year.
    """
    candidates = ((due, count) for due in itertools.count(earliest) for count in range(100, 10_000))
    return next((due, due // count) for due, count in candidates if due % count == 0)


class Cell:
    def __init__(self, way: str, job: str, cleanup: ExitStack) -> None:
        self.way = way
        self.job = job
        self.is_scheduler = WAYS[way].is_scheduler
        self.workers: list[Worker] = []
        self._cleanup = cleanup

    def launch(self, settings: Settings) -> Worker:
        directory = Path(self._cleanup.enter_context(tempfile.TemporaryDirectory(dir=".")))
        settings = replace(settings, job=self.job)
        worker = WAYS[self.way](self.way, settings, directory.absolute(), self._cleanup)
        self.workers.append(worker)
        return worker

    def start_run(self, settings: Settings = Settings()) -> Worker:
        """Returns a worker whose work has started, and that will start no other run."""
        if self.is_scheduler:
            worker = self._launch_scheduler_for_one_run(settings)
        else:
            worker = self.launch(replace(settings, at=int(time.time())))
        worker.await_output("started")
        return worker

    def _launch_scheduler_for_one_run(self, settings: Settings) -> Worker:
        """A scheduler that starts after the job's time does not run it, and is then replaced."""
        for lead_s in (2, 4, 8, 16, 32, 64):
            due, interval = interval_due_once(int(time.time()) + lead_s)
            worker = self.launch(replace(settings, every=interval))
            wait_for("the schedule", lambda: worker.has_exited() or self.history()["schedule"])
            expect(not worker.has_exited(), "the scheduler exited")
            history = self.history()
            if history["runs"] or to_seconds(history["schedule"]["due"]) == due:
                return worker
            self._start_over(worker)
        raise Stuck("no scheduler started in time")

    def start_run_of_frequent_job(self) -> Worker:
        """Returns a scheduler whose first run has begun before the second is due.

        Otherwise the second run would be missed rather than skipped. So a busy host that starts
        the first run too late gets a job with a longer interval.
        """
        for interval in (3, 6, 12, 24, 48):
            worker = self.launch(Settings(every=interval))
            worker.await_output("started")
            wait_for("the run's record", lambda: self.history()["runs"])
            history = self.history()
            first_due = to_seconds(history["outcomes"][-1]["first"])
            if to_seconds(history["runs"][0]["began"]) < first_due + interval:
                return worker
            self._start_over(worker)
        raise Stuck("no scheduler started its first run in time")

    def _start_over(self, scheduler: Worker) -> None:
        """Ends a scheduler that was too late, and goes on with a job that has no history."""
        scheduler.shut_down()
        scheduler.let_work("succeed")
        scheduler.await_exit()
        self.workers.remove(scheduler)
        self.job += "+"

    def break_lock(self) -> None:
        [result] = holdfast_json("break", "--yes", self.job)
        expect(result["removed"], f"break found no lock: {result}")

    def history(self) -> Any:
        [history] = holdfast_json("jobs", "history", self.job)
        return history

    def line_in_list(self) -> Any:
        [line] = [line for line in holdfast_json("jobs") if line["name"] == self.job]
        return line

    def check(self) -> tuple[int, list[Any]]:
        """Returns the exit status and the problems of `jobs --check`."""
        done = holdfast("jobs", "--check", "--json", self.job)
        return done.returncode, json.loads(done.stdout)["problems"]
