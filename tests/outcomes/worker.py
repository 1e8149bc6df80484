"""Runs a job with the Python package. ways.py describes what a worker does."""
import os
import signal
import threading

import holdfast


class DiskFull(Exception):
    pass


def work(lock: holdfast.Lock) -> None:
    print("started", flush=True)
    while not os.path.exists("succeed"):
        if os.path.exists("fail"):
            raise DiskFull
        if lock.wait_lost(0.02):
            print("told to stop", flush=True)
            return


def run_job(locks: holdfast.Client) -> str:
    job = locks.run_once(
        os.environ["JOB"],
        at=int(os.environ["AT"]),
        ttl=int(os.environ["TTL"]),
        wait=int(os.environ["WAIT"]),
        max_hold=int(os.environ["MAX_HOLD"]) or None,
    )
    try:
        with job as lock:
            work(lock)
    except (holdfast.Error, DiskFull) as error:
        return type(error).__name__
    return "ok"


def main() -> None:
    locks = holdfast.Client()
    # The handler runs inside the job's block, where close() would not wait for that block.
    signal.signal(signal.SIGTERM, lambda *_: threading.Thread(target=locks.close).start())
    print("result", run_job(locks), flush=True)


if __name__ == "__main__":
    main()
