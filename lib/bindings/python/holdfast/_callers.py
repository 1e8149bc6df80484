"""Tells which task, greenlet or thread is calling."""
from __future__ import annotations

import asyncio
import threading
import weakref
from contextvars import ContextVar


class Caller:
    """The identity of a task, greenlet or thread. Calls with their own context in a pool differ."""

    def __init__(self, runner: object, loop: asyncio.AbstractEventLoop | None) -> None:
        self.thread = threading.current_thread()
        self.loop = loop
        #: The task or thread. Its own context refers to this object, and must not keep it alive.
        self.runner = weakref.ref(runner)


_caller: ContextVar[Caller | None] = ContextVar("holdfast_caller", default=None)


def current_caller() -> Caller:
    loop = asyncio._get_running_loop()  # Unlike get_running_loop, this raises no costly exception.
    task = asyncio.current_task(loop) if loop else None
    runner = task or threading.current_thread()
    caller = _caller.get()
    if caller is None or caller.runner() is not runner:  # A new task inherits the variable.
        caller = Caller(runner, loop)
        _caller.set(caller)
    return caller
