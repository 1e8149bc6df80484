"""Refuses the keys and values of a configuration that a real client would refuse.

A fake stands in for any kind of servers, so settings such as `seats` need not fit its `nodes`.
"""
from __future__ import annotations

import os
import re
from collections.abc import Callable
from typing import Any

from .._errors import InvalidArgumentError
from .table import RULES, SETTINGS_IN_OTHER_FORMATS, WARNING_NAMES, WORDS_OF_OTHER_FORMATS
from .times import is_forever, parse_number, parse_time_ms

Rule = dict[str, Any]

#: The keys of Holdfast's own format that name servers.
_SERVER_KEYS = {"nodes", "cluster", "clusters", "sentinel", "cache"}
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
    if _names_other_format() or config.keys() & _KEYS_OF_ALOVA_OR_LOOPBACK:
        return
    _demand(
        config.get("keyPrefix") in (None, "lock:"),
        "keyPrefix",
        "does not apply to locks beside `url`: write {nodes: [URL], keyPrefix: PREFIX}",
    )


def check_value(name: str, value: Any, rule: Rule) -> None:
    """`name` is a key, such as lock.ttl, or a variable."""
    _CHECKS[rule["kind"]](name, value, rule)


def _names_other_format() -> bool:
    name = os.environ.get("HOLDFAST_CONFIG_FORMAT", "").strip().lower()
    return name in ("node-redis", "loopback")


def _refusal(name: str, problem: str) -> InvalidArgumentError:
    return InvalidArgumentError(f"configuration: {name} {problem}")


def _demand(condition: object, name: str, problem: str) -> None:
    if not condition:
        raise _refusal(name, problem)


def _check_keys(section: dict[str, Any], prefix: str) -> None:
    for key, value in section.items():
        name = prefix + key
        _demand("." not in key and name in RULES, name, "is an unknown key")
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
    number = parse_number(value)
    if number and number > 0 and number.is_integer():
        raise _refusal(name, f"needs a unit: write '{number:.0f}s' or '{number:.0f}ms'")
    time_ms = parse_time_ms(value)
    _demand(
        time_ms is not None and rule["low"] <= time_ms <= rule["high"],
        name,
        f"must be a duration from {rule['low']} ms to {rule['high']} ms, such as 10s or 1h30m",
    )


def _check_time_or_forever(name: str, value: Any, rule: Rule) -> None:
    if not is_forever(value):
        _check_time(name, value, rule)


def _check_count(name: str, value: Any, rule: Rule) -> None:
    number = parse_number(value)
    is_valid = number is not None and number.is_integer() and rule["low"] <= number <= rule["high"]
    _demand(is_valid, name, f"must be a whole number from {rule['low']} to {rule['high']}")


def _check_share(name: str, value: Any, _: Rule) -> None:
    number = parse_number(value)
    _demand(number is not None and 0 <= number <= 0.5, name, "must be a number from 0 to 0.5")


def _check_flag(name: str, value: Any, _: Rule) -> None:
    _demand(isinstance(value, bool), name, "must be true or false")


def _check_switch(name: str, value: Any, rule: Rule) -> None:
    if str(value) not in ("0", "1"):
        _check_flag(name, value, rule)


def _check_choice(name: str, value: Any, rule: Rule) -> None:
    _demand(value in rule["words"], name, f"must be one of {', '.join(rule['words'])}")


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


def _check_texts(name: str, value: Any, rule: Rule) -> None:
    for text in _to_list(value):
        _check_text(name, text, rule)


def _check_labels(name: str, value: Any, rule: Rule) -> None:
    _demand(isinstance(value, dict), name, 'must be a map from "host:port" to a label')
    _check_texts(name, list(value.values()), rule)


def _check_warnings(name: str, value: Any, _: Rule) -> None:
    for warning in _to_list(value):
        if warning != "":
            _check_choice(name, warning, {"words": WARNING_NAMES})


def _to_list(value: Any) -> list[Any]:
    return value if isinstance(value, list) else [value]


_CHECKS: dict[str, Callable[[str, Any, Rule], None]] = {
    "section": _check_section,
    "servers": _check_servers,
    "time": _check_time,
    "time with unit": _check_time,
    "time or forever": _check_time_or_forever,
    "count": _check_count,
    "share": _check_share,
    "flag": _check_flag,
    "switch": _check_switch,
    "choice": _check_choice,
    "text": _check_text,
    "word": _check_word,
    "texts": _check_texts,
    "labels": _check_labels,
    "warnings": _check_warnings,
    "unchecked": lambda name, value, rule: None,
}
