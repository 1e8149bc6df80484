"""Notices a `with` statement that an interruption has ended without a complete call of __exit__.

A signal handler may raise just after __enter__ or at the start of __exit__, where no `try` can
help. But a `with` statement looks up its exit function before it calls __enter__, and drops that
function however it ends. No traceback refers to the function. So each statement gets an exit
function of its own, and a weak reference tells when it is dropped.
"""
from __future__ import annotations

import weakref
from _thread import get_ident
from collections.abc import Callable
from functools import partial
from types import MethodType
from typing import Any, TypeVar, cast

Function = TypeVar("Function", bound=Callable[..., Any])

# For each thread, the exit function that it has just looked up, and the method that this wraps.
# Only weak references may be in the variables of __enter__, because a traceback keeps those.
_last_exits: dict[int, tuple[weakref.ref[Any], weakref.ref[Any]]] = {}


class _WatchableExit(property):
    """Returns a new exit function at each lookup."""

    fget: Any

    def __get__(self, manager: Any, _: object = None) -> Any:
        if manager is None:
            return self.fget  # ExitStack looks it up in the class, so its blocks are not watched.
        method = MethodType(self.fget, manager)
        exit_function = partial(method)
        _last_exits[get_ident()] = (weakref.ref(exit_function), weakref.ref(method))
        return exit_function


def watchable_exit(method: Function) -> Function:
    """Decorates __exit__ or __aexit__, so that `watch_statement` works."""
    return cast(Function, _WatchableExit(method))


def watch_statement(manager: object, on_end: Callable[[], None]) -> object | None:
    """Calls `on_end` when the `with` statement that is entering `manager` ends.

    Returns the watch, which lasts while it is referred to, or None if there is no such statement.
    """
    last_exit = _last_exits.pop(get_ident(), None)
    if last_exit is None:
        return None
    exit_ref, method_ref = last_exit
    if exit_ref() is None or getattr(method_ref(), "__self__", None) is not manager:
        return None
    return weakref.ref(exit_ref(), partial(_on_exit_function_dropped, method_ref, on_end))


def _on_exit_function_dropped(
    method_ref: weakref.ref[Any], on_end: Callable[[], None], _exit_function: object
) -> None:
    # Usually the function dies before the method that it wraps. If both die together, the garbage
    # collector is about to close a generator. That calls __exit__, after cleanup code that still
    # needs the lock.
    if method_ref() is not None:
        on_end()
