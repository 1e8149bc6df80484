"""Runs many idle schedulers on one server, to test their heartbeats.

`writes` measures what they add to an append-only file, with and without shadows. `alerts` runs
`jobs --check` while they are idle, while a deploy replaces them all, and after one has died.
"""
import argparse
import json
import os
import re
import subprocess
import sys
import tempfile
import time
from collections import Counter
from contextlib import ExitStack
from pathlib import Path

import waiting
from exit_codes import UNAVAILABLE
from servers import Server, default_server, find_program, urls
from waiting import PATIENCE_S, pause, wait_for

HEARTBEATS_KEY = "holdfast:client:schedulers:lock:"
IDLE_JOB = {"cron": "0 0 29 2 *", "command": "true"}
LONG_PATH_LENGTH = 260
SETTLING_S = 12  # By then, each scheduler has synced its job again.
MEASURED_S = 30
WATCHED_S = 75
CHECK_INTERVAL_S = 3
DEPLOY_BATCH_SIZE = 30
HEARTBEAT_INTERVAL_S = 5
LEAST_SAVING = 10  # This factor compares with heartbeats that each rewrite all others.

Process = subprocess.Popen[bytes]


class Fleet:
    """A server, and the schedulers that use it."""

    def __init__(self, program: str, policy: str, cleanup: ExitStack) -> None:
        self._program = program
        self._cleanup = cleanup
        self._folder = Path(cleanup.enter_context(tempfile.TemporaryDirectory(prefix="fleet-")))
        settings = [
            'save ""',
            "appendonly yes",
            "auto-aof-rewrite-percentage 0",
            "maxmemory 1gb",
            f"maxmemory-policy {policy}",
        ]
        server = Server(default_server(), self._folder / "server", settings, cleanup)
        self.client = server.client
        self._environment = {
            "PATH": os.environ["PATH"],
            "HOME": str(self._folder),
            "HOLDFAST_NODES": urls([server]),
        }
        self.run("init", "--new-installation").check_returncode()

    def run(self, *arguments: str) -> "subprocess.CompletedProcess[str]":
        return subprocess.run(
            [self._program, *arguments],
            env=self._environment,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=PATIENCE_S,
        )

    def write_file(self, job: str, settings: dict[str, str], path_length: int = 0) -> Path:
        name = f"{job}.yaml"
        padding = path_length - len(str(self._folder / name)) - 1
        path = self._folder / ("p" * padding) / name
        path.parent.mkdir(exist_ok=True)
        path.write_text(json.dumps({"jobs": {job: settings}}))
        return path

    def start(self, file: Path) -> Process:
        process = subprocess.Popen(
            [self._program, "schedule", str(file)],
            env=self._environment,
            stdin=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL,
        )
        self._cleanup.callback(process.wait)
        self._cleanup.callback(process.kill)
        return process

    def await_jobs(self, count: int) -> None:
        wait_for("the jobs", lambda: len(self.client.keys("holdfast:job:*")) == count)

    def appended_text(self) -> bytes:
        files = sorted(self._folder.glob("server/**/*.aof"))
        return b"".join(file.read_bytes() for file in files)


def test_writes(program: str, count: int, policy: str) -> bool:
    with ExitStack() as cleanup:
        fleet = Fleet(program, policy, cleanup)
        for number in range(count):
            fleet.start(fleet.write_file(f"job{number}", IDLE_JOB))
        fleet.await_jobs(count)
        pause(SETTLING_S)
        length_before = len(fleet.appended_text())
        pause(MEASURED_S)
        appended = fleet.appended_text()[length_before:]
        text_length = fleet.client.strlen(HEARTBEATS_KEY)

    bytes_of_rewrites = text_length * count * MEASURED_S // HEARTBEAT_INTERVAL_S
    commands_and_keys = re.findall(
        rb"\*\d+\r\n\$\d+\r\n(\w+)\r\n\$\d+\r\n(\S*holdfast:\S+)", appended
    )
    writes = Counter(b" ".join(pair).decode() for pair in commands_and_keys)
    print(f"{policy}: {count} schedulers wrote {len(appended):,} bytes in {MEASURED_S} s")
    for write, times in writes.most_common():
        print(f"    {times} times {write}")
    writes_jobs = any("holdfast:job:" in write or "holdfast:fired:" in write for write in writes)
    return len(appended) * LEAST_SAVING <= bytes_of_rewrites and not writes_jobs


def is_alert(line: str, job: str) -> bool:
    """Whether this line of `jobs --check` blames the job, rather than the heartbeats' limit."""
    return line.startswith(f"{job}:") and not line.startswith(f"{job}: unmonitored:")


class Watcher:
    """Runs `jobs --check`, and collects its lines."""

    def __init__(self, fleet: Fleet) -> None:
        self._fleet = fleet
        self._lines: Counter[str] = Counter()

    def check(self) -> list[str]:
        result = self._fleet.run("jobs", "--check")
        lines = (result.stdout + result.stderr).splitlines()
        self._lines.update({re.sub(r"\d+", "N", line) for line in lines})
        self._lines[f"exit status {result.returncode}"] += 1
        return lines

    def watch(self, seconds: float) -> None:
        deadline = time.monotonic() + seconds
        while time.monotonic() < deadline:
            self.check()
            pause(CHECK_INTERVAL_S)

    def report(self, phase: str) -> bool:
        """Prints the lines since the last report. Returns whether all checks were right."""
        print(f"  {phase}:")
        for line, times in self._lines.most_common():
            print(f"    {times} times: {line}", flush=True)
        has_false_alert = any(is_alert(line, "jobN") for line in self._lines)
        has_failed_to_read = f"exit status {UNAVAILABLE}" in self._lines
        self._lines.clear()
        return not has_false_alert and not has_failed_to_read


def test_alerts(program: str, count: int, job_count: int, path_length: int) -> bool:
    print(f"{count} schedulers, {job_count} files, {'long' if path_length else 'short'} paths")
    with ExitStack() as cleanup:
        fleet = Fleet(program, "volatile-lru", cleanup)
        watcher = Watcher(fleet)
        files = [
            fleet.write_file(f"job{number % job_count}", IDLE_JOB, path_length)
            for number in range(count)
        ]
        victim = fleet.start(fleet.write_file("victim", {"every": "10s", "command": "true"}))
        schedulers = [fleet.start(file) for file in files]
        fleet.await_jobs(job_count + 1)
        watcher.watch(WATCHED_S)
        results = [watcher.report("idle")]

        for number, file in enumerate(files):
            schedulers[number].terminate()
            schedulers[number] = fleet.start(file)
            if number % DEPLOY_BATCH_SIZE == 0:
                watcher.check()
                pause(1)
        watcher.watch(WATCHED_S)
        results.append(watcher.report("during and after a deploy"))

        victim.kill()
        killed_at = time.monotonic()
        wait_for(
            "an alert for the dead job",
            lambda: any(is_alert(line, "victim") for line in watcher.check()),
            CHECK_INTERVAL_S,
        )
        results.append(watcher.report(f"in {time.monotonic() - killed_at:.0f} s after a crash"))
        results.append(all(scheduler.poll() is None for scheduler in schedulers))
    return all(results)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=find_program, help="the holdfast program")
    parser.add_argument("test", choices=["writes", "alerts"])
    parser.add_argument("--files", nargs="+", choices=["one", "many"], default=["one", "many"])
    parser.add_argument("--paths", nargs="+", choices=["short", "long"], default=["short", "long"])
    arguments = parser.parse_args()
    waiting.end_waits_on_signals()

    results = []
    if arguments.test == "writes":
        for policy in ["noeviction", "volatile-lru"]:
            results.append(test_writes(arguments.program, count=70, policy=policy))
    else:
        count = 300
        for files in arguments.files:
            for paths in arguments.paths:
                job_count = count if files == "many" else 1
                path_length = LONG_PATH_LENGTH if paths == "long" else 0
                results.append(test_alerts(arguments.program, count, job_count, path_length))
    print(f"{results.count(True)} passed, {results.count(False)} failed")
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
