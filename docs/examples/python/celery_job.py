"""Runs a Celery task once per period, although Celery beat sends it from several hosts.

Start a worker with beat on every host:

    export HOLDFAST_NODES=redis://a,redis://b,redis://c CELERY_BROKER_URL=redis://broker
    celery --app celery_job worker --beat

Beat passes the scheduled time to the task as `due`. Of all the workers that receive the same `due`,
`run_once` lets only one do the work.

If Redis may have forgotten a run, as after a restart, this example risks a repeat. If a repeat does
more harm than a lost run, remove `unknown="run"`. The task then fails instead.
"""
import os
import time

import holdfast
from celery import Celery, Task
from celery.beat import BeatLazyFunc
from celery.schedules import schedule
from celery.utils.log import get_task_logger

PERIOD = int(os.environ.get("REPORT_PERIOD", "60"))  # Seconds.
RETRY_SECONDS = min(PERIOD / 10, 60)
app = Celery("celery_job")
log = get_task_logger(__name__)
locks = holdfast.Client()  # Each forked worker process opens its own connections.


def write_report(due: int) -> None:
    log.warning("report %d: running", due)


def report(task: Task, due: int) -> None:
    """Succeeds only if the run for `due` has succeeded, on any host."""
    try:
        run = locks.run_once("report", at=due, unknown="run", wait=60).acquire()
    except holdfast.HeldError as error:  # The previous run is still in progress.
        raise task.retry(exc=error)
    except holdfast.RunRefusedError:  # The servers will never accept this run.
        raise
    except (holdfast.NoQuorumError, holdfast.UndecidedError) as error:
        raise task.retry(exc=error)  # Redis is down, or has restarted.
    except holdfast.AlreadyRunError as error:
        log.warning("report %d: skipped: %s", due, error)
        if error.outcome is None:  # The run may still be in progress.
            raise task.retry(exc=error)
        if error.outcome != "ok":  # It has failed, was overtaken or has died. No retry can help.
            raise
        return
    # The work has its own `try`, because it may raise the errors above for other locks.
    try:
        with run:
            write_report(due)
    except holdfast.LostError as error:
        raise task.retry(exc=error)


def scheduled_time() -> int:
    """All hosts must compute the same time, so this rounds the current time down to the period."""
    return int(time.time()) // PERIOD * PERIOD


retries = round(PERIOD / RETRY_SECONDS)
app.task(name="report", bind=True, max_retries=retries, default_retry_delay=RETRY_SECONDS)(report)
app.conf.beat_schedule = {
    "report": {
        "task": "report",
        # Without `relative`, each beat would count from its own start, and not from the full
        # minute, hour or day.
        "schedule": schedule(PERIOD, relative=True),
        # Beat computes the time as it sends the task, so a delay in the broker has no effect.
        "args": [BeatLazyFunc(scheduled_time)],
    },
}
