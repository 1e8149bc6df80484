"""Refuses the keys and values of a configuration that a real client would refuse.

A fake stands in for any kind of servers, so keys like `seats` or `tls` need not fit `nodes`.
"""
from __future__ import annotations

import json
import os
import re
from collections.abc import Callable
from typing import Any

from .._errors import InvalidArgumentError
from .table import (
    RULES,
    SETTINGS_IN_OTHER_FORMATS,
    UNCHECKED_KEYS,
    WARNING_NAMES,
    WORDS_OF_OTHER_FORMATS,
)
from .times import is_forever, parse_number, parse_time_ms

Rule = dict[str, Any]

#: These keys of RULES name servers.
_SERVER_KEYS = {"nodes", "cache"}
#: With one of these keys, `keyPrefix` is known to be meant for a cache.
_KEYS_OF_ALOVA_OR_LOOPBACK = {"redlockOptions", "redlockTTL", "options", "connector"}


def has_only_settings(config: dict[str, Any]) -> bool:
    """Such a configuration is laid over the environment."""
    return all(key in RULES and key not in _SERVER_KEYS for key in config)


def is_in_other_format(config: dict[str, Any]) -> bool:
    return "url" in config or bool(config.keys() & _KEYS_OF_ALOVA_OR_LOOPBACK)


def check_own_format(config: dict[str, Any]) -> None:
    _check_keys(config, prefix="")


def check_other_format(config: dict[str, Any]) -> None:
    """The values of another tool's keys are not checked."""
    for key, value in config.items():
        _demand(key in WORDS_OF_OTHER_FORMATS, key, "is unknown in the formats of other tools")
        if key in SETTINGS_IN_OTHER_FORMATS:
            check_value(key, value, RULES[key])
    if _names_node_redis() or config.keys() & _KEYS_OF_ALOVA_OR_LOOPBACK:
        return
    _demand(
        config.get("keyPrefix") in (None, "lock:"),
        "keyPrefix",
        "does not apply to locks beside `url`: write {nodes: [URL], keyPrefix: PREFIX}",
    )


def check_value(name: str, value: Any, rule: Rule) -> None:
    """`name` is a key, such as lock.ttl, or a variable."""
    is_list = rule.get("list") and isinstance(value, list)
    for each in value if is_list else [value]:
        _CHECKS[rule["kind"]](name, each, rule)


def _names_node_redis() -> bool:
    return os.environ.get("HOLDFAST_CONFIG_FORMAT", "").strip().lower() == "node-redis"


def _demand(condition: object, name: str, problem: str) -> None:
    if not condition:
        raise InvalidArgumentError(f"configuration: {name} {problem}")


def _check_keys(section: dict[str, Any], prefix: str) -> None:
    for key, value in section.items():
        name = prefix + key
        is_known = name in RULES or name in UNCHECKED_KEYS
        _demand(is_known and "." not in key, name, "is an unknown key")
        if name in RULES:
            check_value(name, value, RULES[name])


def _check_section(name: str, value: Any, _: Rule) -> None:
    _demand(isinstance(value, dict), name, "must be a map of keys and values")
    _check_keys(value, prefix=f"{name}.")


def _check_servers(name: str, value: Any, rule: Rule) -> None:
    servers = list(value.values()) if isinstance(value, dict) else value
    is_valid = isinstance(servers, list) and rule["low"] <= len(servers) <= rule["high"]
    _demand(is_valid, name, f"must be a list of {rule['low']} to {rule['high']} nodes")
    for server in servers:
        if not isinstance(server, str):
            _check_section(name, server, rule)


def _check_time(name: str, value: Any, rule: Rule) -> None:
    if rule.get("forever") and is_forever(value):
        return
    number = parse_number(value) or 0.0
    lacks_unit = number > 0 and number.is_integer()
    _demand(not lacks_unit, name, f"needs a unit: write '{number:.0f}s' or '{number:.0f}ms'")
    time_ms = parse_time_ms(value)
    _demand(
        time_ms is not None and rule["low"] <= time_ms <= rule["high"],
        name,
        f"must be a duration from {rule['low']} ms to {rule['high']} ms, such as 10s or 1h30m",
    )


def _check_number(name: str, value: Any, rule: Rule) -> None:
    number = parse_number(value)
    is_valid = number is not None and rule["low"] <= number <= rule["high"]
    _demand(is_valid, name, f"must be a number from {rule['low']} to {rule['high']}")
    if number and rule.get("whole"):
        _demand(number.is_integer(), name, "must be a whole number")


def _check_choice(name: str, value: Any, rule: Rule) -> None:
    choices = [json.dumps(choice) for choice in rule["values"]]  # As values, 1 would equal True.
    _demand(json.dumps(value) in choices, name, f"must be one of {', '.join(choices)}")


def _check_warning(name: str, value: Any, _: Rule) -> None:
    if value != "":
        _check_choice(name, value, {"values": WARNING_NAMES})


def _check_text(name: str, value: Any, rule: Rule) -> None:
    _demand(isinstance(value, (str, int, float)), name, "must be a text")
    if "high" not in rule:
        return
    text = os.fsencode(str(value))
    _demand(
        len(text) <= rule["high"] and not re.search(rb"[\x00-\x1f\x7f]", text),
        name,
        f"must be a text of at most {rule['high']} bytes without control characters",
    )


def _check_word(name: str, value: Any, rule: Rule) -> None:
    _check_text(name, value, rule)
    _demand(re.fullmatch("[!-~]*", str(value)), name, "must be printable ASCII without spaces")


def _check_labels(name: str, value: Any, rule: Rule) -> None:
    _demand(isinstance(value, dict), name, 'must be a map from "host:port" to a label')
    for label in value.values():
        _check_text(name, label, rule)


_CHECKS: dict[str, Callable[[str, Any, Rule], None]] = {
    "section": _check_section,
    "servers": _check_servers,
    "time": _check_time,
    "number": _check_number,
    "choice": _check_choice,
    "warning": _check_warning,
    "text": _check_text,
    "word": _check_word,
    "labels": _check_labels,
}
