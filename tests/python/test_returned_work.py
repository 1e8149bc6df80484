"""What atomize makes of the result or the error of its function."""
import asyncio
import concurrent.futures
import gc
import inspect
import io
import itertools
import pickle
import sqlite3
import warnings
from collections import namedtuple
from types import SimpleNamespace
from unittest import mock

import holdfast
import pytest
from holdfast.testing import FakeServers


@pytest.fixture
def locks():
    with FakeServers().client() as client:
        yield client


@pytest.fixture(params=["def", "async def"])
def call_locked(request, locks):
    """Calls a function under atomize, in an event loop."""

    async def call(function):
        async def async_function():
            return function()

        if request.param == "def":
            return locks.atomize("outer")(function)()
        return await locks.atomize("outer")(async_function)()

    return lambda function: asyncio.run(call(function))


class Query:
    def __await__(self):
        yield


async def stream():
    yield


def finished(future):
    future.set_result(1)
    return future


PENDING = {
    "coroutine": lambda: asyncio.sleep(0),
    "awaitable": Query,
    "task": lambda: asyncio.ensure_future(asyncio.sleep(0)),
    "asyncio future": asyncio.Future,
    "concurrent future": concurrent.futures.Future,
    "generator": lambda: (row for row in [1]),
    "async generator": lambda: stream(),
    "map": lambda: map(str, [1]),
    "starmap": lambda: itertools.starmap(pow, [(1, 1)]),
    "filter": lambda: filter(None, [1]),
    "filterfalse": lambda: itertools.filterfalse(None, [1]),
    "stream": asyncio.StreamReader,
    "list": lambda: [1, asyncio.sleep(0), asyncio.sleep(0)],
    "tuple": lambda: (finished(asyncio.Future()), concurrent.futures.Future()),
    "set": lambda: {asyncio.Future()},
}
DONE = {
    "asyncio future": lambda: finished(asyncio.Future()),
    "concurrent future": lambda: finished(concurrent.futures.Future()),
    "list": lambda: [1, finished(asyncio.Future())],
    "iterator": lambda: iter([1]),
    "file": lambda: io.BufferedReader(io.BytesIO()),
    "cursor": lambda: sqlite3.connect(":memory:").execute("select 1"),
    "dict": lambda: {"started": asyncio.Future()},
    "object": lambda: SimpleNamespace(started=asyncio.Future()),
    "named tuple": lambda: namedtuple("Upload", "started")(asyncio.Future()),
    "mock": mock.MagicMock,
    "async mock": mock.AsyncMock,
    "mock of a future": lambda: mock.Mock(spec=asyncio.Future),
    "class": lambda: Query,
}


@pytest.mark.parametrize("kind", PENDING)
def test_pending_work_is_refused(locks, call_locked, kind):
    with warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("always", RuntimeWarning)
        with pytest.raises(TypeError, match="without the lock.*inside an object"):
            call_locked(PENDING[kind])
        gc.collect()
    assert not [warning for warning in caught if "never awaited" in str(warning.message)]
    assert not locks.inspect("outer").held


@pytest.mark.parametrize("kind", DONE)
def test_other_results_pass(call_locked, kind):
    def work():
        results.append(DONE[kind]())
        return results[0]

    results = []
    assert call_locked(work) is results[0]


def test_a_future_is_judged_before_the_release():
    def finish_at_release(event):
        if event.type == "released":
            future.set_result(1)

    future = concurrent.futures.Future()
    locks = FakeServers().client(listener=finish_at_release)
    with pytest.raises(TypeError):
        locks.atomize("a")(lambda: future)()


def test_a_coroutine_that_another_owner_has_started_is_not_closed(locks):
    coroutine = asyncio.sleep(0)
    coroutine.send(None)
    with pytest.raises(TypeError):
        locks.atomize("a")(lambda: coroutine)()
    assert inspect.getcoroutinestate(coroutine) == inspect.CORO_SUSPENDED


def raising(error):
    def work():
        raise error

    return work


@pytest.mark.parametrize("kind", ["Held", "Deadlock", "NoQuorum", "Undecided", "AlreadyRun"])
def test_the_refusal_of_an_inner_lock_says_that_the_function_has_run(locks, call_locked, kind):
    inner = getattr(holdfast, f"{kind}Error")("refused")
    for work in raising(inner), locks.atomize("middle")(raising(inner)):
        with pytest.raises(holdfast.InnerLockError) as failure:
            call_locked(work)
        assert failure.value.__cause__ is inner
        assert str(failure.value) == "the function has run, and failed to get another lock: refused"


@pytest.mark.parametrize("error", [holdfast.LostError(), holdfast.CancelledError(), KeyError()])
def test_other_errors_of_the_function_stay(call_locked, error):
    with pytest.raises(type(error)) as failure:
        call_locked(raising(error))
    assert failure.value is error


def test_the_refusal_of_the_own_lock_stays_and_so_does_an_error_in_a_block(locks):
    with pytest.raises(holdfast.HeldError), locks.lock("a"):
        locks.atomize("a", wait=0)(pytest.fail)()


def test_an_inner_lock_error_is_no_refusal_and_can_be_pickled():
    assert holdfast.InnerLockError.__bases__ == (holdfast.Error,)
    copy = pickle.loads(pickle.dumps(holdfast.InnerLockError("message")))
    assert type(copy) is holdfast.InnerLockError and str(copy) == "message"
