"""The seats of a cluster, beside independent nodes."""
from driver.figures import Figures, progress
from driver.measures.free_locks import by_turns, quantiles, rates
from driver.options import Bench
from driver.servers import Servers
from driver.workers import Workers


def run(bench: Bench, figures: Figures) -> None:
    progress("the seats of a cluster")
    with Servers(bench.cores, 3, cluster=True) as cluster, Servers(
        bench.cores, 3
    ) as nodes, Workers(bench) as workers:
        clients = {
            "nodes": workers.ours("async", nodes.urls),
            "seats": workers.ours("async", cluster.urls, "seats"),
        }
        for in_flight in (1, 64):
            measured = by_turns(clients, in_flight, 0.1, bench.rounds(10))
            case = {"of": 3, "in flight": in_flight}
            figures.add("seats", case, "throughput", "pairs/s", rates(measured), "nodes")
            figures.add(
                "seats", case, "acquire p50", "µs", quantiles(measured, "acquires", 0.5), "nodes"
            )
