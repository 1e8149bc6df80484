"""Two experiments on what one call with `--keep-for` leaves on real servers.

spread    Three healthy servers, one of them 30 ms away. New clients, simultaneous callers and
          waiters keep locks. Each lock must be on all three or be reported, and 99 % on all three.
failures  Each request of a call meets a cut connection or a signal. The name must then be free,
          held by the caller, or reported as possibly taken.
"""
import argparse
import itertools
import os
import signal
import subprocess
import sys
import tempfile
import threading
from collections import Counter
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from dataclasses import dataclass
from functools import partial
from pathlib import Path

import waiting
from relay import Relay
from servers import Server, default_server, find_program, urls
from waiting import PATIENCE_S, Stuck, wait_for

KEEP_FOR = "--keep-for=1h"
LONGEST_TTL_MS = 30_000
FAR_DELAY_S = 0.030  # In each direction.
CALLS_AT_ONCE = 4

Call = subprocess.Popen[str]


class Servers:
    """Servers that are ready for locks, under any addresses."""

    def __init__(self, arguments: argparse.Namespace, count: int, cleanup: ExitStack) -> None:
        folder = Path(cleanup.enter_context(tempfile.TemporaryDirectory()))
        settings = ['save ""', "appendonly yes" if count == 1 else "appendonly no"]
        self.all = [
            Server(arguments.server, folder / str(number), settings, cleanup)
            for number in range(count)
        ]
        self._readers = [each.client for each in self.all]
        self._program = arguments.program
        init = partial(self.start, urls(self.all), "init", "--new-installation")
        wait_for("init", lambda: finish(init()).returncode == 0)

    def start(self, nodes: str, *words: str) -> Call:
        return subprocess.Popen(
            [self._program, *words],
            env={"PATH": os.environ["PATH"], "HOLDFAST_NODES": nodes, "HOLDFAST_MEMBERSHIP": "all"},
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
        )

    def count_keeping(self, name: str, token: str = "") -> int:
        """Returns how many servers have the lock for longer than any TTL."""
        key = f"lock:{name}"
        return sum(
            (reader.get(key) or "").startswith(token) and reader.pttl(key) > LONGEST_TTL_MS
            for reader in self._readers
        )

    def has_waiter(self, name: str) -> bool:
        return all(reader.exists(f"holdfast:wait:lock:{name}") for reader in self._readers)


def finish(call: Call) -> subprocess.CompletedProcess[str]:
    output, errors = call.communicate(timeout=PATIENCE_S)
    return subprocess.CompletedProcess(call.args, call.returncode, output.strip(), errors)


def as_new_client(_: Servers, start: Callable[..., Call], name: str) -> list[Call]:
    return [start("acquire", "-n", KEEP_FOR, name)]


def at_the_same_time(_: Servers, start: Callable[..., Call], name: str) -> list[Call]:
    return [start("acquire", "-n", KEEP_FOR, name) for _ in range(2)]


def by_handover(servers: Servers, start: Callable[..., Call], name: str) -> list[Call]:
    token = finish(start("acquire", "-w1m", KEEP_FOR, name)).stdout
    waiter = start("acquire", "-w1m", KEEP_FOR, name)
    wait_for("the waiter", lambda: servers.has_waiter(name), interval_s=0.02)
    finish(start("release", name, token))
    return [waiter]


WAYS = [as_new_client, at_the_same_time, by_handover]


def keep_lock(servers: Servers, nodes: str, number: int) -> str:
    """Returns how the lock of this number was kept."""
    way = WAYS[number % len(WAYS)]
    # Simultaneous callers may all be refused. Each try has a new name.
    for attempt in range(10):
        name = f"{way.__name__}:{number}:{attempt}"
        calls = [finish(call) for call in way(servers, partial(servers.start, nodes), name)]
        winners = [call for call in calls if call.returncode == 0]
        if len(winners) > 1:
            raise Stuck(f"{name} has two holders")
        if not winners:
            continue
        if servers.count_keeping(name, winners[0].stdout) == len(servers.all):
            return "on all"
        return "reported" if "no node to spare" in winners[0].stderr else "silent"
    raise Stuck(f"nobody gets the lock: {calls}")


def run_spread(arguments: argparse.Namespace) -> bool:
    with ExitStack() as cleanup, ThreadPoolExecutor(CALLS_AT_ONCE) as pool:
        servers = Servers(arguments, 3, cleanup)
        far = Relay(servers.all[0].port, cleanup, delay_s=FAR_DELAY_S)
        nodes = f"{far.url},{urls(servers.all[1:])}"
        results = Counter(pool.map(partial(keep_lock, servers, nodes), range(arguments.locks)))
    print(f"{arguments.locks} kept locks: {dict(results)}")
    return results["silent"] == 0 and results["on all"] >= arguments.share * arguments.locks


@dataclass(frozen=True)
class Fault:
    """What happens on each connection at one request."""

    is_executed: bool
    cuts: bool = False
    lasts: bool = False  # Whether no connection succeeds after the cut.
    signals: bool = False
    # Whether the caller is suspended, so that it finds the reply and a signal at the same time.
    signals_with_reply: bool = False


FAULTS = [
    Fault(is_executed=False, cuts=True),
    Fault(is_executed=True, cuts=True),
    Fault(is_executed=False, cuts=True, lasts=True),
    Fault(is_executed=True, cuts=True, lasts=True),
    Fault(is_executed=True, signals=True),
    Fault(is_executed=True, signals_with_reply=True),
    Fault(is_executed=True, cuts=True, lasts=True, signals=True),
]
COMMANDS = [
    ["acquire", "-n", KEEP_FOR, "NAME"],
    ["acquire", "-w1s", "--owner=alice", "--json", KEEP_FOR, "NAME"],
    ["run", "-n", "-E0", KEEP_FOR, "NAME", "--", "echo", "ran"],
]


class Trial:
    """One call, which meets a fault at its request number `step`."""

    def __init__(self, fault: Fault, step: int) -> None:
        self._fault = fault
        self._step = step
        self._counts: Counter[Relay] = Counter()
        self._has_started = threading.Event()
        self._is_suspended = False
        self.has_struck = False

    def run(self, servers: Servers, command: list[str], name: str) -> str:
        """Returns the state of the name afterwards."""
        with ExitStack() as cleanup:
            relays = [
                Relay(each.port, cleanup, on_request=self._strike, after_reply=self._resume)
                for each in servers.all
            ]
            words = [name if word == "NAME" else word for word in command]
            self._call = servers.start(",".join(relay.url for relay in relays), *words)
            self._has_started.set()
            result = finish(self._call)
        if result.stdout and '"error"' not in result.stdout:
            return "held"
        # A request to a slow server may strike after the grant, when `run` passes signals on.
        has_signaled_command = (
            "run" in command
            and result.returncode == -signal.SIGTERM
            and "interrupted while waiting" not in result.stderr
        )
        if has_signaled_command and len(servers.all) > 1:
            return "held"
        if 2 * servers.count_keeping(name) < len(servers.all):
            return "free"
        if "may stay taken" in result.stderr or "may_stay_taken" in result.stdout:
            return "reported"
        print(f"{name} stays taken after {self._fault} at request {self._step}: {result}")
        return "silent"

    def _strike(self, relay: Relay) -> bool:
        self._counts[relay] += 1
        if self._counts[relay] != self._step:
            return True
        self._has_started.wait()
        if self._fault.signals and not self.has_struck:
            self._call.send_signal(signal.SIGTERM)
        if self._fault.signals_with_reply and not self.has_struck:
            self._call.send_signal(signal.SIGSTOP)
            self._is_suspended = True
        self.has_struck = True
        if self._fault.cuts:
            relay.cut(for_good=self._fault.lasts)
        return self._fault.is_executed

    def _resume(self) -> None:
        if self._is_suspended:
            self._is_suspended = False
            self._call.send_signal(signal.SIGTERM)
            self._call.send_signal(signal.SIGCONT)


def fail_each_request(servers: Servers, number: int, fault: Fault, command: list[str]) -> list[str]:
    states = []
    for step in itertools.count(1):
        trial = Trial(fault, step)
        states.append(trial.run(servers, command, f"{number}:{step}"))
        if not trial.has_struck:
            break
    return states


def run_failures(arguments: argparse.Namespace) -> bool:
    results: Counter[str] = Counter()
    cases = list(itertools.product(FAULTS, COMMANDS))
    with ExitStack() as cleanup, ThreadPoolExecutor(len(cases)) as pool:
        layouts = [Servers(arguments, count, cleanup) for count in (1, 3)]
        series = [
            pool.submit(fail_each_request, servers, number, fault, command)
            for servers in layouts
            for number, (fault, command) in enumerate(cases)
        ]
        for states in series:
            results.update(states.result())
    print(f"{results.total()} calls: {dict(results)}")
    return results["silent"] == 0 and results["reported"] > 0


def main() -> int:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("program", help="the holdfast program")
    parser.add_argument("experiment", choices=["spread", "failures"])
    parser.add_argument("--server", type=find_program, default=default_server())
    parser.add_argument("--locks", type=int, default=1000, help="spread: how many locks to keep")
    parser.add_argument(
        "--share", type=float, default=0.99, help="spread: the share that must be on all servers"
    )
    arguments = parser.parse_args()
    waiting.end_waits_on_signals()

    experiment = run_spread if arguments.experiment == "spread" else run_failures
    is_passed = experiment(arguments)
    print("passed" if is_passed else "FAILED")
    return 0 if is_passed else 1


if __name__ == "__main__":
    sys.exit(main())
