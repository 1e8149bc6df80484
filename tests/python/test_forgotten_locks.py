"""Locks that the program can no longer release, because their objects were garbage-collected."""
import asyncio
import copy
import gc
import math
import threading
import time
from contextlib import ExitStack

import holdfast
import pytest
from holdfast.testing import FakeServers
from support import HOUR, PATIENCE, connect, until


def notices(caplog, name):
    return [line for line in caplog.messages if f'"{name}" was garbage-collected' in line]


def is_forgotten(locks, name, caplog):
    """Forgets another lock, whose notice comes after any earlier one."""
    gc.collect()
    locks.lock(f"{name}:later", wait=PATIENCE).acquire()
    until(lambda: notices(caplog, f"{name}:later"))
    return bool(notices(caplog, name))


def forget_in_a_cycle(locks, name):
    cycle = [locks.lock(name).acquire()]
    cycle.append(cycle)


def forget_in_a_thread_object(locks, name):
    class Worker(threading.Thread):
        def run(self):
            self.lock = locks.lock(name).acquire()

    worker = Worker()
    worker.start()
    worker.join()


FORGETTING = {
    "acquire": lambda locks, name: locks.lock(name).acquire(),
    "task": lambda locks, name: asyncio.run(locks.lock(name).acquire_async()),
    "attach": lambda locks, name: locks.attach(name, locks.lock(name).acquire().detach()),
    "unclosed ExitStack": lambda locks, name: ExitStack().enter_context(locks.lock(name)),
    "cycle": forget_in_a_cycle,
    "thread object": forget_in_a_thread_object,
}


def test_a_forgotten_lock_is_logged_and_stays_held(servers, caplog):
    locks, other = connect(servers), connect(servers)
    for name, forget in FORGETTING.items():
        forget(locks, name)
        gc.collect()
        [notice] = until(lambda: notices(caplog, name))
        assert "ends 1 h" in notice
        assert other.inspect(name).held
        other.break_lock(name)  # Closing would leave it to the ExitStack.


def test_closing_releases_a_forgotten_lock(servers, caplog):
    with connect(servers) as locks:
        locks.lock("a").acquire()
        until(lambda: notices(caplog, "a"))
    assert not connect(servers).inspect("a").held


def test_a_lock_in_a_block_is_not_forgotten(servers, name, caplog):
    async def in_a_task():
        async with locks.lock(f"{name}:task"):
            assert not is_forgotten(locks, f"{name}:task", caplog)

    def in_a_generator_that_is_garbage():
        itself = yield
        with locks.lock(f"{name}:generator"):
            yield itself

    locks = connect(servers)
    with locks.lock(f"{name}:request"), locks.lock(f"{name}:lock").acquire(), ExitStack() as stack:
        stack.enter_context(locks.lock(f"{name}:stack"))
        for kind in "request", "lock", "stack":
            assert not is_forgotten(locks, f"{name}:{kind}", caplog)
    assert not locks.atomize(name)(is_forgotten)(locks, name, caplog)
    asyncio.run(in_a_task())
    generator = in_a_generator_that_is_garbage()
    next(generator)
    generator.send(generator)
    del generator
    assert not is_forgotten(locks, f"{name}:generator", caplog)


def test_a_lock_that_the_program_still_reaches_is_not_forgotten(servers, caplog):
    async def watch():
        watcher = asyncio.create_task(locks.lock("watched").acquire().wait_lost_async())
        await asyncio.sleep(0)
        assert not is_forgotten(locks, "watched", caplog)
        watcher.cancel()

    locks = connect(servers)
    request = locks.lock("request")
    request.acquire()
    assert not is_forgotten(locks, "request", caplog)
    request.release()
    with copy.copy(locks.lock("copied").acquire()):
        assert not is_forgotten(locks, "copied", caplog)
    asyncio.run(watch())


def test_only_a_lock_that_is_extended_up_to_a_limit_is_logged(servers, caplog):
    locks = connect(servers)
    locks.lock("released").acquire().release()
    locks.lock("detached").acquire().detach()
    locks.lock("expiring", auto_extend=False).acquire()
    locks.lock("endless", max_hold=math.inf).acquire()
    for name in "released", "detached", "expiring", "endless":
        assert not is_forgotten(locks, name, caplog)
    locks.lock("limited", max_hold=2 * HOUR).acquire()
    assert "ends 2 h" in until(lambda: notices(caplog, "limited"))[0]


def test_a_forgotten_fake_lock_ends_an_hour_after_its_grant(monkeypatch, caplog):
    def set_clock(seconds):
        monkeypatch.setattr(threading, "_time", lambda: time.monotonic() + seconds)
        assert locks.lock("tick", ttl=0.2, auto_extend=False).acquire().wait_lost()

    locks = FakeServers().client()
    held = {name: locks.lock(name).acquire() for name in ("early", "late")}
    locks.lock("longer", max_hold=2 * HOUR).acquire()
    set_clock(HOUR / 2)
    del held["early"]
    until(lambda: notices(caplog, "early"))
    set_clock(HOUR - 5 * PATIENCE)
    assert locks.inspect("early").held
    set_clock(HOUR)
    assert not locks.inspect("early").held and locks.inspect("late").held
    del held["late"]
    until(lambda: not locks.inspect("late").held)
    assert locks.inspect("longer").held


def test_a_configured_endless_hold_is_a_choice(name, caplog):
    with holdfast.Client({"nodes": ["fake://"], "lock": {"maxHold": "forever"}}) as endless:
        endless.lock(name).acquire()
        with holdfast.Client("fake://") as locks:
            assert not is_forgotten(locks, name, caplog)


@pytest.mark.parametrize("environment", [{}, {"HOLDFAST_NODES": "fake://"}], ids=["real", "fake"])
def test_neither_a_forked_child_nor_the_exit_forgets_a_lock(spawn, environment):
    child = spawn(
        """
        lock = locks.lock(name, wait=60).acquire()
        if os.fork() == 0:
            del lock
            locks.ready()
        else:
            assert os.wait()[1] == 0 and lock.held
        """,
        **environment,
    )
    child.finish()
    assert not [line for line in child.lines if "garbage" in line or "Exception" in line]
