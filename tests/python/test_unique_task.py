"""Runs the recipe docs/examples/python/celery_unique_task.py in real Celery workers."""
import importlib
import json
import os
import random
import signal
import sys
from collections import Counter
from contextlib import suppress

import pytest
from kombu.exceptions import OperationalError
from support import LONG, PATIENT_TIMEOUT, ROOT, SEED, SHORT_MAX_TTL, until

EXAMPLES = ROOT / "docs/examples/python"

# The workers' module: the recipe, with work that records itself on the broker's server.
WORKER = """
import fcntl, os, signal, time
import celery_unique_task as recipe
import redis
from celery.exceptions import Ignore, Reject

app = recipe.app
app.conf.worker_lost_wait = 1
app.conf.broker_transport_options = {"visibility_timeout": int(os.getenv("REDELIVER_AFTER", 3600))}
recipe.unlock_task.time_limit = recipe.unlock_task.soft_time_limit = 60  # For a busy machine.
recipe.RETRY_SECONDS = 0.3
records = redis.Redis.from_url(os.environ["CELERY_BROKER_URL"], decode_responses=True)

def import_account(account, fence, lock):
    with open(f"inside-{account}", "w") as inside:
        try:
            fcntl.flock(inside, fcntl.LOCK_EX | fcntl.LOCK_NB)  # It ends with a killed process.
        except BlockingIOError:
            records.rpush("overlaps", account)
        fate = records.hget("fates", account)
        if fate == "ignores SIGTERM":
            signal.signal(signal.SIGTERM, signal.SIG_IGN)
        attempt = records.hincrby("attempts", account)
        records.sadd(f"fences:{account}", fence)
        time.sleep(0.05)
        if fate == "always raises" or (fate == "raises" and attempt == 1):
            raise ConnectionError
        if fate == "is ignored":
            raise Ignore
        if fate == "is rejected" or (fate == "is requeued" and attempt == 1):
            raise Reject(requeue=fate == "is requeued")
        if fate == "retries itself" and attempt == 1:
            raise recipe.import_task.retry(countdown=0)
        if fate == "outlasts its lock" and attempt == 1:
            lock.wait_lost()
        if fate == "is always killed" or (fate == "is killed" and attempt == 1):
            os.kill(os.getpid(), signal.SIGKILL)
        if fate == "exits" and attempt == 1:
            os.kill(os.getpid(), signal.SIGTERM)
            time.sleep(60)
        if fate == "is revoked":
            # SIGTERM can get lost in a finalizer. If such a process dies in a later task, Celery
            # reports that task as revoked too.
            app.control.revoke(recipe.import_task.request.id, terminate=True, signal="SIGKILL")
            time.sleep(1)
            raise ConnectionError
        if fate == "is slow" and attempt == 1:
            time.sleep(4)  # This exceeds the ttl, and the default max_hold.
        while fate in ("hangs", "ignores SIGTERM") and not records.sismember("may end", account):
            time.sleep(0.05)
        lock.check()
        records.hincrby("successes", account)

recipe.import_account = import_account
"""
REPEATED_FAILURES = ["always raises", "is always killed"]
DROPS = ["is revoked", "hangs"] if LONG else ["is revoked"]
FATES = ["raises", "is killed", "exits", "is slow", *REPEATED_FAILURES, *DROPS]


@pytest.fixture
def node(server):
    return server()


@pytest.fixture
def broker(server):
    return server()


@pytest.fixture
def recipe(node, broker, monkeypatch, tmp_path):
    """The example's module. Workers inherit its environment."""
    config = tmp_path / "holdfast.yaml"
    defaults = "{ttl: 3s, wait: 1s, maxHold: 3s}"
    config.write_text(
        f"nodes: [{node.url}]\ncommandTimeout: {PATIENT_TIMEOUT}\n"
        f"maxTtl: {SHORT_MAX_TTL}\nlock: {defaults}\n"
        "acknowledgedWarnings: [persistence]\n"  # Some tests need a restart that loses the locks.
    )
    monkeypatch.delenv("HOLDFAST_NODES")
    monkeypatch.setenv("HOLDFAST_CONFIG", str(config))
    monkeypatch.setenv("CELERY_BROKER_URL", broker.url)
    monkeypatch.syspath_prepend(EXAMPLES)
    module = importlib.import_module("celery_unique_task")
    with module.locks, module.app:
        module.locks.ready()
        yield module
    del sys.modules["celery_unique_task"]


@pytest.fixture
def start_worker(recipe, python, tmp_path):
    (tmp_path / "recording.py").write_text(WORKER)
    command = "-m celery --app recording worker --concurrency=3 --prefetch-multiplier=1"
    return lambda host, *options: python(
        *command.split(),
        *options,
        *f"--hostname={host} --without-mingle --without-gossip --loglevel=info".split(),
        cwd=tmp_path,
        PYTHONPATH=f"{os.environ['PYTHONPATH']}:{EXAMPLES}",
    )


def counts(broker, key):
    return {int(account): int(count) for account, count in broker.redis.hgetall(key).items()}


def enqueue(recipe, broker, account, fate):
    """Returns the ID of the task. No worker may run yet."""
    broker.redis.hset("fates", account, fate)
    assert recipe.enqueue_import(account)
    return json.loads(broker.redis.lindex("celery", 0))["headers"]["id"]


def until_unlocked(recipe, account):
    until(lambda: not recipe.locks.inspect(f"import:{account}").held)


def test_a_failed_enqueueing_leaves_no_lock(recipe, monkeypatch):
    def refuse(*_, **__):
        raise OperationalError("the broker is down")

    with monkeypatch.context() as patch, pytest.raises(OperationalError):
        patch.setattr(recipe.import_task, "apply_async", refuse)
        recipe.enqueue_import(7)
    assert recipe.enqueue_import(7)
    assert not recipe.enqueue_import(7)


@pytest.mark.parametrize("pool", ["prefork", "gevent"])
def test_a_hard_time_limit_unlocks_a_task(recipe, start_worker, broker, pool):
    enqueue(recipe, broker, 1, "hangs")
    enqueue(recipe, broker, 2, "ignores SIGTERM" if pool == "prefork" else "hangs")
    start_worker("a", f"--pool={pool}", "--time-limit=2")
    until_unlocked(recipe, 1)
    until_unlocked(recipe, 2)
    assert broker.redis.lrange("overlaps", 0, -1) == []
    assert counts(broker, "successes") == {}


def test_a_task_that_passes_each_soft_time_limit_ends(recipe, start_worker, broker):
    enqueue(recipe, broker, 1, "hangs")
    start_worker("a", "--soft-time-limit=1")
    until_unlocked(recipe, 1)
    assert counts(broker, "attempts")[1] <= recipe.MOST_ATTEMPTS


def test_a_revoked_task_is_unlocked_once_no_worker_is_inside(recipe, start_worker, broker):
    terminated = enqueue(recipe, broker, 1, "hangs")
    killed = enqueue(recipe, broker, 2, "hangs")
    surviving = enqueue(recipe, broker, 3, "ignores SIGTERM")
    queued = enqueue(recipe, broker, 4, "hangs")
    worker = start_worker("a")
    until(lambda: counts(broker, "attempts").keys() == {1, 2, 3})  # No process is left for 4.
    control = recipe.app.control
    until(lambda: control.revoke(queued, reply=True, limit=1))
    control.revoke(surviving, terminate=True)
    control.revoke(terminated, terminate=True)
    control.revoke(killed, terminate=True, signal="SIGKILL")
    for account in (1, 2, 4):
        until_unlocked(recipe, account)

    until(lambda: any("retry" in line and "import:3: another" in line for line in worker.lines))
    assert not recipe.enqueue_import(3)
    broker.redis.sadd("may end", 3)
    until_unlocked(recipe, 3)
    assert counts(broker, "attempts") == {1: 1, 2: 1, 3: 1}


def test_a_purged_task_stays_locked_until_it_is_broken(recipe):
    assert recipe.enqueue_import(7)
    assert recipe.app.control.purge() == 1
    assert not recipe.enqueue_import(7)
    assert recipe.locks.break_lock("import:7")
    assert recipe.enqueue_import(7)


def logged(worker, outcome):
    """How many imports have this outcome, such as "succeeded", in Celery's log."""
    return sum("Task import_account[" in line and f"] {outcome}" in line for line in worker.lines)


def test_a_task_that_decides_its_own_end_leaves_no_lock(recipe, start_worker, broker):
    fates = {1: "is ignored", 2: "is rejected", 3: "is requeued", 4: "retries itself"}
    for account, fate in fates.items():
        enqueue(recipe, broker, account, fate)
    start_worker("a")
    for account in fates:
        until_unlocked(recipe, account)
    assert counts(broker, "attempts") == {1: 1, 2: 1, 3: 2, 4: 2}
    assert counts(broker, "successes") == {3: 1, 4: 1}


def test_a_late_delivery_neither_repeats_a_task_nor_succeeds(recipe, start_worker, broker):
    enqueue(recipe, broker, 1, "works")
    enqueue(recipe, broker, 2, "always raises")
    messages = broker.redis.lrange("celery", 0, -1)
    worker = start_worker("a")
    until_unlocked(recipe, 1)
    until_unlocked(recipe, 2)
    broker.redis.lpush("celery", *messages)
    until(lambda: sum("ignored, because it has ended" in line for line in worker.lines) == 2)
    assert logged(worker, "succeeded") == 1
    assert counts(broker, "attempts") == {1: 1, 2: recipe.MOST_ATTEMPTS}


def test_running_and_queued_tasks_survive_a_restart(recipe, start_worker, node, broker):
    enqueue(recipe, broker, 1, "outlasts its lock")
    enqueue(recipe, broker, 2, "works")
    worker = start_worker("a", "--pool=solo")
    until(lambda: broker.redis.exists("fences:1"))
    node.restart()
    until(lambda: logged(worker, "succeeded") == 2)
    assert counts(broker, "successes").keys() == {1, 2}
    assert broker.redis.scard("fences:1") > 1
    assert node.redis.keys("lock:import:*") == []


def test_a_duplicate_after_a_restart_runs_at_another_time(recipe, start_worker, node, broker):
    enqueue(recipe, broker, 1, "hangs")
    node.restart()
    recipe.locks.ready()
    enqueue(recipe, broker, 1, "hangs")
    worker = start_worker("a")
    until(lambda: counts(broker, "attempts"))
    until(lambda: logged(worker, "retry") or logged(worker, "succeeded"))
    broker.redis.sadd("may end", 1)
    until(lambda: logged(worker, "succeeded") == 2)
    assert counts(broker, "successes")[1] >= 2
    assert broker.redis.lrange("overlaps", 0, -1) == []


def test_each_task_has_one_worker_at_a_time_and_ends(
    recipe, start_worker, node, broker, monkeypatch
):
    chance = random.Random(SEED)
    accounts = range(1200 if LONG else 12)
    troubled = chance.sample(accounts, 100 if LONG else len(FATES))
    fates = {account: FATES[index % len(FATES)] for index, account in enumerate(troubled)}
    broker.redis.hset("fates", mapping=fates)
    for account in accounts:
        assert recipe.enqueue_import(account)
    messages = broker.redis.lrange("celery", 0, -1)
    for message in messages:  # Each task is delivered twice in a row, under its own delivery tag.
        twin = message.replace(b'"delivery_tag": "', b'"delivery_tag": "twin-')
        assert twin != message
        broker.redis.linsert("celery", "after", message, twin)

    def locks_left():
        return len(node.redis.keys("lock:import:*"))

    if LONG:
        monkeypatch.setenv("REDELIVER_AFTER", "3")
    options = ["--time-limit=15"] if LONG else []
    workers = [start_worker("a", *options), start_worker("b", *options)]
    if LONG:  # Whole workers die too, with the tasks that they have reserved.
        for threshold in range(len(accounts) - 100, 200, -200):
            until(lambda: locks_left() < threshold, patience=600)
            os.killpg(workers[-1].process.pid, signal.SIGKILL)
            workers.append(start_worker(f"after-{threshold}", *options))
    with suppress(AssertionError):  # The assertions below say more.
        # Celery looks for the tasks of dead workers only every 100 s.
        until(lambda: locks_left() == 0, patience=600 if LONG else 120)

    attempts, successes = counts(broker, "attempts"), counts(broker, "successes")
    hopeless = {account for account, fate in fates.items() if fate in REPEATED_FAILURES}
    dropped = {account for account, fate in fates.items() if fate in DROPS}
    print(
        f"{len(accounts)} tasks, {sum(attempts.values())} attempts, {Counter(fates.values())}, "
        f"{len(workers) - 2} workers killed, {sum(successes.values())} successes, "
        f"{broker.redis.llen('overlaps')} overlaps, {locks_left()} locks left"
    )
    assert broker.redis.lrange("overlaps", 0, -1) == []
    assert set(successes) == set(accounts) - hopeless - dropped
    assert node.redis.keys("lock:import:*") == []
    ended_early = {
        account: (fates[account], attempts[account])
        for account in hopeless
        if attempts[account] < recipe.MOST_ATTEMPTS
    }
    assert ended_early == {}
    if not LONG:  # A delivery that dies with its whole worker is not counted.
        assert max(attempts.values()) <= 2 * recipe.MOST_ATTEMPTS
    for account in accounts:
        [fence] = broker.redis.smembers(f"fences:{account}")
        assert int(fence) > 0
    assert recipe.enqueue_import(0)
