"""A Celery task that is locked from its enqueueing to its end, so that each account has only one.

    export HOLDFAST_NODES=redis://a,redis://b,redis://c CELERY_BROKER_URL=redis://broker
    celery --app celery_unique_task worker --time-limit 7200
    python -c 'import celery_unique_task as tasks; print(tasks.enqueue_import(7))'

The sender acquires a lock with `keep_for`, so that it lasts while the task is queued. `detach()`
returns the lock's release token, with which the worker takes the lock over in `attach`. A single
Redis server needs an append-only file or a replica for such a lock.

If the lock no longer exists, either Redis has lost it, or the task has already run and the broker
has delivered it again. To tell these cases apart, each task takes a second lock when it ends. This
end marker stays for KEEP_FOR, and a worker that finds it ignores the task.

Set a time limit, because a task that hangs keeps its lock for as long as its worker lives.
If you route `import_account` to another queue, route `unlock_import` there too. Stop a worker by
signaling only its main process (`KillMode=mixed` in systemd), or Celery loses its running tasks.
The tasks of a worker that is killed as a whole return after the broker's visibility timeout.

Celery does not report a task that is purged, that the broker loses or refuses, or whose sender is
killed before it has sent it. Its lock stays for KEEP_FOR. Whoever purges the queue, or repairs the
broker or the sender, must run `holdfast break import:7` for each such account.

If Redis loses the locks, each queued task takes a new one when it starts. Until then, a duplicate
can be queued, and the two run one after the other.
"""
import hashlib
import math
from contextlib import suppress
from datetime import timedelta
from typing import Any

import holdfast
from celery import Celery, Task, signals
from celery.exceptions import Ignore, Reject, Retry, WorkerLostError
from celery.utils.log import get_task_logger
from celery.worker.request import Request

# This should cover the time in the queue, redeliveries and retries.
KEEP_FOR = timedelta(days=1)
MOST_ATTEMPTS = 3
RETRY_SECONDS = 10

app = Celery("celery_unique_task")
log = get_task_logger(__name__)
locks = holdfast.Client()


def import_account(account: int, fence: int, lock: holdfast.Lock) -> None:
    """Your work goes here. Call `lock.check()` between its steps. It may run more than once."""
    log.warning("importing account %d with the fencing token %d", account, fence)


def lock_name(account: int) -> str:
    return f"import:{account}"


def end_marker(token: str) -> str:
    """Names a kept lock that says that the task has ended. Anyone can list it, so hide `token`."""
    return f"ended:{hashlib.sha256(token.encode()).hexdigest()[:32]}"


def mark_as_ended(token: str) -> None:
    marker = locks.lock(end_marker(token), keep_for=KEEP_FOR, wait=0).try_acquire()
    if marker:
        marker.detach()


def enqueue_import(account: int) -> bool:
    """Returns False if the account's import is already queued or running."""
    name = lock_name(account)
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


class ImportRequest(Request):
    def on_timeout(self, soft: bool, timeout: float) -> None:
        """Celery's gevent pool reports a hard time limit only here."""
        super().on_timeout(soft, timeout)
        if not soft:
            unlock_later(*self.args)


def take_lock(name: str, token: str) -> holdfast.Lock:
    try:
        return locks.attach(name, token, max_hold=math.inf, detach_on_failure=True)
    except holdfast.LostError:
        if locks.inspect(end_marker(token)).held:
            log.warning("%s: ignored, because it has ended", name)
            raise Ignore()
        # A wait could block the only worker, while a queued duplicate has the lock.
        return locks.lock(name, wait=0, max_hold=math.inf).acquire()


# Only `attempt` limits the retries, because waiting for the lock is no failure.
@app.task(name="import_account", bind=True, acks_late=True, max_retries=None, Request=ImportRequest)
def import_task(task: Task, account: int, token: str, fence: int, attempt: int = 1) -> None:
    name = lock_name(account)
    try:
        lock = take_lock(name, token)
    except holdfast.Error as error:  # Someone else has it, or the servers are unavailable.
        raise task.retry(exc=error, countdown=RETRY_SECONDS, argsrepr=name)
    try:
        with lock:
            import_account(account, lock.fence or fence, lock)  # An attached lock's fence is 0.
            lock.check()
            mark_as_ended(token)
    except (Ignore, Reject, Retry) as decision:  # Celery sends no task_failure for these.
        comes_back = isinstance(decision, Retry) or getattr(decision, "requeue", False)
        if not comes_back:
            unlock_later(account, token, fence)
        raise
    except Exception as error:
        if attempt >= MOST_ATTEMPTS:
            raise
        kwargs = {"attempt": attempt + 1}
        raise task.retry(exc=error, countdown=RETRY_SECONDS, argsrepr=name, kwargs=kwargs)


@signals.task_failure.connect(sender=import_task)
def on_failure(task_id: str, exception: BaseException, args: Any, kwargs: Any, **_: Any) -> None:
    # With `reject_on_worker_lost` instead, a task that kills its process would repeat without end.
    attempt = kwargs.get("attempt", 1)
    if isinstance(exception, WorkerLostError) and attempt < MOST_ATTEMPTS:
        name = lock_name(args[0])
        import_task.apply_async(args, {"attempt": attempt + 1}, task_id=task_id, argsrepr=name)
    else:
        unlock_later(*args)


@signals.task_revoked.connect(sender=import_task)
def on_revoked(request: Any, **_: Any) -> None:
    unlock_later(*request.args)


def unlock_later(account: int, token: str, _fence: int) -> None:
    """Celery reports a dropped task in its main process, which must not wait for the lock."""
    name = lock_name(account)
    unlock_task.apply_async((name, token), argsrepr=name)


@app.task(
    name="unlock_import", bind=True, acks_late=True, reject_on_worker_lost=True, max_retries=None
)
def unlock_task(task: Task, name: str, token: str) -> None:
    try:
        mark_as_ended(token)
        with suppress(holdfast.LostError):
            locks.attach(name, token).release()
    except holdfast.Error as error:  # A worker is still inside, or the servers are unavailable.
        raise task.retry(exc=error, countdown=RETRY_SECONDS, argsrepr=name)
