"""Free locks: one at a time, and many names in flight, beside the bare client."""
import functools
from collections.abc import Iterable, Mapping, Sequence
from typing import Literal

from driver.figures import Case, Figures, alternate, carries, percentile, progress
from driver.machine import Cores
from driver.options import Bench
from driver.servers import Servers
from driver.workers import Pairs, Worker, Workers

HOWS = ("fenced", "lean")
MICRO = 1e-3  # This turns nanoseconds into microseconds.

Slices = Mapping[str, Sequence[Pairs]]
Timed = Literal["acquires", "pairs"]


def start(workers: Workers, servers: Servers, kinds: Iterable[str]) -> dict[str, Worker]:
    """Starts these kinds of workers, with fencing and without, and returns them by names like
    "async lean". The limit comes first, as in what is printed."""
    # The library starts first: what it is admitted with lets the bare client in.
    made = {
        f"{kind} {how}": workers.ours(kind, servers.urls, how)
        for kind in sorted(kinds, key=lambda kind: kind == "limit")
        for how in HOWS
    }
    return {name: made[name] for name in sorted(made, key=lambda name: "limit" not in name)}


def only(workers: Mapping[str, Worker], how: str) -> dict[str, Worker]:
    return {name: worker for name, worker in workers.items() if name.endswith(how)}


def on_nodes(nodes: int) -> str:
    return "1 node" if nodes == 1 else f"{nodes} nodes"


def count_for(worker: Worker, in_flight: int, seconds: float) -> int:
    """Warms the worker up, and returns how many pairs take it so long."""
    least = max(50, 2 * in_flight)

    def trial(count: int, target: float) -> int:
        # The quicker of two runs counts, because a stall would make all slices too short.
        took = min(worker.pairs(in_flight, count)["seconds"] for _ in range(2))
        return max(least, int(count / took * target))

    return trial(trial(least, seconds / 5), seconds)


def by_turns(
    workers: Mapping[str, Worker], in_flight: int, seconds: float, rounds: int
) -> dict[str, list[Pairs]]:
    """Lets the workers run pairs by turns, in slices that take each about so many seconds."""
    counts = {name: count_for(worker, in_flight, seconds) for name, worker in workers.items()}
    return alternate(
        {
            name: functools.partial(worker.pairs, in_flight, counts[name])
            for name, worker in workers.items()
        },
        rounds,
    )


def quantiles(measured: Slices, timed: Timed, share: float) -> dict[str, list[float]]:
    """Returns the quantile of each slice. Slices that are too small for it are pooled, and a
    contestant that has too few samples in all is omitted."""

    def pools(slices: Sequence[Pairs], count: int) -> list[list[int]]:
        return [[time for one in slices[i::count] for time in one[timed]] for i in range(count)]

    def suffice(slices: Sequence[Pairs], count: int) -> bool:
        return all(carries(len(pool), share) for pool in pools(slices, count))

    kept = {name: slices for name, slices in measured.items() if suffice(slices, 1)}
    count = min(map(len, kept.values()), default=0)
    while not all(suffice(slices, count) for slices in kept.values()):
        count -= 1
    return {
        name: [percentile(pool, share) * MICRO for pool in pools(slices, count)]
        for name, slices in kept.items()
    }


def rates(measured: Slices) -> dict[str, list[float]]:
    return {
        name: [len(one["pairs"]) / one["seconds"] for one in slices]
        for name, slices in measured.items()
    }


def cpu_per_pair(measured: Slices) -> dict[str, list[float]]:
    return {
        name: [one["cpu"] / len(one["pairs"]) * 1e6 for one in slices]
        for name, slices in measured.items()
    }


def all_acquires(measured: Slices) -> dict[str, list[float]]:
    return {
        name: [nanoseconds * MICRO for one in slices for nanoseconds in one["acquires"]]
        for name, slices in measured.items()
    }


def one_at_a_time(bench: Bench, figures: Figures, nodes: int) -> None:
    """Servers and load get separate processors, also where there are only two. On shared
    processors, the latency mostly depends on which process the kernel wakes where."""
    cores = Cores(least=2)
    with Servers(cores, nodes) as servers, Workers(bench, cores) as workers:
        contestants = start(workers, servers, ("limit", "async", "blocking"))
        for how in HOWS:
            measured = by_turns(only(contestants, how), 1, 0.05, bench.rounds(15))
            case: Case = {"nodes": nodes, "in flight": 1, "script": how}
            add = functools.partial(figures.add, "free locks", case, base=f"limit {how}")
            add("acquire p50", "µs", quantiles(measured, "acquires", 0.5))
            add("acquire p99", "µs", quantiles(measured, "acquires", 0.99))
            add("pair p50", "µs", quantiles(measured, "pairs", 0.5))
            add("client CPU per pair", "µs", cpu_per_pair(measured))
            if nodes == 3:
                figures.add_distribution(
                    f"free locks: 3 nodes, one at a time, {how}", all_acquires(measured)
                )


def many_in_flight(bench: Bench, figures: Figures, nodes: int) -> None:
    with Servers(bench.cores, nodes) as servers, Workers(bench) as workers:
        contestants = start(workers, servers, ("limit", "async"))
        for in_flight in (16, 64, 256, 4096):
            many_at_once(bench, figures, contestants, nodes, in_flight)


def many_at_once(
    bench: Bench, figures: Figures, contestants: Mapping[str, Worker], nodes: int, in_flight: int
) -> None:
    both = by_turns(contestants, in_flight, 0.1, bench.rounds(9))
    for how in HOWS:
        measured = {name: both[name] for name in only(contestants, how)}
        case: Case = {"nodes": nodes, "in flight": in_flight, "script": how}
        add = functools.partial(figures.add, "free locks", case, base=f"limit {how}")
        add("throughput", "pairs/s", rates(measured))
        add("client CPU per pair", "µs", cpu_per_pair(measured))
        add("acquire p50", "µs", quantiles(measured, "acquires", 0.5))
        add("acquire p99", "µs", quantiles(measured, "acquires", 0.99))
        if nodes == 3 and in_flight == 64:
            figures.add_distribution(
                f"free locks: 3 nodes, 64 in flight, {how}", all_acquires(measured)
            )


def run(bench: Bench, figures: Figures) -> None:
    for nodes in (1, 3, 5):
        progress(f"free locks, one at a time, on {on_nodes(nodes)}")
        one_at_a_time(bench, figures, nodes)
        progress(f"free locks, many in flight, on {on_nodes(nodes)}")
        many_in_flight(bench, figures, nodes)
