"""Attaching, in the ways that only Python has. tests/fakes/scenarios.txt has the rest."""
import asyncio
from concurrent.futures import ThreadPoolExecutor

import holdfast
import pytest
from support import HOUR, PATIENCE, connect


def token_of(locks, name, **options):
    return locks.lock(name, wait=PATIENCE, **options).acquire().detach()


@pytest.mark.parametrize("options", [{}, {"shared": True}, {"max_holders": 2}])
def test_a_thread_attaches_again_and_its_first_lock_ends(servers, options, caplog):
    locks, other = connect(servers), connect(servers)
    token = token_of(locks, "a", ttl=30, **options)
    attached = [client.attach("a", token, ttl=30) for client in (locks, locks, other)]
    assert [lock.held for lock in attached] == [False, False, True]
    first, _, last = attached
    assert first.wait_lost(0)
    with pytest.raises(holdfast.LostError, match="attached again"):
        first.check()
    first.release()
    locks.close()
    last.extend(30)
    last.release()
    assert not other.inspect("a").held
    assert "deadlock" not in caplog.text


def test_a_task_attaches_again(servers):
    locks = connect(servers)
    token = token_of(locks, ["a", "b"], ttl=30)

    async def work():
        first = await locks.attach_async(["a", "b"], token, auto_extend=True)
        with pytest.raises(holdfast.HeldError):
            await asyncio.create_task(locks.attach_async(["a", "b"], token))
        assert first.held
        async with await locks.attach_async(["b", "a"], token):
            assert not first.held

    asyncio.run(work())
    assert not locks.inspect("a").held


def test_a_lock_that_is_kept_or_in_a_block_or_another_threads_is_not_attached_again(servers):
    locks = connect(servers)
    kept_token = token_of(locks, "kept", keep_for=HOUR)
    kept = locks.attach("kept", kept_token, auto_extend=True)
    with pytest.raises(holdfast.DeadlockError):
        locks.attach("kept", kept_token)
    token = token_of(locks, "a", ttl=30)
    lock = locks.attach("a", token, auto_extend=True)
    with ThreadPoolExecutor(1) as pool, pytest.raises(holdfast.HeldError):
        pool.submit(locks.attach, "a", token).result()
    with pytest.raises(holdfast.LostError):
        locks.attach("a", "0" * 32)
    with lock:
        with pytest.raises(holdfast.DeadlockError):
            locks.attach("a", token)
        assert lock.held and kept.held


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
