"""Checks that the program keeps its promises on servers that evict keys.

There is one trial for each combination of server, layout, policy and load. trial.py describes it.
A failed trial keeps its folder, with the ledger and all logs.
"""
import argparse
import itertools
import re
import shutil
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from pathlib import Path

import ledger
import redis
import trial
import waiting
from deployments import LAYOUTS
from neighbor import LOADS
from servers import default_server, find_program
from trial import Plan, Result

POLICIES = [
    "noeviction",
    "volatile-lru",
    "volatile-lfu",
    "volatile-random",
    "volatile-ttl",
    "allkeys-lru",
    "allkeys-lfu",
    "allkeys-random",
]
# The columns of the table, under their headings.
COLUMNS = {
    "activity": ["grants", "runs", "newcomers"],
    "evicted": [trial.HELD_LOCKS, trial.LIMITS, trial.JOB_KEYS, trial.GUARDS],
    "never allowed": [ledger.OVERLAP, ledger.FALLING_TOKEN, ledger.DOUBLED_RUN],
    "allowed if a guard was evicted": [trial.LOST_LOCK, ledger.UNDONE_RESIZE, ledger.PAUSED_RUN],
}


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=find_program, help="the holdfast program")
    parser.add_argument(
        "--old-program", type=find_program, help="the last release, for half of the processes"
    )
    parser.add_argument(
        "--servers",
        nargs="+",
        type=find_program,
        metavar="PROGRAM",
        help="default: HOLDFAST_TEST_SERVER, or else the installed server",
    )
    parser.add_argument(
        "--layouts", nargs="+", choices=LAYOUTS, default=["one"], help="default: one server"
    )
    parser.add_argument(
        "--policies",
        nargs="+",
        choices=POLICIES,
        default=POLICIES,
        metavar="POLICY",
        help="default: all",
    )
    parser.add_argument(
        "--loads",
        nargs="+",
        choices=LOADS,
        default=list(LOADS),
        help="a cache whose keys have a TTL, or keys without one (default: both)",
    )
    parser.add_argument(
        "--holds",
        nargs="+",
        type=int,
        default=[trial.TTL_S + 6, 12],
        metavar="SECONDS",
        help="the length of each round (default: one above the TTL, one below)",
    )
    parser.add_argument(
        "--at-once",
        type=int,
        default=16,
        metavar="N",
        help="the number of simultaneous trials (default: 16)",
    )
    parser.add_argument(
        "--expect-overlaps",
        action="store_true",
        help="use a plain SET NX PX lock for one name, and succeed only if each load causes "
        "overlaps (needs the layout one)",
    )
    arguments = parser.parse_args()
    if arguments.expect_overlaps and arguments.layouts != ["one"]:
        parser.error("--expect-overlaps needs the layout one")
    if not arguments.servers:
        arguments.servers = [default_server()]
    return arguments


def server_name(program: str) -> str:
    text = subprocess.check_output([program, "--version"], text=True)
    return re.sub(r" server v=(\S+).*", r" \1", text.strip())


def run_trial(plan: Plan) -> Result:
    result = Result()
    folder = Path(tempfile.mkdtemp(prefix="holdfast-eviction-"))
    try:
        with ExitStack() as cleanup:
            trial.Trial(plan, folder, result, cleanup).run()
    except (waiting.Stuck, redis.RedisError, OSError, subprocess.TimeoutExpired) as error:
        result.errors.append(str(error))

    if plan.uses_plain_lock:
        result.violations.clear()
        if result.counts[ledger.OVERLAP] and not result.counts[trial.HELD_LOCKS]:
            result.errors.append("the plain lock had an overlap without an eviction")
    if result.violations or result.errors:
        result.errors.append(f"the ledger and the logs are in {folder}")
    else:
        shutil.rmtree(folder)
    return result


def label(server: str, layout: str, policy: str, load: str) -> str:
    return f"{server:<14}{layout:<10}{policy:<17}{load:<7}"


def print_headings() -> None:
    headings = label("", "", "", "")
    names = label("server", "layout", "policy", "load")
    for heading, columns in COLUMNS.items():
        text = "  ".join(columns)
        headings += f" | {heading:<{len(text)}}"
        names += f" | {text}"
    print(headings.rstrip())
    print(names, flush=True)


def print_row(plan: Plan, result: Result) -> None:
    row = label(server_name(plan.server), plan.layout, plan.policy, plan.load)
    for columns in COLUMNS.values():
        row += " | " + "  ".join(f"{result.counts[name]:>{len(name)}}" for name in columns)
    print(row, flush=True)
    for problem in result.violations + result.errors:
        print(f"    FAILED: {problem}", flush=True)


def main() -> int:
    arguments = parse_arguments()
    waiting.end_waits_on_signals()

    combinations = itertools.product(
        arguments.servers, arguments.layouts, arguments.policies, arguments.loads
    )
    programs = [program for program in (arguments.program, arguments.old_program) if program]
    plans = [
        Plan(programs, server, layout, policy, load, arguments.holds, arguments.expect_overlaps)
        for server, layout, policy, load in combinations
    ]
    failed = 0
    loads_without_overlap = set(arguments.loads)
    print_headings()
    with ThreadPoolExecutor(arguments.at_once) as pool:
        results = pool.map(run_trial, plans)
        for plan, result in zip(plans, results):
            print_row(plan, result)
            if result.violations or result.errors:
                failed += 1
            if result.counts[ledger.OVERLAP]:
                loads_without_overlap.discard(plan.load)

    passed = len(plans) - failed
    if arguments.expect_overlaps:
        for load in sorted(loads_without_overlap):
            print(f"FAILED: the load {load} has caused no overlap")
            failed += 1
    print(f"{passed} passed, {failed} failed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
