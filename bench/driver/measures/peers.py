"""The same work by the lock libraries of Node: same names, same nodes, same concurrency."""
import math

from driver.figures import Case, Figures, progress
from driver.measures.contention import NODE_LIBRARIES
from driver.measures.free_locks import Slices, by_turns, on_nodes, quantiles, rates
from driver.options import Bench
from driver.servers import Counters, Servers
from driver.workers import Worker, Workers

PLAIN, CPP, NODE = "plain", "holdfast (C++)", "holdfast (Node)"
WARM_UP = 3_000  # Pairs, for Node's compiler.


def start(workers: Workers, servers: Servers) -> dict[str, Worker]:
    clients = {
        PLAIN: workers.start_ours(PLAIN, servers.urls),
        CPP: workers.start_ours("async", servers.urls),
        NODE: workers.start_node("holdfast", servers.urls),
    }
    for library in NODE_LIBRARIES:
        clients[library] = workers.start_node(library, servers.urls)
        clients[f"{library} auto-pipelining"] = workers.start_node(library, servers.urls, True)
    return {name: worker.ready() for name, worker in clients.items()}


def report_failed(figures: Figures, case: Case, measured: Slices) -> None:
    """Adds the pairs that a library gave up, which are in no other figure."""
    failed = {
        name: [sum(one.get("failed", 0) for one in slices)] for name, slices in measured.items()
    }
    if any(count for (count,) in failed.values()):
        figures.add("peers", case, "pairs that failed", "", failed)


def compare(figures: Figures, measured: Slices, nodes: int, in_flight: int) -> None:
    case, rate = {"nodes": nodes, "in flight": in_flight}, rates(measured)
    report_failed(figures, case, measured)
    medians = figures.add("peers", case, "throughput", "pairs/s", rate, PLAIN).medians
    for metric, share in (("p50", 0.5), ("p99", 0.99)):
        figures.add(
            "peers", case, f"acquire {metric}", "µs", quantiles(measured, "acquires", share), PLAIN
        )
    best = max(medians.keys() - {PLAIN, CPP, NODE}, key=lambda name: medians[name])
    for name in (CPP, NODE):
        figures.ratio(
            f"{on_nodes(nodes)}, {in_flight} in flight, {name} / best npm peer ({best})",
            rate[name],
            rate[best],
            at_least=2 if (name, in_flight) == (NODE, 64) else -math.inf,
        )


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
    for nodes in (3,) if bench.check else (1, 3):
        progress(f"Node libraries, on {on_nodes(nodes)}")
        with Servers(bench.cores, nodes) as servers, Workers(bench) as workers:
            clients = start(workers, servers)
            for worker in clients.values():
                worker.pairs(64, WARM_UP)
            for in_flight in (64,) if bench.check else (64, 1):
                measured = by_turns(clients, in_flight, bench.slice_seconds, bench.rounds(5))
                compare(figures, measured, nodes, in_flight)
            if nodes == 3:
                count_calls(figures, clients[NODE], servers)
