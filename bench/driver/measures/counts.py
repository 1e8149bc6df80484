"""What a pair costs, in counts. Unlike times, they allow tight bounds on a noisy host. The
client has waited before, and takes new names."""
import functools
import re
import subprocess
from pathlib import Path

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
    (3, Load("async", 1)): (45_000, 24, 6.1, 6.05, 30.2, 2_060, 75),
    # The calls travel in one batch or in two halves, depending on how long the replies take.
    (1, Load("async", 64)): (13_800, 0.42, 0.14, 0.07, 1.35, 400, 25),
    (1, Load("blocking", 1)): (39_000, 12.5, 3, 2.02, 10.1, 680, 25),
    # Thread scheduling decides how many calls share a batch, which moves the instructions by 3%.
    (1, Load("blocking", 16)): (18_800, 6, 2.5, 0.4, 2.7, 440, 27),
    (1, Load("hot", 10)): (41_500, 15.5, 4.2, 2.05, 25.9, 760, 195),
}


def field(file: Path, name: str) -> int:
    """Returns the number in the line `name: number`."""
    return int(file.read_text().partition(f"\n{name}:")[2].split(maxsplit=1)[0])


def count_calls(names: list[bytes], callers: int) -> int:
    """Counts the system calls in `names`, without those that depend on the host."""
    ignored = {b"clock_gettime"}
    if callers == 1:
        ignored.add(b"futex")  # The client's thread makes two per millisecond.
    return sum(name not in ignored for name in names)


def under_callgrind(workers: Workers, servers: Servers, load: Load) -> tuple[float, float]:
    """Returns the instructions and the system calls per pair."""
    log, dump, slices = Path(servers.folder, "calls"), Path(servers.folder, "dump"), 4
    worker = workers.start_ours(
        load.kind,
        servers.urls,
        "sleeping+waited",
        [
            "valgrind",
            "--tool=callgrind",
            "--dump-before=*::RunPairs(*)",
            "--trace-syscalls=yes",
            f"--callgrind-out-file={dump}",
            f"--log-file={log}",
        ],
    ).ready()
    calls = []
    with log.open("rb") as trace:
        for _ in range(slices):
            worker.order("pairs", load.in_flight, PAIRS)
            names = re.findall(rb"\) sys_(\w+)", trace.read())
            calls.append(count_calls(names, load.in_flight))
    worker.close()
    # Each slice dumps the counts of the one before it, so the first dump has those of the start.
    dumps = [Path(f"{dump}.{number}") for number in range(2, slices + 1)]
    if not min(calls) or not dumps[-1].exists():
        raise RuntimeError("Valgrind counted nothing; holdfast_bench must not be stripped")
    return min(field(one, "totals") for one in dumps) / PAIRS, min(calls) / PAIRS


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


def pairs(bench: Bench, figures: Figures, cores: Cores, nodes: int, load: Load) -> None:
    with Servers(cores, nodes) as servers, Workers(bench, cores) as workers:
        worker = workers.ours(load.kind, servers.urls, "sleeping+waited")
        slices = [at_full_speed(worker, servers, load.in_flight) for _ in range(7)]
        counts = [*under_callgrind(workers, servers, load), *(min(one) for one in zip(*slices))]
    for metric, count, most in zip(METRICS, counts, MOST[nodes, load], strict=True):
        text = f"{on_nodes(nodes)}, {load}: {metric} per pair"
        if metric in GOALS:
            figures.goal(text, count, at_most=most)
        else:
            figures.bound(text, count, at_most=most)


def polling(bench: Bench, figures: Figures, cores: Cores, kind: str) -> None:
    """Polling stops by itself while the host is busy."""
    with Servers(cores, 1) as servers, Workers(bench, cores) as workers:
        woken = alternate(
            {
                how: functools.partial(wake_ups, workers.ours(kind, servers.urls, how), 1)
                for how in ("fenced", "sleeping")
            },
            7,
        )
    ratio = min(woken["fenced"]) / max(min(woken["sleeping"]), 1 / PAIRS)
    figures.goal(
        f"1 node, {kind} x1: wake-ups, polling on / off (needs two idle CPUs)", ratio, at_most=0.5
    )


def start(bench: Bench, figures: Figures) -> None:
    with Servers(bench.cores, 1) as servers:
        command = [bench.holdfast, "run", "--nodes", servers.urls[0]]
        subprocess.run([*command, "--new-installation", "job", "--", "true"], check=True)
        before = Counters.of(servers)
        subprocess.run([*command, "job", "--", "true"], check=True)
        figures.bound(
            "holdfast run: bytes sent to a server that has the scripts",
            Counters.of(servers).since(before).bytes_in,
            at_most=4_000,
        )


def run(bench: Bench, figures: Figures) -> None:
    progress("instructions, system calls, wake-ups, Redis calls and bytes")
    # A server on the client's processor may preempt it, and answer before the client can sleep.
    cores = Cores(least=2)
    for nodes, load in MOST:
        pairs(bench, figures, cores, nodes, load)
    for kind in ("async", "blocking"):
        polling(bench, figures, cores, kind)
    start(bench, figures)
