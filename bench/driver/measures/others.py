"""The same work by Debian's redis-py, whose lock uses one server."""
from collections.abc import Callable
from typing import NamedTuple

from driver.figures import Figures, progress
from driver.measures.free_locks import by_turns, quantiles, rates
from driver.options import Bench
from driver.servers import Servers
from driver.workers import Worker, Workers

REDIS_PY = "redis-py, 1 node"
# redis-py has a thread for each lock in flight.
IN_FLIGHTS = (1, 16, 64)


class Peer(NamedTuple):
    """A lock library."""

    make_servers: Callable[[Bench], Servers]
    start: Callable[[Workers, Servers], Worker]  # It starts a client.
    sent: tuple[str, ...]  # These commands ask for a lock.


def start_redis_py(workers: Workers, servers: Servers) -> Worker:
    return workers.start_python(REDIS_PY, "redis_py.py", servers.urls[0])


PEERS = {REDIS_PY: Peer(lambda bench: Servers(bench.cores, 1), start_redis_py, ("set", "evalsha"))}


def run(bench: Bench, figures: Figures) -> None:
    if not bench.peers:
        return
    with (
        Servers(bench.cores, 3) as nodes,
        Servers(bench.cores, 1) as single,
        Workers(bench) as workers,
    ):
        clients = {
            "async fenced": workers.ours("async", nodes.urls),
            "async fenced, 1 node": workers.ours("async", single.urls),
            REDIS_PY: start_redis_py(workers, single).ready(),
        }
        for in_flight in IN_FLIGHTS:
            progress(f"redis-py, {in_flight} in flight")
            measured = by_turns(clients, in_flight, 0.3, bench.rounds(5))
            case = {"nodes": 3, "in flight": in_flight}
            figures.add("others", case, "throughput", "pairs/s", rates(measured), "async fenced")
            for metric, share in (("p50", 0.5), ("p99", 0.99)):
                figures.add(
                    "others",
                    case,
                    f"acquire {metric}",
                    "µs",
                    quantiles(measured, "acquires", share),
                    "async fenced",
                )
