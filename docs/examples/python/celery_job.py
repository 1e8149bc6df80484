"""Runs a Celery task once per period, although Celery beat sends it from several hosts.

Start a worker with beat on every host:

    export HOLDFAST_NODES=redis://a,redis://b,redis://c CELERY_BROKER_URL=redis://broker
    celery --app celery_job worker --beat
"""
import os
import time

import holdfast
from celery import Celery, Task
from celery.beat import BeatLazyFunc
from celery.utils.log import get_task_logger

PERIOD = int(os.environ.get("REPORT_PERIOD", "60"))  # Seconds.
app = Celery("celery_job")
log = get_task_logger(__name__)
locks = holdfast.Client()  # Each forked worker process opens its own connections.


def write_report(due: int) -> None:
    log.warning("report %d: running", due)


def report(task: Task, due: int) -> None:
    """Succeeds only if the run for `due` has succeeded, on any host."""
    try:
        with locks.run_once("report", at=due, wait=60):
            write_report(due)
    except holdfast.HeldError as error:  # The previous run is still in progress.
        raise task.retry(exc=error)
    except holdfast.AlreadyRunError as error:
        log.warning("report %d: skipped: %s", due, error)
        if error.outcome is None:  # The run is still in progress, or its worker has died.
            raise task.retry(exc=error)
        if error.outcome != "ok":  # The run has failed, and run_once does not repeat it.
            raise


def scheduled_time() -> int:
    return int(time.time()) // PERIOD * PERIOD


app.task(name="report", bind=True, max_retries=10, default_retry_delay=PERIOD / 10)(report)
# Beat computes the scheduled time as it sends the task, so a delay in the broker has no effect.
app.conf.beat_schedule = {
    "report": {"task": "report", "schedule": PERIOD, "args": [BeatLazyFunc(scheduled_time)]},
}
