"""Runs the recipes across a restart in which the lock server loses its data.

The restarts of the other recipes are in test_docs.py, test_django.py and test_unique_task.py.
"""
import asyncio
import logging
import os
import subprocess
import time
from types import SimpleNamespace

import holdfast
import pytest
from prometheus_client import CollectorRegistry, generate_latest
from support import INTEGRATIONS, PATIENCE, ROOT, SHORT_MAX_TTL, blocks_of, example, until

LOCKS = "docs/advanced/locks.md"
DAY = 86_400
LOST = 74  # The program's exit status.

pytestmark = pytest.mark.usefixtures("lock_server")


def paste(path, section, locks, **names):
    """Runs the Python block of a recipe, and returns what it has defined."""
    page = SimpleNamespace(holdfast=holdfast, locks=locks, logger=logging.getLogger(), **names)
    [code] = blocks_of(path, section=section)
    exec(code, vars(page))
    return page


def write_command(path):
    """Each start of the command adds a line to the file that this returns."""
    path.write_text('#!/bin/sh\necho >>"$0.log"\n')
    path.chmod(0o755)
    log = path.with_name(path.name + ".log")
    log.touch()
    return log


def bash(code, folder):
    return subprocess.run(["bash", "-euc", code], cwd=folder, timeout=PATIENCE).returncode


def test_a_python_leader_returns(locks, lock_server):
    async def application():
        fences, working = asyncio.Queue(), set()

        async def work(fence):
            assert not working
            working.add(fence)
            fences.put_nowait(fence)
            try:
                await asyncio.Event().wait()
            finally:
                working.remove(fence)

        campaign = asyncio.create_task(example("leader.py").campaign(locks, work))
        first = await fences.get()
        lock_server.restart()
        assert await fences.get() > first
        campaign.cancel()
        await asyncio.wait([campaign])
        assert campaign.cancelled() and not working

    asyncio.run(asyncio.wait_for(application(), PATIENCE))
    until(lambda: not locks.inspect("leader").held)


def test_a_python_leader_logs_a_failure_and_returns(locks, caplog):
    terms = []

    async def work(fence):
        terms.append(fence)
        if len(terms) == 1:
            raise ConnectionError("no database")
        locks.close()

    asyncio.run(asyncio.wait_for(example("leader.py").campaign(locks, work), PATIENCE))
    assert len(terms) == 2
    assert "no database" in caplog.text


def test_a_command_leads_again(python, lock_server):
    command = ["holdfast", "elect", "scheduler", "--", "sh", "-c"]
    command.append("echo leads $HOLDFAST_FENCE; exec sleep 600")
    host = python("-c", "import os, sys; os.execvp(sys.argv[1], sys.argv[1:])", *command)
    first = int(host.expect("leads"))
    lock_server.restart()
    assert int(host.expect("leads")) > first


def test_a_deploy_fails_if_its_freeze_is_lost(locks, lock_server, tmp_path, monkeypatch):
    [code] = blocks_of(LOCKS, "sh", section="Freeze deploys")
    freeze, deploy, _ = code.split("\n\n")
    log = write_command(tmp_path / "deploy.sh")
    assert bash(f"{freeze}\nprintf %s $FREEZE >token", tmp_path) == 0
    monkeypatch.setenv("FREEZE", (tmp_path / "token").read_text())
    assert bash(deploy, tmp_path) == 0
    lock_server.restart()
    assert bash(deploy, tmp_path) == LOST
    assert log.read_text() == "\n"


def test_a_throttled_command_runs_or_fails(locks, lock_server, tmp_path):
    [code] = blocks_of(LOCKS, "sh", section="Throttle")
    log = write_command(tmp_path / "report.sh")
    until(lambda: bash(code, tmp_path) == 0)
    lock_server.restart()
    until(lambda: bash(code, tmp_path) == 0)
    assert log.read_text() == "\n\n"


def test_a_throttled_function_runs_or_fails(locks, lock_server):
    alerts = []
    store = SimpleNamespace(write=lambda *row: alerts.append(row))
    page = paste(LOCKS, "Throttle", locks, store=store)

    def returns():
        try:
            page.alert_at_most_hourly("disk")
        except holdfast.Error:
            return False
        return True

    until(returns)
    lock_server.restart()
    until(returns)
    assert len(alerts) == 2


def test_the_redis_py_recipe_shares_its_locks_and_reports_a_loss(lock_server):
    [code] = blocks_of(INTEGRATIONS, section="Moving from redis-py")
    # The recipe's TTL would make the server wait for 30 s.
    code = code.replace('"keyPrefix"', f'"maxTtl": "{SHORT_MAX_TTL}", "keyPrefix"')
    code = code.replace("ttl=30, wait=5", f"wait={PATIENCE}")

    def run(ship_order):
        page = {"url": lock_server.patient_url, "ship_order": ship_order}
        try:
            exec(code, page)
        finally:
            page["locks"].close()

    def exclude_redis_py(order):
        assert not lock_server.redis.lock(f"order:{order}").acquire(blocking=False)

    with pytest.raises(holdfast.LostError):
        run(lambda _: lock_server.restart())
    run(exclude_redis_py)


def test_scrapes_succeed_across_a_restart_and_during_close(lock_server, monkeypatch):
    registry = CollectorRegistry()
    monkeypatch.setattr("prometheus_client.REGISTRY", registry)
    locks = example("metrics.py").locks
    with locks:
        locks.ready()
        lock_server.restart()
        assert b"holdfast_nodes_voting" in generate_latest(registry)
        with locks.lock("closing", wait=PATIENCE):
            locks.close()
            generate_latest(registry)
    assert generate_latest(registry) == b""


def test_a_job_that_is_the_only_client_waits_out_the_quarantine_of_a_restart(server):
    node = server("--appendonly", "yes", "--appendfsync", "always")
    config = {"nodes": [node.patient_url], "maxTtl": "12s"}  # Longer than a job's default wait.

    def run():
        with holdfast.Client(config) as locks:
            with locks.run_once("report", at=int(time.time())) as lock:
                return lock.fence

    first = run()
    node.restart()
    # Until then, the server refuses runs whose records the restart may have lost.
    until(lambda: node.redis.info("server")["uptime_in_seconds"] >= 5)
    started = time.monotonic()
    assert run() > first
    assert time.monotonic() - started > 10


DAILY_BEAT = """
from datetime import datetime, timezone
from celery.schedules import maybe_schedule
from celery_job import app

schedule = maybe_schedule(app.conf.beat_schedule["report"]["schedule"], app=app)
started = datetime(2030, 1, 1, 15, tzinfo=timezone.utc)
schedule.nowfun = lambda: started
print("first run at", started + schedule.remaining_estimate(started))
"""


@pytest.fixture
def daily_job(server):
    """The environment of celery_job.py."""
    return {
        "PYTHONPATH": f"{os.environ['PYTHONPATH']}:{ROOT / 'docs/examples/python'}",
        "CELERY_BROKER_URL": server().url,
        "REPORT_PERIOD": str(DAY),
    }


def test_each_beat_sends_a_daily_task_at_midnight(python, daily_job):
    beat = python("-c", DAILY_BEAT, **daily_job)
    assert beat.expect("first run at") == "2030-01-02 00:00:00+00:00"


def test_a_restart_since_midnight_costs_no_daily_run(python, lock_server, daily_job):
    midnight = int(time.time()) // DAY * DAY
    send = f"import celery_job; celery_job.app.send_task('report', [{midnight}])"
    python("-c", send, **daily_job).finish()
    lock_server.restart()
    command = "-m celery --app celery_job worker --pool=solo --without-mingle --loglevel=info"
    worker = python(*command.split(), **daily_job)
    until(lambda: any("] succeeded" in line or "] raised" in line for line in worker.lines))
    assert any(f"report {midnight}: running" in line for line in worker.lines)
