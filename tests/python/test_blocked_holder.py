"""A holder with a ttl of 1 s keeps its lock while Python is blocked for 3 s."""
import time
from concurrent.futures import ThreadPoolExecutor

from support import PATIENCE, until

HOLDERS = """
    import ctypes

    def say(*words):
        os.write(1, (" ".join(map(str, words)) + "\\n").encode())

    def block(name, sleep):
        say("holding")
        sys.stdin.read()
        sleep(3)
        say("leaving", name, time.monotonic())

    def gil(name):
        with locks.lock(name, ttl=1, wait=60):
            block(name, ctypes.PyDLL(None).sleep)  # PyDLL does not release the GIL.

    def loop(name):
        async def main():
            async with locks.lock(name, ttl=1, wait=60):
                block(name, time.sleep)
        asyncio.run(main())

    for hold in gil, loop:
        for number in range(20):
            if os.fork() == 0:
                hold(f"{name}:{hold.__name__}:{number}:")
                os._exit(0)
    sys.exit(any([os.wait()[1] for _ in range(40)]))
"""


def test_the_waiter_enters_only_after_the_blocked_holder_has_left(spawn, locks, name, queued):
    def enter(name):
        with locks.lock(name, wait=2 * PATIENCE):
            return time.monotonic()

    holders = spawn(HOLDERS)
    names = [f"{name}:{kind}:{number}:" for kind in ("gil", "loop") for number in range(20)]
    for _ in names:
        holders.expect("holding")
    with ThreadPoolExecutor(len(names)) as pool:
        entered = pool.map(enter, names)
        until(lambda: all(map(queued, names)))
        holders.finish()
    left = dict(holders.expect("leaving").split() for _ in names)
    in_order = [name for name, when in zip(names, entered) if when > float(left[name])]
    for kind in "gil", "loop":
        print(f"blocked {kind}: {sum(kind in name for name in in_order)} of 20 in order")
    assert in_order == names
