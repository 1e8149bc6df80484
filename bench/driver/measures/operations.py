"""What permits, readers, several names, extensions and cache misses cost a server that evicts keys,
beside the libraries that offer the same."""
import math
import time
from pathlib import Path
from typing import NamedTuple

from driver.figures import Figures, progress
from driver.machine import Cores
from driver.measures.counts import field
from driver.measures.eviction import CALLGRIND, EVICTING
from driver.options import Bench
from driver.servers import Counters, Servers, ask, server_with
from driver.workers import Worker, Workers

SLICES = 3
PAIRS_PER_CALLER = 8
EXTENSIONS = 4
OCCUPIED_S = 30  # As in bench/load/contestant.h.


class Operation(NamedTuple):
    """As in bench/load/contestant.h."""

    names: int = 1
    permits: int = 0
    is_reader: bool = False
    extensions: int = 0


class Load(NamedTuple):
    """An operation, and the bound on the server's instructions for it."""

    operation: Operation
    most_instructions: float = math.inf
    other_holders: int = 0
    callers: int = 1


# Concurrent callers have no bound, because thread scheduling decides which requests are batched.
LOADS = {
    "an exclusive lock": Load(Operation()),
    "the last of 4 permits": Load(Operation(permits=4), 550_000, other_holders=3),
    "one of 50 permits, 20 held": Load(Operation(permits=50), 620_000, other_holders=20),
    "the last of 200 permits": Load(Operation(permits=200), 670_000, other_holders=199),
    "a permit, 16 callers": Load(Operation(permits=50), callers=16),
    "the only reader": Load(Operation(is_reader=True), 415_000),
    "a reader beside 30 others": Load(Operation(is_reader=True), 530_000, other_holders=30),
    "a reader, 16 callers": Load(Operation(is_reader=True), callers=16),
    "2 names": Load(Operation(names=2), 600_000),
    "7 names": Load(Operation(names=7), 1_170_000),
    "20 names": Load(Operation(names=20), 2_780_000),
    "an extension of a lock": Load(Operation(extensions=EXTENSIONS), 175_000),
    "an extension of a permit": Load(
        Operation(permits=4, extensions=EXTENSIONS), 720_000, other_holders=3
    ),
}
# The bounds on the Redis commands for one missing key, by the number of callers.
MOST_CACHE_COMMANDS = {1: 24, 30: 100, 200: 500}


def instructions_until_now(servers: Servers) -> int:
    """Returns the server's instructions since the previous call."""
    ask(servers.ports[0], "ECHO", "")
    (dump,) = Path(servers.folder, str(servers.ports[0])).glob("dump.*")
    count = field(dump, "totals")
    dump.unlink()
    return count


def instructions_per_pair(worker: Worker, servers: Servers, load: Load) -> float:
    """Returns the count in the cheapest slice. The first one also includes all earlier work."""
    worker.order("operation", *map(int, load.operation))
    pairs = PAIRS_PER_CALLER * load.callers
    counts = []
    for _ in range(SLICES):
        if worker.order("pairs", load.callers, pairs).get("failed"):
            raise RuntimeError(f"{worker.name} failed to acquire or release a free lock")
        counts.append(instructions_until_now(servers))
    return min(counts) / pairs


def instructions(worker: Worker, servers: Servers, load: Load) -> float:
    """Returns the count for one extension if the operation has any, and otherwise for one pair."""
    count = instructions_per_pair(worker, servers, load)
    if load.operation.extensions == 0:
        return count
    unextended = load._replace(operation=load.operation._replace(extensions=0))
    return (count - instructions_per_pair(worker, servers, unextended)) / load.operation.extensions


def occupy(worker: Worker, load: Load) -> None:
    worker.order("operation", *map(int, load.operation._replace(extensions=0)))
    worker.order("occupy", load.other_holders)


def count_holdfast(workers: Workers, servers: Servers, load: Load) -> dict[str, float]:
    url = servers.urls[0]
    # The first client sets the server up. Those that wait for their turn send almost nothing.
    first = workers.start_ours("async", [url], "sleeping+waited", name="holdfast (C++)").ready()
    packages = [
        workers.start_package(package, url, busy_poll=False).ready()
        for package in ("threads", "Node")
    ]
    start = time.monotonic()
    occupy(first, load)
    counts = {client.name: instructions(client, servers, load) for client in (first, *packages)}
    if load.other_holders and time.monotonic() - start > OCCUPIED_S:
        raise RuntimeError("the other holders expired during the count; use an idle host")
    for client in (first, *packages):
        client.close()
    return counts


def compare(bench: Bench, figures: Figures, title: str, load: Load) -> None:
    is_shared = load.operation.permits > 0 or load.operation.is_reader
    library = "redis-semaphore" if is_shared else "redlock-5"
    cores = Cores(least=2)
    with server_with(EVICTING, cores, CALLGRIND) as servers, Workers(bench, cores) as workers:
        ask(servers.ports[0], "CONFIG", "SET", "hz", "1")  # Keeps periodic work out of the slices.
        ours = count_holdfast(workers, servers, load)
        peer = workers.start_node(library, servers.urls).ready()
        occupy(peer, load)
        counts = ours | {library: instructions(peer, servers, load)}
    measured = {name: [count] for name, count in counts.items()}
    figures.add("operations", {"load": title}, "server instructions", "", measured, library)
    if load.most_instructions < math.inf:
        text = f"{title}: server instructions, in the most expensive language"
        figures.bound(text, max(ours.values()), at_most=load.most_instructions)


def cache_misses(bench: Bench, figures: Figures) -> None:
    with server_with(EVICTING, bench.cores) as servers, Workers(bench) as workers:
        worker = workers.ours("cache", servers.urls, "sleeping")
        for callers, most in MOST_CACHE_COMMANDS.items():
            commands, computations = [], []
            for _ in range(SLICES):
                before = Counters.of(servers)
                computations.append(worker.order("miss", callers)["computations"])
                # The server also counts the INFO that has read `before`.
                commands.append(Counters.of(servers).since(before).executed - 1)
            where = f"one missing cache key, callers x{callers}"
            figures.bound(f"{where}: Redis commands", min(commands), at_most=most)
            figures.bound(f"{where}: computations", max(computations), at_most=1)


def run(bench: Bench, figures: Figures) -> None:
    if not bench.modules:
        figures.not_measured("the cost of permits and readers", "scripts/bench --only operations")
        return
    progress("permits, readers, several names, extensions and cache misses")
    for title, load in LOADS.items():
        compare(bench, figures, title, load)
    cache_misses(bench, figures)
