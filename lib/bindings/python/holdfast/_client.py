from __future__ import annotations

import asyncio
import os
from collections.abc import Callable, Mapping
from contextlib import AbstractAsyncContextManager, AbstractContextManager
from datetime import datetime
from functools import wraps
from inspect import (
    isasyncgenfunction,
    iscoroutine,
    iscoroutinefunction,
    isgeneratorfunction,
    unwrap,
)
from typing import Any, Literal, NamedTuple, Protocol, cast

from ._arguments import Names, Time, add_job, configuration, encode, names, options
from ._errors import HeldError
from ._lock import Function, Lock, LockRequest, close
from ._session import Labeler, Listener, Password, Session


class LockLike(Protocol):
    """What a block usually needs of its Lock. A plain object can satisfy these protocols."""

    fence: int

    def check(self) -> None:
        ...


class ClientLike(Protocol):
    def lock(
        self, name: Names, *, ttl: Time | None = None, wait: Time | None = None
    ) -> AbstractContextManager[LockLike]:
        ...


class AsyncClientLike(Protocol):
    def lock(
        self, name: Names, *, ttl: Time | None = None, wait: Time | None = None
    ) -> AbstractAsyncContextManager[LockLike]:
        ...


class Inspection(NamedTuple):
    held: bool
    holder: str | None = None
    remaining: float | None = None


class Client(AbstractContextManager["Client"], AbstractAsyncContextManager["Client"]):
    """Connections to the lock servers, for all threads, event loops and forked children.

    `config` is a URL, a dict, or YAML or JSON text. Without `config` and `file`, the environment
    variables apply. `password("host:port")` returns a server's present password. The constructor
    does not wait for the servers. Times are seconds or timedelta, but in `config` they need a unit.
    Unknown options and wrong types raise TypeError. `listener` gets each LockEvent, and must not
    block. `metric_label` maps a lock's name to its `lock_label` in the metrics.
    """

    def __init__(
        self,
        config: Mapping[str, object] | str | None = None,
        *,
        file: str | os.PathLike[str] | None = None,
        password: Password | None = None,
        listener: Listener | None = None,
        metric_label: Labeler | None = None,
    ) -> None:
        if config is not None and file is not None:
            raise TypeError("pass either config or file, not both")
        if password is not None and (not callable(password) or iscoroutinefunction(password)):
            raise TypeError("password must be a plain function; a fixed password goes in the URL")
        self._hooks = listener, metric_label
        if any(not callable(hook) or iscoroutinefunction(hook) for hook in self._hooks if hook):
            raise TypeError("listener and metric_label must be plain functions")
        self._text, self._password = None if config is None else configuration(config), password
        # A forked child may have another working directory.
        self._path = None if file is None else encode("file", os.path.abspath(file))
        self._sessions = {os.getpid(): self._open()}

    def __repr__(self) -> str:
        state = "closed" if any(each.closed for each in self._sessions.copy().values()) else "open"
        source = self._path or (b"the environment" if self._text is None else b"its argument")
        return f"<holdfast.Client {state}, configured by {os.fsdecode(source)}>"

    def __getstate__(self) -> dict[str, object]:
        return {**vars(self), "_sessions": {}}  # The copy connects at its first use.

    def ready(self, wait: Time = 60) -> None:
        """Waits until the servers grant locks. A wrong login raises at once."""
        with self.lock(f"holdfast-ready:{os.urandom(16).hex()}", wait=wait):
            pass

    async def ready_async(self, wait: Time = 60) -> None:
        async with self.lock(f"holdfast-ready:{os.urandom(16).hex()}", wait=wait):
            pass

    def inspect(self, name: str) -> Inspection:
        """Tells who holds a lock. Use it only for diagnosis: that may change at any time."""
        key = encode("name", name, terminated=False)
        try:
            self._session().start("inspect", key, len(key)).wait()
        except HeldError as error:
            return Inspection(True, error.holder, error.remaining)
        return Inspection(False)

    async def inspect_async(self, name: str) -> Inspection:
        return await asyncio.to_thread(self.inspect, name)

    def metrics(self, **labels: str) -> str:
        """Returns the metrics as Prometheus text, with `labels` in each sample. Sends nothing."""
        escapes = str.maketrans({"\\": r"\\", '"': r"\"", "\n": r"\n"})
        pairs = (f'{key}="{str(value).translate(escapes)}"' for key, value in labels.items())
        return self._session().metrics(encode("a label", ",".join(pairs)))

    def attach(self, name: Names, token: str, *, ttl: Time | None = None) -> Lock:
        """Takes over a lock by the result of its `detach()`, and extends it once, by `ttl`."""
        return LockRequest(
            self._session, names(name), options(ttl, 0, None), encode("token", token)
        ).acquire()

    async def attach_async(self, name: Names, token: str, *, ttl: Time | None = None) -> Lock:
        return await asyncio.to_thread(self.attach, name, token, ttl=ttl)

    def lock(
        self,
        name: Names,
        *,
        ttl: Time | None = None,
        wait: Time | None = None,
        max_hold: Time | None = None,
        auto_extend: bool | None = None,
        fair: bool | None = None,
        shared: bool | None = None,
        max_holders: int | None = None,
        release_in_background: bool = False,
    ) -> LockRequest:
        """Describes a lock on one name or several. By default, acquiring it does not wait."""
        return LockRequest(
            self._session,
            names(name),
            options(
                ttl, wait, max_hold, auto_extend, fair, shared, max_holders, release_in_background
            ),
        )

    def run_once(
        self,
        name: str,
        *,
        at: datetime | float | None = None,
        per: Time | None = None,
        overlap: Literal["skip", "queue", "allow"] | None = None,
        ttl: Time | None = None,
        wait: Time | None = None,
        max_hold: Time | None = None,
        unknown: Literal["skip", "run"] | None = None,
    ) -> LockRequest:
        """Describes a job's lock: one caller for each time enters, others get AlreadyRunError.

        `at` is a datetime with a time zone, or seconds since 1970. The default is now.
        If a restart or failover may have erased the run's record, `unknown="run"` risks a repeat.
        """
        return LockRequest(
            self._session,
            names(name),
            add_job(options(ttl, wait, max_hold), at, per, overlap, unknown),
        )

    def atomize(
        self,
        name: Names | Callable[..., Names],
        *,
        ttl: Time | None = None,
        wait: Time | None = 5,
        max_hold: Time | None = None,
        fair: bool | None = None,
        shared: bool | None = None,
        max_holders: int | None = None,
        release_in_background: bool = False,
    ) -> Callable[[Function], Function]:
        """Runs each call of a function under a lock. A callable `name` gets its arguments."""
        chosen = options(
            ttl, wait, max_hold, None, fair, shared, max_holders, release_in_background
        )

        def request(*args: Any, **kwargs: Any) -> LockRequest:
            computed = names(name(*args, **kwargs) if callable(name) else name)
            return LockRequest(self._session, computed, chosen)

        return lambda function: _atomized(function, request)

    def close(self) -> None:
        """Cancels all waits and releases all locks. Finish the work under the locks first."""
        for session in list(self._sessions.values()) or [self._session()]:  # A new copy has none.
            close(session)

    def __exit__(self, *_: object) -> None:
        self.close()

    async def __aexit__(self, *_: object) -> None:
        await asyncio.to_thread(self.close)

    def _open(self) -> Session:
        return Session(*self._hooks).open(self._text, self._path, self._password)

    def _session(self) -> Session:
        # No mutex, because another thread could hold it during a fork.
        pid, sessions = os.getpid(), self._sessions.copy()
        for session in sessions.values():
            if session.pid == pid or session.closed:
                return session
        session = self._sessions.setdefault(pid, self._open())
        for parent in sessions:
            self._sessions.pop(parent, None)
        return session


def _atomized(function: Function, request: Callable[..., LockRequest]) -> Function:
    if not callable(function):
        raise TypeError('atomize needs a name, as in @locks.atomize("orders"), and a function')
    if isgeneratorfunction(unwrap(function)) or isasyncgenfunction(unwrap(function)):
        raise TypeError("atomize cannot lock a generator: use a `with` block inside it")

    def call(*args: Any, **kwargs: Any) -> Any:
        with request(*args, **kwargs):
            result = function(*args, **kwargs)
        if iscoroutine(result):
            result.close()
            raise TypeError("the coroutine would run without the lock: put atomize on `async def`")
        return result

    async def call_async(*args: Any, **kwargs: Any) -> Any:
        async with request(*args, **kwargs):
            return await function(*args, **kwargs)

    return cast(Function, wraps(function)(call_async if iscoroutinefunction(function) else call))
