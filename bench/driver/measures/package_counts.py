"""What a pair of one caller costs in C, Node and Python, in system calls and wake-ups. The wake-ups
show whether a call does its own I/O, or passes through the client's thread."""
import re
from pathlib import Path
from typing import NamedTuple

from driver.figures import Figures, progress
from driver.machine import Cores
from driver.measures.counts import PAIRS, wake_ups
from driver.options import Bench
from driver.servers import Servers
from driver.workers import PACKAGES, Workers

SLICES = 7


class Counts(NamedTuple):
    """The counts per pair, of all threads."""

    system_calls: float
    wake_ups: float


# The bounds without busy polling; see Bounds in bench/README.md.
MOST = {
    "C": Counts(system_calls=21, wake_ups=3.5),
    "threads": Counts(system_calls=23, wake_ups=3.5),
    "asyncio": Counts(system_calls=43, wake_ups=3.5),
    "Node": Counts(system_calls=36, wake_ups=3.5),
}

# A line of strace begins with the thread's ID. A call that another thread interrupts has a second
# line, which does not match. Whether reading a clock is a system call depends on the host.
SYSTEM_CALL = re.compile(rb"^\d+ +(?!clock_gettime)\w+\(", re.MULTILINE)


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
            calls.append(len(SYSTEM_CALL.findall(trace.read())))
    worker.close()
    if min(calls) < PAIRS:
        raise RuntimeError(f"strace did not see the calls of {worker.name}; it must be allowed to")
    return min(calls) / PAIRS


def count_wake_ups(workers: Workers, servers: Servers, package: str) -> float:
    worker = workers.start_package(package, servers.urls[0], busy_poll=False).ready()
    lowest = min(wake_ups(worker, 1) for _ in range(SLICES))
    worker.close()
    return lowest


def run(bench: Bench, figures: Figures) -> None:
    if not bench.modules:
        figures.not_measured("the counts of the packages", "scripts/bench --only package_counts")
        return
    progress("system calls and wake-ups of C, Python and Node")
    cores = Cores(least=2)  # The reason is in counts.py.
    for package, most in MOST.items():
        with Servers(cores, 1) as servers, Workers(bench, cores) as workers:
            calls = count_system_calls(workers, servers, package)
            woken = count_wake_ups(workers, servers, package)
        where = f"1 node, {PACKAGES[package]} x1"
        figures.bound(f"{where}: system calls per pair", calls, at_most=most.system_calls)
        figures.bound(f"{where}: wake-ups per pair", woken, at_most=most.wake_ups)
