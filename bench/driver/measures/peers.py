"""The same work by the lock libraries of Node: new names, same nodes, same concurrency."""
import math
import statistics
from collections.abc import Sequence

from driver.figures import Case, Figures, Values, progress
from driver.measures.contention import NODE_LIBRARIES
from driver.measures.free_locks import Slices, by_turns, on_nodes, quantiles, rates
from driver.options import Bench
from driver.servers import Counters, Servers
from driver.workers import PACKAGES, Worker, Workers

PLAIN, CPP, NODE = "plain", "holdfast (C++)", PACKAGES["Node"]
NODES = 3  # packages.py measures one node.
WARM_UP = 3_000  # Pairs, for Node's compiler.


def start(workers: Workers, urls: Sequence[str]) -> dict[str, Worker]:
    """Starts all contestants, and warms them up."""
    clients = {
        PLAIN: workers.start_ours(PLAIN, urls),
        CPP: workers.start_ours("async", urls, "waited"),
        NODE: workers.start_node("holdfast", urls),
    }
    for library in NODE_LIBRARIES:
        clients[library] = workers.start_node(library, urls)
        clients[f"{library} auto-pipelining"] = workers.start_node(library, urls, True)
    for worker in clients.values():
        worker.ready()
    for worker in clients.values():
        worker.pairs(64, WARM_UP)
    return clients


def report_failed(figures: Figures, case: Case, measured: Slices) -> None:
    """Adds the pairs that a library gave up, which are in no other figure."""
    failed = {
        name: [sum(one.get("failed", 0) for one in slices)] for name, slices in measured.items()
    }
    if any(count for (count,) in failed.values()):
        figures.add("peers", case, "pairs that failed", "", failed)


def fastest(rate: Values) -> str:
    """Returns the name of the fastest npm peer."""
    return max(rate.keys() - {PLAIN, CPP, NODE}, key=lambda name: statistics.median(rate[name]))


def compare(figures: Figures, measured: Slices, in_flight: int) -> None:
    case, rate = {"nodes": NODES, "in flight": in_flight}, rates(measured)
    report_failed(figures, case, measured)
    figures.add("peers", case, "throughput", "pairs/s", rate, PLAIN)
    for metric, share in (("p50", 0.5), ("p99", 0.99)):
        figures.add(
            "peers", case, f"acquire {metric}", "µs", quantiles(measured, "acquires", share), PLAIN
        )
    best = fastest(rate)
    goals = {CPP: -math.inf, NODE: 2 if in_flight == 64 else -math.inf}
    for ours, goal in goals.items():
        text = f"{on_nodes(NODES)}, {in_flight} in flight, {ours} / best npm peer ({best})"
        figures.ratio(text, rate[ours], rate[best], at_least=goal)


def count_calls(figures: Figures, worker: Worker, servers: Servers) -> None:
    before = Counters.of(servers)
    pairs = len(worker.pairs(64, WARM_UP)["pairs"])
    calls = Counters.of(servers).since(before).commands
    figures.bound(
        f"3 nodes, 64 in flight, {NODE}: script calls per pair",
        calls / pairs if pairs else None,
        at_most=1.5,
    )


def run(bench: Bench, figures: Figures) -> None:
    if not bench.modules:
        figures.show("Node was not measured: run scripts/bench --only peers")
        return
    progress(f"Node libraries, on {on_nodes(NODES)}")
    with Servers(bench.cores, NODES) as servers, Workers(bench) as workers:
        clients = start(workers, servers.urls)
        for in_flight in (64,) if bench.check else (64, 1):
            measured = by_turns(clients, in_flight, bench.slice_seconds, bench.rounds(5))
            compare(figures, measured, in_flight)
        count_calls(figures, clients[NODE], servers)
