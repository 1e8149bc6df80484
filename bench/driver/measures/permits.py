"""64 processes that want one of four permits, beside as many that want a plain lock."""
import itertools
import statistics

from driver.figures import Figures, number, progress, ratio_of
from driver.measures.contention import NODES, Contention, contend, holds_of, summary, times_in_ms
from driver.options import Bench
from driver.servers import Servers
from driver.workers import Workers

CONTENDERS = 64
PERMITS = 4  # As in bench/load/worker.cc.
# The kind of worker, and its hold in µs. With holds of 1 ms, four permits change hands so often
# that a hand-over mostly waits for a processor on a small machine. So they have no bound.
CONTESTANTS = {
    "plain lock, 5 ms": ("contender", 5_000),
    "permits, 5 ms": ("permit", 5_000),
    "plain lock, 1 ms": ("contender", 1_000),
    "permits, 1 ms": ("permit", 1_000),
}
PLAIN, ALIKE, *_ = CONTESTANTS


def hand_overs(results: list[Contention]) -> list[int]:
    """Returns the times from each release to the next grant of the same slot."""
    holds = sorted(holds_of(results), key=lambda hold: hold.slot)
    return [
        later.acquired - earlier.released
        for earlier, later in itertools.pairwise(holds)
        if earlier.slot == later.slot
    ]


def run(bench: Bench, figures: Figures) -> None:
    progress(f"{CONTENDERS} processes want one of {PERMITS} permits")
    metrics: dict[tuple[str, str], dict[str, list[float]]] = {}
    overlaps, seconds = 0, 1 if bench.short else 2
    with Servers(bench.cores, NODES) as servers, Workers(bench) as workers:
        crowds = {
            kind: [workers.ours(kind, servers.urls) for _ in range(CONTENDERS)]
            for kind in ("contender", "permit")
        }
        for _ in range(3 if bench.short else 5):
            for name, (kind, hold_us) in CONTESTANTS.items():
                if bench.check and name not in (PLAIN, ALIKE):
                    continue
                results = contend(crowds[kind], seconds, hold_us)
                gaps = hand_overs(results)
                overlaps += sum(gap < 0 for gap in gaps)
                found = {
                    key: value
                    for key, value in summary(results, None, seconds).items()
                    if not key[0].startswith("hand-over")
                } | times_in_ms("hand-over", gaps)
                for key, value in found.items():
                    metrics.setdefault(key, {}).setdefault(name, []).append(value)
    for (metric, unit), values in metrics.items():
        medians = figures.add("permits", {"contenders": CONTENDERS}, metric, unit, values).medians
        if metric.startswith(("acquisitions", "hand-over")):
            figures.show(
                f"permits, {metric} ({unit}): "
                + "; ".join(f"{name} {number(value)}" for name, value in medians.items())
            )
    times = metrics["hand-over p50", "ms"]
    # A waiter that is not notified of a free permit finds it far later.
    figures.bound(
        "permits: hand-over p50, permit / plain lock",
        ratio_of(times[ALIKE], times[PLAIN]),
        at_most=3,
    )
    figures.bound(
        "permits: Jain's index",
        min(
            statistics.median(values)
            for name, values in metrics["Jain's index", ""].items()
            if name.startswith("permits")
        ),
        at_least=0.95,
    )
    figures.bound("permits: slots with two holders", overlaps, at_most=0)
