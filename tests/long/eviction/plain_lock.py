"""Runs a command under a plain `SET NX PX` lock, which nothing protects from eviction.

It stands in for `holdfast run` in the trials that must find overlaps.
"""
import argparse
import os
import subprocess
import sys
import time

import redis
from exit_codes import HELD
from redis.exceptions import LockNotOwnedError
from redis.lock import Lock

TTL_S = 600  # Longer than any round, so that only an eviction ends the lock early.
RETRY_INTERVAL_S = 0.5


def try_lock(lock: Lock) -> bool:
    try:
        return bool(lock.acquire(blocking=False))
    except redis.ResponseError as refusal:
        if "maxmemory" not in str(refusal):
            raise
        return False


def release(lock: Lock) -> None:
    """After an eviction, the key may be missing, another holder's, or the hash of readers."""
    try:
        lock.release()
    except LockNotOwnedError:
        pass
    except redis.ResponseError as refusal:
        if "WRONGTYPE" not in str(refusal):
            raise


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("-n", dest="waits", action="store_false", help="try only once")
    parser.add_argument("name")
    parser.add_argument("command", nargs=argparse.REMAINDER)
    arguments = parser.parse_args()

    server = redis.Redis.from_url(os.environ["HOLDFAST_NODES"])
    lock = server.lock(f"lock:{arguments.name}", timeout=TTL_S)
    while not try_lock(lock):
        if not arguments.waits:
            return HELD
        time.sleep(RETRY_INTERVAL_S)

    grant = {"HOLDFAST_NAME": arguments.name, "HOLDFAST_MODE": "exclusive", "HOLDFAST_FENCE": "0"}
    status = subprocess.call(arguments.command, env=os.environ | grant)
    release(lock)
    return status


if __name__ == "__main__":
    sys.exit(main())
