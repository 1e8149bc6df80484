"""The server fake://, with which an application starts without Redis or the native library."""
from __future__ import annotations

import json
import math
import os
import re
import sys
from contextlib import suppress
from typing import Any

from .._errors import InvalidArgumentError
from .._native import WAIT_FOREVER
from .._session import Listener
from .._threads import log, warn
from .session import FakeSession
from .store import FakeStore
from .terms import DAY_MS, SHORTEST_TTL_MS, Settings, check_range, check_ttl

_SCHEME = "fake://"
_DEFAULT_MAX_TTL_MS = 30_000
#: Besides `nodes` and `url`, these keys of a configuration name servers.
_OTHER_SERVER_KEYS = ("cluster", "clusters", "sentinel", "sentinels", "rootNodes", "host", "path")
#: A configuration with only these keys is laid over the environment.
_SETTING_KEYS = {
    "atomize",
    "program",
    "lock",
    "tls",
    "zones",
    "seats",
    "groups",
    "exclude",
    "passwordFile",
    "maxTtl",
    "minTtl",
    "membership",
    "pauseForPollers",
    "newInstallation",
    "keyPrefix",
    "owner",
    "label",
    "acknowledgedWarnings",
    "clientName",
    "connectTimeout",
    "commandTimeout",
    "clusterNodeTimeout",
    "driftFactor",
    "tolerateForgetful",
    "fencing",
    "trustPersistence",
    "trustFailover",
    "busyPoll",
}
_UNIT_MS = {"ms": 1, "s": 1000, "m": 60_000, "h": 3_600_000, "d": DAY_MS, "w": 7 * DAY_MS}
_DURATION_PART = r"(\d+(?:\.\d+)?)(ms|[smhdw])"

_stores: dict[int, FakeStore] = {}  # The keys are process IDs, so a forked child starts afresh.


def open_if_fake(config: bytes | None, listener: Listener | None) -> FakeSession | None:
    """Returns None unless `config`, or else the environment, names the server fake://."""
    given = {} if config is None else _parse(os.fsdecode(config))
    if given is None:
        return None
    uses_environment = given.keys() <= _SETTING_KEYS
    settings = _from_mapping({**_read_environment(), **given} if uses_environment else given)
    if settings is None:
        return None
    return FakeSession(_store_of_this_process(uses_environment), settings, listener)


def _store_of_this_process(uses_environment: bool) -> FakeStore:
    """Returns the store that all clients share. Its creator logs the warning."""
    new_store = FakeStore()
    store = _stores.setdefault(os.getpid(), new_store)
    if store is not new_store:
        return store
    message = f"the server is fake://, so locks hold only within this process ({os.getpid()})"
    if len(_stores) > 1:
        message += ", which shares none with its parent or with other workers"
    message += ". Name a real server wherever several processes run"
    if uses_environment and os.environ.get("HOLDFAST_CONFIG"):
        message += ". The file in HOLDFAST_CONFIG is not read"
    _warn_even_without_logger(message)
    return store


def _warn_even_without_logger(message: str) -> None:
    """By default, logging.config disables the loggers of modules that are already imported."""
    if not log.disabled:
        warn(message)
        return
    with suppress(Exception):  # A daemon may have closed stderr.
        sys.stderr.write(f"holdfast: {message}\n")


def _read_environment() -> dict[str, Any]:
    config = {"nodes": os.environ.get("HOLDFAST_NODES", "")}
    if os.environ.get("HOLDFAST_MAX_TTL"):
        config["maxTtl"] = os.environ["HOLDFAST_MAX_TTL"]
    elif os.environ.get("HOLDFAST_CONFIG"):
        config["maxTtl"] = "24h"  # The file may allow any ttl.
    return config


def _parse(text: str) -> dict[str, Any] | None:
    if text.strip().startswith(_SCHEME):
        return {"nodes": text}
    try:
        config = json.loads(text)
    except ValueError:
        return None  # The native library reads it, and refuses a fake:// in it.
    return config if isinstance(config, dict) else None


def _from_mapping(config: dict[str, Any]) -> Settings | None:
    servers = _to_servers(config.get("nodes")) + _to_servers(config.get("url"))
    fakes = [server for server in servers if str(server).startswith(_SCHEME)]
    if not fakes:
        return None
    if len(fakes) < len(servers) or any(config.get(key) for key in _OTHER_SERVER_KEYS):
        raise InvalidArgumentError(
            "fake:// stands beside a real server, but its locks hold only within this process: "
            "remove one of them"
        )
    return _to_settings(config)


def _to_servers(value: object) -> list[Any]:
    """Returns the URLs in a text or a list. A server that is given in another form stays as is."""
    if isinstance(value, str):
        return [url.strip() for url in value.split(",") if url.strip()]
    if isinstance(value, list):
        return [server for member in value for server in _to_servers(member)]
    if isinstance(value, dict) and "url" in value:
        return _to_servers(value["url"])
    return [] if value is None else [value]


def _to_settings(config: dict[str, Any]) -> Settings:
    lock = config.get("lock") or {}
    if not isinstance(lock, dict):
        raise InvalidArgumentError("lock in the configuration must be a map, such as {wait: 5s}")
    if str(lock.get("autoExtend")).lower() == "false":
        raise InvalidArgumentError(
            "'autoExtend: false' would end locks during their work; remove it, and turn extension "
            "off in the calls that need it"
        )
    max_ttl_ms = _duration_ms("maxTtl", config.get("maxTtl"))
    min_ttl_of_variable = os.environ.get("HOLDFAST_MIN_TTL") or None
    settings = Settings(
        max_ttl_ms=_DEFAULT_MAX_TTL_MS if max_ttl_ms is None else max_ttl_ms,
        min_ttl_ms=max(_min_ttl_ms(config.get("minTtl")), _min_ttl_ms(min_ttl_of_variable)),
        ttl_ms=_duration_ms("ttl", lock.get("ttl")),
        wait_ms=_duration_or_forever_ms("wait", lock.get("wait")),
        max_hold_ms=_duration_or_forever_ms("maxHold", lock.get("maxHold")),
    )
    check_range("maxTtl", settings.max_ttl_ms, SHORTEST_TTL_MS, DAY_MS)
    check_range("minTtl", settings.min_ttl_ms, 0, settings.max_ttl_ms)
    if settings.ttl_ms is not None:
        check_ttl(settings.ttl_ms, settings)
    if settings.max_hold_ms and settings.max_hold_ms < (settings.ttl_ms or SHORTEST_TTL_MS):
        raise InvalidArgumentError("maxHold in the configuration is shorter than the ttl")
    return settings


def _min_ttl_ms(value: object) -> float:
    if str(value).isdigit():
        raise InvalidArgumentError("minTtl needs a unit, such as 30s or 5m")
    return _duration_ms("minTtl", value) or 0


def _duration_or_forever_ms(key: str, value: object) -> float | None:
    if value in ("forever", ".inf", "Infinity", math.inf):
        return math.inf
    duration_ms = _duration_ms(key, value)
    check_range(key, duration_ms or 0, 0, WAIT_FOREVER)
    return duration_ms


def _duration_ms(key: str, value: object) -> float | None:
    if value is None:
        return None
    text = str(value).strip()
    if re.fullmatch(r"\d+(\.\d+)?", text):
        return float(text)
    if not re.fullmatch(f"({_DURATION_PART})+", text):
        raise InvalidArgumentError(
            f"{key} must be a number of milliseconds, or a text such as 500ms, 10s or 1h30m"
        )
    parts = re.findall(_DURATION_PART, text)
    return sum(float(number) * _UNIT_MS[unit] for number, unit in parts)
