"""The same work by the lock libraries of Node: same names, same nodes, same concurrency."""
import math

from driver.figures import Case, Figures, progress
from driver.measures.contention import NODE_LIBRARIES
from driver.measures.free_locks import Slices, by_turns, on_nodes, quantiles, rates
from driver.options import Bench
from driver.servers import Counters, Servers
from driver.workers import PACKAGES, Worker, Workers

PLAIN, CPP, NODE = "plain", "holdfast (C++)", PACKAGES["Node"]
NODES = 3  # packages.py measures one node.
WARM_UP = 3_000  # Pairs, for Node's compiler.


def start(workers: Workers, servers: Servers) -> dict[str, Worker]:
    """Starts all contestants, and warms them up."""
    clients = {
        PLAIN: workers.start_ours(PLAIN, servers.urls),
        CPP: workers.start_ours("async", servers.urls),
        NODE: workers.start_node("holdfast", servers.urls),
    }
    for library in NODE_LIBRARIES:
        clients[library] = workers.start_node(library, servers.urls)
        clients[f"{library} auto-pipelining"] = workers.start_node(library, servers.urls, True)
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


def ratio_name(ours: str, best: str, nodes: int, in_flight: int) -> str:
    return f"{on_nodes(nodes)}, {in_flight} in flight, {ours} / best npm peer ({best})"


def report(figures: Figures, measured: Slices, nodes: int, in_flight: int) -> str:
    """Adds the figures of all contestants, and returns the name of the fastest npm peer."""
    case, rate = {"nodes": nodes, "in flight": in_flight}, rates(measured)
    report_failed(figures, case, measured)
    medians = figures.add("peers", case, "throughput", "pairs/s", rate, PLAIN).medians
    for metric, share in (("p50", 0.5), ("p99", 0.99)):
        figures.add(
            "peers", case, f"acquire {metric}", "µs", quantiles(measured, "acquires", share), PLAIN
        )
    best = max(medians.keys() - {PLAIN, CPP, NODE}, key=lambda name: medians[name])
    figures.ratio(ratio_name(CPP, best, nodes, in_flight), rate[CPP], rate[best])
    return best


def compare(figures: Figures, measured: Slices, in_flight: int) -> None:
    best = report(figures, measured, NODES, in_flight)
    rate = rates(measured)
    goal = 2 if in_flight == 64 else -math.inf
    figures.ratio(ratio_name(NODE, best, NODES, in_flight), rate[NODE], rate[best], at_least=goal)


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
        clients = start(workers, servers)
        for in_flight in (64,) if bench.check else (64, 1):
            measured = by_turns(clients, in_flight, bench.slice_seconds, bench.rounds(5))
            compare(figures, measured, in_flight)
        count_calls(figures, clients[NODE], servers)
