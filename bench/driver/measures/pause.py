"""The pause for polling clients: a queue that nobody polls must not pause, and a queue that is told
to pause must let another library in."""
import random
import time

from driver.figures import Figures, progress
from driver.measures.contention import HOLD_US, Contention, contend, summary
from driver.measures.waiting import CONTENDERS, KEY, NODES, Scene
from driver.options import Bench
from driver.servers import Servers, ask
from driver.workers import Workers

# A queue pauses for 300 ms in each period (docs/internals/locks.md, Polling clients).
PERIOD_S = 9
PAUSE_S = 0.32
MOST_PERIODS = 1.11  # The longest wait of a polling client.
WINDOW_S = 10  # Long enough to contain a pause.


def count_pauses(servers: Servers) -> int:
    """Counts the keys that pauses have left on the servers in the last 10 s."""
    headers = [ask(port, "KEYS", "holdfast:way:[0-9]*") for port in servers.ports]
    return sum(int(header.removeprefix("*")) for header in headers)


def without_pollers(bench: Bench, figures: Figures) -> None:
    results: dict[str, list[Contention]] = {}
    pauses: dict[str, int] = {}
    seconds = WINDOW_S if bench.short else 2 * WINDOW_S
    for name, kind in (("always pausing", "pausing"), ("default", "contender")):
        if bench.check and name != "default":
            continue
        progress(f"{CONTENDERS} processes want one lock for {seconds} s: {name}")
        with Servers(bench.cores, NODES) as servers, Workers(bench) as workers:
            contenders = [workers.ours(kind, servers.urls) for _ in range(CONTENDERS)]
            results[name] = contend(contenders, seconds, HOLD_US)
            pauses[name] = count_pauses(servers)
    found = {name: summary(results[name], None, seconds) for name in results}
    for key in (
        ("longest wait", "ms"),
        ("wait p99", "ms"),
        ("wait p50", "ms"),
        ("acquisitions", "/s"),
    ):
        figures.add(
            "pause",
            {"contenders": CONTENDERS},
            *key,
            {name: [one[key]] for name, one in found.items() if key in one},
            "always pausing",
        )
    # Waits are no proof, because a stall of the machine looks like a pause.
    figures.bound(f"{CONTENDERS} contenders: pauses without a poller", pauses["default"], at_most=0)


def poll_once(servers: Servers) -> bool:
    """Takes and releases the lock as other Redlock libraries do."""
    taken = [
        port
        for port in servers.ports
        if ask(port, "SET", KEY, "foreign", "NX", "PX", "10000") == "+OK"
    ]
    for port in taken:
        ask(port, "DEL", KEY)
    return len(taken) > NODES / 2


def with_a_poller(bench: Bench, figures: Figures) -> None:
    progress("another library polls at a queue that never empties")
    with Servers(bench.cores, NODES) as servers, Workers(bench) as workers:
        scene = Scene(servers, [workers.ours("pausing", servers.urls) for _ in range(CONTENDERS)])
        for worker in scene.workers:
            worker.send("contend", 5 * PERIOD_S, HOLD_US)
        scene.await_queue()
        waits = []
        # The second wait begins just after a pause, so it is the longest.
        for _ in range(1 if bench.short else 2):
            time.sleep(PAUSE_S)
            start = time.monotonic()
            while not poll_once(servers) and time.monotonic() - start < 2 * PERIOD_S:
                time.sleep(random.uniform(0.1, 0.3))
            waits.append(time.monotonic() - start)
        pauses = count_pauses(servers)
    figures.bound("a queue that always pauses: pauses counted", pauses, at_least=1)
    figures.add(
        "pause",
        {"contenders": CONTENDERS},
        "wait of another library",
        "s",
        {"always pausing": [max(waits)]},
    )
    figures.bound(
        "another library polls at a queue that always pauses: wait / period",
        max(waits) / PERIOD_S,
        at_most=MOST_PERIODS,
    )


def run(bench: Bench, figures: Figures) -> None:
    without_pollers(bench, figures)
    with_a_poller(bench, figures)
