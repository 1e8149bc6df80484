"""What an acquire and a release cost a server, with fencing and without, and by the plain
client's commands."""
import functools

from driver.figures import Figures, alternate, progress
from driver.options import Bench
from driver.servers import Counters, Servers
from driver.workers import Worker, Workers

NAMES = 10_000
GOALS = {"fenced": 2.1, "lean": 1.5}  # The server's CPU time for a pair, over the plain client's.


def halves(worker: Worker, servers: Servers) -> dict[tuple[str, str], float]:
    """Returns the µs that each half of a pair took of one server's processor: in scripts, and in
    the whole process, which also reads, writes, and collects the interpreter's garbage."""
    cost = {}
    for half in ("acquire", "release"):
        before = Counters.of(servers)
        worker.order(half, NAMES)
        taken = Counters.of(servers).since(before)
        cost[half, "script"] = taken.script_us / NAMES
        cost[half, "process"] = taken.cpu_s / NAMES * 1e6
    cost["pair", "process"] = cost["acquire", "process"] + cost["release", "process"]
    return cost


def run(bench: Bench, figures: Figures) -> None:
    progress("what a pair costs the server")
    with Servers(bench.cores, 1) as servers, Workers(bench) as workers:
        workers.ours("async", servers.urls)
        clients = {
            "plain": workers.ours("plain", servers.urls),
            **{how: workers.ours("limit", servers.urls, how) for how in GOALS},
        }
        for worker in clients.values():
            halves(worker, servers)  # New names cost the server memory.
        taken = alternate(
            {name: functools.partial(halves, worker, servers) for name, worker in clients.items()},
            bench.rounds(9),
        )
    for half, part in taken["plain"][0]:
        # The plain client's acquire is no script.
        costs = {
            name: [one[half, part] for one in turns]
            for name, turns in taken.items()
            if name in GOALS or part == "process"
        }
        figures.add("server", {"half": half, "counted": part}, "server CPU", "µs", costs, "plain")
        if half == "pair":
            for how, most in GOALS.items():
                figures.ratio(
                    f"server CPU for a pair, {how} / plain client",
                    costs[how],
                    costs["plain"],
                    at_most=most,
                )
