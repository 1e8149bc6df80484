"""One lock that many processes want, each holding it for a millisecond."""
import itertools
import statistics
import time
from collections.abc import Sequence
from typing import NamedTuple, TypedDict

from driver.figures import Figures, jain, named, number, percentile, progress
from driver.measures.others import PEERS, Peer
from driver.options import Bench
from driver.servers import SCRIPTS, Counters, Group, Servers, urls_of
from driver.workers import Worker, Workers

NODES = 3
HOLD_US = 1_000
WAY_EVERY_S = 9
TURNS = {2: 1, 8: 5, 64: 3}  # By the number of contenders.
UNYIELDING = "holdfast, gives no way"
SHOWN = (("acquisitions", "/s"), ("hand-over p50", "ms"), ("Jain's index", ""),
         ("longest wait", "ms"), ("commands per acquisition", ""))
NODE_LIBRARIES = ("redlock-4", "redlock-5", "sesamecare")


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


# The keys are a metric and its unit.
Summary = dict[tuple[str, str], float]
Metrics = dict[tuple[str, str], dict[str, list[float]]]  # And those of the inner one, contestants.


def contend(workers: Sequence[Worker], seconds: int, hold_us: int) -> list[Contention]:
    for worker in workers:
        worker.send("contend", seconds, hold_us)
    return [worker.answer() for worker in workers]


def avoid_way(seconds: int) -> None:
    """The pause for clients that know no queues would cost a short run a seventh or nothing, by
    chance. So short runs begin after it, and only long runs include it."""
    left = -time.time() % WAY_EVERY_S
    if seconds < WAY_EVERY_S / 2 and left < seconds:
        time.sleep(left)


def measure(bench: Bench, peer: Peer, contenders: int) -> Summary:
    """Lets all of them contend at once, on servers of their own."""
    with peer.make_servers(bench) as servers, Workers(bench) as workers:
        contending = [peer.start(workers, servers) for _ in range(contenders)]
        for worker in contending:
            worker.ready()
        before = Counters.of(servers, peer.sent) if peer.sent else None
        avoid_way(bench.contend_seconds)
        results = contend(contending, bench.contend_seconds, HOLD_US)
        commands = Counters.of(servers, peer.sent).since(before).commands if before else None
        return summary(results, commands, bench.contend_seconds)


def holds_of(results: Sequence[Contention]) -> list[Hold]:
    """Returns those of all processes, in their order."""
    holds = [Hold(*hold) for result in results for hold in result["holds"]]
    return sorted(holds, key=lambda hold: hold.acquired)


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
        found |= {("hand-over p50", "ms"): percentile(gaps, 0.5) * 1e-6,
                  ("hand-over p99", "ms"): percentile(gaps, 0.99) * 1e-6,
                  ("wait p50", "ms"): percentile(waits, 0.5) * 1e-6,
                  ("wait p99", "ms"): percentile(waits, 0.99) * 1e-6,
                  ("longest wait", "ms"): max(waits) * 1e-6}
    found |= {("Jain's index", ""): jain(shares),
              ("calls that failed", ""): sum(result["failed"] for result in results)}
    if len(holds) > 1 and commands is not None:
        found["commands per acquisition", ""] = commands / len(holds)
    return found


def redis_nodes(bench: Bench) -> Group:
    return Servers(bench.cores, NODES)


def ours(kind: str, nodes: int = NODES) -> Peer:
    return Peer(lambda bench: Servers(bench.cores, nodes),
                lambda workers, servers: workers.start_ours(kind, urls_of(servers)), SCRIPTS)


def of_node(library: str) -> Peer:
    return Peer(redis_nodes, lambda workers, servers:
                workers.start_node(library, urls_of(servers)), SCRIPTS)


def our_contestants(bench: Bench) -> dict[str, Peer]:
    made = {"holdfast": ours("contender"), "holdfast polling": ours("polling"),
            "ring": ours("ring"), "holdfast, 5 nodes": ours("contender", 5),
            "holdfast polling, 5 nodes": ours("polling", 5)}
    if bench.contend_seconds >= WAY_EVERY_S:
        made[UNYIELDING] = ours("unyielding")
    return made


def other_contestants(bench: Bench) -> dict[str, Peer]:
    made = {library: of_node(library) for library in NODE_LIBRARIES if bench.modules}
    return made | PEERS if bench.peers else made


def measure_all(bench: Bench, figures: Figures, contenders: int) -> Metrics:
    """Our contestants take several turns where there are bounds, since one run is mostly noise."""
    others = other_contestants(bench)
    turns = [*our_contestants(bench).items()] * TURNS[contenders]
    metrics: Metrics = {}
    for name, peer in [*turns, *others.items()]:
        if name in others and bench.is_late():
            figures.show(f"{contenders} contenders, {name}: left out for lack of time")
            continue
        progress(f"{contenders} contenders, {name}")
        for key, value in measure(bench, peer, contenders).items():
            metrics.setdefault(key, {}).setdefault(name, []).append(value)
    metrics["longest wait", "ms"] = {name: [max(waits)]
                                     for name, waits in metrics["longest wait", "ms"].items()}
    return metrics


def run(bench: Bench, figures: Figures) -> None:
    for contenders in TURNS:
        metrics = measure_all(bench, figures, contenders)
        for (metric, unit), values in metrics.items():
            added = figures.add("contention", {"contenders": contenders}, metric, unit, values)
            if (metric, unit) in SHOWN:
                figures.show(f"{contenders} contenders, {named(metric, unit)}: " + "; ".join(
                    f"{name} {number(value)}" for name, value in added.medians.items()))
        if contenders > 2:
            hold_to(figures, contenders, metrics)
        # Polling callers may wait for longer than a short run takes.
        if contenders == 8 and bench.contend_seconds >= WAY_EVERY_S:
            hold_longest(figures, metrics)


def hold_longest(figures: Figures, metrics: Metrics) -> None:
    waits, rates = metrics["longest wait", "ms"], metrics["acquisitions", "/s"]
    for queue, polling in (("holdfast", "holdfast polling"), (UNYIELDING, "holdfast polling"),
                           ("holdfast, 5 nodes", "holdfast polling, 5 nodes")):
        figures.bound(f"8 contenders: longest wait, {queue} / {polling}",
                      waits[queue][0] / waits[polling][0], at_most=0.05)
    cost = 1 - statistics.median(rates["holdfast"]) / statistics.median(rates[UNYIELDING])
    figures.show(f"8 contenders: giving way to polling clients costs {cost:.1%} of the turns")


def hold_to(figures: Figures, contenders: int, metrics: Metrics) -> None:
    """Waiting in a queue is fair, and nearly as quick as trying again and again."""
    where = f"{contenders} contenders: "

    def of(metric: str, unit: str, name: str) -> float:
        return statistics.median(metrics[metric, unit][name])

    def ratio(metric: str, unit: str, name: str, other: str) -> float:
        """Compares runs of the same turn, since the machine's speed drifts."""
        runs = metrics[metric, unit]
        return statistics.median(a / b for a, b in zip(runs[name], runs[other]))

    for nodes in ("", ", 5 nodes"):
        queue, polling = "holdfast" + nodes, "holdfast polling" + nodes
        figures.bound(f"{where}acquisitions, queue / polling{nodes}",
                      ratio("acquisitions", "/s", queue, polling),
                      at_least=0.9 if contenders == 8 else 0.85)
        figures.bound(f"{where}Jain's index{nodes}", of("Jain's index", "", queue), at_least=0.99)
        if contenders == 8:
            figures.bound(f"{where}calls for a hand-over and node{nodes}",
                          of("commands per acquisition", "", queue) / (5 if nodes else NODES),
                          at_most=2.1)
    if contenders == 8:
        figures.bound(f"{where}hand-over p50, queue / ring",
                      ratio("hand-over p50", "ms", "holdfast", "ring"), at_most=2.5)
