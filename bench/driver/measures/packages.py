"""The C, Node and Python interfaces on one server, beside what their users would otherwise use."""
import math
from collections.abc import Mapping

from driver.figures import Case, Figures, progress
from driver.measures import peers
from driver.measures.free_locks import by_turns, cpu_per_pair, rates
from driver.options import Bench
from driver.servers import Servers
from driver.workers import Worker, Workers

TURNS = 11

# These map a number of callers to the lowest ratio of Holdfast's throughput to the other's.
Bounds = Mapping[int, float]
UNBOUNDED = -math.inf
PYTHON_BOUNDS: dict[str, Bounds] = {"threads": {1: 1.1, 16: 3}, "asyncio": {1: 1.0, 64: 2}}
NODE_BOUNDS: Bounds = {1: 1.0, 64: 1.6}
C_BOUNDS: Bounds = {1: 0.9, 16: UNBOUNDED}


def compare(bench: Bench, figures: Figures, ours: Worker, other: Worker, bounds: Bounds) -> None:
    clients = {other.name: other.ready(), ours.name: ours.ready()}
    for in_flight, least in bounds.items():
        measured = by_turns(clients, in_flight, bench.slice_seconds, bench.rounds(TURNS))
        rate = rates(measured)
        case: Case = {"in flight": in_flight}
        figures.add("packages", case, "throughput", "pairs/s", rate, other.name)
        figures.add(
            "packages", case, "client CPU per pair", "µs", cpu_per_pair(measured), other.name
        )
        text = f"1 node, {in_flight} in flight, {ours.name} / {other.name}"
        if least == UNBOUNDED:
            figures.ratio(text, rate[ours.name], rate[other.name])
        else:
            figures.bound_ratio(text, rate[ours.name], rate[other.name], at_least=least)


def measure_python(bench: Bench, figures: Figures, callers: str) -> None:
    progress(f"Python with {callers}, beside redis-py")
    with Servers(bench.cores, 1) as servers, Workers(bench) as workers:
        ours = workers.start_package(callers, servers.urls[0])
        other = workers.start_redis_py(callers, servers.urls[0])
        compare(bench, figures, ours, other, PYTHON_BOUNDS[callers])


def measure_node(bench: Bench, figures: Figures) -> None:
    progress("Node, beside its lock libraries")
    with Servers(bench.cores, 1) as servers, Workers(bench) as workers:
        clients = peers.start(workers, servers)
        for in_flight, least in NODE_BOUNDS.items():
            measured = by_turns(clients, in_flight, bench.slice_seconds, bench.rounds(TURNS))
            best = peers.report(figures, measured, 1, in_flight)
            rate = rates(measured)
            text = peers.ratio_name(peers.NODE, best, 1, in_flight)
            figures.bound_ratio(text, rate[peers.NODE], rate[best], at_least=least)


def measure_c(bench: Bench, figures: Figures) -> None:
    progress("C, beside C++")
    with Servers(bench.cores, 1) as servers, Workers(bench) as workers:
        ours = workers.start_package("C", servers.urls[0])
        other = workers.start_ours("extending", servers.urls, name="holdfast (C++)")
        compare(bench, figures, ours, other, C_BOUNDS)


def run(bench: Bench, figures: Figures) -> None:
    if bench.modules and bench.has_redis_py:
        for callers in PYTHON_BOUNDS:
            measure_python(bench, figures, callers)
    else:
        figures.not_measured("Python / redis-py", "scripts/bench --only packages, with micromamba")
    if bench.modules:
        measure_node(bench, figures)
    else:
        figures.not_measured("Node / best npm peer", "scripts/bench --only packages")
    measure_c(bench, figures)
