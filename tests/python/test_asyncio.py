import asyncio
import gc
import os
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import holdfast
import pytest
from freezegun import freeze_time
from support import LONG, PATIENCE, descriptors, until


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


def test_loops_that_close_leave_no_descriptors(locks, name):
    async def main(number):
        async with locks.lock(name, wait=PATIENCE):
            if number % 10 == 0:  # This call is still waiting when the loop closes.
                asyncio.create_task(locks.lock(name, wait=PATIENCE).acquire_async())
                await asyncio.sleep(0)
                for task in asyncio.all_tasks() - {asyncio.current_task()}:
                    task.cancel()

    before = descriptors()
    gc.disable()  # The descriptors must not have to wait for the collector.
    try:
        for number in range(10_000 if LONG else 200):
            asyncio.run(main(number))
        assert len(os.listdir("/proc/self/fd")) < before + 10
    finally:
        gc.enable()


@pytest.mark.parametrize("closes", [True, False])
def test_clients_that_end_leave_no_descriptors_in_their_loop(name, closes):
    async def main():
        before, kept = descriptors(), []
        for _ in range(20):
            locks = holdfast.Client()
            await locks.ready_async()
            if closes:
                await locks.close_async()
                kept.append(locks)
        del locks
        # A closed client keeps only the descriptor of its own queue.
        while descriptors() > before + len(kept):
            await asyncio.sleep(0.02)

    asyncio.run(asyncio.wait_for(main(), PATIENCE))


def test_calls_need_no_executor_and_no_clock(locks, name):
    async def main():
        token = (await locks.lock(name, wait=PATIENCE).acquire_async()).detach()
        async with await locks.attach_async(name, token):
            assert (await locks.inspect_async(name)).held
        await locks.close_async()
        return set(threading.enumerate())

    before = set(threading.enumerate())
    with freeze_time("2020-01-01"):
        assert asyncio.run(main()) <= before


def test_a_loss_is_reported_after_the_loop_has_closed(locks, name):
    request = locks.lock(name, ttl=1, auto_extend=False, wait=PATIENCE)
    assert asyncio.run(request.acquire_async()).wait_lost(PATIENCE)


def test_a_grant_to_a_stopped_loop_is_given_up(locks, other, name, queued):
    loop = asyncio.new_event_loop()
    with other.lock(name, wait=PATIENCE):
        task = loop.create_task(locks.lock(name, ttl=1, wait=PATIENCE).acquire_async())
        loop.run_until_complete(asyncio.to_thread(until, lambda: queued(name)))
    with other.lock(name, wait=PATIENCE), pytest.raises(holdfast.UndecidedError):
        loop.run_until_complete(task)
    loop.close()


def test_a_cancelled_attach_leaves_the_lock_alone(locks, other, name, taken):
    async def main():
        task = asyncio.create_task(locks.attach_async(name, token, ttl=30))
        await asyncio.sleep(0)
        until(lambda: other.inspect(name).remaining > 20)  # The loop does not learn of it.
        task.cancel()
        await asyncio.wait([task])

    token = other.lock(name, ttl=20, wait=PATIENCE).acquire().detach()
    asyncio.run(main())
    locks.close()
    assert taken(name) and other.attach(name, token).held


def test_an_interruption_of_the_loop_loses_no_result(spawn):
    """A profiler raises at each step of the package's callback, and then the loop runs on."""
    spawn(
        """
        def interrupt(frame, event, _):
            global left
            if "_loop_calls" in frame.f_code.co_filename and "_deliver_event" in (
                frame.f_code.co_name, frame.f_back.f_code.co_name
            ):
                left -= 1
                if left == 0:
                    raise KeyboardInterrupt

        async def inspect():
            return await asyncio.gather(*(locks.inspect_async(name) for _ in range(3)))

        loop, lock = asyncio.new_event_loop(), locks.lock(name, wait=60).acquire()
        left = step = 0
        while left <= 0:
            left = step = step + 1
            task = loop.create_task(inspect())
            try:
                sys.setprofile(interrupt)
                loop.run_until_complete(task)
                sys.setprofile(None)
            except KeyboardInterrupt:
                pass
            assert all(each.held for each in loop.run_until_complete(task))
        assert step > 10
    """
    ).finish()


def test_a_forked_child_may_use_the_loop_of_its_parent(spawn):
    spawn(
        """
        async def use():
            async with locks.lock(name, wait=60):
                await asyncio.sleep(0.01)

        loop = asyncio.new_event_loop()
        for _ in range(3):
            loop.run_until_complete(use())
            if os.fork() == 0:
                loop.run_until_complete(use())
                asyncio.run(use())
                locks.close()
                loop.run_until_complete(asyncio.sleep(0))
                os._exit(0)
            assert os.wait()[1] == 0
    """
    ).finish()
