"""Lets a greenlet wait without blocking the others, whatever gevent or eventlet has patched.

If they have patched none, the program does not expect a call to switch greenlets, so none does.
"""
from __future__ import annotations

import _thread
import select
import socket
import sys
import threading
import time
from contextlib import suppress
from importlib import import_module
from types import BuiltinFunctionType, ModuleType
from typing import Any, Protocol

# eventlet removes these constants from `select`.
_POLLIN = 1
_POLLOUT = 4
_FIRST_POLL_SECONDS = 0.0002
_LONGEST_POLL_SECONDS = 0.01


def are_threads_replaced() -> bool:
    """Whether gevent or eventlet has replaced threads by greenlets."""
    return not isinstance(_thread.allocate_lock, BuiltinFunctionType)


def _gevent_has_patched() -> bool:
    return bool(getattr(sys.modules.get("gevent.monkey"), "saved", None))


def _eventlet_has_patched() -> bool:
    return bool(getattr(sys.modules.get("eventlet.patcher"), "already_patched", None))


def _gevent_hub() -> Any:
    """Returns gevent's scheduler for this thread, or None if it has no greenlets."""
    hubs = sys.modules.get("gevent._hub_local")
    return hubs.get_hub_if_exists() if hubs and _gevent_has_patched() else None


def _eventlet_hub() -> Any:
    hubs = sys.modules.get("eventlet.hubs")
    return getattr(hubs._threadlocal, "hub", None) if hubs and _eventlet_has_patched() else None


def share_this_thread() -> bool:
    """Whether other greenlets may need this thread, so that a call must not block in C."""
    return are_threads_replaced() or _gevent_hub() is not None or _eventlet_hub() is not None


def current() -> object:
    """Returns the running greenlet, or None if it is a thread's first one or nothing is patched."""
    # getcurrent() would give a thread a greenlet, which crashes if it ends while Python exits.
    if "greenlet" not in sys.modules or (_gevent_hub() is None and _eventlet_hub() is None):
        return None
    running = sys.modules["greenlet"].getcurrent()
    return None if running.parent is None else running


def is_in_hub() -> bool:
    """Whether this is the greenlet that schedules all others. Signal handlers usually run in it."""
    gevent_hub = _gevent_hub()
    if gevent_hub is not None and current() is gevent_hub:
        return True
    eventlet_hub = _eventlet_hub()
    return eventlet_hub is not None and current() is eventlet_hub.greenlet


def _unpatched(module: ModuleType, name: str) -> Any:
    """Returns a function of the standard library for a thread that has no greenlets.

    The patched one would give the thread a hub, which crashes if it wakes while Python exits.
    """
    if _gevent_has_patched():
        return sys.modules["gevent.monkey"].get_original(module.__name__, name)
    if _eventlet_has_patched():
        return getattr(sys.modules["eventlet.patcher"].original(module.__name__), name)
    return getattr(module, name)


def sleep(seconds: float) -> None:
    if _gevent_hub() is not None and not is_in_hub():
        sys.modules["gevent"].sleep(seconds)
    elif _eventlet_hub() is not None and not is_in_hub():
        sys.modules["eventlet"].sleep(seconds)
    else:
        _unpatched(time, "sleep")(seconds)


def wait_until_readable(descriptor: int, seconds: float) -> None:
    """For a thread of the package, which may be a greenlet."""
    if current() is None:
        poll = _unpatched(select, "poll")()
        poll.register(descriptor, _POLLIN)
        poll.poll(seconds * 1000)
        return
    with suppress(socket.timeout):
        if _gevent_hub() is not None:
            import_module("gevent.socket").wait_read(descriptor, seconds, socket.timeout())
        else:
            trampoline = import_module("eventlet.hubs").trampoline
            trampoline(descriptor, read=True, timeout=seconds, timeout_exc=socket.timeout)


def is_full(stream: Any) -> bool:
    """Whether a write would wait for the stream's reader. This never switches greenlets."""
    try:
        poll = _unpatched(select, "poll")()
        poll.register(stream.fileno(), _POLLOUT)
        return not poll.poll(0)
    except Exception:  # It is no open file, or this system has no poll(2).
        return False


class Gate(Protocol):
    """A locked mutex. Its creator waits in `acquire`, until any thread calls `release`."""

    def acquire(self, *, timeout: float) -> bool:
        ...

    def release(self) -> None:
        ...


def new_gate() -> Gate:
    must_yield = share_this_thread() and not are_threads_replaced() and not is_in_hub()
    if not must_yield:
        gate = threading.Lock()
        gate.acquire()
        return gate
    hub = _gevent_hub()
    if hub is not None and hasattr(hub.loop, "run_callback_threadsafe"):  # Since gevent 21.
        return _GeventGate(hub)
    return _PollingGate()


class _GeventGate:
    def __init__(self, hub: Any) -> None:
        self._loop = hub.loop
        self._released = import_module("gevent.event").Event()

    def acquire(self, *, timeout: float) -> bool:
        return bool(self._released.wait(timeout))

    def release(self) -> None:
        with suppress(ValueError):  # The program has destroyed the hub.
            self._loop.run_callback_threadsafe(self._released.set)


class _PollingGate:
    """For eventlet, whose hub no other thread can wake."""

    def __init__(self) -> None:
        self._is_released = False
        self._pause = _FIRST_POLL_SECONDS

    def acquire(self, *, timeout: float) -> bool:
        while not self._is_released and timeout > 0:
            sleep(self._pause)
            timeout -= self._pause
            self._pause = min(2 * self._pause, _LONGEST_POLL_SECONDS)
        return self._is_released

    def release(self) -> None:
        self._is_released = True
