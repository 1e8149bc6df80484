"""What tests/fakes/scenarios.txt cannot say about kept locks, takeovers, owners and breaks."""
import asyncio
import gc
import itertools
import pickle
import re
import signal
import sys
from concurrent.futures import ThreadPoolExecutor
from datetime import timedelta

import holdfast
import pytest
from support import HOUR, PATIENCE, connect, is_kept, until


@pytest.mark.parametrize("in_background", [False, True])
def test_a_finished_lock_refuses_its_own_thread_without_a_deadlock(servers, in_background, caplog):
    locks = connect(servers)
    request = locks.lock("a", keep_for=timedelta(hours=1), release_in_background=in_background)
    with pytest.raises(KeyError), request:
        raise KeyError
    locks.lock("b", keep_for=HOUR).acquire().detach()
    for name in "ab":
        with pytest.raises(holdfast.HeldError) as refused:
            locks.lock(name, wait=0.5).acquire()
        assert type(refused.value) is holdfast.HeldError and is_kept(locks, name)
    assert "deadlock" not in caplog.text


def test_only_a_release_inside_the_block_ends_a_kept_lock(servers):
    locks = connect(servers)
    with locks.lock("a", keep_for=HOUR) as lock:
        lock.release()
    lock.release()
    with locks.lock("a", keep_for=HOUR, wait=PATIENCE) as lock:
        pass
    with pytest.raises(holdfast.LostError, match="break_lock"):
        lock.release()
    assert is_kept(locks, "a")


def test_decorators_throttle(servers):
    locks = connect(servers)

    @locks.atomize("blocking", keep_for=HOUR, owner="Ann", wait=0)
    def blocking():
        return 1

    @locks.atomize("async", keep_for=HOUR, owner="Ann", wait=0)
    async def coroutine():
        return 1

    for call in (blocking, lambda: asyncio.run(coroutine())):
        assert call() == 1
        with pytest.raises(holdfast.HeldError) as refused:
            call()
        assert refused.value.holder == "Ann"


@pytest.mark.parametrize("daemon_has_lock", [False, True])
def test_an_exit_sets_the_expiry_to_the_kept_time(spawn, other, name, daemon_has_lock):
    child = spawn(
        f"""
        if {daemon_has_lock}:
            acquire = locks.lock(name + ":daemon", wait=60).acquire
            daemon = threading.Thread(target=acquire, daemon=True)
            daemon.start()
            daemon.join()
        locks.lock(name, keep_for={HOUR}, wait=60).acquire()
        locks.lock(name + ":short", ttl=30, keep_for=1, wait=60).acquire()
        """
    )
    child.finish()
    assert is_kept(other, name)
    assert (other.inspect(name + ":short").remaining or 0) < 2


def test_a_collected_generator_leaves_its_lock_kept(servers):
    events = []
    locks = connect(servers, listener=lambda event: events.append((event.type, event.name)))

    def stream():
        with locks.lock("a", keep_for=HOUR):
            yield

    next(stream())
    gc.collect()
    until(lambda: ("released", "a") in events)
    assert is_kept(locks, "a")


def test_a_cancelled_task_releases_the_grant_that_it_has_not_received(servers):
    locks, other = connect(servers), connect(servers)

    async def cancel_after_grant():
        task = asyncio.create_task(locks.lock("a", keep_for=HOUR, wait=PATIENCE).acquire_async())
        await asyncio.sleep(0)
        holder.release()
        until(lambda: is_kept(other, "a"))  # The task cannot run meanwhile.
        task.cancel()
        with pytest.raises(asyncio.CancelledError):
            await task

    holder = other.lock("a").acquire()
    asyncio.run(cancel_after_grant())
    until(lambda: not other.inspect("a").held)


@pytest.mark.parametrize("interruption", ["close", "Ctrl-C"])
def test_a_lock_is_kept_only_if_its_acquire_returns(servers, interruption):
    """A profiler interrupts each step of the acquire in turn, as a signal handler may."""

    def count_down(frame, event, _):
        nonlocal steps_left
        if event == "call" and frame.f_code.co_filename.endswith(("_claim.py", "_lock.py")):
            steps_left -= 1
            if steps_left == 0 and interruption == "close":
                locks.close()
            elif steps_left == 0:
                raise KeyboardInterrupt

    other = connect(servers)
    for step in itertools.count(1):
        name, steps_left = f"step:{step}", step
        with connect(servers) as locks:
            sys.setprofile(count_down)
            try:
                lock = locks.lock(name, keep_for=HOUR, wait=PATIENCE).acquire()
            except (holdfast.CancelledError, KeyboardInterrupt):
                lock = None
            finally:
                sys.setprofile(None)
        if lock:
            assert lock.fence > 0 and is_kept(other, name)
        else:
            until(lambda: not other.inspect(name).held)
        if steps_left > 0:
            break


def test_workers_pass_a_lock_on_one_at_a_time(servers):
    locks = connect(servers)
    token = locks.lock("a", keep_for=HOUR).acquire().detach()
    inside = []

    def work(worker):
        with locks.attach("a", token, wait=PATIENCE) as lock:
            inside.append(worker)
            assert is_kept(locks, "a") and inside == [worker]
            inside.remove(worker)
            return lock.detach()

    async def end():
        async with await locks.attach_async("a", token, wait=PATIENCE) as lock:
            assert lock.held

    with ThreadPoolExecutor(8) as pool:
        assert set(pool.map(work, range(40))) == {token}
    asyncio.run(end())
    assert not locks.inspect("a").held


def test_a_break_removes_only_its_own_name_of_a_kept_lock(servers):
    locks = connect(servers)
    locks.lock(["a", "b"], keep_for=HOUR).acquire().detach()
    assert locks.break_lock("a") is True
    assert locks.break_lock("a") is False
    assert is_kept(locks, "b")


def test_an_outage_is_not_mistaken_for_a_free_name(servers):
    locks = connect(servers)
    servers.set_available(False)
    with pytest.raises(holdfast.NoQuorumError):
        locks.break_lock("a")


def test_bad_options_are_explained(servers):
    locks = connect(servers)
    with pytest.raises(holdfast.InvalidArgumentError, match="keep_for"):
        locks.lock("a", ttl=HOUR).acquire()
    with pytest.raises(holdfast.InvalidArgumentError, match="keep_for"):
        locks.lock("a", keep_for=float("inf")).acquire()
    for owner in ("x" * 257, "a\nb", "a\0b"):
        with pytest.raises(holdfast.InvalidArgumentError, match="owner"):
            locks.lock("a", owner=owner).acquire()
    with pytest.raises(TypeError, match="owner"):
        locks.lock("a", owner=7)


def test_a_pickled_request_has_its_options(locks, other, name):
    request = locks.lock(name, keep_for=HOUR, owner="Zoë", wait=PATIENCE)
    with pickle.loads(pickle.dumps(request)):
        pass
    assert other.inspect(name).holder == "Zoë" and is_kept(other, name)


def test_a_lock_without_a_spare_server_is_logged(nodes, name, caplog):
    nodes[0].redis.set(f"lock:{name}", "a key that stays", ex=HOUR)
    with holdfast.Client() as locks:
        locks.lock(name, keep_for=HOUR, wait=PATIENCE).acquire().release()
    assert f"{name}: kept with no node to spare" in caplog.text


def test_a_server_without_persistence_keeps_no_lock(server):
    config = {"nodes": [server().patient_url]}
    with holdfast.Client(config) as locks:
        with pytest.raises(holdfast.MisconfiguredError, match="acknowledgedWarnings.*persistence"):
            locks.lock("a", keep_for=HOUR).acquire()
    with holdfast.Client({**config, "acknowledgedWarnings": ["persistence"]}) as locks:
        locks.lock("a", keep_for=HOUR).acquire().release()


def test_a_failed_call_says_that_its_lock_may_stay(server):
    node = server("--appendonly", "yes")
    node.redis.execute_command("ACL", "SETUSER", "default", "-pexpire", "-del")
    with holdfast.Client({"nodes": [node.url]}) as locks:
        with pytest.raises(holdfast.PermissionDeniedError, match="may stay taken"):
            locks.lock("a", keep_for=HOUR, wait=PATIENCE).acquire()


def test_an_interrupted_call_says_at_exit_that_its_lock_may_stay(server, spawn, name):
    nodes = [server() for _ in range(3)]
    nodes[0].redis.set(f"lock:{name}", "a key that makes the call last for a second")
    child = spawn(
        """
        locks.lock(name, keep_for=3600, wait=600).acquire()
        print("too late")
        """,
        HOLDFAST_NODES=",".join(node.url for node in nodes),
    )
    until(lambda: nodes[1].redis.ttl(f"lock:{name}") > 60)
    nodes[1].process.send_signal(signal.SIGSTOP)
    child.process.send_signal(signal.SIGINT)
    child.process.wait(PATIENCE)
    child.finish(child.process.returncode)
    assert re.search("too late|has not confirmed the release", "\n".join(child.lines))
