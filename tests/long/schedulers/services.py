"""Runs the schedulers of three services under deploys that go wrong, and server restarts.

As in containers, all schedulers have their jobs under one path, and each has a new host name. The
services share some job names. service_judge.py has the checks.
"""
import argparse
import os
import random
import shutil
import sys
import tempfile
import time
from collections import Counter, defaultdict
from contextlib import ExitStack
from pathlib import Path

import waiting
from servers import find_program
from service_judge import Judge, Moment
from service_operators import LASTING_FAULT_S, OTHER_INTERVAL_S, SHARED_INTERVAL_S, Service
from service_site import Pod, Site
from waiting import pause

LOOK_INTERVAL_S = 3
SERVER_RECOVERY_S = 30
MOST_PRINTED_FINDINGS = 15


def jobs_of_two_groups(pods: list[Pod]) -> set[str]:
    groups = defaultdict(set)
    for pod in pods:
        for job in pod.jobs if pod.group else ():
            groups[job].add(pod.group)
    return {job for job, its_groups in groups.items() if len(its_groups) > 1}


def look(site: Site, services: list[Service]) -> Moment:
    intervals = defaultdict(set)
    live_pods = [pod for service in services for pod in service.all_pods if pod.is_alive()]
    for pod in live_pods:
        for job, interval in pod.jobs.items():
            intervals[job].add(interval)
    jobs_with_scheduler = set(intervals)
    # A job without schedulers should still run. Another job of its name hides its absence.
    for service in services:
        for job, interval in service.release.items():
            intervals.setdefault(job, {interval})
    moment = Moment(time.time(), dict(intervals))
    moment.jobs_without_scheduler = set(intervals) - jobs_with_scheduler
    moment.troubled = {job for service in services for job in service.troubled}
    orphans = {job for service in services for job in service.orphans}
    for job in jobs_of_two_groups(live_pods):
        moment.sharing_pods[job] = {id(pod) for pod in live_pods if job in pod.jobs}
    moment.faulty = orphans | set(moment.sharing_pods)
    moment.has_failed_reload = any(pod.has_failed_reload for pod in live_pods)
    moment.are_servers_calm = moment.time > site.restarted_at + SERVER_RECOVERY_S
    site.read_problems(moment)
    site.read_histories(moment)
    return moment


def play(site: Site, seed: int, seconds: int, old_program: str | None) -> Judge:
    # Two services have different jobs called "cleanup". They have the same job "report".
    report = {"report": SHARED_INTERVAL_S}
    services = [
        Service(site, "billing", {**report, "cleanup": SHARED_INTERVAL_S}, True, seed),
        Service(site, "search", {}, True, seed),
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
        help="the last release, for one scheduler",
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
