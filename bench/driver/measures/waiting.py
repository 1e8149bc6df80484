"""Eight processes that want one lock, while something fails."""
import contextlib
import itertools
import os
import signal
import time
from collections.abc import Callable
from typing import NamedTuple

from driver.figures import Figures, progress
from driver.lossy_proxy import LossyProxy
from driver.measures.contention import Contention, contend, holds_of
from driver.options import Bench
from driver.servers import Servers, ask
from driver.workers import Worker, Workers

NODES = 3
CONTENDERS = 8
BEFORE_S = 0.3
ATTEMPTS = 5
TTL_MS = 2_000  # That of bench/load/contender.cc.
KEY = "lock:contended"
QUEUE = "holdfast:wait:lock:contended"


class Scene(NamedTuple):
    servers: Servers
    workers: list[Worker]

    def holder(self) -> int:
        """Returns the process that has the lock, once there is one."""
        return self.process_of(lambda: ask(self.servers.ports[0], "GET", KEY))

    def next_waiter(self) -> int:
        script = (
            "local first = redis.call('ZRANGE', KEYS[1], 0, 0)[1] or '' "
            "local client = string.match(first, '^%x+:(%x+):') or '' "
            "return redis.call('GET', 'holdfast:client:' .. client) or ''"
        )
        return self.process_of(lambda: ask(self.servers.ports[0], "EVAL", script, "1", QUEUE))

    def await_queue(self) -> None:
        """Returns when most of the workers are in the queue."""
        deadline = time.monotonic() + 5
        while int(ask(self.servers.ports[0], "ZCARD", QUEUE)[1:]) < len(self.workers) - 2:
            if time.monotonic() > deadline:
                raise RuntimeError("the contenders do not queue")

    def process_of(self, owner: Callable[[], str]) -> int:
        deadline = time.monotonic() + 5
        while time.monotonic() < deadline:
            process = owner().rpartition(":")[2]
            if process.isdigit() and int(process) in [one.process.pid for one in self.workers]:
                return int(process)
        raise RuntimeError("no contender has the lock, or waits for it")

    def on_all(self, *words: str) -> None:
        for port in self.servers.ports:
            ask(port, *words)


def stop_holder(scene: Scene) -> int:
    """Returns the process that was stopped while it had the lock."""
    while True:
        process = scene.holder()
        os.kill(process, signal.SIGSTOP)
        if scene.holder() == process:
            return process
        os.kill(process, signal.SIGCONT)


def kill_holder(scene: Scene) -> None:
    os.kill(stop_holder(scene), signal.SIGKILL)


def kill_waiter(scene: Scene) -> None:
    """It might get the lock before it is dead, and then a holder would die. So the holder is
    stopped meanwhile."""
    holder = stop_holder(scene)
    waiter = scene.next_waiter()
    os.kill(waiter, signal.SIGKILL)
    next(one for one in scene.workers if one.process.pid == waiter).process.wait()
    os.kill(holder, signal.SIGCONT)


def stop_waiter(scene: Scene) -> None:
    os.kill(scene.next_waiter(), signal.SIGSTOP)


def cut_one(scene: Scene) -> None:
    ask(scene.servers.ports[0], "CLIENT", "KILL", "TYPE", "pubsub")


def cut_all(scene: Scene) -> None:
    scene.on_all("CLIENT", "KILL", "TYPE", "pubsub")


def stop_node(scene: Scene) -> None:
    scene.servers.stop(0)
    time.sleep(2)
    scene.servers.processes[0].send_signal(signal.SIGCONT)


def foreign_holder(scene: Scene) -> None:
    """Another library has the lock for 300 ms, and deletes it. (It takes the lock by force, and so
    the holder must not mind.)"""
    scene.on_all("SET", KEY, "foreign", "PX", "10000")
    time.sleep(0.3)
    scene.on_all("DEL", KEY)


class Fault(NamedTuple):
    name: str
    strike: Callable[[Scene], None]
    hold_ms: int
    at_most: float  # The longest time without a new holder, in ttls.
    seconds: int = 2


# A few round trips, with room for a busy processor. No waiter asks again by itself before this.
AT_ONCE = 0.025
FAULTS = (
    Fault("nothing", lambda scene: None, 1, AT_ONCE),
    Fault("the next waiter is killed", kill_waiter, 20, AT_ONCE + 20 / TTL_MS),
    Fault("the holder is killed", kill_holder, 20, 1 + AT_ONCE, 3),
    Fault("the next waiter is stopped", stop_waiter, 20, 1.5, 4),
    Fault("the subscriptions to one node are cut", cut_one, 1, AT_ONCE),
    Fault("all subscriptions are cut", cut_all, 1, AT_ONCE),
    Fault("a node is stopped for 2 s", stop_node, 1, AT_ONCE, 3),
    Fault("a foreign holder deletes its key early", foreign_holder, 1, 600 / TTL_MS),
)


def longest_time_without(bench: Bench, fault: Fault) -> float:
    """Returns the longest time in ms in which nobody got the lock."""
    with Servers(bench.cores, NODES) as servers, Workers(bench) as workers:
        scene = Scene(servers, [workers.ours("contender", servers.urls) for _ in range(CONTENDERS)])
        end = time.monotonic() + fault.seconds
        for worker in scene.workers:
            worker.send("contend", fault.seconds, fault.hold_ms * 1_000)
        time.sleep(BEFORE_S)
        fault.strike(scene)
        time.sleep(max(0, end - time.monotonic()))
        results: list[Contention] = []
        for worker in scene.workers:
            if worker.process.poll() is None and not is_stopped(worker.process.pid):
                results.append(worker.answer())
    return longest_gap(results, end) - fault.hold_ms


def longest_gap(results: list[Contention], end: float) -> float:
    """Counts the time up to `end` too, so that a lock that never recovers has a long gap."""
    acquired = [*(hold.acquired for hold in holds_of(results)), end * 1e9]
    return max(later - earlier for earlier, later in itertools.pairwise(acquired)) * 1e-6


def lose_notices(bench: Bench, figures: Figures) -> None:
    progress(f"{CONTENDERS} processes want one lock: 5 % of the notices are lost")
    seconds = 4 if bench.short else 7
    with Servers(bench.cores, NODES) as servers, contextlib.ExitStack() as stack, Workers(
        bench
    ) as workers:
        proxies = [stack.enter_context(LossyProxy(port, 0.05)) for port in servers.ports]
        urls = [proxy.url for proxy in proxies]
        contenders = [workers.ours("contender", urls) for _ in range(CONTENDERS)]
        end = time.monotonic() + seconds
        longest = longest_gap(contend(contenders, seconds, 1_000), end)
    lost = sum(proxy.lost for proxy in proxies)
    add(figures, f"5 % of the notices are lost ({lost})", longest, 1)


def add(figures: Figures, fault: str, longest_ms: float, at_most: float) -> None:
    metric = f"{fault}: longest time without a new holder"
    figures.add(
        "waiting", {"nodes": NODES, "contenders": CONTENDERS}, metric, "ms", {"queue": [longest_ms]}
    )
    figures.bound(f"{metric} / ttl", longest_ms / TTL_MS, at_most=at_most)


def is_stopped(process: int) -> bool:
    with open(f"/proc/{process}/stat", encoding="utf-8") as stat:
        return stat.read().rpartition(")")[2].split()[0] == "T"


def run(bench: Bench, figures: Figures) -> None:
    for fault in FAULTS:
        progress(f"{CONTENDERS} processes want one lock: {fault.name}")
        # One stall of the machine spoils a maximum. A slow recovery shows in every attempt.
        for attempt in range(1, ATTEMPTS + 1):
            longest = longest_time_without(bench, fault)
            if longest <= fault.at_most * TTL_MS:
                break
            figures.show(f"{fault.name}: attempt {attempt} had no new holder for {longest:.0f} ms")
        add(figures, fault.name, longest, fault.at_most)
    lose_notices(bench, figures)
