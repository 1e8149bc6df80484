"""Waits that end at a deadline, or when the test is interrupted."""
import signal
import sys
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager

PATIENCE_S = 180  # Only a test that hangs reaches this.
TICK_S = 0.25

interrupted = threading.Event()


class Stuck(Exception):
    """The trial cannot go on."""


def expect(condition: object, problem: str) -> None:
    if not condition:
        raise Stuck(problem)


def end_waits_on_signals() -> None:
    """Lets SIGINT and SIGTERM end all waits, so that the test cleans up before it exits."""
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, lambda *_: interrupted.set())


@contextmanager
def whole_test() -> Iterator[ExitStack]:
    """Runs a test's body, cleans up, and prints the result. Exits with 1 if the test is stuck."""
    end_waits_on_signals()
    try:
        with ExitStack() as cleanup:
            yield cleanup
    except Stuck as problem:
        print(f"FAILED: {problem}")
        sys.exit(1)
    print("passed")


def pause(seconds: float = TICK_S) -> None:
    if interrupted.wait(seconds):
        raise Stuck("the test was interrupted")


def wait_for(what: str, condition: Callable[[], object], interval_s: float = TICK_S) -> None:
    deadline = time.monotonic() + PATIENCE_S
    while not condition():
        if time.monotonic() > deadline:
            raise Stuck(f"waited in vain for {what}")
        pause(interval_s)
