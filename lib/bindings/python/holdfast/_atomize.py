"""Wraps a function, so that each call of it runs under a lock."""
from __future__ import annotations

from collections.abc import Callable
from functools import wraps
from inspect import isasyncgenfunction, iscoroutinefunction, isgeneratorfunction, unwrap
from typing import Any, TypeVar, cast

from ._errors import (
    AlreadyRunError,
    Error,
    HeldError,
    InnerLockError,
    NoQuorumError,
    UndecidedError,
)
from ._pending_work import refuse_pending_work
from ._request import LockRequest

Function = TypeVar("Function", bound=Callable[..., Any])

#: These errors tell the wrapper's caller that the function has not run, so that a retry is safe.
_REFUSALS = (HeldError, NoQuorumError, UndecidedError, AlreadyRunError)


def atomized(function: Function, request: Callable[..., LockRequest]) -> Function:
    """Wraps `function` in a `with` block on the lock that `request` gives for its arguments."""
    if not callable(function):
        raise TypeError('atomize needs a name, as in @locks.atomize("orders"), and a function')
    if isgeneratorfunction(unwrap(function)) or isasyncgenfunction(unwrap(function)):
        raise TypeError("atomize cannot lock a generator: use a `with` block inside it")

    def call(*args: Any, **kwargs: Any) -> Any:
        with request(*args, **kwargs):
            try:
                result = function(*args, **kwargs)
            except _REFUSALS as refusal:
                raise _inner_lock_error(refusal) from refusal
            refuse_pending_work(result)
            return result

    async def call_async(*args: Any, **kwargs: Any) -> Any:
        async with request(*args, **kwargs):
            try:
                result = await function(*args, **kwargs)
            except _REFUSALS as refusal:
                raise _inner_lock_error(refusal) from refusal
            refuse_pending_work(result)
            return result

    wrapper = call_async if iscoroutinefunction(function) else call
    return cast(Function, wraps(function)(wrapper))


def _inner_lock_error(refusal: Error) -> InnerLockError:
    return InnerLockError(f"the function has run, and failed to get another lock: {refusal}")
