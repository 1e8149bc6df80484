"""The ways to call the library: asynchronously, from threads, and from threads that want one name.
The limit is the plain client, which sends SET NX PX and a compare-and-delete script."""
import functools
import math
from typing import NamedTuple

from driver.figures import Figures, alternate, progress
from driver.measures.free_locks import by_turns, count_for, on_nodes, rates
from driver.options import Bench
from driver.servers import Servers
from driver.workers import Workers

TURNS = 11


class Load(NamedTuple):
    """A kind of worker, and how many callers it has."""

    kind: str
    in_flight: int

    def __str__(self) -> str:
        return f"{self.kind} x{self.in_flight}"


class Ratio(NamedTuple):
    """The throughput of `load` over that of `base`, with its goal on one node."""

    text: str
    load: Load
    base: Load
    goal: float = -math.inf


RATIOS = (
    Ratio("16 blocking threads / 16 asynchronous callers", Load("blocking", 16), Load("async", 16)),
    Ratio(
        "10 threads on one name / one thread on a free name", Load("hot", 10), Load("blocking", 1)
    ),
    Ratio("one at a time, Holdfast / plain client", Load("async", 1), Load("plain", 1), 1),
    Ratio("one blocking thread / plain client", Load("blocking", 1), Load("plain", 1)),
    Ratio("16 in flight, Holdfast / plain client", Load("async", 16), Load("plain", 16)),
    Ratio("64 in flight, Holdfast / plain client", Load("async", 64), Load("plain", 64)),
)
# The loads of a ratio are neighbours, so that their slices are close in time.
LOADS = (
    Load("async", 1),
    Load("plain", 1),
    Load("blocking", 1),
    Load("hot", 10),
    Load("blocking", 16),
    Load("async", 16),
    Load("plain", 16),
    Load("async", 64),
    Load("plain", 64),
)


def measure(bench: Bench, nodes: int) -> dict[str, list[float]]:
    """Returns the pairs per second of each load in each turn."""
    with Servers(bench.cores, nodes) as servers, Workers(bench) as workers:
        slices = {}
        for load in LOADS:
            worker = workers.ours(load.kind, servers.urls)
            count = count_for(worker, load.in_flight, 0.12 if bench.short else 0.2)
            slices[str(load)] = functools.partial(worker.pairs, load.in_flight, count)
        return rates(alternate(slices, bench.rounds(TURNS)))


def distant(workers: Workers, servers: Servers) -> list[str]:
    """Returns the URL of a proxy that adds 1 ms to each round trip of the only server."""
    proxy, port = workers.proxy(servers.ports[0])
    proxy.order(1_000)
    return [f"redis://127.0.0.1:{port}"]


def release_in_background(bench: Bench, figures: Figures) -> None:
    with Servers(bench.cores, 1) as servers, Workers(bench) as workers:
        urls = distant(workers, servers)
        clients = {kind: workers.ours(kind, urls) for kind in ("atomize", "background")}
        measured = rates(by_turns(clients, 1, 0.15, bench.rounds(TURNS)))
    figures.add("callers", {"round trip": "1 ms"}, "throughput", "pairs/s", measured)
    figures.ratio(
        "round trip of 1 ms, Atomize with a background release / without",
        measured["background"],
        measured["atomize"],
        at_least=1.8,
    )


def run(bench: Bench, figures: Figures) -> None:
    for nodes in (1, 3):
        progress(f"callers, on {on_nodes(nodes)}")
        measured = measure(bench, nodes)
        figures.add("callers", {"nodes": nodes}, "throughput", "pairs/s", measured)
        for text, load, base, goal in RATIOS:
            figures.ratio(
                f"{on_nodes(nodes)}, {text}",
                measured[str(load)],
                measured[str(base)],
                at_least=goal if nodes == 1 else -math.inf,
            )
    release_in_background(bench, figures)
