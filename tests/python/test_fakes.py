"""What only the fakes do: frozen clocks, and the server fake://. test_scenarios.py has the rest."""
import asyncio
import pickle
import shutil
import time
from datetime import timedelta
from pathlib import Path

import holdfast
import pytest
from freezegun import freeze_time
from holdfast.testing import FakeServers
from support import PATIENCE, free_port, until

DAY = 86_400


@pytest.mark.parametrize("date", ["1970-01-01", "2020-01-01", "2300-01-01"])
def test_a_moved_clock_ends_no_lock_and_a_frozen_one_hangs_no_call(date):
    servers = FakeServers()
    one, other = servers.client(), servers.client()
    with one.lock("before") as before, freeze_time(date) as clock, one.lock("a") as lock:
        clock.tick(DAY)
        assert before.remaining == lock.remaining == 10 and 2**50 < lock.fence < 2**53
        assert other.lock("a", wait=0.05).try_acquire() is None
        one.lock("b", ttl=0.5, auto_extend=False).acquire()
        assert other.lock("b", wait=PATIENCE).acquire().held


def test_a_job_is_due_by_the_clock_of_the_test():
    async def main(clock):
        job = locks.run_once("j", at=int(time.time()) + DAY, wait=PATIENCE)
        waiting = asyncio.create_task(job.acquire_async())
        await asyncio.sleep(0)
        assert not waiting.done()
        clock.tick(DAY)
        (await waiting).release()

    locks = FakeServers().client()
    with freeze_time("2020-01-01") as clock:
        asyncio.run(main(clock))
        assert locks.run_once("j", per=DAY).try_acquire() is None
        clock.tick(DAY)
        assert locks.run_once("j", per=DAY).try_acquire()


@pytest.mark.parametrize("ending, ttl", [("cancelled", 30), ("blocked", 1)])
def test_a_job_whose_grant_was_not_used_may_run_again(servers, ending, ttl):
    async def main():
        job = locks.run_once("j", at=at, ttl=ttl, wait=PATIENCE)
        waiting = asyncio.create_task(job.acquire_async())
        await asyncio.sleep(0)
        blocker.release()
        until(lambda: other.inspect("j").held)
        if ending == "cancelled":
            waiting.cancel()
        else:
            until(lambda: not other.inspect("j").held)
        with pytest.raises((asyncio.CancelledError, holdfast.UndecidedError)):
            await waiting

    locks, other, at = servers.client(), servers.client(), int(time.time())
    blocker = other.lock("j", wait=PATIENCE).acquire()
    asyncio.run(main())
    # The run is withdrawn in the background, together with its lock.
    until(lambda: not other.inspect("j").held)
    assert time.time() < at + 30, "a cancelled grant has lasted for its ttl"
    assert other.run_once("j", at=at, overlap="queue", wait=PATIENCE).acquire().held


def test_all_forms_of_the_fake_url_share_their_locks(name, monkeypatch):
    monkeypatch.setenv("HOLDFAST_NODES", "fake://")
    with holdfast.Client() as first, first.lock(name):
        assert pickle.loads(pickle.dumps(first)).inspect(name).held
        for config in (
            " fake://a, fake://b\n",
            {"nodes": ["fake://"], "keyPrefix": "app:"},
            {"nodes": [{"url": "fake://"}]},
            {"url": "fake://"},
            '{"nodes": ["fake://"]}',
        ):
            with holdfast.Client(config, password=pytest.fail, metric_label=str) as locks:
                locks.ready()
                assert locks.inspect(name).held and locks.metrics() == ""


def test_the_fake_url_takes_min_ttl(name):
    with holdfast.Client({"nodes": ["fake://"], "maxTtl": "2h", "minTtl": "1h"}) as locks:
        for options, ttl in ({}, 3600), ({"max_hold": 600}, 600), ({"auto_extend": False}, 10):
            with locks.lock(name, **options) as lock:
                assert ttl / 2 < lock.remaining <= ttl
    for bad in "31s", 30:
        with pytest.raises(holdfast.InvalidArgumentError, match="minTtl"):
            holdfast.Client({"nodes": ["fake://"], "minTtl": bad})


def test_the_variable_for_min_ttl_applies_beside_a_url(name, monkeypatch):
    monkeypatch.setenv("HOLDFAST_MIN_TTL", "30s")
    with holdfast.Client("fake://") as locks, locks.lock(name) as lock:
        assert lock.remaining > 15


def test_the_fake_url_takes_max_ttl_and_the_section_lock(name):
    section = {"ttl": timedelta(minutes=20), "wait": "1m"}
    with holdfast.Client({"nodes": ["fake://"], "maxTtl": "1h30m", "lock": section}) as locks:
        locks.lock(name, ttl=0.5).acquire().detach()
        with locks.lock(name) as lock:
            assert lock.remaining == 1200
            lock.extend(5400)
    for bad in {"maxTtl": "soon"}, {"maxTtl": "2d"}, {"lock": {"ttl": "1m"}}, {"lock": 5}:
        with pytest.raises(holdfast.InvalidArgumentError):
            holdfast.Client({"nodes": ["fake://"], **bad})


def test_the_fake_url_never_stands_in_for_a_real_server(monkeypatch, tmp_path):
    real = f"redis://127.0.0.1:{free_port()}"
    for config in (
        f"fake://,{real}",
        {"nodes": [real, "fake://"]},
        {"nodes": ["fake://", {"host": "127.0.0.1"}]},
        {"url": "fake://", "nodes": [real]},
        {"nodes": ["fake://"], "clusters": [[real]]},
    ):
        with pytest.raises(holdfast.InvalidArgumentError, match="beside a real server"):
            holdfast.Client(config)
    monkeypatch.setenv("HOLDFAST_NODES", "fake://")
    with holdfast.Client(real) as locks, pytest.raises(holdfast.NoQuorumError):
        locks.lock("a").acquire()
    (tmp_path / "config").write_text('nodes: ["fake://"]')
    with pytest.raises(holdfast.InvalidArgumentError, match="fake:// works only"):
        holdfast.Client(file=tmp_path / "config")


@pytest.mark.parametrize("platform", ["linux", "darwin"])
def test_the_fake_url_needs_no_library_and_warns_once(python, tmp_path, platform):
    package = Path(holdfast.__file__).parent
    shutil.copytree(package, tmp_path / "holdfast", ignore=shutil.ignore_patterns("native"))
    code = (
        f"import asyncio, sys; sys.platform = {platform!r}; import holdfast\n"
        "held = [holdfast.Client().lock(name, ttl=300).acquire() for name in 'ab']\n"
        "print('done'); holdfast.Client('nodes: []')"
    )
    variables = {"HOLDFAST_NODES": "fake://", "HOLDFAST_MAX_TTL": "5m"}
    child = python("-c", code, PYTHONPATH=str(tmp_path), **variables)
    child.finish(1)
    assert "locks hold only within this process" in child.lines[0] and child.lines[1] == "done"
    assert "use the server fake://" in child.lines[-1]


@pytest.mark.parametrize("disables_loggers", [True, False])
def test_the_fake_url_warns_once_after_logging_is_configured(python, disables_loggers):
    settings = {"version": 1, "disable_existing_loggers": disables_loggers}
    code = (
        "import logging.config, holdfast\n"
        f"logging.config.dictConfig({settings!r})\n"
        "holdfast.Client(); holdfast.Client()"
    )
    child = python("-c", code, HOLDFAST_NODES="fake://")
    child.finish()
    assert len(child.lines) == 1 and "the server is fake://" in child.lines[0]


def test_a_forked_child_is_told_that_it_shares_no_lock(spawn):
    code = """
        with locks.lock(name) as lock:
            if os.fork() == 0:
                own = locks.lock(name).acquire()
                print("child", lock.held, lock.wait_lost(0), own.held)
                assert locks.lock("b", ttl=0.5, auto_extend=False).acquire().wait_lost(60)
                os._exit(0)
            print("parent", os.wait()[1], lock.held)
    """
    child = spawn(code, HOLDFAST_NODES="fake://")
    assert child.expect("child") == "False True True"
    assert child.expect("parent") == "0 True"
    assert sum("shares none with its parent" in line for line in child.lines) == 1
