"""atomize and run_once."""
import asyncio
import contextlib
import inspect
import json
import time
from datetime import datetime, timedelta, timezone

import holdfast
import pytest
from support import PATIENCE, program, until


def test_atomize_locks_a_fixed_name(locks, name, taken):
    @locks.atomize(name)
    def add(a: int, b: int = 1) -> int:
        """Adds."""
        assert taken(name)
        return a + b

    assert add(1, b=2) == 3 and not taken(name)
    assert (add.__name__, add.__doc__) == ("add", "Adds.")
    assert str(inspect.signature(add)) == "(a: int, b: int = 1) -> int"


def test_atomize_computes_the_name_for_an_async_method(locks, name, taken):
    class Shop:
        @locks.atomize(lambda self, order: f"{name}:{order}")
        async def ship(self, order):
            return taken(f"{name}:{order}")

    assert inspect.iscoroutinefunction(Shop.ship)
    assert asyncio.run(Shop().ship(order=7)) and not taken(f"{name}:7")


def test_atomize_waits_by_default(locks, other, name, queued):
    async def main():
        @locks.atomize(name)
        async def work():
            return "done"

        async with other.lock(name, wait=PATIENCE):
            call = asyncio.create_task(work())
            await asyncio.to_thread(until, lambda: queued(name))
        assert await call == "done"

    asyncio.run(main())


def seconds_until_refusal(locks, name, **options):
    started = time.monotonic()
    with pytest.raises(holdfast.HeldError):
        locks.atomize(name, **options)(pytest.fail)()
    return time.monotonic() - started


@pytest.fixture(params=["fake", "real"])
def held_name(request, name, monkeypatch):
    """A name that another client holds, on the servers that the environment names."""
    if request.param == "fake":
        monkeypatch.setenv("HOLDFAST_NODES", "fake://")
    with holdfast.Client() as holder, holder.lock(name, wait=PATIENCE):
        yield name


@pytest.mark.parametrize(
    "config, options, least, most",
    [
        ({"lock": {"wait": "6s"}}, {}, 5.8, PATIENCE),
        ({"lock": {"wait": 0}}, {}, 0, 4),
        ({"lock": {"wait": "1h"}}, {"wait": 0}, 0, 4),
        ({}, {"wait": None}, 0, 4),
        ({"lock": {"ttl": "20s"}, "atomize": {"wait": "1h"}}, {}, 4.8, PATIENCE),
    ],
)
def test_atomize_takes_its_default_wait_from_the_section_lock(
    held_name, config, options, least, most
):
    with holdfast.Client(config) as locks:
        locks.ready()
        assert least <= seconds_until_refusal(locks, held_name, **options) < most


def test_atomize_takes_its_default_wait_from_a_file(other, nodes, name, tmp_path, monkeypatch):
    path = tmp_path / "holdfast.json"
    urls = [node.patient_url for node in nodes]
    path.write_text(json.dumps({"nodes": urls, "lock": {"wait": 0}}))
    monkeypatch.setenv("HOLDFAST_CONFIG", str(path))
    for arguments in {"file": path}, {}, {"config": {"lock": {"ttl": "20s"}}}:
        with other.lock(name, wait=PATIENCE), holdfast.Client(**arguments) as locks:
            locks.ready()
            assert seconds_until_refusal(locks, name) < 4


def test_atomize_refuses_work_that_would_run_after_the_release(locks, name):
    def generator():
        yield

    async def async_generator():
        yield

    for function in generator, async_generator, contextlib.contextmanager(generator):
        with pytest.raises(TypeError, match="generator"):
            locks.atomize(name)(function)
    with pytest.raises(TypeError, match="async def"):
        locks.atomize(name)(lambda: asyncio.sleep(0))()
    with pytest.raises(TypeError, match="needs a name"):
        locks.atomize(lambda order: None)(42)  # As after @locks.atomize without a name.


def test_type_checkers_see_the_signatures(python, tmp_path):
    (tmp_path / "user.py").write_text(
        """if True:
        import holdfast
        locks = holdfast.Client()
        @locks.atomize(lambda order: f"order:{order}")
        async def ship(order: int) -> str:
            async with locks.lock("a") as lock:
                return lock.fence
        ship("7").close()
        locks.lock("a", wiat=5)
    """
    )
    mypy = python("-m", "mypy", "--strict", "--cache-dir=/dev/null", "user.py", cwd=tmp_path)
    mypy.finish(1, timeout=4 * PATIENCE)
    errors = [(line.split(":")[1], line.split()[-1]) for line in mypy.lines if ": error:" in line]
    assert errors == [("7", "[return-value]"), ("8", "[arg-type]"), ("9", "[call-arg]")]


def outcome_of(job):
    return program("jobs", "history", "--json", job)


def test_run_once_runs_each_time_once_and_records_the_outcome(locks, other, name):
    due = datetime.now(timezone.utc).replace(microsecond=0) - timedelta(minutes=1)
    with locks.run_once(name, at=due, wait=PATIENCE) as run:
        assert run.fence > 0
    assert json.dumps("ok") in outcome_of(name)
    with pytest.raises(holdfast.AlreadyRunError) as refused:
        other.run_once(name, at=due.timestamp(), wait=PATIENCE).acquire()
    assert refused.value.holder
    with pytest.raises(ZeroDivisionError), locks.run_once(name, at=int(time.time()), wait=PATIENCE):
        1 / 0
    assert "ZeroDivisionError" in outcome_of(name)


def test_run_once_per_period_in_asyncio(locks, name):
    async def main():
        async with locks.run_once(name, per=timedelta(hours=1), wait=PATIENCE):
            pass

    asyncio.run(main())
    with pytest.raises(holdfast.AlreadyRunError):
        asyncio.run(main())


def test_overlap(locks, name):
    now = int(time.time())
    with locks.run_once(name, at=now - 30, wait=PATIENCE):
        with pytest.raises(holdfast.HeldError) as refused:
            locks.run_once(name, at=now - 20, wait=PATIENCE).acquire()
        assert type(refused.value) is holdfast.HeldError
        with pytest.raises(holdfast.DeadlockError):
            locks.run_once(name, at=now - 10, overlap="queue", wait=PATIENCE).acquire()
    with locks.run_once(name, at=now - 5, overlap="allow", wait=PATIENCE) as first:
        with locks.run_once(name, at=now, overlap="allow", wait=PATIENCE) as second:
            assert first.held and second.held


def test_unknown_run_on_a_server_that_may_have_lost_data(server, name):
    redis = server(ready=False)
    with holdfast.Client({"nodes": [redis.url], "maxTtl": "2s"}) as locks:
        with pytest.raises(holdfast.InvalidArgumentError, match="unknown must be one of"):
            locks.run_once(name, per=3600, unknown="yes")
        with pytest.raises(holdfast.NoQuorumError, match="`unknown` to run"):
            locks.run_once(name, per=3600, ttl=2, wait=1).acquire()
        assert redis.redis.get(f"holdfast:job:lock:{name}").startswith(b"refused:")
        locks.run_once(name, per=3600, ttl=2, unknown="run").acquire().release()
        with pytest.raises(holdfast.AlreadyRunError):
            locks.run_once(name, per=3600, ttl=2, unknown="run").acquire()


def test_only_a_run_that_is_refused_for_good_raises_run_refused_error(server, name):
    redis = server(ready=False)
    with holdfast.Client({"nodes": [redis.url], "maxTtl": "2s"}) as locks:
        locks.lock(f"{name}:ready", ttl=2, wait=PATIENCE).acquire().release()
        with pytest.raises(holdfast.RunRefusedError) as refused:
            locks.run_once(name, per=3600, ttl=2, wait=1).acquire()
        assert isinstance(refused.value, holdfast.NoQuorumError)
        redis.stop()
        with pytest.raises(holdfast.NoQuorumError) as unreachable:
            locks.run_once(name, per=3600, ttl=2, wait=1).acquire()
        assert type(unreachable.value) is holdfast.NoQuorumError
