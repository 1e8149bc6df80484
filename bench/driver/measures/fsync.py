"""The headline figures on three servers, without persistence and with each policy of fsync."""
import contextlib
import tempfile

from driver.figures import Case, Figures, number, progress
from driver.machine import first_line
from driver.measures.free_locks import by_turns, quantiles, rates
from driver.options import Bench
from driver.servers import Servers
from driver.workers import Workers

NODES = 3
POLICIES = {
    "no persistence": "",
    "appendfsync everysec": "everysec",
    "appendfsync always": "always",
}
KINDS = ("plain", "async", "blocking")


def run(bench: Bench, figures: Figures) -> None:
    folder = tempfile.gettempdir()
    figures.show(
        f"the servers write to {folder} (set TMPDIR to change that), whose file system "
        f"is {first_line('findmnt', '-n', '-o', 'FSTYPE', '-T', folder)}"
    )
    with contextlib.ExitStack() as stack:
        servers = {
            policy: stack.enter_context(Servers(bench.cores, NODES, appendfsync))
            for policy, appendfsync in POLICIES.items()
        }
        workers = stack.enter_context(Workers(bench))
        clients = {
            f"{kind} {policy}": workers.ours(kind, servers[policy].urls)
            for policy in POLICIES
            for kind in KINDS
        }
        for in_flight in (1, 16, 64):
            progress(f"with and without persistence, {in_flight} in flight")
            turns = by_turns(clients, in_flight, 0.2, bench.rounds(7))
            for policy in POLICIES:
                measured = {kind: turns[f"{kind} {policy}"] for kind in KINDS}
                case: Case = {"nodes": NODES, "in flight": in_flight, "servers": policy}
                added = figures.add(
                    "fsync", case, "throughput", "pairs/s", rates(measured), "plain"
                )
                figures.add(
                    "fsync",
                    case,
                    "acquire p50",
                    "µs",
                    quantiles(measured, "acquires", 0.5),
                    "plain",
                )
                figures.show(
                    f"{NODES} nodes, {in_flight} in flight, {policy}, pairs/s: "
                    + "; ".join(f"{kind} {number(added.medians[kind])}" for kind in KINDS)
                )
