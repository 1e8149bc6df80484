"""Tells which task, greenlet or thread is calling."""
from __future__ import annotations

import threading
import weakref
from contextvars import ContextVar
from typing import TYPE_CHECKING, cast

from . import _greenlets
from ._loaded import current_task, running_loop

if TYPE_CHECKING:
    import asyncio


class Caller:
    """The identity of a task, greenlet or thread. Calls with their own context in a pool differ.

    Its references are weak, because those objects may refer to a lock that has been forgotten.
    """

    def __init__(self, runner: object, loop: asyncio.AbstractEventLoop | None) -> None:
        self._thread = weakref.ref(threading.current_thread())
        self._loop = None if loop is None else weakref.ref(loop)
        greenlet = _greenlets.current()
        self._greenlet = None if greenlet is None else weakref.ref(greenlet)
        self.runner = weakref.ref(runner)  #: The task or thread.

    @property
    def thread(self) -> threading.Thread | None:
        return self._thread()

    @property
    def loop(self) -> object:
        return self._loop and self._loop()

    @property
    def greenlet(self) -> object:
        return self._greenlet and self._greenlet()

    @property
    def needs_this_thread(self) -> bool:
        """Whether the caller cannot go on while the current code blocks. Other greenlets can."""
        return self.thread is threading.current_thread() and self.greenlet is _greenlets.current()

    @property
    def has_ended(self) -> bool:
        if self._greenlet and getattr(self.greenlet, "dead", True):
            return True
        runner = self.runner()
        if runner is None:
            return True
        if runner is self.thread:
            # is_alive fails for threads of C libraries, and eventlet lists only real Threads.
            is_listable = isinstance(self.thread, threading.Thread)
            return is_listable and self.thread not in threading.enumerate()
        task = cast("asyncio.Task[object]", runner)
        return task.done() or task.get_loop().is_closed()


_caller: ContextVar[Caller | None] = ContextVar("holdfast_caller", default=None)


def current_caller() -> Caller:
    loop = running_loop()
    task = current_task(loop) if loop else None
    runner = task or threading.current_thread()
    caller = _caller.get()  # A new task or greenlet may have inherited the variable.
    if caller and caller.runner() is runner and (task or caller.greenlet is _greenlets.current()):
        return caller
    caller = Caller(runner, loop)
    _caller.set(caller)
    return caller
