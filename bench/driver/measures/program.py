"""What users measure with the program: `holdfast bench`, and the time that `holdfast run` takes."""
import functools
import json
import os
import subprocess
import time
from collections.abc import Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from typing import TypedDict

from driver.figures import Case, Figures, alternate, carries, progress
from driver.options import Bench
from driver.servers import Servers

SHELLS = 12


class Run(TypedDict):
    """One of the runs that `holdfast bench --json` prints. There is more in it."""

    name: str
    clients: int
    acquired: int
    per_second: float
    acquire_ms: Mapping[str, float]
    overlaps: int
    stale_fences: int


def seconds_of(command: Sequence[str], env: Mapping[str, str]) -> float:
    start = time.perf_counter()
    subprocess.run(
        command, env=env, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, check=True
    )
    return time.perf_counter() - start


def start_of_commands(
    bench: Bench, figures: Figures, program: str, env: Mapping[str, str], port: int
) -> None:
    commands = {
        "redis-cli ping": ["redis-cli", "-p", str(port), "ping"],
        "true": ["true"],
        "holdfast run": [program, "run", "command", "--", "true"],
    }
    measured = alternate(
        {name: functools.partial(seconds_of, command, env) for name, command in commands.items()},
        bench.rounds(60),
    )
    milliseconds = {name: [1e3 * one for one in all_of] for name, all_of in measured.items()}
    added = figures.add("program", {"nodes": 3}, "command", "ms", milliseconds, "redis-cli ping")
    # Waiting for a retry or a timeout, at the start or the exit, costs many times this.
    figures.bound(
        "3 nodes: time of holdfast run -- true / redis-cli ping",
        added.ratios["holdfast run"],
        at_most=5,
    )


def jobs_per_second(wrapper: Sequence[str], env: Mapping[str, str]) -> float:
    jobs = 4 * SHELLS
    start = time.perf_counter()
    with ThreadPoolExecutor(SHELLS) as pool:
        list(pool.map(lambda _: seconds_of([*wrapper, "sleep", "0.01"], env), range(jobs)))
    return jobs / (time.perf_counter() - start)


def shells_in_line(figures: Figures, program: str, env: Mapping[str, str], folder: str) -> None:
    wrappers = {
        "flock": ["flock", os.path.join(folder, "job")],
        "holdfast run": [program, "run", "-w", "60s", "job", "--"],
    }
    measured = alternate(
        {
            name: functools.partial(jobs_per_second, wrapper, env)
            for name, wrapper in wrappers.items()
        },
        3,
    )
    figures.add("program", {"shells": SHELLS}, "jobs of 10 ms", "/s", measured, "flock")
    figures.ratio(
        f"{SHELLS} shells run a job of 10 ms under one lock: holdfast run / flock",
        measured["holdfast run"],
        measured["flock"],
    )


def run(bench: Bench, figures: Figures) -> None:
    seconds = 1 if bench.short else 10
    progress(f"holdfast bench, three runs of {seconds} s")
    program = bench.holdfast
    with Servers(bench.cores, 3) as servers:
        env = {**os.environ, "HOLDFAST_NODES": ",".join(servers.urls)}
        page = os.path.join(servers.folder, "page.html")
        command = [
            program,
            "bench",
            "--new-installation",
            "--full",
            "--json",
            "--duration",
            f"{seconds}s",
            "--report",
            page,
        ]
        output = subprocess.run(command, env=env, stdout=subprocess.PIPE, check=True)
        with open(page, encoding="utf-8") as file:
            figures.page = file.read()
        start_of_commands(bench, figures, program, env, servers.ports[0])
        if not bench.check:
            shells_in_line(figures, program, env, servers.folder)
    runs: list[Run] = json.loads(output.stdout)["runs"]
    for one in runs:
        case: Case = {"clients": one["clients"], "locks": one["name"].replace("_", " ")}
        figures.add("program", case, "locks", "/s", {"holdfast bench": [one["per_second"]]})
        for name, share in (("p50", 0.5), ("p99", 0.99), ("max", None)):
            if share is None or carries(one["acquired"], share):
                figures.add(
                    "program",
                    case,
                    f"acquire {name}",
                    "ms",
                    {"holdfast bench": [one["acquire_ms"][name]]},
                )
    wrong = sum(one["overlaps"] + one["stale_fences"] for one in runs)
    figures.bound("holdfast bench: locks with two holders, or with an old fence", wrong, at_most=0)
