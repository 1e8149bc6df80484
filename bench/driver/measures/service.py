"""The clients of a service: each has waited before, most names are new, and a few are held."""
import contextlib
import functools
import time
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import NamedTuple

from driver.figures import Case, Figures, alternate, percentile, progress
from driver.machine import Cores
from driver.measures.contention import HOLD_US, Hold, holds_of
from driver.measures.counts import PAIRS, field
from driver.measures.eviction import CALLGRIND, EVICTING
from driver.measures.free_locks import by_turns, on_nodes, rates
from driver.options import Bench
from driver.servers import Counters, Servers, ask, server_with
from driver.workers import Worker, Workers

CLIENTS = 4
CALLERS = 16  # Of each client.
HABITS = ("fresh", "waited", "service")  # See bench/load/setup.h.
# The bounds on a service's cost per pair: script calls, and the server's instructions by policy.
MOST_SCRIPT_CALLS = 0.45
MOST_INSTRUCTIONS = {"noeviction": 75_000, EVICTING: 120_000}
SCATTERED_CLIENTS, SCATTERED_NAMES = 8, 200


class Setting(NamedTuple):
    """One client's load. A single node evicts keys, as a cache does."""

    kind: str
    in_flight: int
    nodes: int


SETTINGS = (
    Setting("async", 64, 3),
    Setting("blocking", 16, 3),
    Setting("async", 64, 1),
    Setting("Node", 64, 1),
)


@contextlib.contextmanager
def own_servers(bench: Bench, nodes: int) -> Iterator[tuple[Servers, Workers]]:
    """A waiter leaves a trace on its servers, so clients that have never waited need others."""
    with Servers(bench.cores, nodes) as servers, Workers(bench) as workers:
        if nodes == 1:
            ask(servers.ports[0], "CONFIG", "SET", "maxmemory-policy", EVICTING)
        yield servers, workers


def start_client(workers: Workers, servers: Servers, kind: str, habit: str) -> Worker:
    if kind != "Node":
        return workers.ours(kind, servers.urls, habit)
    library = "holdfast-fresh" if habit == "fresh" else "holdfast"
    return workers.start_node(library, servers.urls).ready()


def one_client(bench: Bench, figures: Figures, setting: Setting) -> None:
    with contextlib.ExitStack() as stack:
        clients = {}
        for habit in ("fresh", "waited"):
            servers, workers = stack.enter_context(own_servers(bench, setting.nodes))
            clients[habit] = start_client(workers, servers, setting.kind, habit)
        rate = rates(by_turns(clients, setting.in_flight, bench.slice_seconds, bench.rounds(9)))
    load = f"{setting.kind} x{setting.in_flight}"
    case: Case = {"nodes": setting.nodes, "clients": 1, "load": load}
    figures.add("service", case, "throughput", "pairs/s", rate, "fresh")
    text = f"{on_nodes(setting.nodes)}, {load}: has waited / has never waited"
    figures.ratio(text, rate["waited"], rate["fresh"], at_least=0.8)


def run_together(clients: Sequence[Worker], pairs_each: int) -> float:
    """Returns the pairs per second of all clients."""
    start = time.monotonic()
    for client in clients:
        client.send("pairs", CALLERS, pairs_each)
    for client in clients:
        client.answer()
    seconds = time.monotonic() - start
    for client in clients:
        client.order("drain")
    return len(clients) * pairs_each / seconds


def several_clients(bench: Bench, figures: Figures, nodes: int) -> None:
    with contextlib.ExitStack() as stack:
        slices = {}
        for habit in HABITS:
            servers, workers = stack.enter_context(own_servers(bench, nodes))
            clients = [workers.ours("async", servers.urls, habit) for _ in range(CLIENTS)]
            slices[habit] = functools.partial(run_together, clients, 4 * PAIRS)
        rate = alternate(slices, bench.rounds(9))
    case: Case = {"nodes": nodes, "clients": CLIENTS, "load": f"async x{CALLERS}"}
    figures.add("service", case, "throughput", "pairs/s", rate, "fresh")


def server_cost(bench: Bench, figures: Figures, policy: str) -> None:
    cores, slices, pairs = Cores(least=2), 4, CLIENTS * PAIRS
    with server_with(policy, cores, CALLGRIND) as servers, Workers(bench, cores) as workers:
        clients = [workers.ours("async", servers.urls, "sleeping+service") for _ in range(CLIENTS)]
        before = Counters.of(servers)
        for _ in range(slices):
            run_together(clients, PAIRS)
            ask(servers.ports[0], "ECHO", "")
        script_calls = Counters.of(servers).since(before).commands / slices
        folder = Path(servers.folder, str(servers.ports[0]))
        instructions = min(field(dump, "totals") for dump in folder.glob("dump.*"))
    where = f"a service, {policy}"
    figures.bound(
        f"{where}: script calls per pair", script_calls / pairs, at_most=MOST_SCRIPT_CALLS
    )
    figures.bound(
        f"{where}: server instructions per pair",
        instructions / pairs,
        at_most=MOST_INSTRUCTIONS[policy],
    )


def count_overtaken(holds: Sequence[Hold]) -> int:
    """Counts the calls whose predecessor as the holder had asked later than they did."""
    overtaken = 0
    previous: dict[int, Hold] = {}  # By name.
    for hold in holds:
        if hold.name in previous and previous[hold.name].asked > hold.asked:
            overtaken += 1
        previous[hold.name] = hold
    return overtaken


def scatter(clients: Sequence[Worker], seconds: int) -> list[Hold]:
    for client in clients:
        client.send("contend", seconds, HOLD_US, SCATTERED_NAMES)
    return holds_of([client.answer() for client in clients])


def sometimes_busy(bench: Bench, figures: Figures, nodes: int) -> None:
    with own_servers(bench, nodes) as (servers, workers):
        clients = [workers.ours("scattered", servers.urls) for _ in range(SCATTERED_CLIENTS)]
        holds = scatter(clients, 2 if bench.short else 10)
    p99_ms = percentile([hold.acquired - hold.asked for hold in holds], 0.99) * 1e-6
    figures.show(
        f"{on_nodes(nodes)}, {SCATTERED_CLIENTS} clients on {SCATTERED_NAMES} names: "
        f"{count_overtaken(holds)} of {len(holds)} calls overtaken, wait p99 {p99_ms:.2f} ms"
    )


def run(bench: Bench, figures: Figures) -> None:
    progress("the clients of a service")
    for setting in SETTINGS:
        if setting.kind != "Node" or bench.modules:
            one_client(bench, figures, setting)
    for nodes in (1, 3):
        several_clients(bench, figures, nodes)
        sometimes_busy(bench, figures, nodes)
    for policy in MOST_INSTRUCTIONS:
        server_cost(bench, figures, policy)
