"""What a pair, a call of the cache or the Redis client, and a short process cost, in counts. Unlike
times, they allow tight bounds on a noisy host. The client of the pairs has waited before, and takes
new names."""
import functools
import re
import subprocess
from collections.abc import Callable, Iterable, Mapping, Sequence
from pathlib import Path

from driver.data_loads import CLUSTER, DataLoad, servers_at, store_values
from driver.figures import Figures, alternate, progress
from driver.machine import Cores
from driver.measures.callers import Load
from driver.measures.free_locks import on_nodes
from driver.options import Bench
from driver.servers import Counters, Servers
from driver.workers import Worker, Workers

PAIRS = 320  # In one slice.
METRICS = (
    "instructions",
    "system calls",
    "wake-ups",
    "script calls",
    "Redis commands",
    "bytes sent",
    "bytes received",
)
# The host's scheduler changes these counts, so their limits are only goals.
GOALS = ("system calls", "wake-ups")
# The limits of METRICS by nodes and load, without busy polling; see Bounds in bench/README.md.
MOST = {
    (1, Load("async", 1)): (29_500, 12.1, 2.1, 2.02, 10.1, 680, 25),
    # Three replies need one to three turns of the event loop, depending on the host's timing.
    (3, Load("async", 1)): (46_500, 24, 6.1, 6.05, 30.2, 2_060, 75),
    # The calls travel in one batch or in two halves, depending on how long the replies take.
    (1, Load("async", 64)): (13_800, 0.42, 0.14, 0.07, 1.35, 400, 25),
    (1, Load("blocking", 1)): (32_000, 6.6, 3, 2.02, 10.1, 680, 25),
    # Thread scheduling decides how many calls share a batch, which moves the instructions by 3%.
    (1, Load("blocking", 16)): (18_800, 6, 2.5, 0.4, 2.7, 440, 27),
    (1, Load("hot", 10)): (41_500, 15.5, 4.2, 2.05, 25.9, 760, 195),
}

DATA_METRICS = ("instructions", "system calls", "requests", "Redis commands", "connections")
# The limits of DATA_METRICS for one call. A request is what a server receives with one read.
MOST_FOR_DATA = {
    DataLoad("Get"): (13_200, 3.3, 1.02, 1.02, 0.01),
    DataLoad("Set"): (17_400, 3.3, 1.02, 2.02, 0.01),
    DataLoad("Set", place=CLUSTER): (23_600, 3.6, 1.02, 2.02, 0.01),
    DataLoad("GetOrCompute"): (15_500, 3.3, 1.02, 1.02, 0.01),
    # Valgrind makes these two so slow that they often miss the time for a direct wait.
    DataLoad("Pipeline"): (335_000, 7, 1.02, 100.1, 0.01),
    DataLoad("SetMany"): (575_000, 7, 2.02, 101.1, 0.01),
    DataLoad("Set", 64, is_async=True): (10_400, 0.2, 0.04, 1.04, 0.01),
    DataLoad("WatchKeys"): (45_500, 10, 3.05, 7.1, 0.01),
}
# The limits of the instructions of a whole process, from its start to its exit.
MOST_FOR_HOLDFAST_RUN = 6_400_000
MOST_FOR_FIRST_WRITE = 6_700_000


def field(file: Path, name: str) -> int:
    """Returns the number in the line `name: number`."""
    return int(file.read_text().partition(f"\n{name}:")[2].split(maxsplit=1)[0])


def count_calls(names: list[bytes], callers: int) -> int:
    """Counts the system calls in `names`, without those that depend on the host."""
    ignored = {b"clock_gettime"}
    if callers == 1:
        ignored.add(b"futex")  # The client's thread makes two per millisecond.
    return sum(name not in ignored for name in names)


def under_callgrind(
    servers: Servers,
    start_under: Callable[[Sequence[str]], Worker],
    order: Sequence[str | int],
    function: str,
    callers: int,
    count: int = PAIRS,
) -> tuple[float, float]:
    """Returns the instructions and the system calls per pair or call. The worker makes `count` of
    them for each `order`, in one call of the C++ `function`."""
    log, dump, slices = Path(servers.folder, "calls"), Path(servers.folder, "dump"), 4
    worker = start_under(
        [
            "valgrind",
            "--tool=callgrind",
            f"--dump-before=*::{function}(*)",
            "--trace-syscalls=yes",
            f"--callgrind-out-file={dump}",
            f"--log-file={log}",
        ]
    ).ready()
    calls = []
    with log.open("rb") as trace:
        for _ in range(slices):
            worker.order(*order, count)
            names = re.findall(rb"\) sys_(\w+)", trace.read())
            calls.append(count_calls(names, callers))
    worker.close()
    # Each slice dumps the counts of the one before it, so the first dump has those of the start.
    dumps = [Path(f"{dump}.{number}") for number in range(2, slices + 1)]
    if not min(calls) or not dumps[-1].exists():
        raise RuntimeError("Valgrind counted nothing; the workers must not be stripped")
    return min(field(one, "totals") for one in dumps) / count, min(calls) / count


def wake_ups(worker: Worker, in_flight: int) -> float:
    """Runs a slice, and returns how often a thread slept per pair."""

    def so_far() -> int:
        return sum(
            field(status, "voluntary_ctxt_switches")
            for status in Path(f"/proc/{worker.process.pid}/task").glob("*/status")
        )

    before = so_far()
    worker.pairs(in_flight, PAIRS)
    return (so_far() - before) / PAIRS


def at_full_speed(worker: Worker, servers: Servers, in_flight: int) -> list[float]:
    """Returns the METRICS from the wake-ups on."""
    first, before = Counters.of(servers), Counters.of(servers)
    woken = wake_ups(worker, in_flight)
    done = Counters.of(servers).since(before).since(before.since(first))  # Without INFO itself.
    return [
        woken,
        *(count / PAIRS for count in (done.commands, done.executed, done.bytes_in, done.bytes_out)),
    ]


def add_limits(
    figures: Figures, title: str, unit: str, counts: Mapping[str, float], limits: Iterable[float]
) -> None:
    for (metric, count), most in zip(counts.items(), limits, strict=True):
        text = f"{title}: {metric} per {unit}"
        if metric in GOALS:
            figures.goal(text, count, at_most=most)
        else:
            figures.bound(text, count, at_most=most)


def pairs(bench: Bench, figures: Figures, cores: Cores, nodes: int, load: Load) -> None:
    title = f"{on_nodes(nodes)}, {load}"
    if not bench.selects(title):
        return
    with Servers(cores, nodes) as servers, Workers(bench, cores) as workers:
        start_under = functools.partial(
            workers.start_ours, load.kind, servers.urls, "sleeping+waited"
        )
        worker = start_under(()).ready()
        slices = [at_full_speed(worker, servers, load.in_flight) for _ in range(7)]
        order = ("pairs", load.in_flight)
        counts = [
            *under_callgrind(servers, start_under, order, "RunPairs", load.in_flight),
            *(min(one) for one in zip(*slices)),
        ]
    add_limits(figures, title, "pair", dict(zip(METRICS, counts)), MOST[nodes, load])


def data_at_full_speed(worker: Worker, servers: Servers) -> list[float]:
    """Returns the DATA_METRICS from the requests on."""
    first, before = Counters.of(servers), Counters.of(servers)
    worker.order("count", PAIRS)
    done = Counters.of(servers).since(before).since(before.since(first))  # Without INFO itself.
    return [count / PAIRS for count in (done.reads, done.executed, done.connections)]


def data_calls(bench: Bench, figures: Figures, cores: Cores, load: DataLoad) -> None:
    if not bench.selects(str(load)):
        return
    with servers_at(load.place, cores) as servers, Workers(bench, cores) as workers:
        store_values(servers, load.size)
        command = [bench.data_worker, *load.arguments(servers.ports[0]), "sleeping"]

        def start_under(under: Sequence[str]) -> Worker:
            return workers.start(str(load), [*under, *command])

        worker = start_under(()).ready()
        worker.order("count", PAIRS)  # Connects.
        slices = [data_at_full_speed(worker, servers) for _ in range(7)]
        # Calls with 100 keys take long under Valgrind.
        count = PAIRS // 10 if load.call in ("Pipeline", "SetMany") else PAIRS
        counts = [
            *under_callgrind(servers, start_under, ["count"], "MeasureTurn", load.callers, count),
            *(min(one) for one in zip(*slices)),
        ]
    add_limits(figures, str(load), "call", dict(zip(DATA_METRICS, counts)), MOST_FOR_DATA[load])


def polling(bench: Bench, figures: Figures, cores: Cores, kind: str) -> None:
    """Polling stops by itself while the host is busy."""
    title = f"1 node, {kind} x1"
    if not bench.selects(title):
        return
    with Servers(cores, 1) as servers, Workers(bench, cores) as workers:
        woken = alternate(
            {
                how: functools.partial(wake_ups, workers.ours(kind, servers.urls, how), 1)
                for how in ("fenced", "sleeping")
            },
            7,
        )
    ratio = min(woken["fenced"]) / max(min(woken["sleeping"]), 1 / PAIRS)
    figures.goal(f"{title}: wake-ups, polling on / off (needs two idle CPUs)", ratio, at_most=0.5)


def instructions_of_process(servers: Servers, command: Sequence[str], orders: str = "") -> int:
    """Returns the lowest count of several runs. Child processes are not counted."""
    log, dump = Path(servers.folder, "log"), Path(servers.folder, "dump")
    callgrind = [
        "valgrind",
        "--tool=callgrind",
        f"--callgrind-out-file={dump}",
        f"--log-file={log}",
    ]
    counts = []
    for _ in range(3):
        subprocess.run(
            [*callgrind, *command], input=orders, text=True, stdout=subprocess.DEVNULL, check=True
        )
        counts.append(field(dump, "totals"))
    return min(counts)


def first_write(bench: Bench, figures: Figures) -> None:
    title = "a process that makes one cache write"
    if not bench.selects(title):
        return
    with Servers(bench.cores, 1) as servers:
        command = [bench.data_worker, *DataLoad("Set").arguments(servers.ports[0])]
        instructions = instructions_of_process(servers, command, "count 1\n")
    figures.bound(f"{title}: instructions", instructions, at_most=MOST_FOR_FIRST_WRITE)


def holdfast_run(bench: Bench, figures: Figures) -> None:
    title = "holdfast run"
    if not bench.selects(title):
        return
    with Servers(bench.cores, 1) as servers:
        command = [bench.holdfast, "run", "--nodes", servers.urls[0]]
        subprocess.run([*command, "--new-installation", "job", "--", "true"], check=True)
        before = Counters.of(servers)
        subprocess.run([*command, "job", "--", "true"], check=True)
        figures.bound(
            f"{title}: bytes sent to a server that has the scripts",
            Counters.of(servers).since(before).bytes_in,
            at_most=4_000,
        )
        instructions = instructions_of_process(servers, [*command, "job", "--", "true"])
    figures.bound(f"{title}: instructions", instructions, at_most=MOST_FOR_HOLDFAST_RUN)


def run(bench: Bench, figures: Figures) -> None:
    progress("instructions, system calls, wake-ups, Redis calls and bytes")
    # A server on the client's processor may preempt it, and answer before the client can sleep.
    cores = Cores(least=2)
    for nodes, load in MOST:
        pairs(bench, figures, cores, nodes, load)
    for kind in ("async", "blocking"):
        polling(bench, figures, cores, kind)
    for data_load in MOST_FOR_DATA:
        data_calls(bench, figures, cores, data_load)
    holdfast_run(bench, figures)
    first_write(bench, figures)
