"""One lock that many processes want, each holding it for a millisecond."""
import contextlib
import functools
import itertools
import statistics
from collections.abc import Mapping, Sequence
from typing import NamedTuple, TypedDict

from driver.figures import Figures, alternate, carries, jain, named, number, percentile, progress
from driver.measures.others import PEERS, Peer
from driver.options import Bench
from driver.servers import SCRIPTS, Counters, Servers
from driver.workers import Worker, Workers

NODES = 3
HOLD_US = 1_000
TURNS = {2: 1, 8: 5, 64: 3}  # By the number of contenders.
SHOWN = (
    ("acquisitions", "/s"),
    ("hand-over p50", "ms"),
    ("Jain's index", ""),
    ("longest wait", "ms"),
    ("commands per acquisition", ""),
)
# The commands by which each library acquires and releases.
NODE_LIBRARIES = {
    "redlock-4": SCRIPTS,
    "redlock-5": SCRIPTS,
    "sesamecare": SCRIPTS,
    "redis-semaphore": ("set", *SCRIPTS),
    "redlock-universal": ("set", *SCRIPTS),
}


class Contention(TypedDict):
    """What one process answers."""

    holds: list[list[int]]
    failed: int


class Hold(NamedTuple):
    """The nanoseconds of a clock that all processes share."""

    asked: int
    acquired: int
    released: int
    slot: int = 0  # Of a permit.
    name: int = 0  # The number of the lock, if there are several.


# The keys are a metric and its unit.
Summary = dict[tuple[str, str], float]
Metrics = dict[tuple[str, str], dict[str, list[float]]]  # And those of the inner one, contestants.


def contend(workers: Sequence[Worker], seconds: int, hold_us: int) -> list[Contention]:
    for worker in workers:
        worker.send("contend", seconds, hold_us)
    return [worker.answer() for worker in workers]


def one_run(peer: Peer, servers: Servers, contending: Sequence[Worker], seconds: int) -> Summary:
    before = Counters.of(servers, peer.sent)
    results = contend(contending, seconds, HOLD_US)
    commands = Counters.of(servers, peer.sent).since(before).commands
    return summary(results, commands, seconds)


def measure(
    bench: Bench, peers: Mapping[str, Peer], contenders: int, turns: int
) -> dict[str, list[Summary]]:
    """Lets the contestants take turns, each on its own servers."""
    progress(f"{contenders} contenders: {'; '.join(peers)}")
    seconds = 3 if not bench.short else 2 if contenders > 8 else 1
    with contextlib.ExitStack() as stack:
        runs = {}
        for name, peer in peers.items():
            servers = stack.enter_context(peer.make_servers(bench))
            workers = stack.enter_context(Workers(bench))
            started = [peer.start(workers, servers) for _ in range(contenders)]
            ready = [worker.ready() for worker in started]
            runs[name] = functools.partial(one_run, peer, servers, ready, seconds)
        measured = alternate(runs, turns)
    return measured


def holds_of(results: Sequence[Contention]) -> list[Hold]:
    """Returns those of all processes, in their order."""
    holds = [Hold(*hold) for result in results for hold in result["holds"]]
    return sorted(holds, key=lambda hold: hold.acquired)


def times_in_ms(metric: str, nanoseconds: Sequence[int]) -> Summary:
    """Returns the median and p99, as far as the samples carry them."""
    return {
        (f"{metric} {name}", "ms"): percentile(nanoseconds, share) * 1e-6
        for name, share in (("p50", 0.5), ("p99", 0.99))
        if carries(len(nanoseconds), share)
    }


def summary(results: Sequence[Contention], commands: int | None, seconds: float) -> Summary:
    """A lock that is acquired after so many seconds counts for the waits, but not for the
    acquisitions."""
    by_process = [[Hold(*hold) for hold in result["holds"]] for result in results]
    holds = holds_of(results)
    end = min((hold.asked for hold in holds), default=0) + seconds * 1e9
    shares = [sum(hold.acquired < end for hold in own) for own in by_process]
    found: Summary = {("acquisitions", "/s"): sum(shares) / seconds}
    if len(holds) > 1:
        gaps = [later.acquired - earlier.released for earlier, later in itertools.pairwise(holds)]
        waits = [hold.acquired - hold.asked for hold in holds]
        found |= times_in_ms("hand-over", gaps) | times_in_ms("wait", waits)
        found["longest wait", "ms"] = max(waits) * 1e-6
    found |= {
        ("Jain's index", ""): jain(shares),
        ("calls that failed", ""): sum(result["failed"] for result in results),
    }
    if len(holds) > 1 and commands is not None:
        found["commands per acquisition", ""] = commands / len(holds)
    return found


def redis_nodes(bench: Bench) -> Servers:
    return Servers(bench.cores, NODES)


def ours(kind: str, nodes: int = NODES) -> Peer:
    return Peer(
        lambda bench: Servers(bench.cores, nodes),
        lambda workers, servers: workers.start_ours(kind, servers.urls),
        SCRIPTS,
    )


def of_node(library: str) -> Peer:
    return Peer(
        redis_nodes,
        lambda workers, servers: workers.start_node(library, servers.urls),
        NODE_LIBRARIES[library],
    )


def our_contestants(bench: Bench) -> dict[str, Peer]:
    made = {"holdfast": ours("contender")}
    if not bench.check:
        made |= {
            "holdfast polling": ours("polling"),
            "ring": ours("ring"),
            "holdfast, 5 nodes": ours("contender", 5),
            "holdfast polling, 5 nodes": ours("polling", 5),
        }
    return made


def other_contestants(bench: Bench) -> dict[str, Peer]:
    made = {library: of_node(library) for library in NODE_LIBRARIES if bench.modules}
    return made | PEERS if bench.peers else {}


def measure_all(bench: Bench, figures: Figures, contenders: int) -> Metrics:
    """Our contestants take several turns where there are bounds, since one run is mostly noise."""
    measured = measure(bench, our_contestants(bench), contenders, TURNS[contenders])
    for name, peer in other_contestants(bench).items():
        measured |= measure(bench, {name: peer}, contenders, 1)
    metrics: Metrics = {}
    for name, runs in measured.items():
        for found in runs:
            for key, value in found.items():
                metrics.setdefault(key, {}).setdefault(name, []).append(value)
    metrics["longest wait", "ms"] = {
        name: [max(waits)] for name, waits in metrics["longest wait", "ms"].items()
    }
    return metrics


def run(bench: Bench, figures: Figures) -> None:
    for contenders in (8, 64) if bench.check else TURNS:
        metrics = measure_all(bench, figures, contenders)
        for (metric, unit), values in metrics.items():
            added = figures.add("contention", {"contenders": contenders}, metric, unit, values)
            if (metric, unit) in SHOWN:
                figures.show(
                    f"{contenders} contenders, {named(metric, unit)}: "
                    + "; ".join(f"{name} {number(value)}" for name, value in added.medians.items())
                )
        if contenders > 2:
            hold_to(figures, contenders, metrics)


def hold_to(figures: Figures, contenders: int, metrics: Metrics) -> None:
    """Waiting in a queue is fair, and nearly as quick as trying again and again."""
    where = f"{contenders} contenders: "

    def of(metric: str, unit: str, name: str) -> float:
        return statistics.median(metrics[metric, unit][name])

    def ratio(metric: str, unit: str, name: str, other: str) -> None:
        runs = metrics.get((metric, unit), {})
        if other in runs:
            figures.ratio(f"{where}{metric}, {name} / {other}", runs.get(name, ()), runs[other])

    for nodes in ("", ", 5 nodes"):
        queue, polling = "holdfast" + nodes, "holdfast polling" + nodes
        if queue not in metrics["acquisitions", "/s"]:
            continue
        ratio("acquisitions", "/s", queue, polling)
        figures.bound(
            f"{where}Jain's index{nodes}",
            of("Jain's index", "", queue),
            at_least=0.99 if contenders == 8 else 0.95,
        )
        if contenders == 8:
            figures.bound(
                f"{where}calls for a hand-over and node{nodes}",
                of("commands per acquisition", "", queue) / (5 if nodes else NODES),
                at_most=2.3,
            )
    ratio("hand-over p50", "ms", "holdfast", "ring")
