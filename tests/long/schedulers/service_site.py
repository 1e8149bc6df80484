"""The servers and the schedulers of services.py."""
import json
import os
import random
import re
import signal
import subprocess
import time
from collections import Counter
from collections.abc import Iterator
from contextlib import ExitStack
from datetime import datetime
from enum import Enum
from http.client import HTTPConnection
from pathlib import Path

import waiting
from servers import Server, default_server, free_port, urls
from service_judge import DISABLED, OVERDUE_AFTER_S, Moment, Outcome, Run, time_text
from waiting import PATIENCE_S, wait_for

# This path names a different file in each scheduler.
JOBS_PATH = "/proc/self/cwd/jobs.yaml"
INTERVAL_S = 5

Jobs = dict[str, int]  # The interval of each job.
Steps = Iterator[float]  # Does something, and yields the seconds until its next step.


class BadFile(Enum):
    """The text of a jobs file that a deploy should not have brought."""

    EMPTY = ""
    TYPO = "jobs: {mail: {every: 5s, comand: date}}"
    BARE_JOBS = "jobs:"  # This one is valid.


def is_valid(file: Jobs | BadFile) -> bool:
    return file not in (BadFile.EMPTY, BadFile.TYPO)


def unix_time(text: str) -> int:
    return int(datetime.fromisoformat(text.replace("Z", "+00:00")).timestamp())


class Site:
    """Three durable servers, and what the test has seen of their jobs."""

    def __init__(self, program: str, folder: Path, cleanup: ExitStack) -> None:
        self.program = program
        self.folder = folder
        self.cleanup = cleanup
        self.events: Counter[str] = Counter()
        self.outcomes: set[Outcome] = set()
        self.restarted_at = 0.0
        settings = ['save ""', "appendonly yes", "appendfsync always"]
        self.servers = [
            Server(default_server(), folder / f"server{number}", settings, cleanup)
            for number in range(3)
        ]
        configuration = folder / "trusting.yaml"
        configuration.write_text("trustPersistence: true\n")
        self.environment = {
            "HOLDFAST_CONFIG": str(configuration),
            "PATH": os.environ["PATH"],
            "HOME": str(folder),
            "HOLDFAST_NODES": urls(self.servers),
            "HOLDFAST_MAX_TTL": "6s",
        }
        self.run("init", "--new-installation").check_returncode()

    def run(self, *arguments: str) -> "subprocess.CompletedProcess[str]":
        return subprocess.run(
            [self.program, *arguments],
            env=self.environment,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=PATIENCE_S,
        )

    def note(self, who: str, event: str) -> None:
        self.events[event] += 1
        print(f"{time_text(time.time())} {who}: {event}", flush=True)

    def read_problems(self, moment: Moment) -> None:
        check = self.run("jobs", "--check", "--json", f"--overdue-after={OVERDUE_AFTER_S}s")
        if check.returncode == 0:
            return
        problems = json.loads(check.stdout or "{}").get("problems", [{"name": None}])
        for problem in problems:
            if problem.get("problem") == "reload_failed":
                moment.reports_failed_reload = True
            elif problem["name"] is None:
                moment.has_failed_for_all = True
            else:
                moment.problems[problem["name"]] = problem["problem"]

    def read_histories(self, moment: Moment) -> None:
        for line in self.run("jobs", "--json").stdout.splitlines():
            job = json.loads(line)
            for entry in job.get("outcomes", []):
                first, last = unix_time(entry["first"]), unix_time(entry["last"])
                # Without an end, the servers know only that a host has claimed the run (J2).
                lacks_end = entry.get("result") in ("runs", "end unknown")
                kind = "unknown" if lacks_end else entry["outcome"]
                self.outcomes.add(Outcome(job["name"], first, last, kind))
            if schedule := job.get("schedule"):
                interval = int(re.sub(r"\D", "", schedule["times"]))
                moment.stored[job["name"]] = (interval, schedule["since"])

    def has_schedule_of(self, job: str) -> bool:
        record = json.loads(self.run("jobs", "history", "--json", job).stdout or "{}")
        return bool(record.get("schedule"))

    def runs(self) -> list[Run]:
        lines = [line.split() for line in (self.folder / "runs").read_text().splitlines()]
        return [Run(job, int(interval), unix_time(instant)) for job, interval, instant in lines]

    def restart_servers(self, chance: random.Random, until: float) -> Steps:
        while True:
            yield min(chance.uniform(50, 90), until - time.time())
            if time.time() >= until:
                return
            self.restarted_at = time.time()
            if chance.random() < 0.5:
                self.note("servers", "one restarts empty")
                chosen = [chance.choice(self.servers)]
            else:
                self.note("servers", "all restart with their data")
                chosen = self.servers
            for server in chosen:
                server.kill()
            yield chance.uniform(0, 6)
            for server in chosen:
                server.restart(keeps_data=len(chosen) > 1)
            self.restarted_at = time.time()


class Pod:
    """A scheduler with a host name and a jobs file of its own."""

    def __init__(
        self, site: Site, host: str, file: Jobs | BadFile, command: list[str], group: str
    ) -> None:
        self.jobs = file if isinstance(file, dict) else {}
        self.group = group
        self.has_failed_reload = False
        self._runs_path = site.folder / "runs"
        self._folder = site.folder / host
        self._folder.mkdir()
        self._write(file)
        self._port = free_port()
        command = [*command, "--listen", f"127.0.0.1:{self._port}"]
        if group:
            command = [*command, "--group", group]
        unshare = ["unshare", "--uts"] + (["--map-root-user"] if os.geteuid() != 0 else [])
        with (self._folder / "log").open("w") as log:
            self._process = subprocess.Popen(
                [*unshare, "sh", "-c", 'hostname "$0" && exec "$@"', host, *command],
                cwd=self._folder,
                env=site.environment,
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
            )
        site.cleanup.callback(self._process.wait)
        site.cleanup.callback(self._process.kill)
        wait_for(f"the start of {host}", lambda: self._count_loads() or not self.is_alive(), 0.05)
        if is_valid(file) and not self.is_alive():
            raise waiting.Stuck(f"{host} does not start: {(self._folder / 'log').read_text()}")

    def _write(self, file: Jobs | BadFile) -> None:
        if isinstance(file, BadFile):
            (self._folder / "jobs.yaml").write_text(file.value)
            return
        entries = {
            name: {
                "every": f"{interval or INTERVAL_S}s",
                "enabled": interval != DISABLED,
                "command": f"echo {name} {interval} $HOLDFAST_INSTANT >>{self._runs_path}",
            }
            for name, interval in file.items()
        }
        text = json.dumps({"ttl": "6s", "onLost": "ignore", "jobs": entries})
        (self._folder / "jobs.yaml").write_text(text)

    def _count_loads(self) -> int:
        log = (self._folder / "log").read_text()
        return len(re.findall(r'"event": ?"(ready|reloaded|reload_failed)"', log))

    def is_alive(self) -> bool:
        return self._process.poll() is None

    def is_ready(self) -> bool:
        connection = HTTPConnection("127.0.0.1", self._port, timeout=PATIENCE_S)
        connection.request("GET", "/readyz")
        status = connection.getresponse().status
        connection.close()
        return status == 200

    def reload(self, file: Jobs | BadFile) -> None:
        self._write(file)
        loads = self._count_loads()
        self._process.send_signal(signal.SIGHUP)
        wait_for("a reload", lambda: self._count_loads() > loads, 0.05)
        self.has_failed_reload = not is_valid(file)
        if is_valid(file):
            self.jobs = file if isinstance(file, dict) else {}

    def stop(self, number: int = signal.SIGTERM) -> None:
        self._process.send_signal(number)
        self._process.wait(PATIENCE_S)
