"""Blocking calls."""
import contextvars
import math
import os
import pickle
import resource
import socket
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from datetime import timedelta

import holdfast
import pytest
from support import PATIENCE, program, until


def test_a_block_excludes_others_and_fences_rise(locks, other, name):
    with locks.lock(name, ttl=timedelta(seconds=20), wait=PATIENCE) as first:
        assert first.held and 0 < first.remaining <= 20
        assert (first.names, first.slot) == ((name,), None)
        with pytest.raises(holdfast.HeldError) as refused:
            other.lock(name, wait=0.5).acquire()
    assert not first.held
    with pytest.raises(holdfast.LostError, match="was released"):
        first.check()
    with other.lock(name, wait=math.inf) as second:
        assert second.fence > first.fence > 0
    error = pickle.loads(pickle.dumps(refused.value))  # Celery sends errors to other processes.
    assert type(error) is holdfast.HeldError and name in str(error)
    assert error.holder.endswith(f":{os.getpid()}") and 0 < error.remaining <= 20


def test_explicit_calls(locks, name, taken):
    lock = locks.lock(name, ttl=10, auto_extend=False, fair=False, wait=PATIENCE).acquire()
    lock.extend(30)
    assert lock.remaining > 10
    lock.release()
    assert not taken(name)
    lock.release()
    with pytest.raises(holdfast.LostError, match="was released"):
        lock.extend(30)


def test_an_error_of_the_body_releases_the_lock(locks, name, taken):
    with pytest.raises(KeyError), locks.lock(name, wait=PATIENCE):
        assert taken(name)
        raise KeyError
    assert not taken(name)


def test_several_names_are_never_cut(locks, other, name):
    names = [f"{name}\0b", f"{name}\0a", f"{name}é"]
    with locks.lock(names, wait=PATIENCE) as lock:
        assert list(lock.fences) == names and all(lock.fences.values())
        assert set(lock.fences.values()) == {lock.fence}
        with pytest.raises(holdfast.HeldError):
            other.lock(names[0], wait=0.5).acquire()
        with other.lock([name, f"{name}\0c"], wait=PATIENCE) as rest:
            assert rest.held


def test_readers_and_permits(locks, other, name):
    readers = [locks.lock(name, shared=True, wait=PATIENCE) for _ in range(2)]
    with readers[0] as first, readers[1] as second:
        assert first.held and second.held
        with pytest.raises(holdfast.HeldError):
            other.lock(name, wait=0.5).acquire()
    permits = [locks.lock(name + "s", max_holders=2, wait=PATIENCE) for _ in range(2)]
    with permits[0] as first, permits[1] as second:
        assert {first.slot, second.slot} == {1, 2}
        with pytest.raises(holdfast.MisconfiguredError):
            other.lock(name + "s", max_holders=3, wait=PATIENCE).acquire()


def test_a_request_cannot_be_nested(locks, name):
    reader = locks.lock(name, shared=True, wait=PATIENCE)
    with reader as first:
        with pytest.raises(holdfast.DeadlockError, match="for each block"), reader:
            pass
        assert first.held


def test_threads_share_a_client_and_a_request(locks, name):
    request, fences = locks.lock(name, wait=PATIENCE), []

    def append(_):
        with request as lock:
            before = fences.copy()
            time.sleep(0.001)
            fences[:] = [*before, lock.fence]

    with ThreadPoolExecutor(20) as pool:
        list(pool.map(append, range(100)))
    assert len(fences) == 100 and fences == sorted(set(fences))


def test_a_shared_request_releases_the_lock_of_its_own_caller(locks, name):
    request = locks.lock(name, shared=True, wait=PATIENCE)
    with ThreadPoolExecutor(1) as pool:
        with request as ours:
            theirs = pool.submit(request.__enter__).result()
        assert theirs.held and not ours.held
    request.__exit__(None, None, None)
    assert not theirs.held


@pytest.mark.parametrize(
    "held, wanted",
    [
        ({}, {}),
        ({}, {"shared": True}),
        ({"shared": True}, {}),
        ({"max_holders": 1}, {"max_holders": 1}),
        ({"max_holders": 2}, {}),
    ],
)
def test_waiting_for_oneself_is_an_error(locks, name, held, wanted):
    with locks.lock(name, wait=PATIENCE, **held) as lock:
        with pytest.raises(holdfast.DeadlockError, match=name):
            locks.lock(name if wanted else [name + "2", name], wait=PATIENCE, **wanted).acquire()
        assert lock.held


def test_requests_that_share_a_pool_thread_are_no_deadlock(locks, name, queued):
    """FastAPI runs the two halves of a dependency like this."""
    request = locks.lock(name, wait=PATIENCE)
    with ThreadPoolExecutor(1) as pool:
        first = pool.submit(contextvars.copy_context().run, request.acquire).result()
        second = pool.submit(contextvars.copy_context().run, request.acquire)
        until(lambda: queued(name) or second.done())
        first.release()
        assert second.result().held


def test_max_hold_ends_the_renewal_and_the_block_says_so(locks, name):
    with pytest.raises(holdfast.LostError, match=name):
        with locks.lock(name, ttl=1, max_hold=1, wait=PATIENCE) as lock:
            assert lock.wait_lost(PATIENCE) and not lock.held
            with pytest.raises(holdfast.LostError, match=name):
                lock.check()


def test_an_error_of_the_body_wins_over_a_loss(locks, name, caplog):
    with pytest.raises(KeyError), locks.lock(name, ttl=2, wait=PATIENCE) as lock:
        program("break", "--yes", name)
        assert lock.wait_lost(PATIENCE)
        raise KeyError
    assert f"releasing the lock ['{name}']" in caplog.text


def test_other_errors_of_the_release_are_only_logged(server, name, caplog):
    node = server()
    with holdfast.Client({"nodes": [node.url]}) as locks:
        with locks.lock(name, ttl=30, wait=PATIENCE):
            node.stop()
        assert f"releasing the lock ['{name}']" in caplog.text
        with pytest.raises(holdfast.NoQuorumError):
            locks.lock(name).acquire()


@pytest.mark.parametrize("lost", [False, True])
def test_all_watchers_wake_up(locks, name, lost):
    lock = locks.lock(name, wait=PATIENCE).acquire()
    assert not lock.wait_lost(0) and not lock.wait_lost(0.01)
    with ThreadPoolExecutor(5) as pool:
        watchers = [pool.submit(lock.wait_lost, 2 * PATIENCE) for _ in range(5)]
        until(lambda: len(lock._claim.ended.wakers) == 5)
        locks.close() if lost else lock.release()
        assert [watcher.result(PATIENCE) for watcher in watchers] == [lost] * 5


def test_close_cancels_waits_and_releases_locks(locks, other, name, queued, taken):
    with other.lock(name, wait=PATIENCE), ThreadPoolExecutor(1) as pool:
        waiter = pool.submit(locks.lock(name, wait=PATIENCE).acquire)
        until(lambda: queued(name))
        lock = locks.lock(name + "2", wait=PATIENCE).acquire()
        locks.close()
        with pytest.raises(holdfast.LostError, match="closed"):
            lock.release()
        assert isinstance(waiter.exception(PATIENCE), holdfast.CancelledError)
    assert not taken(name + "2")
    with pytest.raises(holdfast.CancelledError):
        locks.lock(name).acquire()


@contextmanager
def descriptor_limit(limit):
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (limit, hard))
    try:
        yield
    finally:
        resource.setrlimit(resource.RLIMIT_NOFILE, (soft, hard))


def test_descriptors_above_1023(name):
    with descriptor_limit(2048), ExitStack() as sockets:
        while sockets.enter_context(socket.socket()).fileno() < 1024:
            pass
        with holdfast.Client() as locks, locks.lock(name, wait=PATIENCE) as lock:
            assert not lock.wait_lost(0.01)


def test_a_lock_is_released_even_without_descriptors(locks, name, taken):
    lock = locks.lock(name, ttl=30, wait=PATIENCE).acquire()
    with descriptor_limit(3):
        lock.release()
    until(lambda: not taken(name))


def test_a_shared_request_never_releases_the_lock_of_another_block(locks, name):
    request, entered = locks.lock(name, max_holders=2, wait=PATIENCE), []
    for _ in range(2):
        thread = threading.Thread(target=lambda: entered.append(request.__enter__()))
        thread.start()
        thread.join()
    with pytest.raises(holdfast.OtherError, match="for each block"):
        request.__exit__(None)
    assert [lock.held for lock in entered] == [True, True]
    for lock in entered:
        lock.release()
    with request, pytest.raises(holdfast.DeadlockError, match="for each block"):
        request.__enter__()
