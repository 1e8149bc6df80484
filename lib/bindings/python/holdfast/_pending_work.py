"""Refuses a result whose work would be done only after the lock has been released.

The checks use `type`, because `isinstance` would evaluate a lazy proxy, and believe a mock.
"""
from __future__ import annotations

import inspect
import itertools
from collections.abc import AsyncGenerator, Awaitable, Generator
from types import CoroutineType
from typing import Any

from ._loaded import loaded_class

# Other iterators, such as files and cursors, are ordinary results.
_LAZY = (Generator, map, filter, itertools.starmap, itertools.filterfalse)
# Their subclasses, such as named tuples, count as objects.
_COLLECTIONS = (list, tuple, set, frozenset)


def refuse_pending_work(result: object) -> None:
    kind = type(result)
    if issubclass(kind, _LAZY):
        raise _refusal(kind.__name__, "pass it to list() inside the function")
    if issubclass(kind, (AsyncGenerator, loaded_class("asyncio", "StreamReader"))):
        raise _refusal(kind.__name__, "read it inside an `async def` function")
    unfinished = _unfinished_among(result if kind in _COLLECTIONS else [result])
    if not unfinished:
        return
    for work in unfinished:
        _close_if_never_started(work)
    first = type(unfinished[0])
    what = f"{first.__name__} in a {kind.__name__}" if kind in _COLLECTIONS else first.__name__
    if issubclass(first, Awaitable):
        raise _refusal(what, "await it inside an `async def` function")
    raise _refusal(what, "call its result() inside the function")


def _unfinished_among(values: Any) -> list[object]:
    awaited = (Awaitable, loaded_class("concurrent.futures", "Future"))
    # A long list has few types, so this is much faster than a test of each value.
    kinds = {kind for kind in set(map(type, values)) if issubclass(kind, awaited)}
    if not kinds:
        return []
    return [value for value in values if type(value) in kinds and not _is_finished(value)]


def _is_finished(work: Any) -> bool:
    futures = loaded_class("asyncio", "Future") + loaded_class("concurrent.futures", "Future")
    return issubclass(type(work), futures) and bool(work.done())


def _close_if_never_started(work: object) -> None:
    """Python would otherwise warn that the coroutine was never awaited."""
    if type(work) is CoroutineType and inspect.getcoroutinestate(work) == inspect.CORO_CREATED:
        work.close()


def _refusal(what: str, remedy: str) -> TypeError:
    return TypeError(
        f"the function has returned work that would run without the lock ({what}): {remedy}. If "
        "that result needs no lock, return it inside an object such as a dict"
    )
