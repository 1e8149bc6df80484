"""The client, where programs start.

`with locks.lock(name):` takes this way through the package:

    Client.lock             returns a LockRequest                        (_request.py)
    LockRequest.__enter__   makes a Claim, the state of one lock         (_claim.py)
    Claim.start_acquire     starts the call in the C library             (_native_session.py)
    DrivingCall.wait        does the I/O until the result has come       (_blocking_calls.py)
    Claim.confirm           accepts the grant, and the block gets a Lock (_lock.py)
    LockRequest.__exit__    lets Claim.end_block release it in the same way

If a signal's exception keeps Python from calling __exit__, _interrupts.py ends the block instead.
"""
from __future__ import annotations

import math
import os
from collections.abc import Callable, Mapping
from contextlib import AbstractAsyncContextManager, AbstractContextManager
from datetime import datetime, timedelta
from inspect import iscoroutinefunction
from typing import Any, Literal, NamedTuple, Protocol, TypeVar

from . import _closing, _greenlets
from ._arguments import (
    Names,
    Time,
    encode,
    encode_configuration,
    encode_names,
    encode_with_nulls,
    job_options,
    lock_options,
    milliseconds,
    with_wait_of_atomize,
)
from ._atomize import Function, atomized
from ._errors import Error, HeldError, LostError
from ._loaded import sleep_async
from ._lock import Lock
from ._metrics import format_labels
from ._native_session import Labeler, NativeSession
from ._passwords import PasswordFunction
from ._postponed import PostponedSession
from ._request import LockRequest
from ._session import RETRY_SECONDS, Call, Listener, Session

SomeClient = TypeVar("SomeClient", bound="Client")
# Recognized by its identity, because a configured wait replaces it, but not the caller's own 5 s.
_DEFAULT_WAIT = timedelta(seconds=5)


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


class Client:
    """Connections to the lock servers, for all threads, event loops and forked children.

    `config` is a URL, a dict, or YAML or JSON text. Without `config` and `file`, the environment
    variables apply. `password("host:port")` returns a server's present password. The constructor
    does not wait for the servers. Times are seconds or timedelta, but in `config` they need a unit.
    Unknown options and wrong types raise TypeError. `listener` gets each LockEvent, and must not
    block. `metric_label` maps a lock's name to its `lock_label` in the metrics.

    `password` first runs when you first use the client, so a slow one can delay the first lock by
    10 s unless each process calls `ready()`. If it raises or takes over 30 s, the client keeps
    the previous password. In a subinterpreter, create the client in the interpreter that uses it.
    Trio is not supported.

    A fork is safe, although Python 3.12 and later warn about the client's thread. Each child reads
    the configuration again, so do not change its servers while the parent runs. Under uWSGI, a new
    worker can deadlock if the master forks while your password function, listener or log handler
    holds a mutex, because nothing unlocks it in the worker.
    """

    _postponed: PostponedSession | None = None

    def __init__(
        self,
        config: Mapping[str, object] | str | None = None,
        *,
        file: str | os.PathLike[str] | None = None,
        password: PasswordFunction | None = None,
        listener: Listener | None = None,
        metric_label: Labeler | None = None,
    ) -> None:
        if config is not None and file is not None:
            raise TypeError("pass either config or file, not both")
        if password is not None and not _is_plain_function(password):
            raise TypeError("password must be a plain function; a fixed password goes in the URL")
        if not all(_is_plain_function(hook) for hook in (listener, metric_label) if hook):
            raise TypeError("listener and metric_label must be plain functions")
        # Pickles have the names of these attributes.
        self._hooks = (listener, metric_label)
        self._password = password
        self._text = None if config is None else encode_configuration(config)
        # A forked child may have another working directory.
        self._path = None if file is None else encode("file", os.path.abspath(file))
        self._sessions: dict[int, Session] = {}  # The keys are process IDs.
        if password is None:
            self._sessions[os.getpid()] = self._open()
        else:
            self._postponed = PostponedSession(self._open(), self._path)

    def __repr__(self) -> str:
        is_closed = any(session.closed for session in self._sessions.copy().values())
        if self._path:
            source = os.fsdecode(self._path)
        elif self._text is None:
            source = "the environment"
        else:
            source = "its argument"
        return f"<holdfast.Client {'closed' if is_closed else 'open'}, configured by {source}>"

    def __getstate__(self) -> dict[str, object]:
        """A copy connects at its first use."""
        return {**vars(self), "_sessions": {}, "_postponed": None}

    def ready(self, wait: Time = 60) -> None:
        """Waits until the servers grant locks. A wrong login raises at once."""
        with self.lock(_unused_name(), wait=wait):
            pass

    async def ready_async(self, wait: Time = 60) -> None:
        async with self.lock(_unused_name(), wait=wait):
            pass

    def inspect(self, name: str) -> Inspection:
        """Tells who holds a lock. Use it only for diagnosis: that may change at any time."""
        session = self._session()
        return _to_inspection(_call_for_name(session, session.start_inspect, name))

    async def inspect_async(self, name: str) -> Inspection:
        session = self._session()
        return _to_inspection(await _call_for_name_async(session, session.start_inspect, name))

    def break_lock(self, name: str) -> bool:
        """Removes the holders of a name by force. Returns False if there was nothing to remove.

        First make sure that they are gone: a living holder works on until it notices the loss.
        """
        session = self._session()
        return _has_removed(_call_for_name(session, session.start_break, name))

    async def break_lock_async(self, name: str) -> bool:
        session = self._session()
        return _has_removed(await _call_for_name_async(session, session.start_break, name))

    def metrics(self, **labels: str) -> str:
        """Returns the metrics as Prometheus text, with `labels` in each sample. Sends nothing."""
        return self._session().metrics(format_labels(labels))

    def attach(
        self,
        name: Names,
        token: str,
        *,
        ttl: Time | None = None,
        wait: Time | None = None,
        max_hold: Time | None = None,
        auto_extend: bool | None = None,
        owner: str | None = None,
        detach_on_failure: bool = False,
    ) -> Lock:
        """Takes over a lock by the result of its `detach()`, and extends it like any other lock.

        One worker at a time gets it. Others raise HeldError after `wait`, and see its `owner`.
        LostError means that the lock has ended. The end of a `with` block on the result releases
        the lock, even a kept one. With `detach_on_failure`, a block that raises, `close()` and an
        exit leave it to the next worker instead, and a failed release after a successful block
        raises its error. Without that option, `close()` and an exit release the lock too.
        """
        request = self._attach_request(
            name, token, ttl, wait, max_hold, auto_extend, owner, detach_on_failure
        )
        return request.acquire()

    async def attach_async(
        self,
        name: Names,
        token: str,
        *,
        ttl: Time | None = None,
        wait: Time | None = None,
        max_hold: Time | None = None,
        auto_extend: bool | None = None,
        owner: str | None = None,
        detach_on_failure: bool = False,
    ) -> Lock:
        """For a block, write `async with await locks.attach_async(name, token) as lock`."""
        request = self._attach_request(
            name, token, ttl, wait, max_hold, auto_extend, owner, detach_on_failure
        )
        return await request.acquire_async()

    def _attach_request(
        self,
        name: Names,
        token: str,
        ttl: Time | None,
        wait: Time | None,
        max_hold: Time | None,
        auto_extend: bool | None,
        owner: str | None,
        detach_on_failure: bool,
    ) -> LockRequest:
        names = encode_names(name)
        options = lock_options(
            ttl=ttl,
            wait=0 if wait is None else wait,
            max_hold=max_hold,
            auto_extend=auto_extend,
            owner=owner,
            detach_on_failure=detach_on_failure,
        )
        return LockRequest(self._session, names, options, encode("token", token))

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
        keep_for: Time | None = None,
        owner: str | None = None,
    ) -> LockRequest:
        """Describes a lock on one name or several. By default, acquiring it does not wait.

        With `keep_for`, the lock stays taken for that long after its grant, even after its block or
        its process has ended. Only `release()` and `break_lock()` end it sooner.
        Others see `owner` as the lock's holder.
        With `release_in_background`, a block can succeed although its lock was lost. Other clients
        may find the lock held for a moment after it, or for the TTL if the process is killed.
        """
        names = encode_names(name)
        options = lock_options(
            ttl,
            wait,
            max_hold,
            auto_extend,
            fair,
            shared,
            max_holders,
            release_in_background,
            keep_for,
            owner,
        )
        return LockRequest(self._session, names, options)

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
        owner: str | None = None,
        recoveries: int | None = None,
    ) -> LockRequest:
        """Describes a job's lock: one caller for each time enters, others get AlreadyRunError.

        `at` is a datetime with a time zone, or seconds since 1970. Without `per`, it must be a
        whole second. With `per`, the default is now.
        If a restart or failover may have erased the run's record, `unknown="run"` risks a repeat.

        `recoveries`, from 0 (the default) to 10, is how many times the next caller may start an
        interrupted run again, so the work must be safe to repeat. A run is interrupted if its
        process dies or exits, its lock is lost, its client is closed, or its block raises something
        that is not an Exception, such as KeyboardInterrupt or asyncio.CancelledError. While another
        caller has such a run in progress, the call waits for at least `ttl` plus 1 s, unless `wait`
        is 0. It then raises HeldError with the outcome "unfinished".
        """
        names = encode_names(name)
        options = job_options(
            at=at,
            per=per,
            overlap=overlap,
            unknown=unknown,
            ttl=ttl,
            wait=wait,
            max_hold=max_hold,
            owner=owner,
            recoveries=recoveries,
        )
        return LockRequest(self._session, names, options)

    def atomize(
        self,
        name: Names | Callable[..., Names],
        *,
        ttl: Time | None = None,
        wait: Time | None = _DEFAULT_WAIT,
        max_hold: Time | None = None,
        fair: bool | None = None,
        shared: bool | None = None,
        max_holders: int | None = None,
        release_in_background: bool = False,
        keep_for: Time | None = None,
        owner: str | None = None,
    ) -> Callable[[Function], Function]:
        """Runs each call of a function under a lock. A callable `name` gets its arguments.

        The default `wait` is the configured `lock.wait`, or else 5 s.
        If the function fails to get another lock, its caller gets InnerLockError. If it returns
        unfinished work, such as a generator or a future, its caller gets TypeError, and work that
        has already started goes on without the lock.
        """
        options = lock_options(
            ttl=ttl,
            wait=wait,
            max_hold=max_hold,
            fair=fair,
            shared=shared,
            max_holders=max_holders,
            release_in_background=release_in_background,
            keep_for=keep_for,
            owner=owner,
        )
        if wait is _DEFAULT_WAIT:
            options = with_wait_of_atomize(options)

        def request(*args: Any, **kwargs: Any) -> LockRequest:
            names = name(*args, **kwargs) if callable(name) else name
            return LockRequest(self._session, encode_names(names), options)

        return lambda function: atomized(function, request)

    def close(self, *, timeout: Time | None = None) -> None:
        """Cancels all waits, and releases the locks that are in no `with` block.

        Running blocks are asked to stop, but keep their locks. This waits until they have ended,
        except those that cannot end meanwhile, such as the caller's own. After `timeout`, it logs
        the blocks that still run, and returns. They keep their locks until they end.

        An exit without `close()` leaves the locks that daemon threads have acquired to expire,
        because those threads may still be working. With gevent's or eventlet's patches, that can
        apply to any greenlet. Other locks are released even if a daemon thread is using them. If
        that thread is in `wait_lost`, the call returns first, and the thread gets 1 s to finish.
        """
        seconds = _seconds_to_close(timeout)
        for session in self._sessions_to_close():
            _closing.close(session, seconds)

    async def close_async(self, *, timeout: Time | None = None) -> None:
        seconds = _seconds_to_close(timeout)
        for session in self._sessions_to_close():
            await _closing.close_async(session, seconds)

    # The class does not derive from contextlib's base classes, whose metaclass would conflict with
    # that of a subclass. They recognize it by its methods.

    def __enter__(self: SomeClient) -> SomeClient:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    async def __aenter__(self: SomeClient) -> SomeClient:
        return self

    async def __aexit__(self, *_: object) -> None:
        if getattr(self.close, "__func__", None) is Client.close:
            await self.close_async()
        else:
            import asyncio

            await asyncio.to_thread(self.close)  # A subclass has its own way to close.

    def _open(self) -> Session:
        listener, metric_label = self._hooks
        fake = None if self._path else _open_if_fake(self._text, listener)
        return fake or NativeSession(
            config=self._text,
            path=self._path,
            password=self._password,
            listener=listener,
            metric_label=metric_label,
        )

    def _session(self) -> Session:
        """Returns the session of this process."""
        return self._sessions.get(os.getpid()) or self._open_at_first_use()

    def _open_at_first_use(self) -> Session:
        """Opens the session of a forked child, a copy, or a client with a password function."""
        # This takes no mutex, because another thread could hold it during a fork.
        postponed = self._postponed
        known = self._sessions.copy()
        for session in known.values():
            if session.closed or not session.is_inherited:
                return session
        opened = postponed.open(self._open) if postponed else self._open()
        session = self._sessions.setdefault(os.getpid(), opened)
        self._postponed = None
        for parent_pid in known:
            self._sessions.pop(parent_pid, None)
        return session

    def _sessions_to_close(self) -> list[Session]:
        """An unused client may have no session yet, but needs one to remember that it is closed."""
        return list(self._sessions.values()) or [self._session()]


def _open_if_fake(config: bytes | None, listener: Listener | None) -> Session | None:
    """Loads the fake servers only if the configuration or the environment may name them."""
    if b"fake" not in (config or b"") and "fake" not in os.environ.get("HOLDFAST_NODES", ""):
        return None
    from ._fake.url import open_if_fake

    return open_if_fake(config, listener)


def _is_plain_function(value: object) -> bool:
    return callable(value) and not iscoroutinefunction(value)


def _seconds_to_close(timeout: Time | None) -> float:
    return math.inf if timeout is None else milliseconds("timeout", timeout) / 1000


def _unused_name() -> str:
    return f"holdfast-ready:{os.urandom(16).hex()}"


def _call_for_name(
    session: Session, start: Callable[[Call, bytes], None], name: str
) -> Error | None:
    """Returns the result of one of the session's operations on a name."""
    encoded = encode_with_nulls("name", name)
    while True:
        call = session.blocking_call()
        start(call, encoded)
        error = call.wait()
        if not (error and session.should_retry(error)):
            return error
        _greenlets.sleep(RETRY_SECONDS)


async def _call_for_name_async(
    session: Session, start: Callable[[Call, bytes], None], name: str
) -> Error | None:
    encoded = encode_with_nulls("name", name)
    while True:
        call = session.async_call()
        start(call, encoded)
        error = await call.wait_async()
        if not (error and session.should_retry(error)):
            return error
        await sleep_async(RETRY_SECONDS)


def _has_removed(error: Error | None) -> bool:
    """Converts the result of a session's `start_break`, which reports a free name as an error."""
    if error is None:
        return True
    if isinstance(error, LostError):
        return False
    raise error


def _to_inspection(error: Error | None) -> Inspection:
    """Converts the result of a session's `start_inspect`, which reports a holder as an error."""
    if error is None:
        return Inspection(held=False)
    if isinstance(error, HeldError):
        return Inspection(held=True, holder=error.holder, remaining=error.remaining)
    raise error
