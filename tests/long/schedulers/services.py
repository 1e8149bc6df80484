"""Runs the schedulers of three services under deploys, aborted canaries and server restarts.

As in containers, all schedulers have their jobs under one path, and each has a new host name. The
services share some job names. service_judge.py has the checks.
"""
import argparse
import itertools
import json
import os
import random
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from collections import Counter, defaultdict
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from datetime import datetime
from pathlib import Path

import waiting
from servers import Server, default_server, find_program, urls
from service_judge import DISABLED, OVERDUE_AFTER_S, Judge, Moment, Outcome, Run, time_text
from waiting import PATIENCE_S, pause, wait_for

# This path names a different file in each scheduler.
JOBS_PATH = "/proc/self/cwd/jobs.yaml"
INTERVAL_S = 5
OTHER_INTERVAL_S = 7
SHARED_INTERVAL_S = 10
PODS_PER_SERVICE = 2
LOOK_INTERVAL_S = 3
LASTING_FAULT_S = 75  # The check must notice a fault of this length.
SERVER_RECOVERY_S = 30
MOST_PRINTED_FINDINGS = 15

Jobs = dict[str, int]  # The interval of each job.
Steps = Iterator[float]  # Does something, and yields the seconds until its next step.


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
        self.environment = {
            "PATH": os.environ["PATH"],
            "HOME": str(folder),
            "HOLDFAST_NODES": urls(self.servers),
            "HOLDFAST_MAX_TTL": "6s",
        }
        self.run("init", "--new-installation").check_returncode()
        self.knows_groups = "--group" in self.run("schedule", "--help").stdout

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
            if problem["name"] is None:
                moment.has_failed_for_all = True
            else:
                moment.problems[problem["name"]] = problem["problem"]

    def read_histories(self, moment: Moment) -> None:
        for line in self.run("jobs", "--json").stdout.splitlines():
            job = json.loads(line)
            for entry in job.get("outcomes", []):
                first, last = unix_time(entry["first"]), unix_time(entry["last"])
                self.outcomes.add(Outcome(job["name"], first, last, entry["outcome"]))
            if schedule := job.get("schedule"):
                interval = int(re.sub(r"\D", "", schedule["times"]))
                moment.stored[job["name"]] = (interval, schedule["since"])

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

    def __init__(self, site: Site, host: str, jobs: Jobs | None, command: list[str]) -> None:
        self.jobs = jobs or {}
        self._runs_path = site.folder / "runs"
        self._folder = site.folder / host
        self._folder.mkdir()
        self._write(jobs)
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
        if jobs is not None and not self.is_alive():
            raise waiting.Stuck(f"{host} does not start: {(self._folder / 'log').read_text()}")

    def _write(self, jobs: Jobs | None) -> None:
        """None stands for a file of zero bytes."""
        entries = {
            name: {
                "every": f"{interval or INTERVAL_S}s",
                "enabled": interval != DISABLED,
                "command": f"echo {name} {interval} $HOLDFAST_INSTANT >>{self._runs_path}",
            }
            for name, interval in (jobs or {}).items()
        }
        text = json.dumps({"ttl": "6s", "onLost": "ignore", "jobs": entries})
        (self._folder / "jobs.yaml").write_text("" if jobs is None else text)

    def _count_loads(self) -> int:
        log = (self._folder / "log").read_text()
        return len(re.findall(r'"event": ?"(ready|reloaded|reload_failed)"', log))

    def is_alive(self) -> bool:
        return self._process.poll() is None

    def reload(self, jobs: Jobs | None) -> None:
        self._write(jobs)
        loads = self._count_loads()
        self._process.send_signal(signal.SIGHUP)
        wait_for("a reload", lambda: self._count_loads() > loads, 0.05)
        if jobs is not None:
            self.jobs = jobs

    def stop(self, number: int = signal.SIGTERM) -> None:
        self._process.send_signal(number)
        self._process.wait(PATIENCE_S)


class Service:
    """A service, and the things that its operators do to it."""

    def __init__(self, site: Site, name: str, shared: Jobs, has_group: bool, seed: int) -> None:
        self._site = site
        self._name = name
        self._has_group = has_group
        self._chance = random.Random(f"{seed} {name}")
        self._host_numbers = itertools.count(1)
        self._main_job = f"{name}-main"
        self._extra_job = f"{name}-extra"
        self.release = {self._main_job: INTERVAL_S, self._extra_job: INTERVAL_S, **shared}
        self.troubled: set[str] = set()
        self.all_pods: list[Pod] = []
        self._pods = [self._start(self.release) for _ in range(PODS_PER_SERVICE)]
        self.old_pods: list[Pod] = []

    def _start(self, jobs: Jobs | None, joins_group: bool = True) -> Pod:
        command = [self._site.program, "schedule", "--json", JOBS_PATH]
        if joins_group and self._has_group and self._site.knows_groups:
            command += ["--group", self._name]
        pod = Pod(self._site, f"{self._name}-{next(self._host_numbers)}", jobs, command)
        self.all_pods.append(pod)
        return pod

    def add_old_scheduler(self, program: str) -> None:
        """This one keeps its host, and is reloaded in each deploy."""
        command = [program, "schedule", "--json", JOBS_PATH]
        self.old_pods.append(Pod(self._site, f"{self._name}-old", self.release, command))
        self.all_pods += self.old_pods

    def _replace_pods(self) -> Steps:
        replaced, self._pods = self._pods, []
        reloads_old_first = self._chance.random() < 0.5
        for pod in self.old_pods if reloads_old_first else []:
            pod.reload(self.release)
        for _ in range(PODS_PER_SERVICE):
            self._pods.append(self._start(self.release))
            yield self._chance.uniform(0, 4)
            if replaced:
                replaced.pop().stop()
        for pod in [] if reloads_old_first else self.old_pods:
            pod.reload(self.release)

    def _with_other_interval(self) -> Jobs:
        is_usual = self.release[self._main_job] == INTERVAL_S
        return {**self.release, self._main_job: OTHER_INTERVAL_S if is_usual else INTERVAL_S}

    def deploy_other_schedule(self) -> Steps:
        self.release = self._with_other_interval()
        yield from self._replace_pods()

    def deploy_other_jobs(self) -> Steps:
        self.release = dict(self.release)
        is_deleted = self.release.pop(self._extra_job, None) is not None
        if not is_deleted:
            self.release[self._extra_job] = INTERVAL_S
        # Without a group, a deleted job is unattended. One that returns has missed some times.
        if not (is_deleted and self._has_group):
            self.troubled.add(self._extra_job)
        yield from self._replace_pods()
        if not is_deleted:
            self.troubled.remove(self._extra_job)

    def _abort_canary(self, jobs: Jobs) -> Steps:
        canary = self._start(jobs)
        yield self._chance.uniform(3, 12)
        canary.stop(self._chance.choice([signal.SIGTERM, signal.SIGKILL]))

    def canary_with_other_schedule(self) -> Steps:
        yield from self._abort_canary(self._with_other_interval())
        yield self._chance.choice([10, LASTING_FAULT_S])

    def canary_without_a_job(self) -> Steps:
        yield from self._abort_canary(
            {job: interval for job, interval in self.release.items() if job != self._main_job}
        )

    def canary_that_disables_a_job(self) -> Steps:
        self.troubled.add(self._main_job)
        yield from self._abort_canary({**self.release, self._main_job: DISABLED})
        yield LASTING_FAULT_S
        if self._chance.random() < 0.5:
            yield from self._replace_pods()
        else:
            self._chance.choice(self._pods).reload(self.release)
        self.troubled.remove(self._main_job)

    def file_of_zero_bytes(self) -> Steps:
        for pod in self._pods:
            pod.reload(None)
        newcomer = self._start(None)
        yield LASTING_FAULT_S
        newcomer.stop()
        for pod in self._pods:
            pod.reload(self.release)

    def outage_beside_a_service_without_jobs(self) -> Steps:
        stranger = self._start({}, joins_group=False)
        yield self._chance.uniform(0, 6)
        unattended = set() if self.old_pods else {self._main_job, self._extra_job, "cleanup"}
        unattended = (unattended & set(self.release)) - self.troubled
        self.troubled |= unattended
        number = self._chance.choice([signal.SIGTERM, signal.SIGKILL])
        while self._pods:
            self._pods.pop().stop(number)
        yield LASTING_FAULT_S
        yield from self._replace_pods()
        stranger.stop()
        self.troubled -= unattended

    def operate(self, until: float) -> Steps:
        episodes: list[Callable[[], Steps]] = [
            self.deploy_other_schedule,
            self.deploy_other_jobs,
            self.deploy_other_jobs,
            self.canary_with_other_schedule,
            self.canary_without_a_job,
            self.canary_that_disables_a_job,
            self.file_of_zero_bytes,
            self.outage_beside_a_service_without_jobs,
        ]
        while True:
            self._chance.shuffle(episodes)
            for episode in episodes:
                yield self._chance.uniform(6, 20)
                if time.time() > until:
                    return
                self._site.note(self._name, episode.__name__.replace("_", " "))
                yield from episode()


def look(site: Site, services: list[Service]) -> Moment:
    intervals = defaultdict(set)
    for pod in [pod for service in services for pod in service.all_pods if pod.is_alive()]:
        for job, interval in pod.jobs.items():
            intervals[job].add(interval)
    jobs_with_scheduler = set(intervals)
    # A job without schedulers should still run. Another job of its name hides its absence.
    for service in services:
        for job, interval in service.release.items():
            intervals.setdefault(job, {interval})
    moment = Moment(time.time(), dict(intervals))
    moment.jobs_without_scheduler = set(intervals) - jobs_with_scheduler
    old_pods = [pod for service in services for pod in service.old_pods]
    moment.jobs_of_old_scheduler = {job for pod in old_pods for job in pod.jobs}
    moment.troubled = {job for service in services for job in service.troubled}
    moment.are_servers_calm = moment.time > site.restarted_at + SERVER_RECOVERY_S
    site.read_problems(moment)
    site.read_histories(moment)
    return moment


def play(site: Site, seed: int, seconds: int, old_program: str | None) -> Judge:
    # Two services have different jobs called "cleanup". All have the same job "report".
    report = {"report": SHARED_INTERVAL_S}
    services = [
        Service(site, "billing", {**report, "cleanup": SHARED_INTERVAL_S}, True, seed),
        Service(site, "search", report, True, seed),
        Service(site, "mail", {**report, "cleanup": OTHER_INTERVAL_S}, False, seed),
    ]
    if old_program:
        services[1].add_old_scheduler(old_program)
    until = time.time() + seconds
    next_step_at = {service.operate(until): 0.0 for service in services}
    next_step_at[site.restart_servers(random.Random(seed), until)] = 0.0
    moments = []
    while next_step_at:
        for steps in [steps for steps, at in next_step_at.items() if at <= time.time()]:
            delay = next(steps, None)
            if delay is None:
                del next_step_at[steps]
            else:
                next_step_at[steps] = time.time() + delay
        moments.append(look(site, services))
        pause(LOOK_INTERVAL_S)
    # The last takeover gives its outcomes meanwhile.
    for _ in range(LASTING_FAULT_S // LOOK_INTERVAL_S):
        moments.append(look(site, services))
        pause(LOOK_INTERVAL_S)
    for service in services:
        for pod in service.all_pods:
            pod.stop()
    site.read_histories(Moment(time.time(), {}))
    return Judge(moments, site.runs(), site.outcomes)


def print_verdict(site: Site, judge: Judge) -> None:
    for name, count in [*sorted(site.events.items()), *sorted(judge.figures.items())]:
        print(f"{count:6} {name}")
    for kind, count in Counter(kind for kind, _ in judge.findings).items():
        print(f"FAILED: {kind} ({count} times)")
        details = [detail for other_kind, detail in judge.findings if other_kind == kind]
        for detail in details[:MOST_PRINTED_FINDINGS]:
            print(f"    {detail}")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=find_program, help="the holdfast program")
    parser.add_argument(
        "--old-program",
        type=find_program,
        default=os.environ.get("HOLDFAST_TEST_OLD_PROGRAM") or None,
        help="version 1.0.0, for one scheduler",
    )
    parser.add_argument("--seconds", type=int, default=600, help="for how long faults begin")
    parser.add_argument("--seed", type=int, default=os.environ.get("HOLDFAST_TEST_SEED", "1"))
    arguments = parser.parse_args()
    waiting.end_waits_on_signals()

    folder = Path(tempfile.mkdtemp(prefix="services-"))
    print(f"seed {arguments.seed}; the logs stay in {folder} unless the test passes", flush=True)
    with ExitStack() as cleanup:
        site = Site(arguments.program, folder, cleanup)
        judge = play(site, arguments.seed, arguments.seconds, arguments.old_program)
    print_verdict(site, judge)
    if judge.findings:
        return 1
    shutil.rmtree(folder)
    return 0


if __name__ == "__main__":
    sys.exit(main())
