"""The Lock of redis-py as a process. It does what its standard input says, one JSON object per
line, and answers each with one line (peer.h).
  /usr/bin/python3 peer.py URL
"""
import json
import random
import sys
import time
from typing import TypedDict

import redis
from redis.exceptions import LockError
from redis.lock import Lock


class Request(TypedDict, total=False):
    """Each command has only those that it needs. Times are in milliseconds."""

    do: str
    names: list[str]
    ttl: int
    wait: int
    counter: int  # The port of the server with the counter.
    rounds: int


class Answer(TypedDict, total=False):
    ok: bool
    refused: bool
    why: str


class Refused(Exception):
    """Another holds the lock."""


server = redis.Redis.from_url(sys.argv[1])
locks: dict[str, Lock] = {}


def only(names: list[str]) -> str:
    """Returns the one name, since this library has no locks on several."""
    (name,) = names
    return name


def new_lock(request: Request) -> Lock:
    # The library polls, so the sleep between two attempts is short. Its times are in seconds.
    return Lock(server, only(request["names"]), timeout=request["ttl"] / 1000, sleep=0.01)


def acquire(request: Request) -> None:
    lock = new_lock(request)
    wait = request["wait"] / 1000
    if not lock.acquire(blocking=wait > 0, blocking_timeout=wait if wait > 0 else None):
        raise Refused("acquire returned False")
    locks[only(request["names"])] = lock


def extend(request: Request) -> None:
    locks[only(request["names"])].extend(request["ttl"] / 1000, replace_ttl=True)


def release(request: Request) -> None:
    locks[only(request["names"])].release()


def count(request: Request) -> None:
    """Increments a counter that nothing but the lock protects."""
    store = redis.Redis(port=request["counter"])
    lock = new_lock(request)
    for _ in range(request["rounds"]):
        while not lock.acquire(blocking=False):
            time.sleep(random.uniform(0.001, 0.04))
        store.set("counter", int(store.get("counter") or 0) + 1)
        lock.release()


COMMANDS = {"acquire": acquire, "extend": extend, "release": release, "count": count}


def answer(request: Request) -> Answer:
    try:
        COMMANDS[request["do"]](request)
        return {"ok": True}
    except (Refused, LockError) as error:
        return {"ok": False, "refused": True, "why": repr(error)}
    except Exception as error:  # pylint: disable=broad-except
        return {"ok": False, "refused": False, "why": repr(error)}


for line in sys.stdin:
    print(json.dumps(answer(json.loads(line))), flush=True)
