"""A setting takes effect, or is named as unused. tests/config has the table of all variables."""
import json
import math
import subprocess
import sys
import time

import holdfast
import pytest
from support import PATIENCE, script, until


def warnings_of(caplog, **arguments):
    caplog.clear()
    with holdfast.Client(**arguments) as locks:
        locks.ready()
        locks.ready()
    return [line for line in caplog.messages if "HOLDFAST_" in line]


@pytest.fixture(params=["url", "dict", "text", "file"])
def argument(request, server, tmp_path, monkeypatch):
    """Each way to give a client its own configuration."""
    monkeypatch.delenv("HOLDFAST_NODES")
    url = server().url
    (tmp_path / "own.json").write_text(json.dumps({"nodes": [url]}))
    return {
        "url": {"config": url},
        "dict": {"config": {"nodes": [url]}},
        "text": {"config": f"nodes: ['{url}']"},
        "file": {"file": tmp_path / "own.json"},
    }[request.param]


def test_an_ignored_variable_is_reported_once(argument, tmp_path, monkeypatch, caplog):
    (tmp_path / "managed.yaml").write_text("lock: {ttl: 30s}")
    monkeypatch.setenv("HOLDFAST_CONFIG", str(tmp_path / "managed.yaml"))
    monkeypatch.setenv("HOLDFAST_PASSWORD_FILE", str(tmp_path / "password"))
    [line] = warnings_of(caplog, **argument)
    assert line.startswith("HOLDFAST_CONFIG, HOLDFAST_PASSWORD_FILE are ignored")
    [line] = warnings_of(caplog, **argument, password=lambda _: "")
    assert line.startswith("HOLDFAST_CONFIG is ignored")


def test_a_variable_that_does_not_exist_is_reported(monkeypatch, caplog):
    monkeypatch.setenv("HOLDFAST_OWNER", "alice")
    [line] = warnings_of(caplog)
    assert line.startswith("HOLDFAST_OWNER has no effect")


def test_a_variable_for_the_prefix_is_refused(monkeypatch):
    monkeypatch.setenv("HOLDFAST_KEY_PREFIX", "staging:")
    with pytest.raises(holdfast.InvalidArgumentError, match="unset HOLDFAST_KEY_PREFIX"):
        holdfast.Client()


@pytest.mark.parametrize("flags", [[], ["--max-holders", "2"], ["--once-per", "1m"]])
def test_the_variables_of_holdfast_run_cause_no_warning(name, flags):
    code = """
        locks.ready()
        holdfast.Client(os.environ["HOLDFAST_NODES"]).ready()
        print(os.environ["HOLDFAST_NAME"])
    """
    command = ["holdfast", "run", *flags, name, "--", sys.executable, *script(code, name)]
    result = subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE, check=True)
    assert result.stdout == name + "\n"
    assert "HOLDFAST_" not in result.stderr


@pytest.fixture(params=["fake", "real"])
def url(request, nodes):
    return ["fake://"] if request.param == "fake" else [node.url for node in nodes]


def test_max_hold_in_the_configuration(url, name):
    with holdfast.Client({"nodes": url, "lock": {"maxHold": "2s", "wait": "1m"}}) as locks:
        started_at = time.monotonic()
        lock = locks.lock(name).acquire()
        assert lock.remaining <= 2
        until(lambda: not lock.held)
        assert time.monotonic() - started_at > 1


@pytest.mark.parametrize("endless", ["forever", math.inf])
def test_endless_times_in_the_configuration(url, name, endless):
    with holdfast.Client({"nodes": url, "lock": {"maxHold": endless, "wait": endless}}) as locks:
        locks.lock(name, ttl=0.5, auto_extend=False).acquire().detach()
        with locks.lock(name) as lock:
            assert lock.held


@pytest.mark.parametrize("lock", [{"maxHold": "2s", "ttl": "3s"}, {"maxHold": "never"}])
def test_a_wrong_max_hold_in_the_configuration(url, lock):
    with pytest.raises(holdfast.InvalidArgumentError, match="maxHold"):
        holdfast.Client({"nodes": url, "lock": lock})


@pytest.mark.parametrize("nodes_variable", ["real", "fake://"])
def test_an_argument_without_servers_is_laid_over_the_variables(nodes_variable, name, monkeypatch):
    if nodes_variable != "real":
        monkeypatch.setenv("HOLDFAST_NODES", nodes_variable)
    with holdfast.Client({"lock": {"ttl": "25s"}}) as locks, holdfast.Client() as plain:
        with locks.lock(name, wait=PATIENCE) as lock:
            assert lock.remaining > 10
            assert plain.lock(name).try_acquire() is None
    for empty in ({"nodes": None}, {"nodes": []}, {"url": None}):
        with pytest.raises(ValueError):
            holdfast.Client(empty)


def test_a_prefix_beside_url_needs_its_format(server, monkeypatch):
    config = {"url": server().url, "keyPrefix": "staging:"}
    with pytest.raises(holdfast.InvalidArgumentError, match="keyPrefix.*nodes"):
        holdfast.Client(config)
    monkeypatch.setenv("HOLDFAST_CONFIG_FORMAT", "node-redis")
    holdfast.Client(config).close()
