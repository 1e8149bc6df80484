"""Three experiments with `trustFailover`, on a master and a replica behind one address (F9, F10).

planned  Failovers that lose nothing, under cache load. Grants pause briefly, holders keep their
         locks, waiters get their turn, and no run is lost or repeated.
lossy    Failovers that lose a lock and a run record. The holder is notified at its next extension,
         no fencing token falls, and the repeat is marked.
limits   A restart from an old snapshot, a flush, a forced quarantine, and an address that returns
         to the old master. None of them gives a lock a second holder.

In the first two, open connections stay in half of the failovers, and are cut in the others.
"""
import argparse
import itertools
import signal
import subprocess
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from datetime import datetime

import exit_codes
import waiting
from neighbor import GUARD
from servers import default_server, find_program
from service import Call, Service, follow, output_of
from waiting import PATIENCE_S, expect, wait_for

DEFAULT_TTL_S = 10
PAUSE_MS = 2000
TICK_S = 2
ADDRESS_DELAYS_S = [0, 0.2, 1.5]  # From the promotion until the address has switched.


def cuts_connections(number: int) -> bool:
    """Changes after every second failover, so that connections also outlast a return."""
    return number % 4 in (1, 2)


def start_service(arguments: argparse.Namespace, max_ttl_s: int, cleanup: ExitStack) -> Service:
    is_patient = not arguments.strict
    return Service(arguments.program, arguments.server, max_ttl_s, cleanup, is_patient)


def start_daily(service: Service, job: str) -> Call:
    return service.start("run", "-n", "--once-per=1d", job, "--", "sh", "-c", f"echo ran >>{job}")


def is_marked(service: Service, job: str) -> bool:
    return bool(service.history_of(job)["runs"][0]["may_repeat"])


# --- Planned failovers ---


def start_scheduler(service: Service, is_strict: bool) -> Call:
    # A busy host may be so late that the default policies would skip a run.
    policies = "" if is_strict else ", missed: all, overlap: queue"
    # The run lasts, so that failovers fall into it, and a delayed one reaches the next one's time.
    command = "echo $HOLDFAST_INSTANT >>ticks; sleep 0.5"
    job = f"{{every: {TICK_S}s, command: '{command}'{policies}}}"
    (service.folder / "jobs.yaml").write_text(f"jobs:\n  tick: {job}\n")
    return service.start("schedule", "jobs.yaml", errors=subprocess.DEVNULL)


def ticks_of(service: Service) -> list[float]:
    return sorted(datetime.fromisoformat(line).timestamp() for line in service.lines_of("ticks"))


def await_next_tick(service: Service) -> None:
    now = time.time()
    wait_for("the schedulers", lambda: max(ticks_of(service), default=0) > now)


def fail_over_as_planned(service: Service, number: int) -> float:
    """Returns for how long a waiter and a new client got no lock after the address had switched."""
    done, due, turn = (f"{name}-{number}" for name in ("done", "due", "turn"))
    output_of(start_daily(service, done))
    holder = service.hold(turn)
    waiter = service.start("run", "-q", turn, "--", "true")
    wait_for("the waiter", lambda: "1 in the queue" in service.need("inspect", turn))

    service.swap_roles()
    waiting.pause(ADDRESS_DELAYS_S[number % len(ADDRESS_DELAYS_S)])
    service.switch_address(cuts_connections(number))
    switched_at = time.monotonic()
    newcomer = service.start("run", "-q", "other", "--", "true")
    hosts = [start_daily(service, job) for job in (done, due, due)]
    service.stop_holding(turn)
    for call in (holder, waiter, newcomer):
        output_of(call)
    pause_s = time.monotonic() - switched_at

    for host in hosts:
        output_of(host)
    expect(len(service.lines_of(done)) == 1, f"{done} was repeated")
    expect(len(service.lines_of(due)) == 1, f"{due} did not run exactly once")
    expect(is_marked(service, due), f"{due} is not marked as a possible repeat")
    await_next_tick(service)
    guard = service.guard()
    found_at_ms = int(guard["replaced"].split(":")[0])
    expect(int(guard["till"]) - found_at_ms == PAUSE_MS, f"a full quarantine has begun: {guard}")
    return pause_s


def run_planned(arguments: argparse.Namespace, cleanup: ExitStack) -> None:
    service = start_service(arguments, DEFAULT_TTL_S, cleanup)
    service.fill_cache()
    holder = service.hold("held")
    schedulers = [start_scheduler(service, arguments.strict) for _ in range(2)]
    await_next_tick(service)
    pauses_s = [fail_over_as_planned(service, number) for number in range(arguments.failovers)]

    service.stop_holding("held")
    output_of(holder)
    for scheduler in schedulers:
        scheduler.send_signal(signal.SIGTERM)
        output_of(scheduler)
    ticks = ticks_of(service)
    steps_s = {later - earlier for earlier, later in itertools.pairwise(ticks)}
    print(
        f"{len(pauses_s)} failovers, pauses of {min(pauses_s):.2f} to {max(pauses_s):.2f} s, "
        f"{len(ticks)} scheduled runs"
    )
    gaps = [each for each in service.history_of("tick")["outcomes"] if each["outcome"] != "ran"]
    expect(steps_s == {TICK_S}, f"a run was lost or repeated: steps of {steps_s} s, gaps: {gaps}")
    expect(not arguments.strict or max(pauses_s) <= 3, f"grants paused for {pauses_s} s")


# --- Failovers that lose a lock ---


def fail_over_with_loss(service: Service, number: int) -> float:
    """Returns how long after the switch the holder had stopped its command."""
    lock, job = f"lock-{number}", f"job-{number}"
    service.promote_beside_master()
    holder = service.hold(lock)
    output_of(start_daily(service, job))
    service.switch_address(cuts_connections(number))
    switched_at = time.monotonic()
    follow(service.replica, service.master)
    rival = service.start("run", "-q", lock, "--", "sh", "-c", "echo $HOLDFAST_FENCE")

    _, errors = holder.communicate(timeout=PATIENCE_S)
    stopped_after_s = time.monotonic() - switched_at
    # A holder that finds no server to ask gives another reason.
    is_notified = holder.returncode == exit_codes.LOST and "does not have this lock" in errors
    expect(is_notified, f"the holder exited with {holder.returncode}: {errors}")
    expect(int(output_of(rival)) > int(service.lines_of(lock)[0]), "a fencing token has fallen")
    output_of(start_daily(service, job))
    expect(len(service.lines_of(job)) == 2, f"the failover has not lost the record of {job}")
    expect(is_marked(service, job), f"the repeat of {job} is not marked")
    return stopped_after_s


def run_lossy(arguments: argparse.Namespace, cleanup: ExitStack) -> None:
    service = start_service(arguments, DEFAULT_TTL_S, cleanup)
    delays_s = [fail_over_with_loss(service, number) for number in range(arguments.failovers)]
    print(f"{len(delays_s)} failovers, each holder stopped within {max(delays_s):.2f} s")
    next_extension_s = DEFAULT_TTL_S / 3 + 1
    expect(not arguments.strict or max(delays_s) < next_extension_s, f"too late: {delays_s}")


# --- What the setting must not shorten ---

LIMITS_TTL_S = 6
Acquire = Callable[[], None]


def restart_from_snapshot(service: Service, acquire: Acquire) -> None:
    service.master.client.save()
    acquire()
    service.master.kill()
    service.master.restart(keeps_data=True)


def flush(service: Service, acquire: Acquire) -> None:
    acquire()
    service.master.client.flushdb()
    service.swap_roles()
    service.switch_address(cuts_connections=True)


def force_quarantine(service: Service, acquire: Acquire) -> None:
    service.promote_beside_master()
    acquire()
    order = {"run_id": "quarantine", "copied": "1", "pass": ""}
    service.master.client.hset(GUARD, mapping=order)
    service.switch_address(cuts_connections=True)


def return_to_old_master(service: Service, acquire: Acquire) -> None:
    """Only a client that has seen both servers can know."""
    witness = service.start("run", "--on-lost=ignore", "witness", "--", "sleep", "600")
    wait_for("the witness", lambda: "held by" in service.need("inspect", "witness"))
    service.promote_beside_master()
    service.switch_address(cuts_connections=True)
    wait_for("the witness", lambda: service.guard()["replaced"])
    acquire()
    service.master, service.replica = service.replica, service.master
    service.switch_address(cuts_connections=True)
    wait_for("the quarantine", lambda: not service.master.client.hget(GUARD, "pass"), 0.01)
    witness.terminate()


LOSSES = [restart_from_snapshot, flush, force_quarantine, return_to_old_master]


def try_loss(
    arguments: argparse.Namespace, lose: Callable[[Service, Acquire], None], holder: str, rival: str
) -> None:
    with ExitStack() as cleanup:
        service = start_service(arguments, LIMITS_TTL_S, cleanup)
        # The master is then a promoted replica, as it is on any service after a while.
        service.swap_roles()
        service.switch_address(cuts_connections=True)
        service.need("run", "first", "--", "true")
        valid_until = 0.0

        def acquire() -> None:
            nonlocal valid_until
            service.need("run", "--ttl=5s", "probe", "--", "true", program=holder)
            valid_until = time.time() + LIMITS_TTL_S * 0.99
            service.need("acquire", f"--ttl={LIMITS_TTL_S}s", "lock", program=holder)

        lose(service, acquire)
        words = ["run", "-q", "--ttl=5s", "lock", "--", "date", "+%s.%N"]
        early_s = valid_until - float(service.need(*words, program=rival))
        expect(early_s < 0, f"{lose.__name__}: two holders for {early_s:.1f} s")


def run_limits(arguments: argparse.Namespace, cleanup: ExitStack) -> None:
    pairs = [(arguments.program, arguments.program)]
    if arguments.old_program:
        pairs.append((arguments.program, arguments.old_program))
        pairs.append((arguments.old_program, arguments.program))
    pool = cleanup.enter_context(ThreadPoolExecutor(len(LOSSES)))
    trials = [pool.submit(try_loss, arguments, lose, *pair) for pair in pairs for lose in LOSSES]
    for trial in trials:
        trial.result()
    print(f"{len(trials)} losses, no second holder")


EXPERIMENTS = {"planned": run_planned, "lossy": run_lossy, "limits": run_limits}


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("program", help="the holdfast program")
    parser.add_argument("experiment", choices=EXPERIMENTS)
    parser.add_argument("--server", type=find_program, default=default_server())
    parser.add_argument("--failovers", type=int, default=20)
    parser.add_argument(
        "--strict", action="store_true", help="on an idle host: check times, with default timeouts"
    )
    parser.add_argument("--old-program", type=find_program, help="limits: mix with this version")
    arguments = parser.parse_args()
    arguments.program = find_program(arguments.program)
    with waiting.whole_test() as cleanup:
        EXPERIMENTS[arguments.experiment](arguments, cleanup)


if __name__ == "__main__":
    main()
