"""One of five nodes stopped, or slow."""
import time

from driver.figures import Figures, alternate, progress
from driver.measures.free_locks import Slices, count_for, quantiles
from driver.options import Bench
from driver.servers import Servers
from driver.workers import Pairs, Workers

NODES = 5
DELAY_US = 5_000
# A client of the library gives a silent node up after its command timeout, 2 s.
GIVEN_UP_S = 2.2
IN_FLIGHTS = (1, 64)
# The median latency with the fault, over that without. Awaiting the node would cost far more.
MOST = 2


def report(figures: Figures, measured: Slices, in_flight: int, fault: str) -> None:
    for metric, share in (("p50", 0.5), ("p99", 0.99)):
        added = figures.add(
            "faults",
            {"nodes": NODES, "in flight": in_flight},
            f"{fault}: acquire {metric}",
            "µs",
            quantiles(measured, "acquires", share),
            "healthy",
        )
        for name in measured:
            if metric == "p50" and name != "healthy":
                figures.bound(
                    f"one of five {name}, {in_flight} in flight: acquire p50 / healthy",
                    added.ratios.get(name),
                    at_most=MOST,
                )


def stopped_once(bench: Bench) -> dict[str, dict[int, Pairs]]:
    """Measures a client on its own servers: while all are healthy, while one is silent on an open
    connection, and after the client has closed that connection."""
    with Servers(bench.cores, NODES) as servers, Workers(bench) as workers:
        worker = workers.ours("async", servers.urls, "impatient")
        counts = {in_flight: count_for(worker, in_flight, 0.25) for in_flight in IN_FLIGHTS}

        def pairs() -> dict[int, Pairs]:
            """Does not wait for every node's answers, since one will not answer."""
            return {
                in_flight: worker.order("pairs", in_flight, count)
                for in_flight, count in counts.items()
            }

        slices = {"healthy": pairs()}
        servers.stop(0)
        given_up = time.monotonic() + GIVEN_UP_S
        slices["silent"] = pairs()
        while time.monotonic() < given_up:
            worker.order("pairs", 1, 100)
        slices["disconnected"] = pairs()
        return slices


def stopped(bench: Bench, figures: Figures) -> None:
    rounds = [stopped_once(bench) for _ in range(3 if bench.short else 5)]
    for in_flight in IN_FLIGHTS:
        report(
            figures,
            {name: [one[name][in_flight] for one in rounds] for name in rounds[0]},
            in_flight,
            "one stopped",
        )


def slow(bench: Bench, figures: Figures) -> None:
    """Reaches the slow node through a proxy also while it is healthy, so that what the proxy takes
    of the machine does not count as the node's delay."""
    with Servers(bench.cores, NODES) as servers, Workers(bench) as workers:
        proxy, port = workers.proxy(servers.ports[0])
        worker = workers.ours("async", [f"redis://127.0.0.1:{port}", *servers.urls[1:]])

        def measure(in_flight: int) -> dict[str, list[Pairs]]:
            count = count_for(worker, in_flight, bench.slice_seconds)

            def pairs(delay_us: int) -> Pairs:
                proxy.order(delay_us)
                return worker.pairs(in_flight, count)

            return alternate(
                {"healthy": lambda: pairs(0), "slow by 5 ms": lambda: pairs(DELAY_US)},
                bench.rounds(9),
            )

        for in_flight in IN_FLIGHTS:
            report(figures, measure(in_flight), in_flight, "one slow by 5 ms")


def run(bench: Bench, figures: Figures) -> None:
    progress("one of five nodes stopped")
    stopped(bench, figures)
    progress("one of five nodes slow")
    slow(bench, figures)
