"""Configuration, bad input, TLS and the package itself."""
import asyncio
import contextlib
import importlib.metadata
import json
import math
import pickle
import re
import shutil
import subprocess
from datetime import datetime, timedelta
from pathlib import Path

import holdfast
import pytest
from support import PATIENCE, program

INVALID = holdfast.InvalidArgumentError


@pytest.mark.parametrize("form", ["dict", "text", "file"])
def test_forms_of_the_configuration(nodes, name, tmp_path, form):
    config = {"nodes": [node.url for node in nodes], "lock": {"ttl": "25s", "wait": "1m"}}
    (tmp_path / "holdfast.json").write_text(json.dumps(config))
    arguments = {
        "dict": {"config": config},
        "file": {"file": tmp_path / "holdfast.json"},
        "text": {"config": "".join(f"{key}: {value}\n" for key, value in config.items())},
    }
    with holdfast.Client(**arguments[form]) as locks, locks.lock(name) as lock:
        assert 10 < lock.remaining <= 25


def test_the_variable_for_failovers_applies_beside_a_configuration(server, monkeypatch):
    url = server().url
    monkeypatch.setenv("HOLDFAST_TRUST_FAILOVER", "perhaps")
    for config in (url, {"nodes": [url]}):
        with pytest.raises(INVALID, match="HOLDFAST_TRUST_FAILOVER"):
            holdfast.Client(config)


@pytest.mark.parametrize(
    "arguments, error, text",
    [
        ({"config": {"nodez": []}}, INVALID, "nodez"),
        ({"config": {"nodes": []}}, INVALID, "node"),
        ({"config": ""}, INVALID, ""),
        ({"config": "nodes: []\0"}, INVALID, "config.*null"),
        ({"config": {"password": print}}, TypeError, "password=function"),
        ({"config": Path("a.yaml")}, TypeError, "file="),
        ({"file": "a\0b"}, ValueError, "null"),
        ({"file": "missing.yaml"}, holdfast.OtherError, "missing.yaml"),
        ({"config": {}, "file": "a"}, TypeError, "not both"),
    ],
)
def test_bad_configuration(arguments, error, text):
    with pytest.raises(error, match=text):
        holdfast.Client(**arguments)


def test_bad_options_are_named(locks, name):
    for option in "ttl", "wait", "max_hold":
        for value in -1, -0.001, math.nan, timedelta(seconds=-1), 1e30, 2**64 + 5000, 10**400:
            with pytest.raises(INVALID, match=option):
                locks.lock(name, **{option: value}).acquire()
    for option, value in [
        ("ttl", 0),
        ("ttl", 31),
        ("ttl", math.inf),
        ("max_hold", 0.0001),
        ("max_holders", -1),
        ("max_holders", 0),
        ("max_holders", 2**64 + 2),
    ]:
        with pytest.raises(INVALID, match=option):
            locks.lock(name, **{option: value}).acquire()
    for option, value in [
        ("ttl", "5"),
        ("wait", True),
        ("wait", [5]),
        ("shared", 1),
        ("fair", "no"),
        ("auto_extend", 0),
        ("max_holders", 2.0),
        ("timeout", 5),
    ]:
        with pytest.raises(TypeError, match=option):
            locks.lock(name, **{option: value})


def test_bad_names(locks):
    for name in None, 7, b"a", b"", [7], {"a"}:
        with pytest.raises(TypeError, match="name"):
            locks.lock(name)
    for name in "", [], "a" * 1025, [str(number) for number in range(257)]:
        with pytest.raises(INVALID, match="name"):
            locks.lock(name).acquire()


def test_bad_options_of_jobs(locks, name):
    for options, error, text in [
        ({}, TypeError, "`at`"),
        ({"at": datetime.now()}, INVALID, "time zone"),
        ({"at": "now"}, TypeError, "at"),
        ({"at": -0.001}, INVALID, "at"),
        ({"per": -1}, INVALID, "per"),
        ({"per": 1, "overlap": "x"}, INVALID, "overlap"),
    ]:
        with pytest.raises(error, match=text):
            locks.run_once(name, **options)


def test_a_wrong_password_is_not_shown(server, name, caplog):
    node = server()
    node.redis.config_set("requirepass", "right")
    with holdfast.Client({"nodes": [node.url.replace("//", "//:secret@")]}) as locks:
        with pytest.raises(holdfast.PermissionDeniedError) as refused:
            locks.lock(name, wait=PATIENCE).acquire()
    assert "secret" not in str(refused.value) + caplog.text


def test_the_wait_for_new_servers_is_logged_once(server, name, caplog):
    with holdfast.Client({"nodes": [server(ready=False).url], "maxTtl": "3s"}) as locks:
        with locks.lock(name, ttl=3, wait=PATIENCE):
            assert caplog.text.count("this wait happens only once") == 1, caplog.text


def test_tls_together_with_the_ssl_module(server, python, tmp_path):
    key, certificate = tmp_path / "key.pem", tmp_path / "certificate.pem"
    subprocess.run(
        [
            "openssl",
            "req",
            "-x509",
            "-newkey",
            "ec",
            "-pkeyopt",
            "ec_paramgen_curve:prime256v1",
            "-nodes",
            "-subj",
            "/CN=test",
            "-addext",
            "subjectAltName=IP:127.0.0.1",
            "-keyout",
            key,
            "-out",
            certificate,
        ],
        check=True,
        capture_output=True,
    )
    node = server(
        "--tls-cert-file", certificate, "--tls-key-file", key, "--tls-auth-clients", "no", tls=True
    )
    python(
        "-c",
        """if True:
        import pathlib, socket, ssl, sys, holdfast
        url, authority = sys.argv[1], pathlib.Path(sys.argv[2])
        context = ssl.create_default_context(cafile=authority)
        locks = holdfast.Client({"nodes": [url], "tls": {"caFile": authority}})
        for _ in range(3):
            with locks.lock("tls", wait=60):
                plain = socket.create_connection(("127.0.0.1", int(url.split(":")[2])))
                with context.wrap_socket(plain, server_hostname="127.0.0.1") as connection:
                    connection.sendall(b"EXISTS lock:tls\\r\\n")
                    assert connection.recv(9) == b":1\\r\\n"
    """,
        node.url,
        certificate,
    ).finish()
    with holdfast.Client({"nodes": [node.url]}) as locks:
        with pytest.raises(holdfast.Error, match="certificate"):
            locks.lock("tls", wait=2).acquire()


@pytest.mark.parametrize("has_library", [True, False])
def test_other_systems_get_a_clear_error(python, tmp_path, has_library):
    shutil.copytree(
        Path(holdfast.__file__).parent, tmp_path / "holdfast", ignore=shutil.ignore_patterns("lib*")
    )
    if has_library:
        (tmp_path / "holdfast/native/libholdfast_c.so.1").write_text("for another system")
    child = python("-c", "import holdfast; holdfast.Client()", PYTHONPATH=str(tmp_path))
    child.finish(1)
    assert "A real client needs Linux with glibc" in child.lines[-1]
    assert ("only the fake servers" in child.lines[-1]) != has_library


def test_the_wheel():
    wheel = importlib.metadata.distribution("holdfast-lock")
    assert wheel.version == holdfast.__version__ == program("--version").split()[1]
    assert {"LICENSE", "THIRD-PARTY-NOTICES", "py.typed"} <= {file.name for file in wheel.files}
    assert not wheel.requires
    assert re.search(
        r"Root-Is-Purelib: false\nTag: py3-none-\w*linux_\w+\n$", wheel.read_text("WHEEL")
    )


def test_no_bundled_library_has_the_name_of_a_system_library():
    libraries = list(Path(holdfast.__file__).parent.glob("native/*.so*"))
    assert libraries
    for library in libraries:
        name = subprocess.check_output(["patchelf", "--print-soname", library], text=True)
        assert re.search(rf"-([0-9a-f]{{8}}|{holdfast.__version__})\.so", name)


def test_a_time_without_a_unit_is_refused(nodes):
    times = {"ttl": timedelta(seconds=20), "wait": 30}
    with pytest.raises(INVALID, match="wait: needs a unit: write 30ms .* or 30s"):
        holdfast.Client({"nodes": [node.url for node in nodes], "lock": times})


def test_a_subclass_may_have_a_metaclass(name):
    class Registered(type):
        pass

    class Service(holdfast.Client, metaclass=Registered):
        closes = 0

        def close(self):
            self.closes += 1
            super().close()

    async def main():
        async with Service() as service:
            await service.ready_async()
        return service

    with Service() as service, service.lock(name, wait=PATIENCE):
        assert isinstance(service, contextlib.AbstractContextManager)
        assert isinstance(service, contextlib.AbstractAsyncContextManager)
    assert service.closes == asyncio.run(main()).closes == 1


def test_a_request_is_sent_to_another_process(locks, name):
    request = locks.lock(name, wait=PATIENCE, shared=True, release_in_background=True)
    with request as first, pickle.loads(pickle.dumps(request)) as second:
        assert first.held and second.held
