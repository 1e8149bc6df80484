"""Frees the objects of the native library once Python no longer refers to them."""
from __future__ import annotations

import _thread
import os
import weakref
from collections.abc import Callable
from ctypes import c_void_p
from functools import partial

from ._native import blocking_library, library
from ._threads import start_hidden_thread

_PATIENCE_SECONDS = 0.1

#: Each client that is being freed has a locked mutex here, with the ID of its process.
_clients_being_freed: dict[_thread.LockType, int] = {}


def when_dropped(owner: object, function: Callable[[], object]) -> weakref.finalize:
    """Calls `function` when `owner` is garbage. The function must not refer to the owner."""
    finalizer = weakref.finalize(owner, function)
    finalizer.atexit = False  # Daemon threads may still use the owner at exit.
    return finalizer


def free_queue_when_dropped(queue: c_void_p) -> None:
    address = c_void_p(queue.value)  # The finalizer needs a copy, which keeps no `queue` alive.
    when_dropped(queue, partial(library().holdfast_queue_free, address))


def free_client_when_dropped(client: c_void_p, queue: c_void_p) -> weakref.finalize:
    """The client's queue lives until then, so that its reader learns of the end."""
    address = c_void_p(client.value)
    return when_dropped(client, partial(_free_client, address, queue))


def _free_client(client: c_void_p, queue: c_void_p) -> None:
    """Frees it on another thread: that can take seconds, and this may be an event loop's thread."""
    under_way = _thread.allocate_lock()
    under_way.acquire()
    _clients_being_freed[under_way] = os.getpid()

    def free(_queue_to_keep_alive: c_void_p = queue) -> None:
        blocking_library().holdfast_free(client)
        del _clients_being_freed[under_way]
        under_way.release()

    if not start_hidden_thread(free):
        free()
    if under_way.acquire(timeout=_PATIENCE_SECONDS):
        under_way.release()


def await_dropped_clients() -> None:
    """Waits until the clients that this process has dropped have sent their last releases."""
    for under_way, pid in _clients_being_freed.copy().items():
        if pid == os.getpid():
            under_way.acquire()
            under_way.release()
