"""Crosses each way to run a job with each way in which a run can end.

In each cell, the caller's result, the job's history and `holdfast jobs --check` must agree. The
cells run side by side on one server, each with a job of its own. run.sh starts this program.
"""
import os
import sys
import time
import traceback
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from fnmatch import fnmatchcase
from pathlib import Path
from typing import NamedTuple

from servers import Server, default_server, urls
from waiting import expect, wait_for, whole_test

from .cell import Cell, holdfast_json
from .ways import LONG_TTL_S, ONCE_PER_S, WAYS, Settings, Worker

CELLS_AT_ONCE = 16
# Long enough for the work to start on a busy host.
LIMIT_S = 6
# The first extension comes after a third of this time. Until its end, there is a lock to break.
SHORT_TTL_S = 12

# --- The endings. Each returns the result that Holdfast has reported to the job's caller. ---


def result_of(worker: Worker) -> str:
    result = worker.await_result()
    if worker.is_scheduler:
        worker.shut_down()
    worker.await_exit()
    expect(worker.results() == [result], f"there are several results: {worker.results()}")
    return result


def result_after(order: str, worker: Worker) -> str:
    """Lets the work succeed or fail. Holdfast must not have told it to stop."""
    worker.let_work(order)
    result = result_of(worker)
    expect(worker.count_lines("told to stop") == 0, "the work was told to stop")
    return result


def success(cell: Cell) -> str:
    return result_after("succeed", cell.start_run())


def failure(cell: Cell) -> str:
    return result_after("fail", cell.start_run())


def max_hold(cell: Cell) -> str:
    return result_of(cell.start_run(Settings(ttl=LIMIT_S, max_hold=LIMIT_S)))


def timeout(cell: Cell) -> str:
    return result_of(cell.start_run(Settings(timeout=LIMIT_S)))


def break_seen_by_extension(cell: Cell) -> str:
    worker = cell.start_run(Settings(ttl=SHORT_TTL_S))
    cell.break_lock()
    return result_of(worker)


def break_seen_by_release(cell: Cell) -> str:
    worker = cell.start_run()
    cell.break_lock()
    return result_after("succeed", worker)


def ignored_break_seen_by_extension(cell: Cell) -> str:
    worker = cell.start_run(Settings(ttl=SHORT_TTL_S, on_lost="ignore"))
    cell.break_lock()
    worker.await_output("keeps running without the lock")
    return result_after("succeed", worker)


def ignored_break_seen_by_release(cell: Cell) -> str:
    worker = cell.start_run(Settings(on_lost="ignore"))
    cell.break_lock()
    return result_after("succeed", worker)


def ignored_break_and_failure(cell: Cell) -> str:
    worker = cell.start_run(Settings(on_lost="ignore"))
    cell.break_lock()
    return result_after("fail", worker)


def shutdown(cell: Cell) -> str:
    worker = cell.start_run(Settings(stop_timeout=1))
    worker.shut_down()
    worker.await_exit()  # A second SIGTERM would be another way to end.
    return result_of(worker)


def overlap(cell: Cell) -> str:
    """Returns the result of a run that is due during the previous run, which then succeeds."""
    return overlap_in_scheduler(cell) if cell.is_scheduler else overlap_of_two_workers(cell)


def overlap_of_two_workers(cell: Cell) -> str:
    first = cell.start_run()
    # An earlier start would be a duplicate of the first run.
    next_run_at = time.time() + ONCE_PER_S / 2
    wait_for("the time of the next run", lambda: time.time() > next_run_at)
    second = cell.launch(Settings(at=int(time.time())))
    result = result_after("succeed", second)
    result_after("succeed", first)
    return result


def overlap_in_scheduler(cell: Cell) -> str:
    worker = cell.start_run_of_frequent_job()
    result = worker.await_result()
    # A stopping scheduler starts no further run, and lets the first one finish.
    worker.shut_down()
    worker.await_output("stopping")
    worker.let_work("succeed")
    worker.await_exit()
    return result


# --- The table ---

Ending = Callable[[Cell], str]


class Row(NamedTuple):
    ending: Ending
    ways: list[str]
    result: str  # What the caller gets: an error, an event, or the way in which its process ends.
    outcome: str  # The result of the job's only run in the history. The check fails unless "ok".


RUN_ONCE = ["RunOnce", "CoRunOnce"]
CPP_SCHEDULERS = ["Scheduler", "CoScheduler"]
PACKAGES = ["Python", "Node"]
RUN = ["once-at", "once-per"]

TABLE = [
    Row(success, [*RUN_ONCE, "C", *PACKAGES, "schedule"], result="ok", outcome="ok"),
    Row(success, CPP_SCHEDULERS, result="ran", outcome="ok"),
    Row(success, RUN, result="exit 0", outcome="ok"),
    Row(failure, RUN_ONCE, result="DATA_LOSS", outcome="DATA_LOSS"),
    Row(failure, CPP_SCHEDULERS, result="failed", outcome="DATA_LOSS"),
    Row(failure, ["C"], result="the disk is full", outcome="the disk is full"),
    Row(failure, PACKAGES, result="DiskFull", outcome="DiskFull"),
    Row(failure, [*RUN, "schedule"], result="exit 3", outcome="exit 3"),
    Row(max_hold, RUN_ONCE, result="IsLost", outcome="max hold"),
    Row(max_hold, CPP_SCHEDULERS, result="lost", outcome="max hold"),
    Row(max_hold, ["C"], result="HOLDFAST_LOST", outcome="lock lost"),
    Row(max_hold, PACKAGES, result="LostError", outcome="lock lost"),
    Row(max_hold, RUN, result="exit 74", outcome="max hold"),
    Row(max_hold, ["schedule"], result="max hold", outcome="max hold"),
    Row(timeout, ["schedule"], result="timeout", outcome="timeout"),
    Row(break_seen_by_extension, RUN_ONCE, result="IsLost", outcome="lost"),
    Row(break_seen_by_extension, [*CPP_SCHEDULERS, "schedule"], result="lost", outcome="lost"),
    Row(break_seen_by_extension, ["C"], result="HOLDFAST_LOST", outcome="lock lost"),
    Row(break_seen_by_extension, PACKAGES, result="LostError", outcome="lock lost"),
    Row(break_seen_by_extension, RUN, result="exit 74", outcome="lost"),
    Row(break_seen_by_release, RUN_ONCE, result="IsLost", outcome="lost"),
    Row(break_seen_by_release, [*CPP_SCHEDULERS, "schedule"], result="lost", outcome="lost"),
    Row(break_seen_by_release, ["C"], result="HOLDFAST_LOST", outcome="lock lost"),
    Row(break_seen_by_release, PACKAGES, result="LostError", outcome="lock lost"),
    Row(break_seen_by_release, RUN, result="exit 74", outcome="lost"),
    Row(ignored_break_seen_by_extension, RUN, result="exit 0", outcome="ok"),
    Row(ignored_break_seen_by_extension, ["schedule"], result="ok", outcome="ok"),
    Row(ignored_break_seen_by_release, RUN, result="exit 0", outcome="ok"),
    Row(ignored_break_seen_by_release, ["schedule"], result="ok", outcome="ok"),
    Row(ignored_break_and_failure, [*RUN, "schedule"], result="exit 3", outcome="exit 3"),
    # Holdfast never tells these two to stop. Their work reacts to its caller's cancellation.
    Row(shutdown, ["RunOnce"], result="CANCELLED", outcome="CANCELLED"),
    Row(shutdown, ["CoRunOnce"], result="exception", outcome="exception"),
    Row(shutdown, CPP_SCHEDULERS, result="failed", outcome="stopped"),
    Row(shutdown, ["C"], result="HOLDFAST_LOST", outcome="the client was closed"),
    Row(shutdown, PACKAGES, result="LostError", outcome="the client was closed"),
    Row(shutdown, RUN, result="SIGTERM", outcome="stopped"),
    Row(shutdown, ["schedule"], result="stopped", outcome="stopped"),
    Row(overlap, RUN_ONCE, result="IsHeldByOther", outcome="ok"),
    Row(overlap, [*CPP_SCHEDULERS, "schedule"], result="skipped", outcome="ok"),
    Row(overlap, ["C"], result="HOLDFAST_HELD", outcome="ok"),
    Row(overlap, PACKAGES, result="HeldError", outcome="ok"),
    Row(overlap, ["once-at"], result="exit 75", outcome="ok"),
    Row(overlap, ["once-per"], result="exit 0", outcome="ok"),
]

# Only the `holdfast` command has these endings. All others need a cell for each way.
IGNORED_BREAKS = [
    ignored_break_seen_by_extension,
    ignored_break_seen_by_release,
    ignored_break_and_failure,
]
ENDINGS_OF_COMMAND = [timeout, *IGNORED_BREAKS]


def expect_complete_table() -> None:
    for ending in {row.ending for row in TABLE}.difference(ENDINGS_OF_COMMAND):
        ways = [way for row in TABLE if row.ending is ending for way in row.ways]
        expect(sorted(ways) == sorted(WAYS), f"{ending.__name__} needs one cell for each way")


# --- Running the cells ---


def disagreements(cell: Cell, row: Row) -> list[str]:
    found = []

    def compare(what: str, actual: object, expected: object) -> None:
        if actual != expected:
            found.append(f"{what}: {actual!r} instead of {expected!r}")

    compare("the caller's result", row.ending(cell), row.result)
    compare("executions", sum(worker.count_lines("started") for worker in cell.workers), 1)

    history = cell.history()
    compare("the history's runs", [run["result"] for run in history["runs"]], [row.outcome])
    entries = [(entry["outcome"], entry.get("result")) for entry in history["outcomes"]]
    skips = [("skipped", None)] if row.ending is overlap else []
    compare("the history's outcomes", entries, [*skips, ("ran", row.outcome)])
    if row.ending in IGNORED_BREAKS:
        for command, job in (("jobs history", history), ("jobs", cell.line_in_list())):
            notes = [run.get("lock_lost") for run in job["runs"]]
            compare(f"lock_lost in `{command}`", notes, [True])
    elif row.ending in (success, failure, overlap):
        compare("lock_lost", any(run.get("lock_lost") for run in history["runs"]), False)

    status, problems = cell.check()
    is_success = row.outcome == "ok"
    compare("the check's exit status", status, 0 if is_success else 1)
    kinds = [problem["problem"] for problem in problems]
    compare("the check's problems", kinds, [] if is_success else ["failed"])
    for problem in problems:
        if f"ended with: {row.outcome}" not in problem["message"]:
            found.append(f"the check reports another outcome: {problem['message']}")
    return found


def run_cell(name: str, way: str, row: Row) -> bool:
    with ExitStack() as cleanup:
        cell = Cell(way, job=name, cleanup=cleanup)
        try:
            found = disagreements(cell, row)
        except Exception:
            found = [traceback.format_exc()]
        if found:
            outputs = [f"a worker's output:\n{worker.output()}" for worker in cell.workers]
            print("\n  ".join([f"FAILED {name}", *found, *outputs]), flush=True)
    return not found


def start_server(cleanup: ExitStack) -> None:
    server = Server(default_server(), Path("server").absolute(), ['save ""'], cleanup)
    os.environ["HOLDFAST_NODES"] = f"{urls([server])}?read_timeout=10"
    os.environ["HOLDFAST_MAX_TTL"] = f"{LONG_TTL_S}s"
    holdfast_json("init", "--new-installation")


def main() -> None:
    patterns = sys.argv[1:] or ["*"]
    all_cells = [(f"{way}/{row.ending.__name__}", way, row) for row in TABLE for way in row.ways]
    cells = [cell for cell in all_cells if any(fnmatchcase(cell[0], each) for each in patterns)]
    with whole_test() as cleanup:
        expect_complete_table()
        expect(cells, "no cell matches")
        start_server(cleanup)
        with ThreadPoolExecutor(CELLS_AT_ONCE) as pool:
            runs = [pool.submit(run_cell, *cell) for cell in cells]
        passed = sum(run.result() for run in runs)
        print(f"{passed} of {len(cells)} cells agree")
        expect(passed == len(cells), "see the cells above")


if __name__ == "__main__":
    main()
