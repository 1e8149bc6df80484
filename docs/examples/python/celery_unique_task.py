"""A Celery task that is locked from its enqueueing to its end, so that each account has only one.

    export HOLDFAST_NODES=redis://a,redis://b,redis://c CELERY_BROKER_URL=redis://broker
    celery --app celery_unique_task worker
    python -c 'import celery_unique_task as tasks; print(tasks.enqueue_import(7))'
"""
from contextlib import suppress
from datetime import timedelta

import holdfast
from celery import Celery, Task
from celery.utils.log import get_task_logger

# This must cover the time in the queue, redeliveries and retries. A later delivery is dropped.
KEEP_FOR = timedelta(days=1)
MOST_ATTEMPTS = 3
RETRY_SECONDS = 10

app = Celery("celery_unique_task")
log = get_task_logger(__name__)
locks = holdfast.Client()


def import_account(account: int, fence: int) -> None:
    """Your work goes here. It runs again if its worker dies, or loses the lock."""
    log.warning("importing account %d with the fencing token %d", account, fence)


def enqueue_import(account: int) -> bool:
    """Returns False if the account's import is already queued or running."""
    name = f"import:{account}"
    lock = locks.lock(name, keep_for=KEEP_FOR).try_acquire()
    if lock is None:
        return False
    token = lock.detach()
    try:
        # `argsrepr` keeps the release token, which is a secret, out of Celery's logs and events.
        import_task.apply_async((account, token, lock.fence), argsrepr=name)
    except BaseException:
        # If the task was sent after all, and a worker has its lock, the attach is refused.
        with suppress(holdfast.Error):
            locks.attach(name, token).release()
        raise
    return True


def run_import(task: Task, account: int, token: str, fence: int, attempt: int = 1) -> None:
    name = f"import:{account}"
    try:
        lock = locks.attach(name, token, auto_extend=True)
    except holdfast.LostError:
        log.warning("%s: dropped, because it has ended, or its lock has expired", name)
        return
    except holdfast.Error as error:  # Another worker has it, or the servers are unavailable.
        raise task.retry(exc=error, argsrepr=name)

    # A `with` block would release the lock at a retry or a shutdown, and the task would be dropped.
    try:
        try:
            import_account(account, fence)
        except Exception as error:
            if attempt < MOST_ATTEMPTS:
                raise task.retry(exc=error, argsrepr=name, kwargs={"attempt": attempt + 1})
            lock.release()
            raise
        lock.release()
    except holdfast.Error as error:  # The release has failed, so the lock may still be kept.
        raise task.retry(exc=error, argsrepr=name)
    finally:
        with suppress(holdfast.LostError):
            lock.detach()  # This leaves a lock that was not released to the next delivery.


import_task = app.task(
    name="import_account",
    bind=True,
    acks_late=True,  # With the next option, the task of a killed worker is delivered again.
    reject_on_worker_lost=True,
    max_retries=None,  # Only `attempt` counts, because waiting for the lock is no failure.
    default_retry_delay=RETRY_SECONDS,
)(run_import)
