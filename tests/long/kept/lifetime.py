"""Two experiments with `--keep-for`, on real servers.

survival  A kept lock meets four faults, side by side and each on servers of its own. All rivals
          must be refused until its kept time is over, and the lock must be free afterwards. If
          HOLDFAST_TEST_OLD_PROGRAM names the last release, that is a rival too.
throttle  Five hosts call `holdfast run -n --keep-for` at random moments.
"""
import argparse
import os
import random
import subprocess
import sys
import tempfile
import time
from collections import Counter
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from dataclasses import dataclass
from functools import partial
from pathlib import Path

import waiting
from exit_codes import HELD, UNAVAILABLE
from neighbor import Neighbor
from servers import MAX_MEMORY, Server, default_server, find_program, urls
from waiting import PATIENCE_S, Stuck, pause, wait_for

NAME = "kept"
KEY = f"lock:{NAME}"
HOSTS = 5

KILLED = "kill -9 of the holder"
DURABLE = "restart of a durable server"
FORGETFUL = "restart of one of three, without persistence"
EVICTING = "a cache that evicts"
SETTINGS: dict[str, list[str]] = {
    KILLED: ["appendonly yes"],
    DURABLE: ["appendonly yes", "appendfsync always"],
    FORGETFUL: [],
    EVICTING: ["appendonly yes", f"maxmemory {MAX_MEMORY}", "maxmemory-policy volatile-lru"],
}


class Site:
    """Servers that are ready for locks, and the calls of the program on them."""

    def __init__(
        self, arguments: argparse.Namespace, count: int, settings: list[str], cleanup: ExitStack
    ) -> None:
        folder = Path(cleanup.enter_context(tempfile.TemporaryDirectory()))
        self.servers = [
            Server(arguments.server, folder / str(number), ['save ""', *settings], cleanup)
            for number in range(count)
        ]
        self.program = arguments.program
        self.environment = {
            "PATH": os.environ["PATH"],
            "HOLDFAST_NODES": urls(self.servers),
            "HOLDFAST_MAX_TTL": f"{arguments.max_ttl}s",
        }
        self.ttl = f"--ttl={min(10, arguments.max_ttl)}s"
        wait_for("init", lambda: self.call("init", "--new-installation").returncode == 0)

    def call(self, *words: str, program: str = "") -> subprocess.CompletedProcess[str]:
        return subprocess.run(
            [program or self.program, *words],
            env=self.environment,
            capture_output=True,
            text=True,
            timeout=PATIENCE_S,
            check=False,
        )

    def try_program(self, program: str) -> int:
        return self.call("run", "-n", self.ttl, NAME, "--", "true", program=program).returncode

    def try_redis_py(self) -> int:
        """Takes redis-py's Lock on each server, as Redlock does. Returns a status as `run` does."""
        granted = 0
        for server in self.servers:
            lock = server.client.lock(KEY, timeout=PATIENCE_S)
            if lock.acquire(blocking=False):
                granted += 1
                lock.release()
        return 0 if 2 * granted > len(self.servers) else HELD

    def copies(self) -> int:
        return sum(server.client.exists(KEY) for server in self.servers)


def take_and_kill_holder(site: Site, keep_for: int) -> str:
    """Returns the release token of a `run` that was killed during its command."""
    command = ["sh", "-c", 'echo "$HOLDFAST_TOKEN"; exec sleep 3600']
    words = [site.program, "run", site.ttl, f"--keep-for={keep_for}s", NAME, "--", *command]
    with subprocess.Popen(words, env=site.environment, stdout=subprocess.PIPE, text=True) as holder:
        assert holder.stdout is not None
        token = holder.stdout.readline().strip()
        holder.kill()
    return token


def take_on_all_servers(site: Site, keep_for: int) -> str:
    """Returns the release token. On a busy host, a server may miss the first try."""
    for _ in range(10):
        token = site.call("acquire", site.ttl, f"--keep-for={keep_for}s", NAME).stdout.strip()
        if site.copies() == len(site.servers):
            return token
        site.call("release", NAME, token)
    raise Stuck("the lock does not reach all servers")


def evict_lock(site: Site, neighbor: Neighbor) -> None:
    def is_evicted() -> bool:
        neighbor.step()
        return site.copies() == 0

    wait_for("the lock's eviction", is_evicted, interval_s=0.05)


def survive(arguments: argparse.Namespace, fault: str) -> str:
    """Returns a report, or raises Stuck."""
    with ExitStack() as cleanup:
        site = Site(arguments, 3 if fault == FORGETFUL else 1, SETTINGS[fault], cleanup)
        rivals: dict[str, Callable[[], int]] = {}
        rivals["this version"] = partial(site.try_program, site.program)
        old_program = os.environ.get("HOLDFAST_TEST_OLD_PROGRAM")
        if fault != EVICTING:
            rivals["redis-py"] = site.try_redis_py
        if old_program:
            rivals["the old version"] = partial(site.try_program, old_program)

        asked_at = time.monotonic()
        take = take_and_kill_holder if fault == KILLED else take_on_all_servers
        token = take(site, arguments.keep_for)
        kept_until = asked_at + arguments.keep_for
        if fault in (DURABLE, FORGETFUL):
            site.servers[0].kill()
            site.servers[0].restart(keeps_data=True)  # Only a durable server has written any.
        neighbor = Neighbor(site.servers[0], "cache") if fault == EVICTING else None

        # By this time, an ordinary lock would have expired, and a quarantine would have ended.
        release_at = time.monotonic() + 2 * arguments.max_ttl
        refusals: Counter[str] = Counter()
        last_refusal_at = asked_at
        while time.monotonic() < kept_until:
            if neighbor:
                evict_lock(site, neighbor)
            began_at = time.monotonic()
            statuses = {name: attempt() for name, attempt in rivals.items()}
            if time.monotonic() >= kept_until:
                break
            if not set(statuses.values()) <= {HELD, UNAVAILABLE}:
                raise Stuck(f"after {began_at - asked_at:.0f} s, the rivals got {statuses}")
            refusals.update(statuses.keys())
            if set(statuses.values()) == {HELD}:
                last_refusal_at = began_at
            if arguments.release and last_refusal_at > release_at:
                wait_for(
                    "the release",
                    lambda: site.call("release", NAME, token).returncode != UNAVAILABLE,
                )
                break
            pause(min(arguments.max_ttl / 6, (kept_until - began_at) / 4))
        if last_refusal_at <= release_at:
            raise Stuck("the lock was not seen to be held after the fault")

        if neighbor:
            neighbor.leave()
        for name, attempt in rivals.items():
            wait_for(f"the free lock, by {name}", lambda: attempt() == 0)
        freed_at = time.monotonic()
    return (
        f"refused {dict(refusals)}, last after {last_refusal_at - asked_at:.1f} s; "
        f"all had it by {freed_at - asked_at:.1f} s"
    )


def run_survival(arguments: argparse.Namespace) -> bool:
    is_passed = True
    with ThreadPoolExecutor(len(SETTINGS)) as pool:
        reports = {fault: pool.submit(survive, arguments, fault) for fault in SETTINGS}
        for fault, report in reports.items():
            try:
                print(f"{fault}: {report.result()}")
            except Stuck as problem:
                print(f"{fault}: FAILED: {problem}")
                is_passed = False
    return is_passed


@dataclass(order=True)
class Run:
    """All times are in seconds, by this host's clock."""

    started_at: float  # The command read the clock.
    called_at: float  # The program was about to be started.
    asked_at: float  # The fencing token, which is the time of the lock request.


def call_at_random(site: Site, arguments: argparse.Namespace, runs: list[Run], host: int) -> int:
    """Adds to `runs` until there are enough, and returns the number of calls."""
    moments = random.Random(f"{os.environ.get('HOLDFAST_TEST_SEED')} {host}")
    flags = ["-n", site.ttl, f"--keep-for={arguments.keep_for}s", f"--owner=host{host}"]
    command = ["sh", "-c", 'date "+%s.%N $HOLDFAST_FENCE"']
    deadline = time.monotonic() + PATIENCE_S + 2 * arguments.runs * arguments.keep_for
    calls = 0
    while len(runs) < arguments.runs:
        if time.monotonic() > deadline:
            raise Stuck(f"only {len(runs)} runs took place")
        pause(moments.uniform(0, arguments.keep_for))
        called_at = time.time()
        output = site.call("run", *flags, NAME, "--", *command).stdout
        calls += 1
        if output:
            started_at, fence = output.split()
            runs.append(Run(float(started_at), called_at, int(fence) / 1e6))
    return calls


def run_throttle(arguments: argparse.Namespace) -> bool:
    runs: list[Run] = []
    with ExitStack() as cleanup, ThreadPoolExecutor(HOSTS) as pool:
        site = Site(arguments, 3, [], cleanup)
        calls = sum(pool.map(partial(call_at_random, site, arguments, runs), range(HOSTS)))
    runs.sort()
    pairs = list(zip(runs, runs[1:]))
    starts = [later.started_at - earlier.started_at for earlier, later in pairs]
    requests = [later.asked_at - earlier.asked_at for earlier, later in pairs]
    # The kept time counts from the grant, and a busy host may start the command much later. So only
    # this gap is certain: the first grant follows its call, and the second precedes its command.
    certain = min(later.started_at - earlier.called_at for earlier, later in pairs)
    print(f"{len(runs)} runs in {calls} calls, with --keep-for {arguments.keep_for}s")
    print(f"between the starts of commands: {min(starts):.3f} to {max(starts):.3f} s")
    print(f"between the granted requests: at least {min(requests):.3f} s")
    print(f"from a call to the next command: at least {certain:.3f} s")
    return bool(certain >= arguments.keep_for)


def main() -> int:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("program", help="the holdfast program")
    parser.add_argument("experiment", choices=["survival", "throttle"])
    parser.add_argument("--server", type=find_program, default=default_server())
    parser.add_argument("--keep-for", type=int, default=600, metavar="SECONDS")
    parser.add_argument("--max-ttl", type=int, default=30, metavar="SECONDS")
    parser.add_argument("--runs", type=int, default=200, help="throttle: how many runs to await")
    parser.add_argument(
        "--release", action="store_true", help="survival: release the lock after twice max_ttl"
    )
    arguments = parser.parse_args()
    waiting.end_waits_on_signals()

    experiment = run_survival if arguments.experiment == "survival" else run_throttle
    is_passed = experiment(arguments)
    print("passed" if is_passed else "FAILED")
    return 0 if is_passed else 1


if __name__ == "__main__":
    sys.exit(main())
