"""The same work by other lock services, and by a library that has one server."""
import contextlib
from collections.abc import Callable
from typing import NamedTuple

from driver.figures import Figures, progress
from driver.measures.free_locks import by_turns, quantiles, rates
from driver.options import Bench
from driver.others import Etcd, ZooKeeper
from driver.servers import Group, Servers, urls_of
from driver.workers import Worker, Workers

# The peers have a thread for each lock in flight.
IN_FLIGHTS = (1, 16, 64)


class Peer(NamedTuple):
    """Another lock service or library."""

    make_servers: Callable[[Bench], Group]
    start: Callable[[Workers, Group], Worker]  # It starts a client.
    sent: tuple[str, ...] = ()  # These commands ask for a lock, where servers count commands.


def start_redis_py(workers: Workers, servers: Group) -> Worker:
    return workers.start_python("redis-py, 1 node", "redis_py.py", urls_of(servers)[0])


def start_etcd(workers: Workers, servers: Group) -> Worker:
    return workers.start_python("etcd", "etcd_lock.py", *servers.ports)


def start_zookeeper(workers: Workers, servers: Group) -> Worker:
    hosts = ",".join(f"127.0.0.1:{port}" for port in servers.ports)
    return workers.start_python("ZooKeeper", "zookeeper_lock.py", hosts)


PEERS = {
    "redis-py, 1 node": Peer(
        lambda bench: Servers(bench.cores, 1), start_redis_py, ("set", "evalsha")
    ),
    "etcd": Peer(lambda bench: Etcd(bench.cores), start_etcd),
    "ZooKeeper": Peer(lambda bench: ZooKeeper(bench.cores), start_zookeeper),
}


def run(bench: Bench, figures: Figures) -> None:
    if not bench.peers:
        return
    with contextlib.ExitStack() as stack:
        nodes = stack.enter_context(Servers(bench.cores, 3))
        services = {
            name: stack.enter_context(peer.make_servers(bench)) for name, peer in PEERS.items()
        }
        workers = stack.enter_context(Workers(bench))
        clients = {
            "async fenced": workers.ours("async", nodes.urls),
            "async fenced, 1 node": workers.ours("async", urls_of(services["redis-py, 1 node"])),
        }
        for name, peer in PEERS.items():
            clients[name] = peer.start(workers, services[name]).ready()
        for in_flight in IN_FLIGHTS:
            progress(f"other lock services, {in_flight} in flight")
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
