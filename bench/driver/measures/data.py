"""The cache, the Redis client and uncontended locks in C++, beside hiredis, and beside the commit
that `--against` names."""
import functools
from collections.abc import Mapping, Sequence

from driver.data_loads import CLUSTER, DataLoad, Turn, servers_at, store_values
from driver.figures import Case, Figures, alternate, progress
from driver.measures.earlier_speed import GOAL
from driver.measures.packages import DISTANT, LOOPBACK, start_distant_proxy
from driver.options import Bench
from driver.workers import Workers

BASELINE, BEFORE, NOW = "hiredis", "before", "now"
TURNS = 3  # In each round.
WARM_UP_MS = 50

SINGLE_KEY_CALLS = ("Get", "Set", "GetOrCompute", "GetField", "GetAll", "SetFields")
# This load sends the same commands as the baseline, so it is the one that has bounds.
COMMANDS = DataLoad("Execute", 64, is_async=True)
LOADS = (
    *(DataLoad(call) for call in (*SINGLE_KEY_CALLS, "SetMany", "Pipeline", "Acquire")),
    *(DataLoad(call, 16) for call in ("Get", "Set", "GetOrCompute", "Acquire")),
    *(DataLoad(call, threads) for threads in (4, 64) for call in ("Get", "Set", "Acquire")),
    *(DataLoad(call, 64, is_async=True) for call in ("Get", "Set")),
    COMMANDS,
    *(
        DataLoad(call, threads, size)
        for size in (10_000, 100_000)
        for threads in (1, 16)
        for call in ("Get", "Set")
    ),
    DataLoad("Set", 64, 100_000, is_async=True),
    DataLoad("Pipeline", 1, 100_000),
    DataLoad("WatchKeys"),
    *(DataLoad(call, 16, place=DISTANT) for call in ("Get", "Set", "Acquire")),
    DataLoad("Get", 64, place=DISTANT),
    *(DataLoad(call, place=CLUSTER) for call in SINGLE_KEY_CALLS),
    DataLoad("Set", 64, place=CLUSTER, is_async=True),
)

Turns = Mapping[str, Sequence[Turn]]


def contestants(bench: Bench) -> dict[str, str]:
    """Returns the programs by name."""
    earlier = {BEFORE: bench.earlier().data_worker} if bench.against else {}
    return {BASELINE: bench.hiredis_worker, **earlier, NOW: bench.data_worker}


def measure(bench: Bench, load: DataLoad, port: int) -> Turns:
    """Two processes of the same program differ by some percent, so each round starts new ones."""
    rounds, turn_ms = (2, 100) if bench.short else (3, 200)
    measured: dict[str, list[Turn]] = {}
    for _ in range(rounds):
        with Workers(bench) as workers:
            take_turn = {}
            for name, program in contestants(bench).items():
                worker = workers.start(f"{name} ({load})", [program, *load.arguments(port)])
                worker.ready().order("count", load.callers)  # Connects.
                worker.order("time", WARM_UP_MS)
                take_turn[name] = functools.partial(worker.order, "time", turn_ms)
            for name, turns in alternate(take_turn, TURNS).items():
                measured.setdefault(name, []).extend(turns)
    return measured


def add_figures(figures: Figures, load: DataLoad, measured: Turns) -> None:
    rates, cpu = {}, {}
    for name, turns in measured.items():
        rates[name] = [turn["calls"] / turn["seconds"] for turn in turns]
        cpu[name] = [turn["cpu"] / turn["calls"] * 1e6 for turn in turns if turn["calls"]]
    case: Case = {"call": str(load)}
    added = figures.add("data", case, "throughput", "calls/s", rates, BASELINE)
    figures.add("data", case, "client CPU per call", "µs", cpu, BASELINE)
    if BEFORE in rates:
        text = f"{load}: throughput, {NOW} / {BEFORE}"
        figures.ratio(text, rates[NOW], rates[BEFORE], at_least=GOAL)
    if load == COMMANDS:
        text = f"{load}: throughput, {NOW} / {BASELINE}"
        figures.bound(text, added.ratios.get(NOW), at_least=0.4)


def compare(bench: Bench, figures: Figures, place: str, loads: Sequence[DataLoad]) -> None:
    progress(f"the cache, the Redis client and locks: {place}")
    with servers_at(place, bench.cores) as servers, Workers(bench) as workers:
        port = servers.ports[0]
        if place == DISTANT:
            port = start_distant_proxy(workers, port)
        for load in loads:
            store_values(servers, load.size)
            add_figures(figures, load, measure(bench, load, port))


def check_kept_memory(bench: Bench, figures: Figures) -> None:
    with servers_at(LOOPBACK, bench.cores) as servers, Workers(bench) as workers:
        worker = workers.start(NOW, [bench.data_worker, *COMMANDS.arguments(servers.ports[0])])
        worker.ready().order("count", 20_000)  # The buffers grow to their working size.
        turn: Turn = worker.order("count", 100_000)
    kept = max(turn["kept_bytes"], 0)
    figures.bound("memory kept after 100,000 commands", kept, at_most=64 * 1024, unit=" B")


def run(bench: Bench, figures: Figures) -> None:
    loads = [load for load in ((COMMANDS,) if bench.check else LOADS) if bench.selects(str(load))]
    for place in (LOOPBACK, DISTANT, CLUSTER):
        if here := [load for load in loads if load.place == place]:
            compare(bench, figures, place, here)
    if COMMANDS in loads:
        check_kept_memory(bench, figures)
