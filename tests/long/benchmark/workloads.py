"""Compares the figures of `holdfast bench` with what its server has seen.

cycles       For each workload, the cycles and names agree with the server's notifications of
             written lock keys, and no rate exceeds what the hold time or --rate allows.
connections  64 callers on one connection cost the server at most half as much CPU time per cycle
             as on 64 connections. The reported CPU time agrees with the server's own.
no_lock      A run that ends before its first grant is reported as an error, also with --check.
"""
import argparse
import json
import os
import re
import statistics
import subprocess
import tempfile
from collections import Counter
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import exit_codes
import waiting
from relay import Relay
from servers import Server, default_server, find_program, urls
from waiting import PATIENCE_S, expect

Run = dict[str, Any]

WORKLOADS = [
    "",
    "--full",
    "--names 2 --hold 100ms",
    "--names 3 --hold 1ms",
    "--names 1000",
    "--clients 3 --hold 700ms",
    "--clients 4 --hold 900ms",
    "--clients 32 --rate 500 --hold 20ms",
    "--clients 4 --names 100 --rate 20",
    "--clients 2 --rate 1000000",
    "--clients 64 --connections 1 --full",
    "--clients 64 --connections 4 --names 16 --hold 5ms",
    "--clients 200 --connections 2 --hold 50ms",
    "--clients 500 --connections 10 --names 10000 --hold 2ms",
]
SETTINGS = ['save ""', "client-output-buffer-limit pubsub 0 0 0"]
PATIENT_TIMEOUTS = "?commandTimeout=8000&connectTimeout=8000"
NAME_PREFIXES = {"one_client": "one", "own_locks": "own-", "same_lock": "same"}
TRIALS = 3  # Before a run with bursts, each client may take its lock this often.


def run_holdfast(program: str, url: str, *words: str, status: int = 0) -> str:
    end = subprocess.run(
        [program, *words],
        env={"PATH": os.environ["PATH"], "HOLDFAST_NODES": url},
        capture_output=True,
        text=True,
        timeout=PATIENCE_S,
        check=False,
    )
    expect(end.returncode == status, f"{words} exited with {end.returncode}: {end.stderr}")
    return end.stdout


def benchmark(program: str, server: Server, workload: str) -> list[Run]:
    words = ["bench", "--json", "--duration=3s", *workload.split()]
    runs: list[Run] = json.loads(run_holdfast(program, urls([server]), *words))["runs"]
    return runs


def benchmark_and_watch(
    program: str, server: Server, workload: str
) -> tuple[list[Run], Counter[str]]:
    """Also returns how often the server has given each lock to a holder."""
    grants: Counter[str] = Counter()
    with server.client.pubsub() as messages:
        messages.subscribe("__keyevent@0__:set")
        messages.get_message(timeout=PATIENCE_S)  # The subscription has begun.
        runs = benchmark(program, server, workload)
        messages.ping()  # Its reply follows all earlier notifications.
        for message in messages.listen():
            if message["type"] == "pong":
                break
            if key := re.fullmatch(r"lock:bench-\w+:(.*)", message["data"]):
                grants[key[1]] += 1
    return runs, grants


def check_counts(run: Run, grants: Counter[str]) -> int:
    """Returns the server's count of the run's locks."""
    names = [name for name in grants if name.startswith(NAME_PREFIXES[run["name"]])]
    counted = sum(grants[name] for name in names)
    # The benchmark omits its trials, and the locks that it gets after the end of the run.
    is_contended = run["names_requested"] < run["clients"]
    omitted = run["connections"] + run["clients"] * (1 + is_contended + TRIALS * run["in_bursts"])
    expect(0 <= counted - run["acquired"] <= omitted, f"the server has counted {counted}: {run}")
    expect(0 <= len(names) - run["names"] <= run["clients"], f"{len(names)} names were used: {run}")
    expect(sum(run["by_second"]) == run["acquired"], f"the seconds do not add up: {run}")
    return counted


def check_rate(run: Run) -> None:
    holders = min(run["clients"], run["names_requested"])
    rate = run["per_second"]
    if run["rate"]:
        expect(rate <= run["rate"], f"faster than --rate: {run}")
    if run["hold_ms"]:
        most = holders * 1000 / run["hold_ms"]
        expect(rate <= most, f"faster than the hold time allows: {run}")
        # Beside a long hold time, the server's share of a cycle is small.
        if run["hold_ms"] >= 50:
            expect(rate >= 0.9 * most, f"far below {most} per second: {run}")
    if not run["in_bursts"]:
        unexplained = abs(rate * run["seconds"] - run["acquired"])
        expect(unexplained <= holders + 1, f"the rate does not match the cycles: {run}")


def run_cycles(program: str, server: Server) -> None:
    server.client.config_set("notify-keyspace-events", "E$")
    for workload in WORKLOADS:
        runs, grants = benchmark_and_watch(program, server, workload)
        print(workload or "(default)")
        for run in runs:
            counted = check_counts(run, grants)
            check_rate(run)
            expect(not run["errors_by_cause"], f"errors on a healthy server: {run}")
            print(
                f"  {run['name']:10}  {run['acquired']:6} cycles, {counted:6} by the server,"
                f" {run['per_second']:8.1f} per second",
                flush=True,
            )


def cpu_ms_of(server: Server) -> float:
    info = server.client.info("cpu")
    return 1000 * float(info["used_cpu_sys"] + info["used_cpu_user"])


def cost_of_second_run(program: str, server: Server, workload: str) -> float:
    before_ms = cpu_ms_of(server)
    runs = benchmark(program, server, workload)
    used_ms = cpu_ms_of(server) - before_ms
    reported_ms = sum(run["server_cpu_ms_per_cycle"] * run["acquired"] for run in runs)
    expect(0.9 * used_ms <= reported_ms <= used_ms, f"{reported_ms} ms of CPU, not {used_ms}")
    return float(runs[1]["server_cpu_ms_per_cycle"])


def run_connections(program: str, server: Server) -> None:
    ratios = []
    for _ in range(3):
        separate = cost_of_second_run(program, server, "--full --clients 64")
        shared = cost_of_second_run(program, server, "--full --clients 64 --connections 1")
        print(f"{shared:.3f} ms per cycle on one connection, {separate:.3f} ms on 64")
        ratios.append(shared / separate)
    ratio = statistics.median(ratios)
    print(f"median ratio: {ratio:.2f}")
    expect(ratio <= 0.5, "one connection does not halve the server's CPU time")


def run_no_lock(program: str, server: Server) -> None:
    words = ["bench", "--json", "--duration=4ms", "--clients=2", "--full"]
    with ExitStack() as cleanup:
        url = Relay(server.port, cleanup, delay_s=0.004).url + PATIENT_TIMEOUTS
        for command in (words, [*words, "--check=max=1m"]):
            result = json.loads(run_holdfast(program, url, *command, status=exit_codes.HELD))
            acquired = [run["acquired"] for run in result["runs"]]
            expect(acquired == [0, 0, 0], f"other runs: {result}")
            expect(result["error"]["code"] == exit_codes.HELD, f"another error: {result}")
            expect("sound" not in result, f"a failed benchmark counts as sound: {result}")


EXPERIMENTS = {"cycles": run_cycles, "connections": run_connections, "no_lock": run_no_lock}


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("program", type=find_program, help="the holdfast program")
    parser.add_argument("experiment", choices=EXPERIMENTS)
    parser.add_argument("--server", type=find_program, default=default_server())
    arguments = parser.parse_args()
    with waiting.whole_test() as cleanup:
        folder = Path(cleanup.enter_context(tempfile.TemporaryDirectory()))
        server = Server(arguments.server, folder / "server", SETTINGS, cleanup)
        run_holdfast(
            arguments.program, urls([server]) + PATIENT_TIMEOUTS, "init", "--new-installation"
        )
        EXPERIMENTS[arguments.experiment](arguments.program, server)


if __name__ == "__main__":
    main()
