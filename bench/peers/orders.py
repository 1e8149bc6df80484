"""Lets a lock library of Python do what lines tell it (../load/worker.h). The library has its
default settings, and a thread for each lock in flight."""
import concurrent.futures
import functools
import json
import sys
import time
from collections.abc import Callable, Iterator, Mapping
from typing import Protocol, TypedDict, TypeVar

TTL_S = 10

Lock = TypeVar("Lock")


class Client(Protocol[Lock]):
    """What a library has to offer."""

    def acquire(self, name: str) -> Lock | None:
        """Waits for the lock, and returns None if the library gives up."""

    def release(self, lock: Lock) -> None:
        """Ends what acquire() returned."""


class Pairs(TypedDict):
    """The answer to `pairs`; the lists have nanoseconds."""

    seconds: float
    cpu: float
    acquires: list[int]
    pairs: list[int]


class Contention(TypedDict):
    """The answer to `contend`. A hold is the nanoseconds when the lock was asked for, acquired and
    released."""

    holds: list[tuple[int, int, int]]
    failed: int


def acquire_free(client: Client[Lock], name: str) -> Lock:
    lock = client.acquire(name)
    if lock is None:
        raise RuntimeError(f"the library did not acquire {name}, which nobody holds")
    return lock


def run_pairs(
    client: Client[Lock], name: str, left: Iterator[int], acquires: list[int], both: list[int]
) -> None:
    for _ in left:
        start = time.monotonic_ns()
        lock = acquire_free(client, name)
        acquires.append(time.monotonic_ns() - start)
        client.release(lock)
        both.append(time.monotonic_ns() - start)


def pairs(clients: Callable[[int], Client[Lock]], in_flight: int, count: int) -> Pairs:
    acquires: list[int] = []
    both: list[int] = []
    left = iter(list(range(count)))  # Threads may share a list's iterator.
    cpu, start = time.process_time(), time.monotonic()
    with concurrent.futures.ThreadPoolExecutor(in_flight) as pool:
        running = [
            pool.submit(run_pairs, clients(i), f"free:{i}", left, acquires, both)
            for i in range(in_flight)
        ]
    for one in running:
        one.result()
    return {
        "seconds": time.monotonic() - start,
        "cpu": time.process_time() - cpu,
        "acquires": acquires,
        "pairs": both,
    }


def contend(clients: Callable[[int], Client[Lock]], seconds: int, hold_us: int) -> Contention:
    client = clients(0)
    result: Contention = {"holds": [], "failed": 0}
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        asked = time.monotonic_ns()
        lock = client.acquire("contended")
        if lock is None:
            result["failed"] += 1
            continue
        acquired = time.monotonic_ns()
        time.sleep(hold_us / 1e6)
        result["holds"].append((asked, acquired, time.monotonic_ns()))
        client.release(lock)
    return result


def answer_orders(orders: Mapping[str, Callable[..., object]]) -> None:
    """Reports that the worker is ready, and answers the orders on standard input until it ends."""
    print("{}", flush=True)
    for line in sys.stdin:
        word, *numbers = line.split()
        print(json.dumps(orders[word](*map(int, numbers))), flush=True)


def serve(make_client: Callable[[], Client[Lock]]) -> None:
    @functools.cache
    def clients(_: int) -> Client[Lock]:
        return make_client()

    client = clients(0)
    client.release(acquire_free(client, "ready"))
    orders: dict[str, Callable[..., object]] = {
        "pairs": functools.partial(pairs, clients),
        "contend": functools.partial(contend, clients),
        "drain": dict,
    }
    answer_orders(orders)
