"""Attaching, in the ways that only Python has. tests/fakes/scenarios.txt has the rest."""
import asyncio
import gc
import itertools
import signal
import sys
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress

import holdfast
import pytest
from support import HOUR, PATIENCE, connect, is_kept, until


def token_of(locks, name, **options):
    return locks.lock(name, wait=PATIENCE, **options).acquire().detach()


@pytest.mark.parametrize("auto_extend", [None, False])
@pytest.mark.parametrize("options", [{}, {"shared": True}, {"max_holders": 2}, {"keep_for": HOUR}])
def test_a_second_attach_leaves_the_first_lock(servers, options, auto_extend):
    locks, other = connect(servers), connect(servers)
    token = token_of(locks, "a", ttl=30, **options)
    with locks.attach("a", token, ttl=30, auto_extend=auto_extend) as first:
        with pytest.raises(holdfast.DeadlockError):
            locks.attach("a", token)
        token = first.detach()
    first = locks.attach("a", token, ttl=30, wait=PATIENCE, auto_extend=auto_extend)
    for client in locks, other:
        with pytest.raises(holdfast.HeldError):
            client.attach("a", token)
    with ThreadPoolExecutor(1) as pool, pytest.raises(holdfast.HeldError):
        pool.submit(locks.attach, "a", token).result()
    assert first.held


def test_a_second_attach_of_a_task_leaves_the_first_lock(servers):
    locks = connect(servers)
    token = token_of(locks, ["a", "b"], ttl=30)

    async def work():
        first = await locks.attach_async(["a", "b"], token, ttl=30, auto_extend=False)
        with pytest.raises(holdfast.HeldError):
            await locks.attach_async(["b", "a"], token)
        await first.release_async()

    asyncio.run(work())
    assert not locks.inspect("a").held


@pytest.mark.parametrize("options", [{"shared": True}, {"max_holders": 3}])
def test_a_thread_may_have_several_attached_readers_or_permits(servers, options, caplog):
    locks = connect(servers)
    tokens = [token_of(locks, "a", ttl=30, **options) for _ in range(2)]
    with locks.attach("a", tokens[0], ttl=30) as first, locks.attach("a", tokens[1]) as second:
        with locks.lock("a", **options):
            assert first.held and second.held
        with pytest.raises(holdfast.DeadlockError):
            locks.lock("a").acquire()
    assert "deadlock" not in caplog.text


# The option detach_on_failure.

# A test waits for less than the ttl, so it notices a worker that has not detached.
DETACHING = {"detach_on_failure": True, "ttl": 30, "wait": 20}


def assert_left_to_next_worker(locks, name, token):
    with locks.attach(name, token, **DETACHING):
        assert is_kept(locks, name)
    assert not locks.inspect(name).held


@pytest.mark.parametrize("failure", [KeyError, KeyboardInterrupt, SystemExit])
def test_each_failed_block_detaches_and_a_success_releases(servers, failure, caplog):
    locks = connect(servers)
    token = token_of(locks, "a", keep_for=HOUR)

    async def fail():
        with pytest.raises(failure):
            async with await locks.attach_async("a", token, **DETACHING):
                raise failure

    for _ in range(3):
        asyncio.run(fail())
        with pytest.raises(failure), locks.attach("a", token, **DETACHING) as lock:
            raise failure
    with pytest.raises(holdfast.LostError, match="attach it again"):
        lock.release()
    assert_left_to_next_worker(locks, "a", token)
    assert "releasing" not in caplog.text


def test_a_block_may_release_or_detach_by_itself(servers):
    locks = connect(servers)
    token = token_of(locks, "a", keep_for=HOUR)
    with locks.attach("a", token, **DETACHING) as lock:
        lock.detach()
    with pytest.raises(KeyError), locks.attach("a", token, **DETACHING) as lock:
        lock.release()
        raise KeyError
    assert not locks.inspect("a").held


def test_a_cancelled_task_detaches(servers):
    locks = connect(servers)
    token = token_of(locks, "a", keep_for=HOUR)

    async def work(inside):
        async with await locks.attach_async("a", token, **DETACHING):
            inside.set()
            await asyncio.Event().wait()

    async def cancel_then_succeed():
        inside = asyncio.Event()
        tasks = [asyncio.create_task(work(inside)) for _ in range(2)]  # One of them waits.
        await inside.wait()
        for task in tasks:
            task.cancel()
        await asyncio.wait(tasks)
        async with await locks.attach_async("a", token, **DETACHING):
            assert is_kept(locks, "a")

    asyncio.run(cancel_then_succeed())
    assert not locks.inspect("a").held


def test_a_collected_generator_detaches(servers):
    locks = connect(servers)
    token = token_of(locks, "a", keep_for=HOUR)

    def stream():
        with locks.attach("a", token, **DETACHING):
            yield

    next(stream())
    gc.collect()
    assert_left_to_next_worker(locks, "a", token)


def test_after_close_a_block_that_stops_detaches_and_one_that_completes_releases(servers):
    other = connect(servers)
    token = token_of(other, "a", keep_for=HOUR)
    locks = connect(servers)
    with pytest.raises(holdfast.LostError), locks.attach("a", token, **DETACHING) as lock:
        locks.close()
        lock.check()
    locks = connect(servers)
    with locks.attach("a", token, **DETACHING):
        locks.close()
    until(lambda: not other.inspect("a").held)


def test_a_block_that_cannot_release_raises(servers):
    locks = connect(servers)
    token = token_of(locks, "a", keep_for=HOUR)
    with pytest.raises(holdfast.NoQuorumError), locks.attach("a", token, **DETACHING):
        servers.set_available(False)


def test_an_interruption_at_any_call_releases_only_after_the_work(servers):
    """A profiler interrupts each step of the block in turn, as a signal handler may."""

    def count_down(frame, event, _):
        nonlocal steps_left
        if event == "call" and frame.f_code.co_filename.endswith(("_claim.py", "_lock.py")):
            steps_left -= 1
            if steps_left == 0:
                raise KeyboardInterrupt

    other = connect(servers)
    for step in itertools.count(1):
        name, steps_left, has_worked = f"step:{step}", step, False
        token = token_of(other, name, keep_for=HOUR)
        with connect(servers) as locks, suppress(KeyboardInterrupt):
            sys.setprofile(count_down)
            try:
                with locks.attach(name, token, **DETACHING):
                    has_worked = True
            finally:
                sys.setprofile(None)
        try:
            assert_left_to_next_worker(other, name, token)
        except holdfast.LostError:
            assert has_worked
        if steps_left > 0:
            break


ENDINGS = {
    "idle": ("pass", 0),
    "uncaught": ("raise KeyError", 1),
    "exit in the block": ("with lock: sys.exit(0)", 0),
    "Ctrl-C": ("with lock: signal.raise_signal(signal.SIGINT)", -signal.SIGINT),
    "dropped": ("del lock, locks; gc.collect()", 0),
    "beside a daemon": ("daemon.start(); daemon.join()", 0),
    "in a generator": ("suspended = stream(); next(suspended)", 0),
}


@pytest.mark.parametrize("ending", ENDINGS)
def test_an_exit_detaches(spawn, other, name, ending):
    statement, status = ENDINGS[ending]
    token = token_of(other, name, keep_for=HOUR)
    child = spawn(
        f"""
        import gc
        def stream():
            with lock:
                yield
        acquire = lambda: locks.lock(name + ":daemon", wait=60).acquire()
        daemon = threading.Thread(target=acquire, daemon=True)
        lock = locks.attach(name, {token!r}, **{DETACHING})
        {statement}
        """
    )
    child.finish(status)
    assert_left_to_next_worker(other, name, token)


@pytest.mark.parametrize("ending", ["pass", "raise KeyError", "locks.close()"])
def test_a_forked_child_neither_detaches_nor_releases(spawn, other, name, ending):
    token = token_of(other, name, keep_for=HOUR)
    child = spawn(
        f"""
        with locks.attach(name, {token!r}, **{DETACHING}) as lock:
            if os.fork() == 0:
                {ending}
            else:
                os.wait()
                lock.extend(30)
                print("inside")
                sys.stdin.read()
        """
    )
    child.expect("inside")
    with pytest.raises(holdfast.HeldError):
        other.attach(name, token)
    child.finish()
    until(lambda: not other.inspect(name).held)


def test_only_attach_has_the_option(locks):
    with pytest.raises(TypeError, match="detach_on_failure"):
        locks.attach("a", "0" * 32, detach_on_failure="yes")
    with pytest.raises(TypeError, match="detach_on_failure"):
        locks.lock("a", detach_on_failure=True)
