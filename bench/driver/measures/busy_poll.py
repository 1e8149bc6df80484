"""What busy polling gains and costs: the same loads with it and without."""
import functools
import math

from driver.figures import Case, Figures, alternate, progress
from driver.measures.callers import Load, distant
from driver.measures.free_locks import count_for, cpu_per_pair, on_nodes, rates
from driver.options import Bench
from driver.servers import Servers
from driver.workers import Workers

LOADS = (
    Load("async", 1),
    Load("async", 64),
    Load("blocking", 1),
    Load("blocking", 2),
    Load("blocking", 16),
    Load("hot", 10),
)
IDLE, BUSY, DISTANT = "loopback", "beside 4 busy loops", "round trip of 1 ms"
GAINS = {(1, IDLE, Load("blocking", 16)): 1.5, (1, IDLE, Load("hot", 10)): 1.4}
NO_LOSS = 0.95


def compare(bench: Bench, figures: Figures, nodes: int, setting: str, load: Load) -> None:
    with Servers(bench.cores, nodes) as servers, Workers(bench) as workers:
        urls = distant(workers, servers) if setting == DISTANT else servers.urls
        clients = {
            "off": workers.ours(load.kind, urls, "sleeping"),
            "on": workers.ours(load.kind, urls),
        }
        for _ in range(4 if setting == BUSY else 0):
            workers.start("busy loop", ["sh", "-c", "while :; do :; done"])
        # Both get the same count, because a busy host's scheduler favors the shorter slice.
        count = max(count_for(worker, load.in_flight, 0.07) for worker in clients.values())
        measured = alternate(
            {
                name: functools.partial(worker.pairs, load.in_flight, count)
                for name, worker in clients.items()
            },
            bench.rounds(13),
        )
    rate, cpu = rates(measured), cpu_per_pair(measured)
    case: Case = {"nodes": nodes, "setting": setting, "load": str(load)}
    figures.add("busy poll", case, "throughput", "pairs/s", rate, "off")
    figures.add("busy poll", case, "client CPU per pair", "µs", cpu, "off")
    where = f"{on_nodes(nodes)}, {setting}, {load}, polling on / off"
    figures.ratio(
        f"{where}, throughput",
        rate["on"],
        rate["off"],
        at_least=GAINS.get((nodes, setting, load), NO_LOSS),
    )
    if setting != BUSY:
        figures.ratio(
            f"{where}, client CPU per pair",
            cpu["on"],
            cpu["off"],
            at_most=1.05 if setting == DISTANT else math.inf,
        )


def run(bench: Bench, figures: Figures) -> None:
    for nodes, setting in ((1, IDLE), (3, IDLE), (1, BUSY), (3, BUSY), (1, DISTANT)):
        progress(f"busy polling, on {on_nodes(nodes)}, {setting}")
        for load in LOADS:
            compare(bench, figures, nodes, setting, load)
