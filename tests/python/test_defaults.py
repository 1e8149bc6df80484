"""A lock without any option lasts as long as the work."""
import asyncio
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import holdfast
import pytest
from holdfast.testing import FakeServers
from support import HOUR, LONG, connect

# The default ttl is 10 s, or `maxTtl` if that is lower.
MAX_TTL = 30 if LONG else 2
TTL = min(MAX_TTL, 10)


def assert_exclusive_for_three_ttls(other, name):
    end = time.monotonic() + 3 * TTL
    while time.monotonic() < end:
        assert other.lock(name, wait=TTL / 4).try_acquire() is None


def in_a_block(locks, other, name):
    with locks.lock(name):
        assert_exclusive_for_three_ttls(other, name)


def attached(locks, other, name):
    token = locks.lock(name).acquire().detach()
    with locks.attach(name, token):
        assert_exclusive_for_three_ttls(other, name)


async def in_an_async_block(locks, other, name):
    async with locks.lock(name):
        await asyncio.to_thread(assert_exclusive_for_three_ttls, other, name)


async def attached_in_a_task(locks, other, name):
    token = (await locks.lock(name).acquire_async()).detach()
    async with await locks.attach_async(name, token):
        await asyncio.to_thread(assert_exclusive_for_three_ttls, other, name)


def run(work, servers):
    with connect(servers) as locks, connect(servers) as other:
        coroutine = work(locks, other, work.__name__)
        if coroutine:
            asyncio.run(coroutine)


class RealServers:
    def __init__(self, node):
        self.config = {"nodes": [node.patient_url], "maxTtl": f"{MAX_TTL}s"}

    def client(self):
        return holdfast.Client(self.config)


def test_nobody_else_gets_a_lock_during_three_ttls(server):
    with ThreadPoolExecutor(8) as pool:
        runs = [
            pool.submit(run, work, servers)
            for servers in (FakeServers(MAX_TTL), RealServers(server("--appendonly", "yes")))
            for work in (in_a_block, attached, in_an_async_block, attached_in_a_task)
        ]
    for finished in runs:
        finished.result()


def test_a_fake_lock_has_no_longest_hold(monkeypatch):
    locks = FakeServers().client()
    with locks.lock("endless") as lock, pytest.raises(holdfast.LostError):
        with locks.lock("limited", max_hold=2 * HOUR) as limited:
            monkeypatch.setattr(threading, "_time", lambda: time.monotonic() + 3 * HOUR)
            assert limited.wait_lost() and lock.held


@pytest.mark.parametrize("kind", ["fake", "real"])
def test_a_configuration_cannot_turn_extension_off(nodes, kind):
    url = "fake://" if kind == "fake" else nodes[0].url
    with pytest.raises(holdfast.InvalidArgumentError, match="would end locks during their work"):
        holdfast.Client({"nodes": [url], "lock": {"autoExtend": False}})
    holdfast.Client({"nodes": [url], "lock": {"autoExtend": True}}).close()
