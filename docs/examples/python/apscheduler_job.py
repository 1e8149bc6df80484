"""Runs an APScheduler job once per period, although the scheduler runs on several hosts.

Start this program on every host:

    HOLDFAST_NODES=redis://a,redis://b,redis://c python3 apscheduler_job.py
"""
import os
import time
from datetime import datetime, timezone

import holdfast
from apscheduler.schedulers.blocking import BlockingScheduler

PERIOD = int(os.environ.get("REPORT_PERIOD", "60"))  # Seconds.
locks = holdfast.Client()


def report() -> None:
    # APScheduler does not pass the scheduled time, so round the current time down to the period.
    due = int(time.time()) // PERIOD * PERIOD
    try:
        run = locks.run_once("report", at=due, wait=60).acquire()
    except (holdfast.AlreadyRunError, holdfast.HeldError) as error:
        print(f"report {due}: skipped: {error}", flush=True)
        return
    with run:  # Keep the work out of the `try`, or its own errors could pass for a skipped run.
        print(f"report {due}: running", flush=True)


if __name__ == "__main__":
    scheduler = BlockingScheduler(timezone="UTC")
    # With the same start date, all hosts have the same scheduled times.
    scheduler.add_job(
        report,
        "interval",
        seconds=PERIOD,
        misfire_grace_time=PERIOD,
        start_date=datetime.fromtimestamp(0, timezone.utc),
    )
    scheduler.start()
