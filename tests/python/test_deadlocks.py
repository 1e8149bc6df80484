"""A caller waits for a lock that it has from acquire(). Each test has a process of its own."""
import asyncio

import pytest

BLOCKING = "locks.lock(name, wait=600).acquire()"
IN_A_TASK = """
        async def main():
            first = await locks.lock(name, wait=60).acquire_async()
            loop = asyncio.get_running_loop()
            {}
            await locks.lock(name, wait=600).acquire_async()
        asyncio.run(main())
"""


def in_a_thread(preparation, options=""):
    return f"""
        first = locks.lock(name, wait=60, {options}).acquire()
        {preparation}
        {BLOCKING}
    """


CERTAIN = {
    "one thread": in_a_thread("pass"),
    "a thread has ended": in_a_thread("t = threading.Thread(target=int); t.start(); t.join()"),
    "the last permit": in_a_thread("pass", "max_holders=1").replace("600", "600, max_holders=1"),
    "a longer max_hold": in_a_thread("pass", "max_hold=3600"),
    "fake servers": "\n        import holdfast.testing as t; locks = t.FakeServers().client()"
    + in_a_thread("time.sleep(0.1)"),
    "a handler for shutdown": in_a_thread("signal.signal(signal.SIGTERM, lambda *_: sys.exit())"),
    "a watchdog": in_a_thread("signal.signal(signal.SIGALRM, sys.exit); signal.alarm(600)"),
    "common libraries": in_a_thread("import celery, gevent, multiprocessing.pool, redis, ssl"),
    "a loop's handler for shutdown": IN_A_TASK.format(
        "loop.add_signal_handler(signal.SIGTERM, loop.stop)"
    ),
    "one task": IN_A_TASK.format("pass"),
    "a cancelled timer": IN_A_TASK.format("loop.call_later(600, int).cancel()"),
    "a blocked loop": IN_A_TASK.format(f"loop.call_soon(first.release); {BLOCKING}"),
}
if hasattr(asyncio, "timeout"):
    CERTAIN["a timeout"] = IN_A_TASK.format("await asyncio.timeout(600).__aenter__()")

# Each release waits for the warning, so that it cannot come before the second acquire.
AFTER_WARNING = """
        import logging, socket
        warned = threading.Event()
        logging.getLogger("holdfast").addFilter(lambda record: warned.set() or True)
        def release(lock):
            warned.wait()
            lock.release()
"""
POSSIBLE = {
    "another thread": in_a_thread("threading.Thread(target=release, args=[first]).start()"),
    "a timer": in_a_thread("threading.Timer(0.01, release, [first]).start()"),
    "a signal handler": in_a_thread(
        "signal.signal(signal.SIGALRM, lambda *_: warned.is_set() and first.release()); "
        "signal.setitimer(signal.ITIMER_REAL, 0.1, 0.1)"
    )
    + "    signal.setitimer(signal.ITIMER_REAL, 0)",
    "a greenlet": in_a_thread(
        "import gevent.monkey; gevent.monkey.patch_all(); gevent.spawn_later(0.01, first.release)"
    ),
    "an expiry": in_a_thread("pass", "ttl=3, auto_extend=False"),
    "max_hold": in_a_thread("pass", "ttl=3, max_hold=3"),
    "another task": IN_A_TASK.format("task = asyncio.create_task(first.release_async())"),
    "a callback": IN_A_TASK.format("loop.call_soon(first.release)"),
    "a loop's timer": IN_A_TASK.format("loop.call_later(0.01, first.release)"),
    "an executor": IN_A_TASK.format("loop.run_in_executor(None, release, first)"),
    "a socket": IN_A_TASK.format(
        "pair = socket.socketpair(); loop.add_reader(pair[0], first.release); pair[1].send(b'.')"
    ),
}


@pytest.mark.parametrize("case", CERTAIN)
def test_a_certain_deadlock_is_an_error_at_once(spawn, case):
    child = spawn(CERTAIN[case])
    child.finish(1)
    assert child.lines[-1].startswith("holdfast.DeadlockError")


def test_a_garbage_collection_during_the_check_does_not_hang(spawn):
    child = spawn(
        """
        import contextlib, gc

        class Garbage:
            def __init__(self):
                self.cycle = self
                self.local = threading.local()  # Freeing it takes the mutex of the list of threads.

            def __del__(self):
                if is_checking:
                    Garbage()

        first = locks.lock(name, wait=60).acquire()
        is_checking = True
        gc.set_threshold(1)
        Garbage()
        with contextlib.suppress(holdfast.DeadlockError):
            locks.lock(name, wait=600).acquire()
        is_checking = False
        assert gc.isenabled()
        """
    )
    child.finish()


@pytest.mark.parametrize("case", POSSIBLE)
def test_a_lock_that_something_else_ends_is_awaited(spawn, case):
    child = spawn(AFTER_WARNING + POSSIBLE[case])
    child.finish()
    assert sum("possible deadlock" in line for line in child.lines) == 1
