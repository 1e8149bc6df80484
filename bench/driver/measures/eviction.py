"""What the protection against eviction costs (docs/internals/eviction.md)."""
import functools
from pathlib import Path

from driver.figures import Case, Figures, alternate, progress
from driver.machine import Cores
from driver.measures.callers import Load
from driver.measures.counts import PAIRS, field
from driver.measures.free_locks import by_turns, rates
from driver.options import Bench
from driver.servers import Counters, Servers, ask, server_with
from driver.workers import Worker, Workers

EVICTING = "volatile-lru"
HELD_LOCKS = 50_000
NAMES_USED_ONCE = 1_000_000
# Relative to noeviction: the goal for the throughput, and the bound on the server's instructions.
LEAST_THROUGHPUT = {Load("async", 1): 0.85, Load("async", 64): 0.68, Load("hot", 10): 0.7}
MOST_INSTRUCTIONS = {Load("async", 1): 1.55, Load("async", 64): 1.6, Load("hot", 10): 1.35}
# The bounds on the Redis commands per pair, by the number of calls in flight.
MOST_COMMANDS = {
    1: {"none held": 12.1, "many held": 14.1},
    64: {"none held": 1.42, "many held": 1.48},  # With two halves of 32 calls.
}
# Valgrind writes its counts to dump.1, dump.2 and so on, whenever the server runs ECHO.
CALLGRIND = (
    "valgrind",
    "--quiet",
    "--tool=callgrind",
    "--dump-before=echoCommand",
    "--callgrind-out-file=dump",
)


def cost_of_slice(worker: Worker, servers: Servers, in_flight: int, pairs: int) -> Counters:
    before = Counters.of(servers)
    worker.pairs(in_flight, pairs)
    return Counters.of(servers).since(before)


def throughput(bench: Bench, figures: Figures, load: Load) -> None:
    cores = Cores(least=2)
    with (
        server_with("noeviction", cores) as plain,
        server_with(EVICTING, cores) as evicting,
        Workers(bench, cores) as workers,
    ):
        clients = {
            "noeviction": workers.ours(load.kind, plain.urls, "waited"),
            EVICTING: workers.ours(load.kind, evicting.urls, "waited"),
        }
        measured = rates(by_turns(clients, load.in_flight, bench.slice_seconds, bench.rounds(15)))
    figures.add("eviction", {"load": str(load)}, "throughput", "pairs/s", measured, "noeviction")
    figures.ratio(
        f"{load}: throughput, {EVICTING} / noeviction",
        measured[EVICTING],
        measured["noeviction"],
        at_least=LEAST_THROUGHPUT[load],
    )


def instructions_per_pair(bench: Bench, policy: str, load: Load) -> float:
    """Returns the server's instructions in the cheapest of some slices."""
    cores, slices = Cores(least=2), 4
    pairs = 4 * PAIRS if load.in_flight == 64 else PAIRS
    with server_with(policy, cores, CALLGRIND) as servers, Workers(bench, cores) as workers:
        worker = workers.ours(load.kind, servers.urls, "sleeping+waited")
        for _ in range(slices):
            worker.pairs(load.in_flight, pairs)
            ask(servers.ports[0], "ECHO", "")
        folder = Path(servers.folder, str(servers.ports[0]))
        return min(field(dump, "totals") for dump in folder.glob("dump.*")) / pairs


def instructions(bench: Bench, figures: Figures, load: Load) -> None:
    counts = {
        policy: [instructions_per_pair(bench, policy, load)] for policy in ("noeviction", EVICTING)
    }
    case: Case = {"load": str(load)}
    added = figures.add("eviction", case, "server instructions per pair", "", counts, "noeviction")
    figures.bound(
        f"{load}: server instructions, {EVICTING} / noeviction",
        added.ratios[EVICTING],
        at_most=MOST_INSTRUCTIONS[load],
    )


def with_held_locks(bench: Bench, figures: Figures, in_flight: int) -> None:
    """The held locks expire after 30 s, so the slices must end before then."""
    cores = Cores(least=2)
    pairs = 4 * PAIRS if in_flight == 1 else 32 * PAIRS
    with (
        server_with(EVICTING, cores) as empty,
        server_with(EVICTING, cores) as busy,
        Workers(bench, cores) as workers,
    ):
        slices = {
            name: functools.partial(
                cost_of_slice, workers.ours("async", servers.urls), servers, in_flight, pairs
            )
            for name, servers in (("none held", empty), ("many held", busy))
        }
        workers.ours("holder", busy.urls).order("hoard", HELD_LOCKS)
        costs = alternate(slices, bench.rounds(15))
        _, shadow_count = ask(busy.ports[0], "HGET", "holdfast:guard", "shadows").split(":")
    figures.bound(
        f"{in_flight} in flight: locks still held after the slices",
        int(shadow_count),
        at_least=HELD_LOCKS,
    )
    cpu = {name: [cost.cpu_s / pairs * 1e6 for cost in turns] for name, turns in costs.items()}
    case: Case = {"in flight": in_flight, "held": HELD_LOCKS}
    figures.add("eviction", case, "server CPU per pair", "µs", cpu, "none held")
    figures.ratio(
        f"{in_flight} in flight: server CPU with {HELD_LOCKS:,} locks held / with none",
        cpu["many held"],
        cpu["none held"],
        at_most=1.5,
    )
    for name, turns in costs.items():
        figures.bound(
            f"{in_flight} in flight, {EVICTING}, {name}: Redis commands per pair",
            min(cost.executed for cost in turns) / pairs,
            at_most=MOST_COMMANDS[in_flight][name],
        )


def guard_size(bench: Bench, figures: Figures) -> None:
    names = NAMES_USED_ONCE // 10 if bench.short else NAMES_USED_ONCE
    with server_with(EVICTING, bench.cores) as servers, Workers(bench) as workers:
        workers.ours("holder", servers.urls).order("once", names)
        reply = ask(servers.ports[0], "MEMORY", "USAGE", "holdfast:guard", "SAMPLES", "0")
    figures.bound(
        f"the guard's size after {names:,} short locks with different names",
        int(reply.removeprefix(":")),
        at_most=100_000,
        unit=" B",
    )


def run(bench: Bench, figures: Figures) -> None:
    progress("servers that evict keys")
    for load in LEAST_THROUGHPUT:
        throughput(bench, figures, load)
        instructions(bench, figures, load)
    for in_flight in MOST_COMMANDS:
        with_held_locks(bench, figures, in_flight)
    guard_size(bench, figures)
