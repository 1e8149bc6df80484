"""What a pair costs in C, Node and Python, in requests, instructions, system calls and wake-ups.
The wake-ups show whether a call does its own I/O, or passes through the client's thread."""
import re
import subprocess
from pathlib import Path
from typing import NamedTuple

from driver.figures import Figures, progress
from driver.machine import Cores
from driver.measures.counts import PAIRS, count_calls, field, wake_ups
from driver.options import SYSTEM_PYTHON, Bench
from driver.servers import Counters, Servers, server_with
from driver.workers import PACKAGES, Worker, Workers

SLICES = 7
CALLGRIND_SLICES = 3


class Counts(NamedTuple):
    """The counts per pair of one caller, in all threads."""

    system_calls: float
    wake_ups: float


class Requests(NamedTuple):
    """The server's counts per pair."""

    script_calls: float
    commands: float  # All commands, also those that scripts call.


# The goals and bounds apply without busy polling; see Bounds in bench/README.md.
GOALS = {
    "C": Counts(system_calls=17, wake_ups=3.5),
    "threads": Counts(system_calls=18, wake_ups=3.5),
    "asyncio": Counts(system_calls=32, wake_ups=3.5),
    "Node": Counts(system_calls=27, wake_ups=3.5),
}
SINGLE = Requests(script_calls=2.02, commands=12.1)
# Thread scheduling decides how many requests share a script call.
JOINED = Requests(script_calls=0.75, commands=6)
# These two tables have a bound for each number of callers.
MOST_REQUESTS = {
    "C": {1: SINGLE, 16: JOINED},
    "threads": {1: SINGLE, 16: JOINED},
    "asyncio": {1: SINGLE, 64: JOINED},
    "Node": {1: SINGLE, 64: JOINED},
}
# Node is too slow under Valgrind.
MOST_INSTRUCTIONS = {
    "C": {1: 60_000, 16: 46_000},
    "threads": {1: 194_000},  # With 16 threads, scheduling moves the count by over 10%.
    "asyncio": {1: 328_000, 64: 243_000},
}

# A line of strace begins with the thread's ID. A call that another thread interrupts has a second
# line, which does not match.
SYSTEM_CALL = re.compile(rb"^\d+ +(\w+)\(", re.MULTILINE)


def count_system_calls(workers: Workers, servers: Servers, package: str) -> float:
    """Valgrind would slow an interpreter down so much that the client's thread took over."""
    log = Path(servers.folder, "calls")
    # With --daemonize, the process that was started is the worker, and strace ends with it.
    strace = ["strace", "--daemonize", "--follow-forks", "--raw=all", f"--output={log}"]
    worker = workers.start_package(package, servers.urls[0], busy_poll=False, under=strace).ready()
    calls = []
    with log.open("rb") as trace:
        for _ in range(SLICES):
            worker.order("pairs", 1, PAIRS)
            names = SYSTEM_CALL.findall(trace.read())
            calls.append(count_calls(names, callers=1))
    worker.close()
    if min(calls) < PAIRS:
        raise RuntimeError(f"strace did not see the calls of {worker.name}; it must be allowed to")
    return min(calls) / PAIRS


def count_wake_ups(workers: Workers, servers: Servers, package: str) -> float:
    worker = workers.start_package(package, servers.urls[0], busy_poll=False).ready()
    lowest = min(wake_ups(worker, 1) for _ in range(SLICES))
    worker.close()
    return lowest


def count_requests(worker: Worker, servers: Servers, callers: int) -> Requests:
    slices = []
    for _ in range(SLICES):
        before = Counters.of(servers)
        if worker.order("pairs", callers, PAIRS).get("failed"):
            raise RuntimeError(f"{worker.name} failed to acquire or release a free lock")
        slices.append(Counters.of(servers).since(before))
    return Requests(
        script_calls=min(done.commands for done in slices) / PAIRS,
        commands=min(done.executed for done in slices) / PAIRS,
    )


def tell_callgrind(worker: Worker, dump: Path, *words: str) -> None:
    command = ["vgdb", f"--vgdb-prefix={dump}-pipe", f"--pid={worker.process.pid}", *words]
    told = subprocess.run(command, capture_output=True, text=True, check=False)
    if told.returncode != 0:
        raise RuntimeError(f"vgdb could not reach {worker.name}: {told.stderr}")


def count_instructions(worker: Worker, dump: Path, callers: int) -> float:
    totals = []
    for _ in range(CALLGRIND_SLICES):
        worker.order("pairs", callers, PAIRS)
        tell_callgrind(worker, dump, "dump")  # This writes a numbered file, and resets the counts.
        (numbered,) = dump.parent.glob(f"{dump.name}.*")
        totals.append(field(numbered, "totals"))
        numbered.unlink()
    if min(totals) < PAIRS:
        raise RuntimeError(f"Valgrind did not count the instructions of {worker.name}")
    return min(totals) / PAIRS


def show_system_calls(bench: Bench, figures: Figures, cores: Cores, package: str) -> None:
    with Servers(cores, 1) as servers, Workers(bench, cores) as workers:
        calls = count_system_calls(workers, servers, package)
        woken = count_wake_ups(workers, servers, package)
    where = f"1 node, {PACKAGES[package]} x1"
    figures.goal(f"{where}: system calls per pair", calls, at_most=GOALS[package].system_calls)
    figures.goal(f"{where}: wake-ups per pair", woken, at_most=GOALS[package].wake_ups)


def bound_requests(bench: Bench, figures: Figures, cores: Cores, package: str) -> None:
    with server_with("volatile-lru", cores) as servers, Workers(bench, cores) as workers:
        worker = workers.start_package(package, servers.urls[0], busy_poll=False).ready()
        for callers, most in MOST_REQUESTS[package].items():
            script_calls, commands = count_requests(worker, servers, callers)
            where = f"1 evicting node, {worker.name} x{callers}"
            figures.bound(
                f"{where}: script calls per pair", script_calls, at_most=most.script_calls
            )
            figures.bound(f"{where}: Redis commands per pair", commands, at_most=most.commands)


def bound_instructions(bench: Bench, figures: Figures, cores: Cores, package: str) -> None:
    with server_with("volatile-lru", cores) as servers, Workers(bench, cores) as workers:
        dump = Path(servers.folder, "dump")
        callgrind = [
            "valgrind",
            "--quiet",
            "--tool=callgrind",
            "--trace-children=yes",  # Python starts through env.
            "--instr-atstart=no",
            f"--vgdb-prefix={dump}-pipe",  # A killed Valgrind leaves its pipes behind.
            f"--callgrind-out-file={dump}",
        ]
        # The count includes the interpreter, so that must always be the same one.
        worker = workers.start_package(
            package, servers.urls[0], busy_poll=False, under=callgrind, python=SYSTEM_PYTHON
        ).ready()
        tell_callgrind(worker, dump, "instrumentation", "on")
        for callers, most in MOST_INSTRUCTIONS[package].items():
            count = count_instructions(worker, dump, callers)
            where = f"1 evicting node, {worker.name} x{callers}"
            figures.bound(f"{where}: instructions per pair", count, at_most=most)


def run(bench: Bench, figures: Figures) -> None:
    if not bench.modules:
        figures.not_measured("the counts of the packages", "scripts/bench --only package_counts")
        return
    cores = Cores(least=2)  # The reason is in counts.py.
    for package, name in PACKAGES.items():
        progress(f"the counts of {name}")
        show_system_calls(bench, figures, cores, package)
        bound_requests(bench, figures, cores, package)
        if package in MOST_INSTRUCTIONS:
            bound_instructions(bench, figures, cores, package)
