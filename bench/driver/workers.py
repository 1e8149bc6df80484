"""Processes that do the work that is measured. Lines tell them what to do (bench/load/worker.h)."""
import json
import os
import subprocess
from collections.abc import Iterable
from typing import Any, NotRequired, Self, TypedDict

from driver.machine import BENCH, Cores, pinned
from driver.options import SYSTEM_PYTHON, Bench

PEERS = os.path.join(BENCH, "peers")
WITH_BLOCKS = os.path.join(PEERS, "with_blocks.py")
# The kinds of workers that start_package() knows, with their names in the output.
PACKAGES = {
    "C": "holdfast (C)",
    "threads": "holdfast (Python threads)",
    "asyncio": "holdfast (Python asyncio)",
    "Node": "holdfast (Node)",
}


def in_background(name: str) -> str:
    """Returns the name of the worker that does the same, but does not wait for its releases."""
    return f"{name}, background release"


def configuration_for(url: str, busy_poll: bool) -> str:
    settings = {"nodes": [url], "membership": "bench", "newInstallation": True}
    if busy_poll:
        return json.dumps(settings | {"busyPoll": True})
    # Such a client is for counts, in which the server may run under Valgrind.
    return json.dumps(settings | {"busyPoll": False, "commandTimeout": "15s"})


class Pairs(TypedDict):
    """What a worker measured while it ran pairs of acquire and release."""

    seconds: float
    cpu: float
    acquires: list[int]  # These are nanoseconds, as are those of the pairs.
    pairs: list[int]
    allocations: NotRequired[int]  # Only our own workers count them.
    failed: NotRequired[int]  # Only the libraries of Node give pairs up.


class Worker:
    """A process that has started when the constructor returns. It takes orders once ready() has
    returned."""

    def __init__(self, name: str, cores: Iterable[int], command: Iterable[str]) -> None:
        self.name = name
        self.process = subprocess.Popen(
            pinned(cores, command), stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True
        )
        assert self.process.stdin and self.process.stdout  # Both are pipes.
        self.stdin, self.stdout = self.process.stdin, self.process.stdout

    def ready(self) -> Self:
        self.answer()
        return self

    def send(self, *words: str | int) -> None:
        self.stdin.write(" ".join(map(str, words)) + "\n")
        self.stdin.flush()

    def answer(self) -> Any:
        """Returns the answer to the oldest order without one. Its type depends on the order."""
        line = self.stdout.readline()
        if not line:
            raise RuntimeError(f"{self.name} ended, with exit status {self.process.wait()}")
        return json.loads(line)

    def order(self, *words: str | int) -> Any:
        self.send(*words)
        return self.answer()

    def pairs(self, in_flight: int, count: int) -> Pairs:
        """Runs pairs, and waits until every node has answered all that it was sent."""
        measured: Pairs = self.order("pairs", in_flight, count)
        self.order("drain")
        return measured

    def close(self) -> None:
        self.process.kill()
        self.process.wait()
        self.stdin.close()
        self.stdout.close()


class Workers:
    """Starts workers, and ends them all at the end of a `with`."""

    def __init__(self, bench: Bench, cores: Cores | None = None) -> None:
        self.bench = bench
        self.cores = cores or bench.cores
        self.made: list[Worker] = []

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        for worker in reversed(self.made):  # A proxy outlives its clients.
            worker.close()

    def start(self, name: str, command: Iterable[str]) -> Worker:
        self.made.append(Worker(name, self.cores.load, command))
        return self.made[-1]

    def start_ours(
        self,
        kind: str,
        urls: Iterable[str],
        how: str = "fenced",
        under: Iterable[str] = (),
        name: str = "",
    ) -> Worker:
        command = [*under, self.bench.program, "worker", kind, ",".join(urls), how]
        return self.start(name or f"{kind} {how}", command)

    def ours(self, kind: str, urls: Iterable[str], how: str = "fenced") -> Worker:
        return self.start_ours(kind, urls, how).ready()

    def start_node(
        self, library: str, urls: Iterable[str], pipelining: bool = False, retry_ms: int = 0
    ) -> Worker:
        """With `retry_ms`, another library polls at this interval until it has the lock."""
        name = library + (" auto-pipelining" if pipelining else "")
        return self.start(name, self._node_command(library, urls, pipelining, retry_ms))

    def _node_command(
        self, library: str, urls: Iterable[str], pipelining: bool, retry_ms: int = 0
    ) -> list[str]:
        script = os.path.join(PEERS, "redlock.mjs")
        settings = [str(int(pipelining)), str(retry_ms)]
        return ["node", script, self.bench.modules, library, *settings, *urls]

    def start_package(
        self,
        package: str,
        url: str,
        busy_poll: bool = True,
        under: Iterable[str] = (),
        python: str = "",
    ) -> Worker:
        """Starts Holdfast in one of the PACKAGES."""
        command = self._package_command(package, url, busy_poll, python or self.bench.python)
        return self.start(PACKAGES[package], [*under, *command])

    def _package_command(self, package: str, url: str, busy_poll: bool, python: str) -> list[str]:
        if package == "Node":
            library = "holdfast" if busy_poll else "holdfast-sleeping"
            return self._node_command(library, [url], pipelining=False)
        configuration = configuration_for(url, busy_poll)
        if package == "C":
            return [self.bench.c_worker, configuration]
        return [*self._with_blocks(python), "holdfast", package, configuration]

    def start_background(self, package: str, url: str) -> Worker:
        """Starts Holdfast in one of the PACKAGES, with releases in the background."""
        library = "holdfast-background"
        configuration = configuration_for(url, busy_poll=True)
        if package == "Node":
            command = self._node_command(library, [url], pipelining=False)
        elif package == "C":
            command = [self.bench.c_worker, configuration, "background"]
        else:
            command = [*self._with_blocks(self.bench.python), library, package, configuration]
        return self.start(in_background(PACKAGES[package]), command)

    def _with_blocks(self, python: str) -> list[str]:
        site = os.path.join(self.bench.modules, "python")
        return ["env", f"PYTHONPATH={site}", python, "-B", WITH_BLOCKS]

    def start_redis_py(self, callers: str, url: str, retry_ms: int = 100) -> Worker:
        """Starts redis-py with `callers`, which are "threads" or "asyncio"."""
        command = [self.bench.python, "-B", WITH_BLOCKS, "redis-py", callers, url, str(retry_ms)]
        return self.start(f"redis-py ({callers})", command)

    def start_python(self, name: str, script: str, *arguments: str | int) -> Worker:
        return self.start(
            name, [SYSTEM_PYTHON, "-B", os.path.join(PEERS, script), *map(str, arguments)]
        )

    def proxy(self, port: int) -> tuple[Worker, int]:
        """Starts a proxy that can make a server slow, and returns it and its port."""
        worker = self.start("proxy", [self.bench.program, "proxy", str(port)])
        return worker, worker.answer()
