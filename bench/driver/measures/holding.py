"""Many locks held by automatic extension, and many calls that wait."""
from typing import TypedDict

from driver.figures import Figures, progress
from driver.options import Bench
from driver.servers import SCRIPTS, Counters, Servers
from driver.workers import Worker, Workers

LOCKS = 10_000
WAITERS = 1_000
MOST_CPU = 5  # In % of a CPU. A client that spins, or keeps scanning its locks, takes far more.


class Held(TypedDict):
    cpu_share: float
    lost: int
    bytes_per_lock: float


class Waiting(TypedDict):
    bytes_per_waiter: float


class Crowd(TypedDict):
    cpu_share: float
    grown_bytes: float


def run(bench: Bench, figures: Figures) -> None:
    seconds = 10 if bench.short else 20
    progress(f"{LOCKS} locks held for {seconds} s")
    with Servers(bench.cores, 3) as servers, Workers(bench) as workers:
        held: Held = workers.ours("holder", servers.urls).order("hold", LOCKS, seconds)
        waiting: Waiting = workers.ours("holder", servers.urls).order("wait", LOCKS)
    case = {"nodes": 3, "locks": LOCKS}
    for metric, unit, value in (
        ("core", "%", 100 * held["cpu_share"]),
        ("memory per held lock", "B", held["bytes_per_lock"]),
        ("memory per waiter", "B", waiting["bytes_per_waiter"]),
        ("lost", "", held["lost"]),
    ):
        figures.add("holding", case, metric, unit, {"async": [value]})
    figures.bound("10,000 held locks: memory each", held["bytes_per_lock"], at_most=2048, unit=" B")
    figures.bound("10,000 held locks: CPU", 100 * held["cpu_share"], at_most=MOST_CPU, unit="%")
    figures.bound("10,000 held locks: lost", held["lost"], at_most=0)
    wait_for_one(bench, figures)


def stay(servers: Servers, waiting: Worker, seconds: int) -> tuple[Crowd, float]:
    """Lets them wait. Returns also the commands that each node got per second."""
    sent = (*SCRIPTS, "ping")
    before = Counters.of(servers, sent)
    crowd: Crowd = waiting.order("stay", seconds)
    return crowd, Counters.of(servers, sent).since(before).commands / 3 / seconds


def wait_for_one(bench: Bench, figures: Figures) -> None:
    """Waiting for a lock that nobody releases costs next to nothing, however many calls wait."""
    seconds = 5 if bench.short else 20
    progress(f"{WAITERS} calls wait for one lock for {seconds} s")
    with Servers(bench.cores, 3) as servers, Workers(bench) as workers:
        waiting = workers.ours("holder", servers.urls)
        waiting.order("crowd", WAITERS)
        # On a slow machine the last of these calls take their places after seconds.
        for _ in range(10):
            if stay(servers, waiting, 1)[1] < 10:
                break
        crowd, commands = stay(servers, waiting, seconds)
    case = {"nodes": 3, "waiters": WAITERS}
    for metric, unit, value in (
        ("core", "%", 100 * crowd["cpu_share"]),
        ("memory grown", "B", crowd["grown_bytes"]),
        ("commands to each node", "/s", commands),
    ):
        figures.add("holding", case, metric, unit, {"async": [value]})
    figures.bound(
        "1,000 calls wait for one lock: commands to each node", commands, at_most=2, unit="/s"
    )
    figures.bound(
        "1,000 calls wait for one lock: memory grown",
        crowd["grown_bytes"],
        at_most=100_000,
        unit=" B",
    )
    figures.bound(
        "1,000 calls wait for one lock: CPU", 100 * crowd["cpu_share"], at_most=MOST_CPU, unit="%"
    )
