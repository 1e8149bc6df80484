"""A client with fake:// accepts exactly the configurations that a real client accepts."""
import json
from pathlib import Path

import holdfast
import pytest
from holdfast._fake.table import RULES

CASES = json.loads((Path(__file__).parent.parent / "fakes/configurations.json").read_text())


@pytest.fixture
def differences(server, monkeypatch):
    """Returns a function that lists the configurations about which the two clients disagree."""
    node = server()  # A client stores some of its settings on the server.

    def refusal(config, url):
        monkeypatch.setenv("HOLDFAST_NODES", url)
        try:
            holdfast.Client(json.loads(json.dumps(config).replace("URL", url))).close()
        except holdfast.InvalidArgumentError as error:
            return str(error)
        return None

    def compare(configs):
        results = [(each, refusal(each, node.url), refusal(each, "fake://a")) for each in configs]
        return [(each, real, fake) for each, real, fake in results if bool(real) != bool(fake)]

    return compare


def with_setting(name, value):
    section, _, key = name.rpartition(".")
    return {"nodes": ["URL"], **({section: {key: value}} if section else {key: value})}


def test_each_setting_with_values_of_all_kinds(differences):
    names = [name for name in RULES if name not in CASES["keysThatFakesCheckInPart"]]
    configs = [with_setting(name, value) for name in names for value in [*CASES["values"], 600.0]]
    assert differences(configs) == []


def test_whole_configurations(differences):
    assert differences(CASES["configurations"]) == []


@pytest.mark.parametrize("variables", CASES["variables"], ids=str)
def test_variables(differences, monkeypatch, variables):
    for variable, text in variables.items():
        monkeypatch.setenv(variable, text)
    assert differences(CASES["configurationsBesideVariables"]) == []


def test_a_fake_also_stands_in_for_a_server_with_tls(monkeypatch):
    monkeypatch.setenv("HOLDFAST_TLS", "true")
    with holdfast.Client({"nodes": ["fake://"], "tls": {"caFile": "ca.pem"}}) as locks:
        with locks.lock("a") as lock:
            assert lock.fence > 0


def test_a_time_without_a_unit_is_refused_with_the_text_to_write():
    with pytest.raises(holdfast.InvalidArgumentError, match="maxHold needs a unit: write '600s'"):
        holdfast.Client({"nodes": ["fake://"], "lock": {"maxHold": 600.0}})
