"""Password functions, listeners and log handlers, which run on the package's own threads."""
import asyncio
import time

import holdfast
import pytest
from support import PATIENCE, until


@pytest.fixture
def node(server):
    started = server()
    started.redis.config_set("requirepass", "right")
    return started


def test_a_password_from_a_function(node):
    with holdfast.Client(node.url, password=lambda _: "right") as locks:
        locks.ready()
    with holdfast.Client(node.url, password=lambda _: "wrong") as locks:
        with pytest.raises(holdfast.PermissionDeniedError):
            locks.ready()
    with holdfast.Client(node.url, password=lambda _: 1 / 0) as locks:
        until(lambda: "ZeroDivisionError" in failure_of(locks))


def failure_of(locks):
    with pytest.raises(holdfast.NoQuorumError) as refused:
        locks.ready(0.2)
    return str(refused.value)


def test_one_failure_of_the_password_function_ends_no_wait(node):
    answers = iter([None])  # None is no password.
    with holdfast.Client(node.url, password=lambda _: next(answers, "right")) as locks:
        with locks.lock("a", wait=PATIENCE) as lock:
            assert lock.held


def test_an_unused_client_does_not_call_the_password_function(node):
    calls = []
    with pytest.raises(holdfast.InvalidArgumentError, match="nodez"):
        holdfast.Client({"nodez": []}, password=calls.append)
    with holdfast.Client(node.url, password=calls.append) as unused:
        with holdfast.Client(node.url, password=lambda _: "right") as used:
            used.ready()  # By now the first client has asked for its password too.
        unused.metrics()
    assert not calls


def test_a_late_first_call_needs_no_wait(node):
    with holdfast.Client(node.url, password=lambda _: "right") as locks:
        time.sleep(2)  # A call without a wait allows a connection less time than this.
        assert locks.lock("a").acquire().held


FIRST_CALLS = {
    "acquire": lambda locks: locks.lock("a").acquire().held,
    "acquire_async": lambda locks: asyncio.run(locks.lock("a").acquire_async()).held,
    "inspect": lambda locks: not locks.inspect("a").held,
    "inspect_async": lambda locks: not asyncio.run(locks.inspect_async("a")).held,
}


@pytest.mark.parametrize("call", FIRST_CALLS)
def test_a_late_first_call_outlasts_a_failure_of_the_function(node, monkeypatch, call):
    answers = iter([None, None])
    with monkeypatch.context() as patch:
        patch.setattr(time, "monotonic", lambda: -3600)  # The client was created long ago.
        locks = holdfast.Client(node.url, password=lambda _: next(answers, "right"))
    with locks:
        assert FIRST_CALLS[call](locks)


def test_a_late_first_call_outlasts_a_slow_function(node, monkeypatch):
    with monkeypatch.context() as patch:
        patch.setattr(time, "monotonic", lambda: -3600)
        locks = holdfast.Client(node.url, password=lambda _: time.sleep(2) or "right")
    with locks:
        locks.metrics()
        assert locks.lock("a").acquire().held


def test_a_password_function_keeps_the_configuration_of_the_constructor(
    node, monkeypatch, tmp_path
):
    path = tmp_path / "holdfast.yaml"
    path.write_text(f"nodes: ['{node.url}']")
    with monkeypatch.context() as patch:
        patch.setenv("HOLDFAST_NODES", node.url)
        by_environment = holdfast.Client(password=lambda _: "right")
    by_file = holdfast.Client(file=path, password=lambda _: "right")
    path.unlink()
    for locks in by_environment, by_file:
        with locks, locks.lock("a", wait=PATIENCE):
            assert node.redis.exists("lock:a")


def test_no_thread_of_the_package_is_listed(spawn, node):
    spawn(
        """
        import logging
        from holdfast.testing import FakeServers

        def log(argument):
            logging.warning("%s on %s", argument, threading.current_thread().name)
            for thread in threading.enumerate():
                if thread is not threading.main_thread():
                    thread.join()  # The program may do this at any moment.
            return "right"

        real = holdfast.Client(password=log, listener=log)
        for locks in real, FakeServers().client(listener=log):
            locks.lock("kept", wait=60).acquire()
            locks.lock("lost", ttl=1, auto_extend=False, wait=60).acquire().wait_lost()
            locks.inspect("kept")
            assert threading.enumerate() == [threading.main_thread()], threading.enumerate()
    """,
        HOLDFAST_NODES=node.url,
    ).finish()


SLOW_FUNCTION = """
        import logging
        mutex, is_running = threading.Lock(), threading.Event()

        def slow(*_):
            with mutex:
                is_running.set()
                time.sleep(0.3)
            return "right"

        def quick(*_):
            return "right"
"""
USES = {
    "password": """
        locks = holdfast.Client(password=slow)
        threading.Thread(target=locks.ready).start()
    """,
    "listener": """
        locks = holdfast.Client(password=quick, listener=slow)
        threading.Thread(target=locks.ready).start()
    """,
    "log": """
        locks = holdfast.Client(password=quick)
        locks.lock(name, ttl=1, auto_extend=False, wait=60).acquire()
        logging.getLogger("holdfast").addFilter(slow)
    """,
}


@pytest.mark.parametrize("use", USES)
def test_a_fork_waits_for_the_users_function(spawn, node, use):
    fork = """
        is_running.wait()
        if os.fork() == 0:
            if not mutex.locked():
                locks.ready()
                os._exit(0)
            os._exit(1)
        assert os.wait()[1] == 0
    """
    spawn(SLOW_FUNCTION + USES[use] + fork, HOLDFAST_NODES=node.url).finish()
