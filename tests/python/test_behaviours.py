"""What the fake and real servers must both do."""
import asyncio
import copy
import gc
import pickle
import time
import weakref
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime, timezone

import holdfast
import pytest
from freezegun import freeze_time
from support import PATIENCE, until


@pytest.fixture
def locks(servers):
    with servers.client() as client:
        client.ready()
        yield client


def test_max_hold_lowers_the_default_ttl(locks):
    with locks.lock("a", max_hold=5, wait=30) as lock:
        assert lock.remaining <= 5


def test_acquire_and_release_on_one_object(locks, servers):
    request, other = locks.lock(["a", "b"]), servers.client().lock("a", wait=0.5)
    first = request.acquire()
    first.extend(30)
    assert first.remaining > 10 and "['a', 'b']" in repr(first) and other.try_acquire() is None
    with ThreadPoolExecutor(1) as pool:
        assert pool.submit(request.try_acquire).result() is None
        assert isinstance(pool.submit(request.release).exception(), holdfast.LostError)
    request.release()
    assert other.try_acquire().fence > first.fence


def test_an_unused_copy_can_be_closed(locks):
    (other := copy.copy(locks)).close()
    with pytest.raises(holdfast.CancelledError):
        other.lock("a").acquire()


def test_a_busy_lock_names_its_holder(locks, servers):
    assert locks.inspect("a") == (False, None, None)
    servers.hold("a", "web-1")
    assert locks.inspect("a")[:2] == (True, "web-1")
    with pytest.raises(holdfast.HeldError, match="web-1"):
        locks.lock("a").acquire()


def test_a_loss_is_logged_without_a_further_call(locks, servers, caplog):
    with pytest.raises(holdfast.LostError), locks.lock("a", ttl=2):
        servers.lose("a")
        until(lambda: "lost the lock" in caplog.text)


def test_an_outage_is_not_a_held_lock(locks, servers):
    servers.set_available(False)
    for call in lambda: locks.ready(0.5), locks.lock("a").try_acquire, lambda: locks.inspect("a"):
        with pytest.raises(holdfast.NoQuorumError):
            call()


@pytest.mark.parametrize("options", [{}, {"max_holders": 1}])
def test_a_lock_that_a_pool_releases_is_no_deadlock(locks, caplog, options):
    first = locks.lock("a", **options).acquire()
    with ThreadPoolExecutor(1) as pool:
        pool.submit(lambda: until(lambda: "possible deadlock" in caplog.text) and first.release())
        assert locks.lock("a", wait=PATIENCE, **options).acquire().fence > first.fence


def test_readers_permits_and_jobs(locks):
    assert all(locks.lock("r", shared=True).try_acquire() for _ in range(2))
    assert not locks.lock("r").try_acquire()
    permits = locks.lock("p", max_holders=2)
    assert {permits.acquire().slot for _ in range(2)} == {1, 2} and not permits.try_acquire()
    locks.run_once("job", per=3600).acquire().release()
    with pytest.raises(holdfast.AlreadyRunError):
        locks.run_once("job", per=3600).acquire()


def test_a_release_token_hands_a_lock_over(locks, servers):
    async def main():
        async with servers.client() as first, first.lock("a", ttl=30) as lock:
            await first.ready_async()
            token = lock.detach()
        assert "closed" in repr(first) and not await locks.lock("a").try_acquire_async()
        with pytest.raises(holdfast.LostError):
            await locks.attach_async("a", "0" * 32)
        with pytest.raises(holdfast.LostError):
            await locks.attach_async(["a", "b"], token)
        await (await locks.attach_async("a", token)).release_async()
        assert not (await locks.inspect_async("a")).held

    asyncio.run(main())


def test_waits_and_locks_end_on_a_frozen_clock(locks):
    with freeze_time("2020-01-01"), locks.lock("a") as lock:
        assert not lock.wait_lost(0.05)
        assert locks.lock("b", ttl=1, auto_extend=False).acquire().wait_lost(PATIENCE)


def test_a_collected_generator_cleans_up_under_its_lock(locks):
    def stream(cycle):
        with locks.lock("a") as lock:
            try:
                yield
            finally:
                seen.append(lock.held)

    seen, cycle = [], []
    cycle.append(stream(cycle))
    next(cycle[0])
    cycle = None
    gc.collect()
    assert seen == [True] and not locks.inspect("a").held


def test_a_listener_gets_durations_and_may_raise(servers, caplog):
    events = []
    locks = servers.client(listener=lambda event: events.append(event) or 1 / 0)
    with locks.lock(["b", "a"], wait=PATIENCE):
        until(lambda: events)
    until(lambda: len(events) == 2)
    with pytest.raises(holdfast.LostError), locks.lock("c", ttl=1, auto_extend=False):
        until(lambda: len(events) == 4)
    assert [event[:2] for event in events] == [
        ("acquired", "a, b"),
        ("released", "a, b"),
        ("acquired", "c"),
        ("lost", "c"),
    ]
    assert 0.01 < events[3].duration < PATIENCE and isinstance(locks.metrics(), str)
    assert "the listener failed: ZeroDivisionError" in caplog.text


def test_labels_stay_text_and_their_function_may_raise(server):
    with holdfast.Client(server().url, metric_label=lambda name: name[: name.index(":")]) as locks:
        for name in ('"\n\\:1', "raises"):
            locks.lock(name, wait=PATIENCE).acquire().release()
        text, escaped = locks.metrics(at='"\n\\'), r"\"\n\\"
        for label in (escaped, "other"):
            assert f'hold_seconds_count{{at="{escaped}",lock_label="{label}"}} 1\n' in text
        with pytest.raises(holdfast.InvalidArgumentError):
            locks.metrics(le="1")
    with pytest.raises(holdfast.CancelledError):
        locks.metrics()


def test_a_background_release_refuses_no_call_and_logs_its_failure(locks, servers, caplog):
    for kind in ({}, {"shared": True}, {}, {"max_holders": 1}, {"max_holders": 1}, {}):
        with locks.lock("a", release_in_background=True, **kind) as lock:
            assert lock.held
        assert not lock.held
    with pytest.raises(holdfast.LostError):
        with locks.lock("a", ttl=1, auto_extend=False, release_in_background=True) as lock:
            until(lambda: not lock.held)
    locks.atomize("b", release_in_background=True)(servers.set_available)(False)
    until(lambda: "releasing the lock ['b']" in caplog.text)
    with pytest.raises(TypeError, match="release_in_background"):
        locks.lock("a", release_in_background="no")


@pytest.mark.parametrize("source", ["acquire", "try_acquire", "attach"])
def test_an_acquired_lock_works_in_a_block(locks, source):
    def get():
        if source == "attach":
            return locks.attach("a", locks.lock("a").acquire().detach())
        return getattr(locks.lock("a"), source)()

    async def use(lock):
        async with lock as entered:
            assert entered is lock and lock.held

    lock = get()
    with lock as entered:
        assert entered is lock and lock.held
        with pytest.raises(holdfast.DeadlockError, match="already"), lock:
            pass
        with pytest.raises(holdfast.DeadlockError):
            locks.lock("a", wait=PATIENCE).acquire()
        assert lock.held
    with pytest.raises(holdfast.LostError, match="was released"), lock:
        pytest.fail("the block began without its lock")
    asyncio.run(use(get()))
    assert not locks.inspect("a").held


def test_a_block_on_an_acquired_lock_reports_a_loss(locks):
    with pytest.raises(holdfast.LostError):
        with locks.lock("a", ttl=1, auto_extend=False).acquire() as lock:
            assert lock.wait_lost(PATIENCE)


def test_a_lock_belongs_to_the_thread_of_its_block(locks, caplog):
    def work(lock):
        with lock:
            entered.append(lock)
            until(lambda: len(entered) == 2)

    entered = []
    with ThreadPoolExecutor(1) as pool:
        working = pool.submit(work, locks.lock("a").acquire())
        until(lambda: entered)
        with pytest.raises(holdfast.HeldError) as refused:
            locks.lock("a").acquire()
        entered.append(None)
        working.result()
    assert type(refused.value) is holdfast.HeldError and "deadlock" not in caplog.text


def test_a_refused_run_knows_how_the_earlier_one_has_ended(locks):
    def outcome(job):
        with pytest.raises(holdfast.AlreadyRunError) as refused:
            locks.run_once(job, per=3600).acquire()
        return pickle.loads(pickle.dumps(refused.value)).outcome

    with locks.run_once("good", per=3600):
        assert outcome("good") is None
    with pytest.raises(KeyError), locks.run_once("bad", per=3600).acquire():
        raise KeyError
    assert (outcome("good"), outcome("bad")) == ("ok", "KeyError")


def test_a_scheduled_time_must_be_a_whole_second_unless_there_is_a_period(locks):
    second = int(time.time())
    for at in second + 0.0001, second - 3600.5, datetime.fromtimestamp(second - 0.25, timezone.utc):
        with pytest.raises(holdfast.InvalidArgumentError, match="whole second"):
            locks.run_once("now", at=at)
    assert locks.run_once("whole second", at=float(second)).acquire().held
    assert locks.run_once("with a period", at=second - 0.5, per=60).acquire().held


def test_a_lost_lock_is_freed_but_a_held_one_stays(locks):
    request = locks.lock("kept", ttl=1, auto_extend=False)
    kept = request.acquire()
    locks.lock("held").acquire()
    dropped = weakref.ref(locks.lock("dropped", ttl=1, auto_extend=False).acquire()._claim)
    until(lambda: dropped() is None)
    assert kept.wait_lost(PATIENCE) and locks.inspect("held").held
    with pytest.raises(holdfast.LostError, match="kept"):
        request.release()


def test_a_listener_has_each_event_when_its_call_returns(servers):
    def listen(event):
        time.sleep(0.001)
        events.append(event.type)

    async def use():
        async with locks.lock("a", wait=PATIENCE):
            assert events[-1:] == ["acquired"]
        assert events[-1:] == ["released"]

    events = []
    locks = servers.client(listener=listen)
    for _ in range(20):
        with locks.lock("a", wait=PATIENCE):
            assert events[-1:] == ["acquired"]
        assert events[-1:] == ["released"]
        asyncio.run(use())
    locks.lock("a", wait=PATIENCE).acquire()
    locks.close()
    until(lambda: events == ["acquired", "released"] * 41)


def test_the_metrics_of_clients_are_joined(servers):
    texts = [servers.client().metrics(client=name) for name in ("one", "two")]
    joined = holdfast.join_metrics(*texts, "").splitlines()
    assert sorted(joined) == sorted({line for text in texts for line in text.splitlines()})
    with pytest.raises(TypeError, match="join_metrics"):
        holdfast.join_metrics(texts)
