import json
import os

from support import PATIENCE

COUNT = 100_000 if os.environ.get("HOLDFAST_TEST_LONG") == "1" else 3000

LOCKER = """
    import gc, json

    def blocking(count):
        for number in range(count):
            with locks.lock(f"{name}:{number % 1000}", wait=60) as lock:
                if number % 50 == 0:
                    lock.extend(10), lock.wait_lost(0)
                    try:
                        locks.lock(name, ttl=0).acquire()
                    except holdfast.InvalidArgumentError:
                        pass

    async def task(number, count):
        for _ in range(count):
            async with locks.lock(f"{name}:task:{number}", wait=60):
                pass
        cancelled = asyncio.create_task(locks.lock(f"{name}:cancel:{number}").acquire_async())
        await asyncio.sleep(0)
        cancelled.cancel()

    async def tasks(count):
        await asyncio.gather(*(task(number, count // 25) for number in range(25)))

    def measure(count):
        for _ in range(count // 1000):
            blocking(500)
            asyncio.run(tasks(500))
            with holdfast.Client() as client, client.lock(name, wait=60):
                pass
        gc.collect()
        with open("/proc/self/statm") as memory:
            rss = int(memory.read().split()[1]) * os.sysconf("SC_PAGE_SIZE") // 1024
        print("figures", json.dumps({"descriptors": len(os.listdir("/proc/self/fd")),
                                     "objects": len(gc.get_objects()), "rss_kib": rss}))

    measure(1000)
    measure(int(os.environ["COUNT"]))
"""


def test_locks_leak_nothing(spawn):
    child = spawn(LOCKER, COUNT=str(COUNT))
    child.finish(timeout=PATIENCE + COUNT / 20)
    before, after = (json.loads(child.expect("figures")) for _ in range(2))
    growth = {key: after[key] - before[key] for key in before}
    print(f"growth over {COUNT} locks: {growth}")
    assert growth["descriptors"] <= 3  # A connection to each server, once a caller has to wait.
    assert growth["objects"] < 100 and growth["rss_kib"] < 3000
