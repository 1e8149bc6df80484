"""A cache's get and set, and plain commands beside redis-benchmark."""
import functools
import subprocess
from typing import TypedDict

from driver.figures import Figures, alternate, progress
from driver.machine import pinned
from driver.options import Bench
from driver.servers import Servers
from driver.workers import Worker, Workers

IN_FLIGHT = 64
COUNT = 20_000


class Load(TypedDict):
    seconds: float
    cpu: float
    kept_bytes: int


def redis_benchmark(bench: Bench, port: int, connections: int) -> float:
    """Returns the SETs a second that redis-benchmark reaches."""
    command = [
        "redis-benchmark",
        "-p",
        str(port),
        "-c",
        str(connections),
        "-P",
        str(IN_FLIGHT),
        "-n",
        str(3 * COUNT),
        "-t",
        "set",
        "--csv",
    ]
    output = subprocess.run(
        pinned(bench.cores.load, command), capture_output=True, text=True, check=True
    ).stdout
    fields = output.strip().split("\n")[-1].split(",")
    return float(fields[1].strip('"'))


def rate(worker: Worker, order: str, in_flight: int, count: int) -> float:
    load: Load = worker.order(order, in_flight, count)
    return count / load["seconds"]


def run(bench: Bench, figures: Figures) -> None:
    progress("cache and plain commands")
    with Servers(bench.cores, 1) as servers, Workers(bench) as workers:
        worker = workers.ours("data", servers.urls)
        for in_flight, count in ((1, COUNT // 10), (IN_FLIGHT, COUNT)):
            measured = alternate(
                {
                    order: functools.partial(rate, worker, order, in_flight, count)
                    for order in ("get", "set")
                },
                bench.rounds(7),
            )
            figures.add("data", {"nodes": 1, "in flight": in_flight}, "cache", "/s", measured)
        port = servers.ports[0]
        measured = alternate(
            {
                "redis-benchmark, 1 connection": lambda: redis_benchmark(bench, port, 1),
                "redis-benchmark, 50 connections": lambda: redis_benchmark(bench, port, 50),
                "holdfast, one by one": lambda: rate(worker, "commands", IN_FLIGHT, COUNT),
                "holdfast, pipelines": lambda: rate(worker, "pipelines", IN_FLIGHT, COUNT),
            },
            bench.rounds(7),
        )
        added = figures.add(
            "data",
            {"nodes": 1, "in flight": IN_FLIGHT},
            "SETs",
            "/s",
            measured,
            "redis-benchmark, 1 connection",
        )
        load: Load = worker.order("commands", IN_FLIGHT, 5 * COUNT)
    figures.bound(
        "SETs one by one / redis-benchmark on one connection",
        added.ratios["holdfast, one by one"],
        at_least=0.4,
    )
    figures.bound(
        "memory kept after 100,000 commands", load["kept_bytes"], at_most=64 * 1024, unit=" B"
    )
