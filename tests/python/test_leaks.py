import json

from support import LONG, PATIENCE, SEED, until

COUNT = 100_000 if LONG else 3000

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
    # A connection to each server once a caller has to wait, and a timer once the servers are slow.
    assert growth["descriptors"] <= 4
    assert growth["objects"] < 100 and growth["rss_kib"] < 3000


EXPIRER = """
    import gc, json, logging
    logging.disable(logging.WARNING)

    def let_expire(first, count):
        start = time.thread_time()
        for number in range(first, first + count):
            try:
                locks.lock(f"{name}:{number}", ttl=0.2, auto_extend=False, wait=60).acquire()
            except holdfast.UndecidedError:
                pass  # A busy host has used up the ttl.
        seconds = time.thread_time() - start
        locks.lock(name, ttl=1, auto_extend=False, wait=60).acquire().wait_lost()
        gc.collect()
        with open("/proc/self/statm") as memory:
            rss = int(memory.read().split()[1]) * os.sysconf("SC_PAGE_SIZE") // 1024
        print("figures", json.dumps({"objects": len(gc.get_objects()), "rss_kib": rss,
                                     "cpu_us": round(seconds / count * 1e6)}))

    count = int(os.environ["COUNT"])
    let_expire(0, count // 10)
    let_expire(count, count)
    let_expire(2 * count, count // 10)
"""


def test_locks_that_are_left_to_expire_leak_nothing(spawn, server):
    child = spawn(EXPIRER, COUNT=str(COUNT), HOLDFAST_NODES=server().patient_url)
    child.finish(timeout=PATIENCE + COUNT / 20)
    before, _, after = (json.loads(child.expect("figures")) for _ in range(3))
    print(f"before and after {COUNT} expired locks: {before}, {after}")
    assert after["objects"] < before["objects"] + 100
    assert after["rss_kib"] < before["rss_kib"] + 10_000  # More locks may be held at one time.
    assert after["cpu_us"] < 5 * before["cpu_us"]


INTERRUPTED = """
    import random

    class Interruption(BaseException):
        pass

    def interrupt(*_):
        global is_armed
        if is_armed:
            is_armed = False
            raise Interruption

    def use(name):
        with locks.lock(name, ttl=30, wait=60):
            pass

    locks.ready()
    start = time.monotonic()
    for _ in range(20):
        use(name)
    cycle = (time.monotonic() - start) / 20
    signal.signal(signal.SIGALRM, interrupt)
    random.seed(os.environ["SEED"])
    is_armed, kept = False, []
    while len(kept) < int(os.environ["COUNT"]):
        try:
            is_armed = True
            signal.setitimer(signal.ITIMER_REAL, random.uniform(1e-6, 2 * cycle))
            while is_armed:
                use(f"{name}:{len(kept)}")
        except Interruption as error:
            kept.append(error)  # Its traceback must not keep the lock.
    print("interrupted")
    sys.stdin.read()
"""


def test_blocks_that_a_signal_interrupts_leave_no_lock(spawn, server):
    node, count = server(), 10_000 if LONG else 500
    child = spawn(INTERRUPTED, COUNT=str(count), SEED=SEED, HOLDFAST_NODES=node.patient_url)
    child.expect("interrupted")
    until(lambda: not node.redis.keys("lock:*"))  # The child still extends any lock that is left.
    child.finish()
    print(f"no lock is left by {count} interrupted blocks")
