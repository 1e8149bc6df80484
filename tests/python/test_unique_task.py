"""Runs the recipe docs/examples/python/celery_unique_task.py in real Celery workers."""
import importlib
import os
import random
import signal
import sys
from collections import Counter
from contextlib import suppress

import pytest
from kombu.exceptions import OperationalError
from support import LONG, ROOT, SEED, until

EXAMPLES = ROOT / "docs/examples/python"

# The workers' module: the recipe, with work that records itself on the broker's server.
WORKER = """
import fcntl, os, signal, time
import celery_unique_task as recipe
import redis

app = recipe.app
app.conf.worker_lost_wait = 1
app.conf.broker_transport_options = {"visibility_timeout": 3}
recipe.import_task.default_retry_delay = 0.3
records = redis.Redis.from_url(os.environ["CELERY_BROKER_URL"], decode_responses=True)

def import_account(account, fence):
    with open(f"inside-{account}", "w") as inside:
        try:
            fcntl.flock(inside, fcntl.LOCK_EX | fcntl.LOCK_NB)  # It ends with a killed process.
        except BlockingIOError:
            records.rpush("overlaps", account)
        attempt = records.hincrby("attempts", account)
        records.sadd(f"fences:{account}", fence)
        fate = records.hget("fates", account)
        time.sleep(0.05)
        if fate == "always raises" or (fate == "raises" and attempt == 1):
            raise ConnectionError
        if fate == "is killed" and attempt == 1:
            os.kill(os.getpid(), signal.SIGKILL)
        if fate == "exits" and attempt == 1:
            os.kill(os.getpid(), signal.SIGTERM)
            time.sleep(60)
        if fate == "is slow" and attempt == 1:
            time.sleep(4)  # This exceeds the ttl.
        records.hincrby("successes", account)

recipe.import_account = import_account
"""
FATES = ["raises", "always raises", "is killed", "exits", "is slow"]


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
    config.write_text(f"nodes: [{node.url}]\ncommandTimeout: 5s\nlock: {{ttl: 3s, wait: 1s}}\n")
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
    return lambda host: python(
        *command.split(),
        *f"--hostname={host} --without-mingle --without-gossip --loglevel=info".split(),
        cwd=tmp_path,
        PYTHONPATH=f"{os.environ['PYTHONPATH']}:{EXAMPLES}",
    )


def counts(broker, key):
    return {int(account): int(count) for account, count in broker.redis.hgetall(key).items()}


def test_a_failed_enqueueing_leaves_no_lock(recipe, monkeypatch):
    def refuse(*_, **__):
        raise OperationalError("the broker is down")

    with monkeypatch.context() as patch, pytest.raises(OperationalError):
        patch.setattr(recipe.import_task, "apply_async", refuse)
        recipe.enqueue_import(7)
    assert recipe.enqueue_import(7)
    assert not recipe.enqueue_import(7)


def test_each_task_has_one_worker_at_a_time_and_ends(recipe, start_worker, node, broker):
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
        return len(node.redis.keys("lock:*"))

    workers = [start_worker("a"), start_worker("b")]
    if LONG:  # Whole workers die too, with the tasks that they have reserved.
        for threshold in range(len(accounts) - 100, 200, -200):
            until(lambda: locks_left() < threshold, patience=600)
            os.killpg(workers[-1].process.pid, signal.SIGKILL)
            workers.append(start_worker(f"after-{threshold}"))
    with suppress(AssertionError):  # The assertions below say more.
        # Celery looks for the tasks of dead workers only every 100 s.
        until(lambda: locks_left() == 0, patience=600 if LONG else 120)

    attempts, successes = counts(broker, "attempts"), counts(broker, "successes")
    hopeless = {account for account, fate in fates.items() if fate == "always raises"}
    print(
        f"{len(accounts)} tasks, {sum(attempts.values())} attempts, {Counter(fates.values())}, "
        f"{len(workers) - 2} workers killed, {sum(successes.values())} successes, "
        f"{broker.redis.llen('overlaps')} overlaps, {locks_left()} locks left"
    )
    assert broker.redis.lrange("overlaps", 0, -1) == []
    assert set(successes) == set(accounts) - hopeless
    assert node.redis.keys("lock:*") == []
    assert all(attempts[account] >= recipe.MOST_ATTEMPTS for account in hopeless)
    for account in accounts:
        [fence] = broker.redis.smembers(f"fences:{account}")
        assert int(fence) > 0
    assert recipe.enqueue_import(0)
