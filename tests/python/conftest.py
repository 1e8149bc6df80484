import os
import uuid
from contextlib import ExitStack
from types import SimpleNamespace

import holdfast
import pytest
from holdfast.testing import FakeServers
from support import PATIENCE, SHORT_MAX_TTL, Child, Server, script


@pytest.fixture(scope="session", autouse=True)
def nodes(tmp_path_factory):
    """Three servers, which HOLDFAST_NODES names."""
    for variable in list(os.environ):
        if variable.startswith(("HOLDFAST_", "CELERY_")) and "_TEST_" not in variable:
            del os.environ[variable]
    with ExitStack() as cleanup:
        servers = []
        for _ in range(3):
            servers.append(Server(tmp_path_factory.mktemp("node")))
            cleanup.callback(servers[-1].stop)
        os.environ["HOLDFAST_NODES"] = ",".join(server.patient_url for server in servers)
        yield servers


@pytest.fixture
def server(tmp_path_factory):
    """Starts a server for this test alone."""
    with ExitStack() as cleanup:

        def start(*arguments, **options):
            started = Server(tmp_path_factory.mktemp("server"), *arguments, **options)
            cleanup.callback(started.stop)
            return started

        yield start


@pytest.fixture
def lock_server(server, monkeypatch):
    """A server that the test may restart. The environment names it."""
    node = server()
    monkeypatch.setenv("HOLDFAST_NODES", node.patient_url)
    monkeypatch.setenv("HOLDFAST_MAX_TTL", SHORT_MAX_TTL)
    monkeypatch.setenv("HOLDFAST_ACKNOWLEDGED_WARNINGS", "persistence")  # A restart empties it.
    return node


@pytest.fixture(params=["fake", "real"])
def servers(request, server):
    """Fake servers, and then a real one with the same controls."""
    if request.param == "fake":
        yield FakeServers()
        return
    node = server("--appendonly", "yes")
    with ExitStack() as cleanup:

        def client(listener=None, **more):
            config = {"nodes": [node.patient_url], **more}
            return cleanup.enter_context(holdfast.Client(config, listener=listener))

        yield SimpleNamespace(
            client=client,
            hold=lambda name, owner: client(owner=owner).lock(name).acquire(),
            lose=lambda name: node.redis.delete("lock:" + name),
            set_available=lambda _: node.stop(),
        )


@pytest.fixture
def name():
    return uuid.uuid4().hex


def connected_client():
    with holdfast.Client() as client:
        client.lock(uuid.uuid4().hex, wait=PATIENCE).acquire().release()
        yield client


@pytest.fixture
def locks():
    yield from connected_client()


@pytest.fixture
def other():
    """A client whose calls are never taken for those of the holder."""
    yield from connected_client()


@pytest.fixture
def python():
    """Starts Python with these arguments."""
    with ExitStack() as cleanup:

        def start(*arguments, **options):
            child = Child(*arguments, **options)
            cleanup.callback(child.stop)
            return child

        yield start


@pytest.fixture
def spawn(python, name):
    return lambda code, **environment: python(*script(code, name), **environment)


@pytest.fixture
def queued(nodes):
    """Says whether a caller waits in the queue of a name."""
    return lambda name: any(node.redis.keys(f"holdfast:wait:*{name}*") for node in nodes)


@pytest.fixture
def taken(nodes):
    """Says whether a quorum has the key of an exclusive lock."""
    return lambda name: sum(node.redis.exists(f"lock:{name}") for node in nodes) >= 2
