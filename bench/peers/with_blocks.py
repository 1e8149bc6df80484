"""Runs empty `with` blocks on the locks of Holdfast or redis-py, as a worker (../load/worker.h).
  with_blocks.py holdfast|holdfast-background threads|asyncio CONFIGURATION
  with_blocks.py redis-py threads|asyncio URL RETRY_MS
All callers share one client. Both libraries would wait for a held lock, and have the same ttl.
Each call has a new name, and Holdfast's client has waited before.
"""
import asyncio
import concurrent.futures
import contextlib
import functools
import itertools
import os
import sys
import time
from collections.abc import Callable, Iterator
from typing import Any

from orders import TTL_S, Contention, Pairs, answer_orders

MakeLock = Callable[[str], contextlib.AbstractContextManager[object]]
MakeAsyncLock = Callable[[str], contextlib.AbstractAsyncContextManager[object]]

PREFIX = f"new:{os.getpid()}:"
NUMBERS = itertools.count()


class Slice:
    """Hands pairs out to the callers, and keeps their times. Its clocks start at once."""

    def __init__(self, count: int) -> None:
        self.left: Iterator[int] = iter(list(range(count)))  # Threads may share a list's iterator.
        self.acquires: list[int] = []
        self.pairs: list[int] = []
        self.cpu_at_start = time.process_time()
        self.start = time.monotonic()

    def run(self, lock: MakeLock) -> None:
        for _ in self.left:
            name = f"{PREFIX}{next(NUMBERS)}"
            start = time.monotonic_ns()
            with lock(name):
                self.acquires.append(time.monotonic_ns() - start)
            self.pairs.append(time.monotonic_ns() - start)

    async def run_async(self, lock: MakeAsyncLock) -> None:
        for _ in self.left:
            name = f"{PREFIX}{next(NUMBERS)}"
            start = time.monotonic_ns()
            async with lock(name):
                self.acquires.append(time.monotonic_ns() - start)
            self.pairs.append(time.monotonic_ns() - start)

    def result(self) -> Pairs:
        return {
            "seconds": time.monotonic() - self.start,
            "cpu": time.process_time() - self.cpu_at_start,
            "acquires": self.acquires,
            "pairs": self.pairs,
        }


def run_sections(lock: MakeLock, end: int, hold_us: int) -> list[tuple[int, int, int]]:
    """Computes for `hold_us` under the contended lock, again and again."""
    holds = []
    while (asked := time.monotonic_ns()) < end:
        with lock("contended"):
            acquired = time.monotonic_ns()
            while time.monotonic_ns() < acquired + hold_us * 1000:
                pass
            holds.append((asked, acquired, time.monotonic_ns()))
    return holds


def make_operation(
    lock: Callable[..., Any], names: int, permits: int, is_reader: int, extensions: int
) -> MakeLock:
    """Makes Holdfast's `lock` perform an Operation (../load/contestant.h)."""

    @contextlib.contextmanager
    def perform(name: str) -> Iterator[None]:
        wanted = ["pool"] if permits or is_reader else [f"{name}:{i}" for i in range(names)]
        with lock(wanted, shared=bool(is_reader), max_holders=permits or None) as held:
            for _ in range(extensions):
                held.extend(TTL_S)
            yield

    return perform


def serve_threads(exclusive_lock: MakeLock) -> None:
    lock = exclusive_lock
    # The threads outlive a slice, as those of a server do. The first caller is the main thread.
    pool = concurrent.futures.ThreadPoolExecutor(max_workers=64)

    def pairs(in_flight: int, count: int) -> Pairs:
        work = Slice(count)
        others = [pool.submit(work.run, lock) for _ in range(1, in_flight)]
        work.run(lock)
        for other in others:
            other.result()
        return work.result()

    def compete(callers: int, seconds: int, hold_us: int) -> Contention:
        end = time.monotonic_ns() + seconds * 10**9
        running = [pool.submit(run_sections, lock, end, hold_us) for _ in range(callers)]
        return {"holds": [hold for caller in running for hold in caller.result()], "failed": 0}

    def operation(*numbers: int) -> dict[str, object]:
        nonlocal lock
        lock = make_operation(exclusive_lock, *numbers)
        return {}

    answer_orders({"pairs": pairs, "compete": compete, "operation": operation, "drain": dict})


def serve_tasks(lock: MakeAsyncLock) -> None:
    loop = asyncio.new_event_loop()

    async def run_tasks(in_flight: int, count: int) -> Pairs:
        work = Slice(count)
        await asyncio.gather(*(work.run_async(lock) for _ in range(in_flight)))
        return work.result()

    def pairs(in_flight: int, count: int) -> Pairs:
        return loop.run_until_complete(run_tasks(in_flight, count))

    answer_orders({"pairs": pairs, "drain": dict})


def wait_once(lock: MakeLock) -> None:
    def hold() -> None:
        with lock(PREFIX + "busy"):
            time.sleep(0.2)

    with concurrent.futures.ThreadPoolExecutor() as pool:
        for holder in [pool.submit(hold), pool.submit(hold)]:
            holder.result()


# Each library is imported by its own function, because the other one may not be installed.
def serve_holdfast(callers: str, configuration: str, in_background: bool = False) -> None:
    import holdfast

    locks = holdfast.Client(configuration)
    locks.ready()
    lock = functools.partial(locks.lock, wait=60, release_in_background=in_background)
    wait_once(lock)
    if callers == "threads":
        serve_threads(lock)
    else:
        serve_tasks(lock)


def serve_redis_py(callers: str, url: str, retry_ms: str) -> None:
    import redis
    import redis.asyncio

    sleep = int(retry_ms) / 1000
    if callers == "threads":
        make_lock = redis.Redis.from_url(url).lock
        serve_threads(functools.partial(make_lock, timeout=TTL_S, sleep=sleep))
    else:
        make_async_lock = redis.asyncio.Redis.from_url(url).lock
        serve_tasks(functools.partial(make_async_lock, timeout=TTL_S, sleep=sleep))


def main(library: str, *arguments: str) -> None:
    libraries: dict[str, Callable[..., None]] = {
        "holdfast": serve_holdfast,
        "holdfast-background": functools.partial(serve_holdfast, in_background=True),
        "redis-py": serve_redis_py,
    }
    libraries[library](*arguments)


main(*sys.argv[1:])
