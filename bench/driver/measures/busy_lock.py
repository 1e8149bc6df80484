"""One lock that 32 callers in two processes want for short sections, on a server 0.5 ms away.
Holdfast queues, and the other libraries poll. Each of those is tried with several retry delays."""
import functools
import itertools
import statistics
from collections.abc import Callable, Sequence

from driver.figures import Case, Figures, alternate, progress
from driver.measures import peers
from driver.measures.contention import NODE_LIBRARIES, Metrics, Summary, holds_of, summary
from driver.measures.packages import DISTANT, one_server
from driver.options import Bench
from driver.workers import PACKAGES, Worker, Workers

PROCESSES = 2
CALLERS = 16  # In each process.
HOLD_US = 100
SECONDS = 3
RETRY_DELAYS_MS = (2, 5, 20)
ATOMIZE, SHARED_GRANT = peers.CPP, f"{peers.CPP}, shared grant"
THROUGHPUT, OVERLAPS = ("acquisitions", "/s"), ("sections that overlap", "")
SHOWN = (THROUGHPUT, ("wait p50", "ms"), ("wait p99", "ms"), ("calls that failed", ""))

Starter = Callable[[], Worker]


def contestants(bench: Bench, workers: Workers, url: str) -> dict[str, Starter]:
    made: dict[str, Starter] = {
        ATOMIZE: functools.partial(workers.start_ours, "busy", [url]),
        SHARED_GRANT: functools.partial(workers.start_ours, "sharing", [url]),
    }
    if bench.check or not bench.modules:
        return made
    made[peers.NODE] = functools.partial(workers.start_package, "Node", url)
    for library, delay in itertools.product(NODE_LIBRARIES, RETRY_DELAYS_MS):
        start = functools.partial(workers.start_node, library, [url], retry_ms=delay)
        made[f"{library}, {delay} ms"] = start
    if bench.has_redis_py:
        made[PACKAGES["threads"]] = functools.partial(workers.start_package, "threads", url)
        for delay in RETRY_DELAYS_MS:
            start = functools.partial(workers.start_redis_py, "threads", url, retry_ms=delay)
            made[f"redis-py, {delay} ms"] = start
    return made


def compete(processes: Sequence[Worker]) -> Summary:
    for process in processes:
        process.send("compete", CALLERS, SECONDS, HOLD_US)
    results = [process.answer() for process in processes]
    neighbors = itertools.pairwise(holds_of(results))
    overlaps = sum(later.acquired < earlier.released for earlier, later in neighbors)
    return summary(results, None, SECONDS) | {OVERLAPS: overlaps}


def measure(bench: Bench) -> Metrics:
    with one_server(bench, DISTANT) as (workers, url):
        runs = {}
        for name, start in contestants(bench, workers, url).items():
            processes = [start().ready() for _ in range(PROCESSES)]
            runs[name] = functools.partial(compete, processes)
        measured = alternate(runs, bench.rounds(5))
    metrics: Metrics = {}
    for name, summaries in measured.items():
        for found in summaries:
            for key, value in found.items():
                metrics.setdefault(key, {}).setdefault(name, []).append(value)
    return metrics


def run(bench: Bench, figures: Figures) -> None:
    callers = PROCESSES * CALLERS
    progress(f"{callers} callers want one lock, {DISTANT}")
    metrics = measure(bench)
    case: Case = {"server": DISTANT, "callers": callers}
    for metric, unit in SHOWN:
        figures.add("busy lock", case, metric, unit, metrics[metric, unit])
    rates = metrics[THROUGHPUT]
    figures.bound(
        f"{callers} callers: sections per second, shared grant / Atomize",
        statistics.median(rates[SHARED_GRANT]) / statistics.median(rates[ATOMIZE]),
        at_least=4,
    )
    figures.bound(
        f"{callers} callers: sections that overlap with a shared grant",
        sum(metrics[OVERLAPS][SHARED_GRANT]),
        at_most=0,
    )
