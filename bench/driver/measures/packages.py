"""The C, Node and Python interfaces, beside what their users would otherwise use. The one server
evicts keys, as a cache does. It is measured on loopback, and at the distance of a managed one.
At that distance, a single caller is also measured with releases in the background."""
import contextlib
import math
import socket
import statistics
import time
from collections.abc import Iterator, Mapping, Sequence

from driver.figures import Case, Figures, progress
from driver.measures import peers
from driver.measures.free_locks import by_turns, cpu_per_pair, rates
from driver.options import Bench
from driver.servers import server_with
from driver.workers import PACKAGES, Worker, Workers, in_background

TURNS = 11
LOOPBACK, DISTANT = "loopback", "0.5 ms away"
ROUND_TRIP_US = 500

# For each number of callers, the goal for Holdfast's throughput over the other's on loopback.
GOALS: dict[str, Mapping[int, float]] = {
    "threads": {1: 0.72, 16: 1.85},
    "asyncio": {1: 0.85, 64: 2.11},
    "Node": {1: 0.41, 64: 0.62},
    "C": {1: 0.69, 16: 0.57},
}
# The goals for 64 calls in C++ over the plain client. They are missed if batches are not split.
OVERLAP_GOALS = {LOOPBACK: 0.49, DISTANT: 0.85}


def round_trip_us(port: int) -> float:
    times = []
    with socket.create_connection(("127.0.0.1", port)) as connection:
        for _ in range(200):
            start = time.perf_counter()
            connection.sendall(b"PING\r\n")
            connection.recv(64)
            times.append(time.perf_counter() - start)
    return statistics.median(times) * 1e6


def start_distant_proxy(workers: Workers, server_port: int) -> int:
    """Returns the proxy's port. The proxy itself takes time, so its delay is found by trial."""
    proxy, port = workers.proxy(server_port)
    delay_us = 0
    for _ in range(3):
        delay_us = max(0, round(delay_us + ROUND_TRIP_US - round_trip_us(port)))
        proxy.order(delay_us)
    progress(f"PING takes {round_trip_us(port):.0f} µs through the proxy")
    return port


@contextlib.contextmanager
def one_server(bench: Bench, distance: str) -> Iterator[tuple[Workers, str]]:
    """Starts a server that evicts keys, and yields its URL at that distance."""
    with server_with("volatile-lru", bench.cores) as servers, Workers(bench) as workers:
        port = servers.ports[0]
        if distance == DISTANT:
            port = start_distant_proxy(workers, port)
        yield workers, f"redis://127.0.0.1:{port}"


class Contest:
    """Measures the packages with the server at one distance."""

    def __init__(self, bench: Bench, figures: Figures, distance: str) -> None:
        self.bench = bench
        self.figures = figures
        self.distance = distance

    def python(self, callers: str) -> None:
        progress(f"Python with {callers}, beside redis-py, {self.distance}")
        with one_server(self.bench, self.distance) as (workers, url):
            ours = workers.start_package(callers, url)
            other = workers.start_redis_py(callers, url)
            self._compare(callers, ours, other)
            if self.distance == DISTANT:
                background = workers.start_background(callers, url)
                self._compare_background(background, {other.name: other, ours.name: ours})

    def c(self) -> None:
        progress(f"C, beside C++, {self.distance}")
        with one_server(self.bench, self.distance) as (workers, url):
            ours = workers.start_package("C", url)
            cpp = workers.start_ours("blocking", [url], "waited", name=peers.CPP)
            self._compare("C", ours, cpp)
            if self.distance == DISTANT:
                background = workers.start_background("C", url)
                plain = workers.ours(peers.PLAIN, [url])
                self._compare_background(background, {peers.PLAIN: plain, ours.name: ours})

    def cpp_in_background(self) -> None:
        progress(f"C++ with releases in the background, {self.distance}")
        with one_server(self.bench, self.distance) as (workers, url):
            ours = workers.start_ours("blocking", [url], "waited", name=peers.CPP).ready()
            background = workers.start_ours(
                "scoped", [url], "waited", name=in_background(ours.name)
            )
            plain = workers.ours(peers.PLAIN, [url])
            self._compare_background(background, {peers.PLAIN: plain, ours.name: ours})

    def node(self) -> None:
        """The contestants include C++ and the plain client."""
        progress(f"Node, beside its lock libraries, {self.distance}")
        with one_server(self.bench, self.distance) as (workers, url):
            clients = peers.start(workers, [url])
            fastest = {}
            for in_flight in GOALS["Node"]:
                rate = self._measure(clients, in_flight, peers.PLAIN)
                fastest[in_flight] = peers.fastest(rate)
                self._show_ratio("Node", in_flight, rate, fastest[in_flight])
                if in_flight > 1:
                    self._show_overlap(in_flight, rate)
            if self.distance == DISTANT:
                background = workers.start_background("Node", url)
                waiting = {name: clients[name] for name in (fastest[1], peers.NODE)}
                self._compare_background(background, waiting)

    def _compare(self, package: str, ours: Worker, other: Worker) -> None:
        clients = {other.name: other.ready(), ours.name: ours.ready()}
        for in_flight in GOALS[package]:
            rate = self._measure(clients, in_flight, other.name)
            self._show_ratio(package, in_flight, rate, other.name)

    def _compare_background(self, background: Worker, waiting: Mapping[str, Worker]) -> None:
        """`background` has just started. `waiting` has the other library, and then Holdfast."""
        other, _ = waiting
        background.ready().pairs(64, peers.WARM_UP)
        clients = {**waiting, background.name: background}
        rate = self._measure(clients, in_flight=1, base=other, section="background")
        text = f"{self.distance}, 1 in flight, {background.name} / {other}"
        self.figures.ratio(text, rate[background.name], rate[other])

    def _measure(
        self, clients: Mapping[str, Worker], in_flight: int, base: str, section: str = "packages"
    ) -> Mapping[str, Sequence[float]]:
        """Adds the figures of all clients, and returns their rates."""
        measured = by_turns(clients, in_flight, self.bench.slice_seconds, self.bench.rounds(TURNS))
        rate = rates(measured)
        case: Case = {"server": self.distance, "in flight": in_flight}
        peers.report_failed(self.figures, case, measured)
        self.figures.add(section, case, "throughput", "pairs/s", rate, base)
        cpu = cpu_per_pair(measured)
        self.figures.add(section, case, "client CPU per pair", "µs", cpu, base)
        return rate

    def _show_ratio(
        self, package: str, in_flight: int, rate: Mapping[str, Sequence[float]], other: str
    ) -> None:
        ours = PACKAGES[package]
        text = f"{self.distance}, {in_flight} in flight, {ours} / {other}"
        goal = GOALS[package][in_flight] if self.distance == LOOPBACK else -math.inf
        self.figures.ratio(text, rate[ours], rate[other], at_least=goal)

    def _show_overlap(self, in_flight: int, rate: Mapping[str, Sequence[float]]) -> None:
        text = f"{self.distance}, {in_flight} in flight, {peers.CPP} / {peers.PLAIN}"
        goal = OVERLAP_GOALS[self.distance]
        self.figures.ratio(text, rate[peers.CPP], rate[peers.PLAIN], at_least=goal)


def run(bench: Bench, figures: Figures) -> None:
    if not (bench.modules and bench.has_redis_py):
        figures.show("Python was not measured: run scripts/bench --only packages, with micromamba")
    if not bench.modules:
        figures.show("Node was not measured: run scripts/bench --only packages")
    # At a distance, the network hides most of a slowdown, so a check leaves it out.
    for distance in (LOOPBACK,) if bench.check else (LOOPBACK, DISTANT):
        contest = Contest(bench, figures, distance)
        if bench.modules and bench.has_redis_py:
            contest.python("threads")
            contest.python("asyncio")
        if bench.modules:
            contest.node()
        contest.c()
        if distance == DISTANT:
            contest.cpp_in_background()
