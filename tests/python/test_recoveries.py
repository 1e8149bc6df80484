"""run_once with `recoveries`. tests/fakes/scenarios.txt has the rules that all packages share."""
import asyncio
import signal
import time
from contextlib import suppress

import holdfast
import pytest
from holdfast.testing import FakeServers
from support import PATIENCE, connect

AT = int(time.time())


def job(locks, name, **options):
    return locks.run_once(name, **{"at": AT, "recoveries": 1, "wait": PATIENCE, **options})


def outcome_of(locks, name):
    """Returns how the run has ended. A call without `recoveries` never starts it again."""
    with pytest.raises(holdfast.AlreadyRunError) as refused:
        job(locks, name, recoveries=0).acquire()
    return refused.value.outcome


def test_a_redelivery_takes_over_from_a_killed_process(spawn, locks, name):
    child = spawn(
        f"""
        with locks.run_once(name, at={AT}, recoveries=1, ttl=3, wait={PATIENCE}) as run:
            print("started", run.recovery, run.fence)
            sys.stdin.read()
        """
    )
    recovery, fence = map(int, child.expect("started").split())
    assert recovery == 0
    child.process.kill()
    with job(locks, name, wait=None) as run:
        assert run.recovery == 1
        assert run.fence > fence
    with pytest.raises(holdfast.AlreadyRunError) as refused:
        job(locks, name).acquire()
    assert refused.value.outcome == "ok"


EXITS = {
    "sys.exit in a block": ("with job: sys.exit(0)", 0),
    "Ctrl-C in a block": ("with job: signal.raise_signal(signal.SIGINT)", -signal.SIGINT),
    "an exit without a release": ("run = job.acquire()", 0),
    "an exit while a daemon thread holds a lock": (
        "run = job.acquire(); "
        "daemon = threading.Thread(target=locks.lock(name + '2', wait=60).acquire, daemon=True); "
        "daemon.start(); daemon.join()",
        0,
    ),
    "an exit that a watching thread answers with a release": (
        "run = job.acquire(); "
        "threading.Thread(target=lambda: (run.wait_lost(), run.release()), daemon=True).start()",
        0,
    ),
    "close without a release": ("run = job.acquire(); locks.close()", 0),
}


@pytest.mark.parametrize("code, status", EXITS.values(), ids=EXITS)
def test_an_exit_interrupts_a_run(spawn, locks, name, code, status):
    request = f"job = locks.run_once(name, at={AT}, recoveries=1, wait={PATIENCE})"
    spawn(f"{request}\n{code}").finish(status)
    assert outcome_of(locks, name) == "stopped"
    with job(locks, name) as run:
        assert run.recovery == 1


@pytest.mark.parametrize(
    "recoveries, exception, outcome",
    [
        (1, SystemExit, "stopped"),
        (1, KeyboardInterrupt, "stopped"),
        (1, TimeoutError, "TimeoutError"),
        (1, holdfast.LostError, "LostError"),  # Another lock has raised it.
        (0, KeyboardInterrupt, "KeyboardInterrupt"),
        (0, asyncio.CancelledError, "CancelledError"),
    ],
)
def test_the_outcome_of_a_block_that_raises(servers, recoveries, exception, outcome):
    locks = connect(servers)
    with pytest.raises(exception), job(locks, "job", recoveries=recoveries):
        raise exception
    assert outcome_of(locks, "job") == outcome


def test_a_failure_after_the_loss_of_the_lock_is_not_final(servers):
    locks = connect(servers)
    with pytest.raises(OSError), job(locks, "job"):
        servers.lose("job")
        raise OSError("the database has refused the fencing token")
    assert outcome_of(locks, "job") == "lost"


def test_a_cancelled_task_leaves_its_run_to_a_waiting_one(servers):
    locks = connect(servers)

    async def first(started):
        async with job(locks, "job"):
            started.set()
            await asyncio.Future()

    async def second():
        async with job(locks, "job") as run:
            return run.recovery

    async def main():
        started = asyncio.Event()
        holder = asyncio.create_task(first(started))
        await started.wait()
        waiter = asyncio.create_task(second())
        holder.cancel()
        return await waiter

    assert asyncio.run(main()) == 1


@pytest.mark.parametrize("fails", [False, True])
def test_closing_interrupts_a_run_whatever_its_block_reports(servers, fails):
    locks = connect(servers)
    with pytest.raises(OSError if fails else holdfast.LostError), job(locks, "job"):
        locks.close()
        if fails:
            raise OSError("the connection pool is closed")
    assert outcome_of(connect(servers), "job") == "stopped"


def test_closing_interrupts_a_run_outside_a_block(servers):
    locks = connect(servers)
    run = job(locks, "job").acquire()
    locks.close()
    assert not run.held
    assert job(connect(servers), "job").acquire().recovery == 1


def test_the_outcome_stopped_hands_a_run_on(servers):
    locks = connect(servers)
    job(locks, "job").acquire().release("stopped")
    assert job(locks, "job").acquire().recovery == 1


def test_try_acquire_raises_for_its_own_unfinished_run_but_not_for_an_overlap(servers):
    locks, other = connect(servers), connect(servers)
    with job(locks, "job", at=AT - 1):
        assert job(other, "job").try_acquire() is None
        same_run = job(other, "job", at=AT - 1, wait=0)
        for attempt in same_run.try_acquire, lambda: asyncio.run(same_run.try_acquire_async()):
            with pytest.raises(holdfast.HeldError) as refused:
                attempt()
            assert refused.value.outcome == "unfinished"
    assert same_run.try_acquire() is None


def test_a_unit_test_interrupts_a_run_by_losing_its_lock():
    servers = FakeServers()
    locks = servers.client()
    starts = []
    for _ in range(3):
        with suppress(holdfast.LostError, holdfast.AlreadyRunError), job(locks, "job") as run:
            starts.append(run.recovery)
            servers.lose("job")
    assert starts == [0, 1]
    assert outcome_of(locks, "job") == "lost"


def test_recoveries_must_be_a_small_int(locks, name):
    for wrong in True, 1.0, "1":
        with pytest.raises(TypeError, match="recoveries must be an int"):
            job(locks, name, recoveries=wrong)
    with pytest.raises(holdfast.InvalidArgumentError, match="recoveries must be 0 to 10, not -1"):
        job(locks, name, recoveries=-1)
    with locks.lock(name, wait=PATIENCE) as lock:
        assert lock.recovery == 0
