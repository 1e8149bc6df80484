"""close() and running blocks, on the fake and on real servers."""
import asyncio
import itertools
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import AsyncExitStack, ExitStack, suppress
from pathlib import Path

import holdfast
import pytest
from support import PATIENCE, script, until


@pytest.fixture
def locks(servers):
    client = servers.client()
    client.ready()
    return client


@pytest.fixture
def other(servers):
    client = servers.client()
    client.ready()
    return client


@pytest.fixture
def pool():
    with ThreadPoolExecutor(4) as executor:
        yield executor


def entered_by_stack(request):
    stack = ExitStack()
    stack.lock = stack.enter_context(request)
    return stack


BLOCKS = {
    "request": lambda request: request,
    "lock": lambda request: request.acquire(),
    "stack": entered_by_stack,
}


@pytest.mark.parametrize("kind", BLOCKS)
def test_a_block_is_told_to_stop_and_keeps_its_lock(locks, other, pool, caplog, kind):
    def work():
        with BLOCKS[kind](locks.lock("a", ttl=1)) as entered:
            lock = getattr(entered, "lock", entered)
            began.set()
            assert lock.wait_lost(PATIENCE) and not lock.held
            with pytest.raises(holdfast.LostError, match="closed"):
                lock.check()
            may_end.wait(PATIENCE)

    began, may_end = threading.Event(), threading.Event()
    outside = locks.lock("outside").acquire()
    working = pool.submit(work)
    assert began.wait(PATIENCE)
    closing = pool.submit(locks.close)
    until(lambda: "close() waits" in caplog.text)  # That takes longer than the ttl.
    assert other.inspect("a").held and not closing.done()
    assert outside.wait_lost(0) and other.lock("outside", wait=PATIENCE).acquire()
    with pytest.raises(holdfast.CancelledError):
        locks.lock("b").acquire()
    may_end.set()
    closing.result(PATIENCE)
    assert not other.inspect("a").held and working.result(PATIENCE) is None
    assert caplog.text.count("close() waits") == 1 and "['a']" in caplog.text


def test_a_waiting_call_is_cancelled_while_a_block_runs(locks, other, pool):
    with other.lock("busy"), locks.lock("a"):
        waiter = pool.submit(locks.lock("busy", wait=PATIENCE).acquire)
        until(waiter.running)
        locks.close()
        assert isinstance(waiter.exception(PATIENCE), holdfast.CancelledError)


def test_a_close_inside_a_block_ends_with_that_block(locks, other):
    locks.lock("outside").acquire()
    with locks.lock("a") as lock:
        locks.close()
        locks.close()
        assert not lock.held and other.inspect("a").held
        assert other.lock("outside", wait=PATIENCE).acquire()
    assert not other.inspect("a").held


def test_the_client_disconnects_after_its_last_block(server):
    node = server()
    locks = holdfast.Client(node.url)
    with locks.lock("a", wait=PATIENCE):
        locks.close()
        assert len(node.redis.client_list()) > 1
    until(lambda: len(node.redis.client_list()) == 1)


def test_two_blocks_that_close_do_not_wait_for_each_other(locks, pool):
    @locks.atomize(lambda name: name)
    def work(name):
        both_began.wait(PATIENCE)
        locks.close()
        return name

    both_began = threading.Barrier(2)
    assert list(pool.map(work, "ab", timeout=PATIENCE)) == ["a", "b"]


def test_a_block_whose_lock_is_lost_is_not_awaited(locks, pool):
    def work():
        with locks.lock("a", ttl=1, auto_extend=False):
            began.set()
            closed.wait(2 * PATIENCE)

    began, closed = threading.Event(), threading.Event()
    working = pool.submit(work)
    assert began.wait(PATIENCE)
    locks.close()
    assert not working.done()
    closed.set()
    assert "closed" not in str(working.exception(PATIENCE))
    assert isinstance(working.exception(), holdfast.LostError)


@pytest.mark.parametrize("checks", [False, True])
def test_a_job_that_is_told_to_stop_is_no_success(locks, other, checks):
    with pytest.raises(holdfast.LostError), locks.run_once("job", per=3600) as run:
        locks.close()
        if checks:
            run.check()
    with pytest.raises(holdfast.AlreadyRunError) as refused:
        other.run_once("job", per=3600).acquire()
    assert refused.value.outcome == "the client was closed"


def test_an_awaited_close_waits_for_other_tasks(locks, other):
    async def work(began):
        async with locks.lock("a") as lock:
            began.set()
            await lock.wait_lost_async()
            await asyncio.sleep(0.05)
            steps.append(other.inspect("a").held)

    async def main():
        began = asyncio.Event()
        async with locks:
            task = asyncio.create_task(work(began))
            await began.wait()
        steps.append(other.inspect("a").held)
        await task

    steps = []
    asyncio.run(main())
    assert steps == [True, False]


CLOSES_IN_A_TASK = {
    "awaited": lambda locks: locks.close_async(),
    "by a child task": lambda locks: asyncio.create_task(locks.close_async()),
    "by to_thread": lambda locks: asyncio.to_thread(locks.close),
}


@pytest.mark.parametrize("way", CLOSES_IN_A_TASK)
def test_a_task_does_not_wait_for_its_own_block(locks, other, way):
    async def main():
        async with locks.lock("a"):
            await asyncio.wait_for(CLOSES_IN_A_TASK[way](locks), PATIENCE)
            assert other.inspect("a").held

    asyncio.run(main())
    assert not other.inspect("a").held


def test_a_blocking_close_does_not_wait_for_the_tasks_of_its_thread(locks, other):
    async def work(began):
        async with locks.lock("a") as lock:
            began.set()
            return await lock.wait_lost_async()

    async def main():
        began = asyncio.Event()
        task = asyncio.create_task(work(began))
        await began.wait()
        locks.close()
        assert other.inspect("a").held and await task

    asyncio.run(main())
    assert not other.inspect("a").held


def test_no_block_loses_its_lock_in_a_race_with_close(servers, pool):
    def work(locks, name):
        with suppress(holdfast.CancelledError):
            while True:
                with locks.lock(name, wait=PATIENCE) as lock:  # A loss would raise LostError.
                    assert lock.fence > 0

    for turn in range(30):
        locks = servers.client()
        workers = [pool.submit(work, locks, name) for name in "aabc"]
        time.sleep(turn / 2000)
        locks.close()
        assert [worker.result(PATIENCE) for worker in workers] == [None] * 4


def test_a_signal_handler_may_close_the_client(spawn, name, taken):
    child = spawn(
        """
        signal.signal(signal.SIGTERM, lambda *_: locks.close())
        with locks.lock(name, ttl=30, wait=60) as lock:
            print("began")
            print("told", lock.wait_lost())
            sys.stdin.read()
    """
    )
    child.expect("began")
    child.process.terminate()
    assert child.expect("told") == "True" and taken(name)
    child.finish()
    assert not taken(name)


def test_a_close_at_exit_does_not_wait_for_a_daemon_thread(spawn, name, taken):
    spawn(
        """
        import atexit
        def work():
            with locks.lock(name, ttl=30, wait=60):
                began.set()
                time.sleep(600)

        began = threading.Event()
        threading.Thread(target=work, daemon=True).start()
        began.wait()
        atexit.register(locks.close)
    """
    ).finish()
    assert taken(name)


def test_a_block_that_is_told_to_stop_may_extend_its_lock(locks, other):
    with locks.lock("a", ttl=10, auto_extend=False) as lock:
        locks.close()
        lock.extend(20)
        assert other.inspect("a").remaining > 10
        asyncio.run(lock.extend_async(30))
        assert other.inspect("a").remaining > 20 and not lock.held
    with pytest.raises(holdfast.LostError):
        lock.extend(30)


def test_blocks_that_close_each_others_client_do_not_wait(servers, pool):
    def work(own, foreign, name):
        with own.lock(name, wait=PATIENCE, ttl=PATIENCE / 2, auto_extend=False):
            both_began.wait(PATIENCE)
            foreign.close()

    first, second, both_began = servers.client(), servers.client(), threading.Barrier(2)
    workers = [pool.submit(work, first, second, "a"), pool.submit(work, second, first, "b")]
    assert [worker.result(PATIENCE) for worker in workers] == [None, None]


def test_a_block_that_an_ended_thread_has_entered_is_not_awaited(locks, other):
    request = locks.lock("a", ttl=PATIENCE / 2, auto_extend=False)
    with ExitStack() as stack:
        startup = threading.Thread(target=stack.enter_context, args=[request])
        startup.start()
        startup.join()
        locks.close()
        assert other.inspect("a").held
    assert not other.inspect("a").held


def test_a_block_that_an_ended_task_has_entered_is_not_awaited(locks, other):
    async def main():
        async with AsyncExitStack() as stack:
            await asyncio.create_task(stack.enter_async_context(locks.lock("a")))
            await asyncio.wait_for(locks.close_async(), PATIENCE / 2)
            assert other.inspect("a").held

    asyncio.run(main())
    assert not other.inspect("a").held


def test_a_listener_that_closes_does_not_wait(server):
    def listener(event):
        if event.type == "lost":
            locks.close()
            closed.set()

    closed = threading.Event()
    locks = holdfast.Client(server().url, listener=listener)
    with locks.lock("a", wait=PATIENCE):
        locks.lock("b", ttl=1, auto_extend=False, wait=PATIENCE).acquire()
        assert closed.wait(PATIENCE / 2)


PATCHES = {
    "gevent": "import gevent.monkey; gevent.monkey.patch_all()",
    "eventlet": "import eventlet; eventlet.monkey_patch()",
}


@pytest.mark.parametrize("library", PATCHES)
@pytest.mark.parametrize("start", ["{}.spawn(work)", "threading.Thread(target=work).start()"])
def test_close_waits_for_the_block_of_a_greenlet(python, name, library, start):
    option, code = script(
        f"""
        def work():
            with locks.lock(name, ttl=30, wait=60) as lock:
                began.set()
                lock.wait_lost()
                time.sleep(0.05)
                finished.set()

        began, finished = threading.Event(), threading.Event()
        {start.format(library)}
        began.wait()
        locks.close()
        assert finished.is_set()
    """,
        name,
    )
    python(option, f"{PATCHES[library]}\n{code}").finish()


@pytest.mark.parametrize("library", PATCHES)
@pytest.mark.parametrize("holder", ["with lock", "if lock"])
def test_a_signal_handler_may_close_among_greenlets(python, name, taken, library, holder):
    """The handler runs in the greenlet that schedules the others, which cannot wait."""
    option, code = script(
        f"""
        signal.signal(signal.SIGTERM, lambda *_: (locks.close(), print("closed")))
        outside = locks.lock(name + ":outside", ttl=30, wait=60).acquire()
        lock = locks.lock(name, ttl=30, wait=60).acquire()
        {holder}:
            print("began")
            assert lock.wait_lost()
    """,
        name,
    )
    child = python(option, f"{PATCHES[library]}\n{code}")
    child.expect("began")
    until(lambda: Path(f"/proc/{child.process.pid}/stat").read_text().split()[2] == "S")
    child.process.terminate()
    child.finish()
    assert "closed" in child.lines and not taken(name) and not taken(name + ":outside")


def test_an_attach_that_close_cancels_leaves_the_lock_alone(server):
    """A profiler closes the client at each step of the attach in turn, as a signal handler may."""

    def count_down(frame, event, _):
        nonlocal steps_left
        if event == "call" and frame.f_code.co_filename.endswith(("_claim.py", "_lock.py")):
            steps_left -= 1
            if steps_left == 0:
                locks.close()

    node = server()
    with holdfast.Client(node.url) as first_worker:
        for step in itertools.count(1):
            name, steps_left = f"step:{step}", step
            token = first_worker.lock(name, ttl=PATIENCE / 2, wait=PATIENCE).acquire().detach()
            with holdfast.Client(node.url) as locks:
                sys.setprofile(count_down)
                try:
                    lock = locks.attach(name, token)
                except holdfast.CancelledError:
                    lock = None
                finally:
                    sys.setprofile(None)
                if lock:
                    assert lock.wait_lost(0) == (steps_left <= 0)
                else:
                    assert node.redis.exists(f"lock:{name}")
            if steps_left > 0:
                break


def test_a_block_keeps_the_locks_that_it_has_acquired(locks, other):
    with locks.lock("outer"):
        inner = locks.lock("inner").acquire()
        forgotten = locks.lock("forgotten").acquire()
        locks.close()
        assert inner.wait_lost(0) and not inner.held
        assert other.inspect("inner").held and other.inspect("forgotten").held
        inner.release()
        assert not other.inspect("inner").held
    until(lambda: not other.inspect("forgotten").held)
    with pytest.raises(holdfast.LostError, match="closed"):
        forgotten.release()


@pytest.mark.parametrize("is_async", [False, True])
def test_a_timeout_names_the_running_blocks_and_leaves_their_locks(locks, other, caplog, is_async):
    entered, may_end = threading.Event(), threading.Event()

    def work():
        with locks.lock("slow", wait=PATIENCE):
            entered.set()
            may_end.wait(PATIENCE)

    worker = threading.Thread(target=work)
    worker.start()
    assert entered.wait(PATIENCE)
    locks.lock("outside", wait=PATIENCE).acquire()
    if is_async:
        asyncio.run(locks.close_async(timeout=0.05))
    else:
        locks.close(timeout=0.05)
    assert worker.is_alive()
    assert "timed out. The blocks that hold the locks ['slow'] still run" in caplog.text
    assert other.inspect("slow").held
    until(lambda: not other.inspect("outside").held)
    may_end.set()
    worker.join()
    assert not other.inspect("slow").held


def test_a_wrong_timeout_closes_nothing(locks):
    with pytest.raises(holdfast.InvalidArgumentError, match="timeout"):
        locks.close(timeout=-1)
    locks.ready()
