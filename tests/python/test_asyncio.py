import asyncio
import time
from concurrent.futures import ThreadPoolExecutor

import holdfast
import pytest
from support import PATIENCE, descriptors, until


def test_explicit_calls(locks, name, taken):
    async def main():
        lock = await locks.lock(name, auto_extend=False, wait=PATIENCE).acquire_async()
        await lock.extend_async(30)
        assert lock.remaining > 10 and taken(name)
        with pytest.raises(holdfast.InvalidArgumentError, match="ttl"):
            await lock.extend_async(1e30)
        await lock.release_async()
        await lock.release_async()
        assert not taken(name)

    asyncio.run(main())


def test_several_loops_share_a_client(locks, name):
    fences = []

    async def append():
        async with locks.lock(name, wait=PATIENCE) as lock:
            before = fences.copy()
            await asyncio.sleep(0.001)
            fences[:] = [*before, lock.fence]

    async def main():
        await asyncio.gather(*(append() for _ in range(20)))

    with ThreadPoolExecutor(4) as pool:
        list(pool.map(asyncio.run, [main() for _ in range(4)]))
    assert len(fences) == 80 and fences == sorted(set(fences))


def test_1000_waiting_tasks_need_one_descriptor_and_can_be_cancelled(locks, other, name):
    async def main():
        async with other.lock(name, wait=PATIENCE):
            before, request = descriptors(), locks.lock(name, wait=PATIENCE)
            tasks = [asyncio.create_task(request.acquire_async()) for _ in range(1000)]
            await asyncio.sleep(0)
            assert descriptors() < before + 10  # The client may open connections for its queues.
            for task in tasks:
                task.cancel()
            await asyncio.wait(tasks)
            assert all(task.cancelled() for task in tasks)
        async with other.lock(name, wait=PATIENCE) as lock:
            assert lock.held

    asyncio.run(main())


def test_a_cancelled_wait_that_was_granted_is_released(locks, name, taken):
    async def main():
        task = asyncio.create_task(locks.lock(name, ttl=30, wait=PATIENCE).acquire_async())
        await asyncio.sleep(0)
        until(lambda: taken(name))  # The blocked loop does not learn of the grant.
        task.cancel()
        with pytest.raises(asyncio.CancelledError):
            await task
        until(lambda: not taken(name))

    asyncio.run(main())


def test_a_task_that_is_cancelled_twice_releases_its_lock(locks, name, taken):
    async def hold(entered):
        async with locks.lock(name, wait=PATIENCE):
            entered.set()
            await asyncio.sleep(PATIENCE)

    async def main():
        task = asyncio.create_task(hold(entered := asyncio.Event()))
        await entered.wait()
        while task.cancel():
            await asyncio.sleep(0)

    asyncio.run(main())
    until(lambda: not taken(name))


def test_only_the_holding_task_gets_a_deadlock_error(locks, name):
    async def main():
        request = locks.lock(name, wait=PATIENCE)
        async with request:
            with pytest.raises(holdfast.DeadlockError):
                await request.acquire_async()
            child = asyncio.create_task(request.acquire_async())
            await asyncio.sleep(0)
        assert (await child).held

    asyncio.run(main())


def test_a_blocked_loop_sees_the_loss(locks, name):
    async def main():
        async with locks.lock(name, ttl=1, auto_extend=False, wait=PATIENCE) as lock:
            until(lambda: not lock.held)
            with pytest.raises(holdfast.LostError):
                lock.check()

    with pytest.raises(holdfast.LostError):
        asyncio.run(main())


@pytest.mark.parametrize("lost", [False, True])
@pytest.mark.parametrize("acquired_in", ["this loop", "a closed loop", "a thread"])
def test_all_watchers_wake_up(locks, name, acquired_in, lost):
    request = locks.lock(name, wait=PATIENCE)

    async def main(lock):
        lock = lock or await request.acquire_async()
        assert not await lock.wait_lost_async(0.01)
        watchers = asyncio.gather(
            lock.wait_lost_async(),
            lock.wait_lost_async(),
            asyncio.to_thread(lock.wait_lost, 2 * PATIENCE),
        )
        await asyncio.sleep(0)
        await asyncio.to_thread(locks.close if lost else lock.release)
        assert await asyncio.wait_for(watchers, PATIENCE) == [lost] * 3

    earlier = {
        "this loop": lambda: None,
        "a thread": request.acquire,
        "a closed loop": lambda: asyncio.run(request.acquire_async()),
    }
    asyncio.run(main(earlier[acquired_in]()))


def test_no_block_begins_with_a_lock_that_ended_behind_another_task(locks, name):
    began_held = []

    async def work():
        async with locks.lock(name, shared=True, ttl=1, auto_extend=False, wait=PATIENCE) as lock:
            began_held.append(lock.held)
            time.sleep(2)

    async def main():
        return await asyncio.gather(*(work() for _ in range(3)), return_exceptions=True)

    errors = {type(error) for error in asyncio.run(main())}
    assert all(began_held) and errors <= {holdfast.LostError, holdfast.UndecidedError}
