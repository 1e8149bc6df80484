"""Runs tests/fakes/scenarios.txt, which explains its format, on fake and on real servers."""
import asyncio
import json
import operator
import re
import time
from contextlib import suppress
from types import SimpleNamespace

import holdfast
import pytest
from holdfast.testing import FakeServers
from support import PATIENCE, ROOT, until

TIMES = {"ttl", "wait", "max_hold", "at", "per", "keep_for"}
OPERATORS = {"=": operator.eq, "<": operator.lt, ">": operator.gt}


class Failure(Exception):
    pass


def words_of(text):
    return re.findall(r'(?:"[^"]*"|\S)+', text)


def parse_option(word):
    camel_case, text = word.split("=")
    key = re.sub("[A-Z]", r"_\g<0>", camel_case).lower()
    value = json.loads(text)
    return key, value / 1000 if key in TIMES else value


def parse_step(line):
    label, action, expected = re.fullmatch(r"(?:(\w+) = )?(.*) -> (.*)", line).groups()
    subject, verb, *words = words_of(action)
    result, *conditions = words_of(expected)
    return SimpleNamespace(
        line=line,
        label=label,
        subject=subject,
        verb=verb,
        arguments=[word for word in words if "=" not in word],
        options=dict(parse_option(word) for word in words if "=" in word),
        result=result,
        conditions=conditions,
    )


def read_scenarios():
    text = (ROOT / "tests/fakes/scenarios.txt").read_text(encoding="utf-8")
    for section in text.split("\n== ")[1:]:
        title, *lines = section.strip().split("\n")
        yield pytest.param(list(map(parse_step, lines)), id=title)


def to_names(word):
    if word.startswith("#"):
        return [f"name{number}" for number in range(int(word[1:]))]
    letter, _, count = word.partition("*")
    return [letter * int(count)] if count else word.split(",")


def to_ms(seconds):
    return None if seconds is None else seconds * 1000


def state_of(lock):
    """Returns what a label stands for: the lock, and its fields for conditions."""
    return {
        "lock": lock,
        "fence": lock.fence,
        "slot": lock.slot,
        "recovery": lock.recovery,
        "held": lock.held,
        "validFor": to_ms(lock.remaining),
    }


class Verbs:
    """Each method gets its subject first, and returns the fields of its result."""

    def __init__(self, subjects):
        self.subjects = subjects
        self.start = round(time.time(), 3)

    async def acquire(self, locks, names, **options):
        return state_of(await locks.lock(to_names(names), **options).acquire_async())

    async def job(self, locks, names, at=None, **options):
        scheduled = None if at is None else int(self.start) + at
        request = locks.run_once(to_names(names), at=scheduled, **options)
        return state_of(await request.acquire_async())

    async def attach(self, locks, names, source, **options):
        token = self.subjects[source]["token"] if source in self.subjects else source
        return state_of(await locks.attach_async(to_names(names), token, **options))

    async def inspect(self, locks, name):
        held, holder, remaining = await locks.inspect_async(to_names(name)[0])
        return {"held": held, "holder": holder, "remaining": to_ms(remaining)}

    async def break_lock(self, locks, name):
        return {"removed": await locks.break_lock_async(to_names(name)[0])}

    async def close(self, locks):
        await locks.close_async()

    async def events(self, locks, count):
        await asyncio.to_thread(until, lambda: len(locks.events) >= int(count))
        return {"list": "; ".join(locks.events)}

    async def release(self, handle):
        await handle["lock"].release_async()

    async def finish(self, handle):
        async with handle["lock"]:
            pass

    async def fail(self, handle):
        with suppress(Failure):
            async with handle["lock"]:
                raise Failure

    async def stop(self, handle):
        with suppress(asyncio.CancelledError):
            async with handle["lock"]:
                raise asyncio.CancelledError

    async def extend(self, handle, ttl):
        await handle["lock"].extend_async(int(ttl) / 1000)

    async def detach(self, handle):
        handle["token"] = handle["lock"].detach()

    async def state(self, handle):
        return state_of(handle["lock"])

    async def lost(self, handle):
        assert await handle["lock"].wait_lost_async(PATIENCE)

    async def result(self, handle):
        return await handle["pending"]


class Scenario:
    def __init__(self, clients, node):
        """`node` is None for fake servers, where a call is queued at once."""
        self.subjects = dict(clients)
        self.verbs = Verbs(self.subjects)
        self.node = node

    async def call(self, step):
        """Returns the fields of the step's value or error, and its `result`."""
        verb = getattr(self.verbs, "break_lock" if step.verb == "break" else step.verb)
        try:
            fields = await verb(self.subjects[step.subject], *step.arguments, **step.options)
        except holdfast.Error as error:
            return {
                "result": type(error).__name__,
                "message": str(error),
                "holder": error.holder,
                "remaining": to_ms(error.remaining),
                "outcome": getattr(error, "outcome", None),
            }
        return {"result": "ok", **(fields or {})}

    def queue_length(self, step):
        """Counts the waiters that a new one cannot overtake.

        A ticket can be in the future, because a client's estimate of the server's clock can be
        ahead by a round trip.
        """
        seconds, microseconds = self.node.redis.time()
        queue = f"holdfast:wait:lock:{step.arguments[0]}"
        return self.node.redis.zcount(queue, "-inf", f"({seconds}{microseconds:06}")

    async def start_in_background(self, step):
        watches_queue = step.result == "waits" and self.node
        length_before = watches_queue and self.queue_length(step)
        pending = asyncio.create_task(self.call(step))
        await asyncio.sleep(0)
        if watches_queue:
            await asyncio.to_thread(until, lambda: self.queue_length(step) > length_before)
        return pending.result() if pending.done() else {"result": step.result, "pending": pending}

    def holds(self, condition, fields):
        field, sign, text = re.fullmatch(r"(\w+)([=<>])(.*)", condition).groups()
        expected = self.subjects[text][field] if text in self.subjects else json.loads(text)
        return OPERATORS[sign](fields.get(field), expected)

    async def run(self, steps):
        for step in steps:
            if step.result in ("waits", "started"):
                fields = await self.start_in_background(step)
            else:
                # Each step has its own task, so that no refusal counts as a deadlock.
                fields = await asyncio.create_task(self.call(step))
            fields["elapsed"] = to_ms(time.time() - self.verbs.start)
            report = f"{step.line}\ngave {fields}"
            assert fields["result"] == step.result, report
            assert all(self.holds(condition, fields) for condition in step.conditions), report
            label = step.subject if step.verb == "result" else step.label
            if label:
                self.subjects[label] = fields


def connect(open_client):
    """Returns a connected client, whose `events` are those of its listener since then."""
    events = []
    locks = open_client(listener=lambda event: events.append(f"{event.type} {event.name}"))
    locks.ready()
    events.clear()
    locks.events = events
    return locks


@pytest.mark.parametrize("kind", ["fake", "real"])
@pytest.mark.parametrize("steps", read_scenarios())
def test_scenario(steps, kind, server):
    def real_client(listener):
        return holdfast.Client({"nodes": [node.patient_url]}, listener=listener)

    node = server("--appendonly", "yes") if kind == "real" else None
    open_client = real_client if node else FakeServers().client
    with connect(open_client) as one, connect(open_client) as two:
        asyncio.run(Scenario({"one": one, "two": two}, node).run(steps))
