"""A contended lock in this version, in the earlier commit that `--against` names, and in both."""
import os
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor

from driver.figures import Case, Figures, progress
from driver.measures.contention import HOLD_US, NODES, contend, holds_of, summary
from driver.measures.pause import MOST_PERIODS, PAUSE_S, PERIOD_S
from driver.measures.program import seconds_of
from driver.measures.waiting import CONTENDERS, Scene
from driver.options import Bench
from driver.servers import Servers
from driver.workers import Workers

OLD_PROGRAMS = 4
OLD_HOLD_S = 1.2


def contended_lock(bench: Bench, figures: Figures) -> None:
    programs = {"before": bench.earlier().program, "now": bench.program}
    measured: dict[str, list[float]] = {name: [] for name in programs}
    for _ in range(bench.rounds(12)):
        for name, program in programs.items():
            with Servers(bench.cores, NODES) as servers, Workers(bench) as workers:
                command = [program, "worker", "contender", ",".join(servers.urls), "fenced"]
                contenders = [workers.start(name, command).ready() for _ in range(CONTENDERS)]
                found = summary(contend(contenders, 1, HOLD_US), None, 1)
                measured[name].append(found["acquisitions", "/s"])
    case: Case = {"nodes": NODES, "contenders": CONTENDERS}
    figures.add("earlier", case, "acquisitions", "/s", measured, "before")
    figures.ratio(
        f"{CONTENDERS} contenders: time for a contended lock, now / before",
        measured["before"],
        measured["now"],
        at_most=1.05,
    )


def old_run(bench: Bench, servers: Servers, *command: str) -> list[str]:
    return [
        bench.earlier().holdfast,
        "run",
        "--nodes",
        ",".join(servers.urls),
        "--membership",
        "bench",
        "-w",
        "60s",
        "contended",
        "--",
        *command,
    ]


def programs_beside_queue(bench: Bench, figures: Figures) -> None:
    seconds = 2 * PERIOD_S
    with Servers(bench.cores, NODES) as servers, Workers(bench) as workers:
        scene = Scene(servers, [workers.ours("contender", servers.urls) for _ in range(CONTENDERS)])
        # The programs that begin just after a chance wait longest.
        time.sleep((PAUSE_S - time.time()) % PERIOD_S)
        for worker in scene.workers:
            worker.send("contend", seconds, HOLD_US)
        scene.await_queue()
        with ThreadPoolExecutor(OLD_PROGRAMS) as pool:
            longest = max(
                pool.map(
                    lambda command: seconds_of(command, os.environ),
                    [old_run(bench, servers, "true")] * OLD_PROGRAMS,
                )
            )
        found = summary([worker.answer() for worker in scene.workers], None, seconds)
    figures.bound(
        f"{OLD_PROGRAMS} earlier programs beside a queue: longest wait / period of the " "pause",
        longest / PERIOD_S,
        at_most=MOST_PERIODS,
    )
    figures.show(
        f"the queue beside them: {found['acquisitions', '/s']:.0f} acquisitions per second, "
        f"longest wait {found['longest wait', 'ms']:.0f} ms"
    )


def old_holder(bench: Bench, figures: Figures) -> None:
    """A version without queues hands nothing over, so the waiters must find the free lock."""
    with Servers(bench.cores, NODES) as servers, Workers(bench) as workers:
        waiters = [workers.ours("contender", servers.urls) for _ in range(CONTENDERS)]
        command = old_run(bench, servers, "sh", "-c", f"echo; sleep {OLD_HOLD_S}; echo")
        with subprocess.Popen(command, stdout=subprocess.PIPE) as holder:
            assert holder.stdout
            holder.stdout.readline()
            for worker in waiters:
                worker.send("contend", 2, HOLD_US)
            if not holder.stdout.readline():
                raise RuntimeError("the earlier program did not run its command")
            ended = time.monotonic_ns()
        acquired = holds_of([worker.answer() for worker in waiters])[0].acquired
    figures.bound(
        f"an earlier program releases after {OLD_HOLD_S} s: time without a new holder / " "hold",
        (acquired - ended) * 1e-9 / OLD_HOLD_S,
        at_most=1,
    )


def run(bench: Bench, figures: Figures) -> None:
    if not bench.against:
        return
    progress("beside the earlier commit")
    contended_lock(bench, figures)
    programs_beside_queue(bench, figures)
    old_holder(bench, figures)
