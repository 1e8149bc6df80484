"""The speed of uncontended locks in each language, beside the commit that `--against` names."""
import contextlib
from collections.abc import Iterator
from typing import NamedTuple

from driver.figures import Case, Figures, progress
from driver.measures.free_locks import by_turns, cpu_per_pair, rates
from driver.measures.packages import DISTANT, LOOPBACK, one_server
from driver.measures.peers import WARM_UP
from driver.options import Bench
from driver.servers import Servers, master_with_replica
from driver.workers import PACKAGES, Pairs, Worker, Workers

THREE_SERVERS = "three servers"
WITH_REPLICA = "a master with a replica"
PLACES = (LOOPBACK, DISTANT, THREE_SERVERS, WITH_REPLICA)
ROUNDS = 8
TURNS = 6
SLICE_SECONDS = 0.1
GOAL = 0.97

# For each kind of worker, the numbers of callers.
CPP_CALLERS = {"async": (1, 64), "blocking": (1, 16)}
PACKAGE_CALLERS = {"Node": (1, 64), "threads": (1, 16), "asyncio": (1, 64)}


class Contest(NamedTuple):
    """Both versions of one kind of worker, with their servers in one place."""

    kind: str
    callers: tuple[int, ...]
    place: str


@contextlib.contextmanager
def servers_at(bench: Bench, place: str) -> Iterator[list[str]]:
    if place == THREE_SERVERS:
        with Servers(bench.cores, 3) as servers:
            yield servers.urls
    elif place == WITH_REPLICA:
        with master_with_replica(bench.cores) as url:
            yield [url]
    else:
        with one_server(bench, place) as (_, url):
            yield [url]


def start(workers: Workers, kind: str, urls: list[str]) -> Worker:
    if kind in PACKAGES:
        worker = workers.start_package(kind, urls[0]).ready()
        worker.pairs(64, WARM_UP)
        return worker
    return workers.ours(kind, urls, "waited")


def measure(bench: Bench, contest: Contest) -> dict[int, dict[str, list[Pairs]]]:
    """Two processes of the same program differ by some percent, so each round starts new ones."""
    measured: dict[int, dict[str, list[Pairs]]] = {count: {} for count in contest.callers}
    for _ in range(bench.rounds(ROUNDS)):
        with (
            servers_at(bench, contest.place) as urls,
            Workers(bench.earlier()) as earlier,
            Workers(bench) as present,
        ):
            versions = {
                "before": start(earlier, contest.kind, urls),
                "now": start(present, contest.kind, urls),
            }
            for count in contest.callers:
                for name, slices in by_turns(versions, count, SLICE_SECONDS, TURNS).items():
                    measured[count].setdefault(name, []).extend(slices)
    return measured


def compare(bench: Bench, figures: Figures, contest: Contest) -> None:
    progress(f"{contest.kind}, {contest.place}, beside the earlier commit")
    for count, slices in measure(bench, contest).items():
        case: Case = {"kind": contest.kind, "servers": contest.place, "in flight": count}
        rate = rates(slices)
        figures.add("earlier", case, "throughput", "pairs/s", rate, "before")
        figures.add("earlier", case, "client CPU per pair", "µs", cpu_per_pair(slices), "before")
        text = f"{contest.kind}, {contest.place}, {count} in flight: throughput, now / before"
        figures.ratio(text, rate["now"], rate["before"], at_least=GOAL)


def run(bench: Bench, figures: Figures) -> None:
    if not bench.against:
        return
    for kind, callers in CPP_CALLERS.items():
        for place in PLACES:
            compare(bench, figures, Contest(kind, callers, place))
    for kind, callers in PACKAGE_CALLERS.items():
        for place in (LOOPBACK, DISTANT):
            compare(bench, figures, Contest(kind, callers, place))
