"""What users measure with the program: `holdfast bench`, and the time that `holdfast run` takes."""
import functools
import json
import os
import subprocess
import time
from collections.abc import Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from typing import TypedDict

from driver.figures import Case, Figures, alternate, progress
from driver.options import Bench
from driver.servers import Servers


class Run(TypedDict):
    """One of the runs that `holdfast bench --json` prints. There is more in it."""
    name: str
    clients: int
    per_second: float
    acquire_ms: Mapping[str, float]
    hand_over_ms: Mapping[str, float]
    overlaps: int
    stale_fences: int


def seconds_of(command: Sequence[str], env: Mapping[str, str]) -> float:
    start = time.perf_counter()
    subprocess.run(command, env=env, stderr=subprocess.DEVNULL, check=True)
    return time.perf_counter() - start


def start_of_commands(bench: Bench, figures: Figures, program: str, env: Mapping[str, str]) -> None:
    commands = {"true": ["true"], "holdfast run": [program, "run", "command", "--", "true"]}
    measured = alternate({name: functools.partial(seconds_of, command, env)
                          for name, command in commands.items()}, bench.rounds(60))
    milliseconds = {name: [1e3 * one for one in all_of] for name, all_of in measured.items()}
    medians = figures.add("program", {"nodes": 3}, "true", "ms", milliseconds).medians
    figures.bound("3 nodes: holdfast run adds to a command",
                  medians["holdfast run"] - medians["true"], at_most=15, reached=150, unit=" ms")


def shells_in_line(figures: Figures, program: str, env: Mapping[str, str]) -> None:
    shells, runs = 12, 240
    command = [program, "run", "-w", "60s", "job", "--", "sleep", "0.01"]
    start = time.perf_counter()
    with ThreadPoolExecutor(shells) as pool:
        list(pool.map(lambda _: seconds_of(command, env), range(runs)))
    figures.bound(f"{shells} shells run a job of 10 ms under one lock",
                  runs / (time.perf_counter() - start), at_least=40, reached=10, unit="/s")


def run(bench: Bench, figures: Figures) -> None:
    seconds = 1 if bench.quick else 3 if bench.check else 10
    progress(f"holdfast bench, three runs of {seconds} s")
    program = os.path.join(os.path.dirname(bench.program), "holdfast")
    with Servers(bench.cores, 3) as servers:
        env = {**os.environ, "HOLDFAST_NODES": ",".join(servers.urls)}
        page = os.path.join(servers.folder, "page.html")
        command = [program, "bench", "--new-installation", "--full", "--json", "--duration",
                   f"{seconds}s", "--report", page]
        output = subprocess.run(command, env=env, stdout=subprocess.PIPE, check=True)
        with open(page, encoding="utf-8") as file:
            figures.page = file.read()
        start_of_commands(bench, figures, program, env)
        shells_in_line(figures, program, env)
    runs: list[Run] = json.loads(output.stdout)["runs"]
    for one in runs:
        case: Case = {"clients": one["clients"], "locks": one["name"].replace("_", " ")}
        figures.add("program", case, "locks", "/s", {"holdfast bench": [one["per_second"]]})
        for share in ("p50", "p99", "max"):
            figures.add("program", case, f"acquire {share}", "ms",
                        {"holdfast bench": [one["acquire_ms"][share]]})
    wrong = sum(one["overlaps"] + one["stale_fences"] for one in runs)
    figures.bound("holdfast bench: locks with two holders, or with an old fence", wrong, at_most=0)
