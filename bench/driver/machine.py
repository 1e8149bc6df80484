"""The machine that is measured on: its processors, and what is installed."""
import datetime
import json
import os
import platform
import subprocess
from collections.abc import Iterable

BENCH = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))


class Cores:
    """The processors that servers and load run on. They are apart where there are `least`: four, or
    two for one lock at a time. With fewer, several busy servers on one processor would be all that
    is measured."""

    def __init__(self, least: int = 4) -> None:
        cores = sorted(os.sched_getaffinity(0))
        half = len(cores) // 2 if len(cores) >= least else 0
        self.apart = half > 0
        self.servers = cores[:half] if self.apart else cores
        self.load = cores[half:]


def pinned(cores: Iterable[int], command: Iterable[str]) -> list[str]:
    """Returns `command` so that it runs on these processors, and the kernel ends it if this process
    dies first."""
    names = ",".join(map(str, cores))
    return ["setpriv", "--pdeathsig", "KILL", "taskset", "--cpu-list", names, *command]


def first_line(*command: str) -> str:
    try:
        output = subprocess.run(command, capture_output=True, text=True, check=False).stdout
    except FileNotFoundError:
        return "not installed"
    return output.strip().split("\n")[0]


def processor() -> str:
    with open("/proc/cpuinfo", encoding="ascii") as lines:
        for line in lines:
            if line.startswith("model name"):
                return line.split(":")[1].strip()
    return platform.machine()


def stolen_seconds() -> float:
    """Returns the time since boot for which a hypervisor has withheld the average processor."""
    with open("/proc/stat", encoding="ascii") as stat:
        ticks = int(stat.readline().split()[8])
    return ticks / os.sysconf("SC_CLK_TCK") / (os.cpu_count() or 1)


def node_modules() -> str:
    """Names the modules of Node that are installed, with their versions."""
    with open(os.path.join(BENCH, "peers", "package.json"), encoding="utf-8") as package:
        wanted: dict[str, str] = json.load(package)["dependencies"]
    return ", ".join(f"{name} {version.removeprefix('npm:')}" for name, version in wanted.items())


def redis_py_versions(python: str) -> str:
    """Names the versions of this interpreter, and of the redis-py and hiredis that it imports."""
    code = (
        "import hiredis, redis\n"
        "print(f'redis-py {redis.__version__}, hiredis {hiredis.__version__}')"
    )
    modules = subprocess.check_output([python, "-c", code], text=True).strip()
    return f"{first_line(python, '--version')}: {modules}"


def versions(with_node: bool, python: str, with_others: bool) -> dict[str, str]:
    """Returns the versions of all that takes part, by name."""
    found = {
        "holdfast": first_line("git", "-C", BENCH, "describe", "--always", "--dirty"),
        "compiler": first_line("g++", "--version"),
        "server": first_line("redis-server", "--version"),
    }
    if with_node:
        found["node"] = f"{first_line('node', '--version')}: {node_modules()}"
    if python:
        found["python"] = redis_py_versions(python)
    if with_others:
        found["others"] = first_line(
            "dpkg-query", "-W", "-f", "${Package} ${Version}", "python3-redis"
        )
    return found


def describe(cores: Cores, with_node: bool, python: str, with_others: bool) -> dict[str, str]:
    """Returns what a reader of the figures wants to know, by name."""
    with open("/proc/loadavg", encoding="ascii") as file:
        load = file.read().split()[0]
    where = "on processors of their own" if cores.apart else "on the same processors"
    return {
        "date": datetime.datetime.now().astimezone().isoformat(timespec="seconds"),
        "processors": f"{os.cpu_count()} x {processor()}, servers and load {where}",
        "load before": load,
        "system": f"{platform.freedesktop_os_release()['PRETTY_NAME']}, Linux {platform.release()}",
    } | versions(with_node, python, with_others)
