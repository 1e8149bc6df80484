"""The server fake://, with which an application starts without Redis or the native library."""
from __future__ import annotations

import json
import math
import os
import sys
from contextlib import suppress
from typing import Any

from .._errors import InvalidArgumentError
from .._log import log, warn
from .._session import Listener
from .config import (
    check_other_format,
    check_own_format,
    check_value,
    has_only_settings,
    is_in_other_format,
)
from .session import FakeSession
from .store import FakeStore
from .table import RULES
from .terms import DAY_MS, SHORTEST_TTL_MS, Settings, check_range, check_ttl
from .times import is_forever, parse_time_ms
from .variables import check_guessed_variables, text_of_variable

_SCHEME = "fake://"
_DEFAULT_MAX_TTL_MS = 30_000
#: Besides `nodes` and `url`, these keys of a configuration name servers.
_OTHER_SERVER_KEYS = ("cluster", "clusters", "sentinel", "sentinels", "rootNodes", "host", "path")

_stores: dict[int, FakeStore] = {}  # The keys are process IDs, so a forked child starts afresh.


def open_if_fake(config: bytes | None, listener: Listener | None) -> FakeSession | None:
    """Returns None unless `config`, or else the environment, names the server fake://."""
    given = {} if config is None else _parse(os.fsdecode(config))
    if given is None:
        return None
    uses_environment = has_only_settings(given)
    servers = {"nodes": os.environ.get("HOLDFAST_NODES")} if uses_environment else given
    urls = _fake_urls(servers)
    if not urls:
        return None
    if is_in_other_format(given):
        check_other_format(given)
    else:
        check_own_format(given)
    settings = _to_settings(given, uses_environment)
    # A file is not read, and a variable may agree with what it sets.
    if not (uses_environment and os.environ.get("HOLDFAST_CONFIG")):
        check_guessed_variables(given, urls, settings)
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


def _parse(text: str) -> dict[str, Any] | None:
    if text.strip().startswith(_SCHEME):
        return {"nodes": _to_servers(text)}
    try:
        config = json.loads(text)
    except ValueError:
        return None  # The native library reads it, and refuses a fake:// in it.
    return config if isinstance(config, dict) else None


def _fake_urls(config: dict[str, Any]) -> list[str]:
    servers = _to_servers(config.get("nodes")) + _to_servers(config.get("url"))
    fakes = [server for server in servers if str(server).startswith(_SCHEME)]
    if not fakes:
        return []
    if len(fakes) < len(servers) or any(config.get(key) for key in _OTHER_SERVER_KEYS):
        raise InvalidArgumentError(
            "fake:// stands beside a real server, but its locks hold only within this process: "
            "remove one of them"
        )
    return fakes


def _to_servers(value: object) -> list[Any]:
    """Returns the URLs in a text or a list. A server that is given in another form stays as is."""
    if isinstance(value, str):
        return [url.strip() for url in value.split(",") if url.strip()]
    if isinstance(value, list):
        return [server for member in value for server in _to_servers(member)]
    if isinstance(value, dict) and "url" in value:
        return _to_servers(value["url"])
    return [] if value is None else [value]


def _to_settings(config: dict[str, Any], uses_environment: bool) -> Settings:
    """Checks that the settings fit each other. Each of them is known to be valid."""
    lock = config.get("lock", {})
    if lock.get("autoExtend") is False:
        raise InvalidArgumentError(
            "'autoExtend: false' would end locks during their work; remove it, and turn extension "
            "off in the calls that need it"
        )
    default_max_ttl_ms = _max_ttl_ms_of_environment() if uses_environment else _DEFAULT_MAX_TTL_MS
    min_ttls_ms = _to_ms(config.get("minTtl")), _variable_ms("HOLDFAST_MIN_TTL", "minTtl")
    settings = Settings(
        max_ttl_ms=_to_ms(config.get("maxTtl")) or default_max_ttl_ms,
        min_ttl_ms=max(time_ms or 0 for time_ms in min_ttls_ms),
        ttl_ms=_to_ms(lock.get("ttl")),
        wait_ms=_to_ms(lock.get("wait")),
        max_hold_ms=_to_ms(lock.get("maxHold")),
    )
    check_range("minTtl", settings.min_ttl_ms, 0, settings.max_ttl_ms)
    for section in "lock", "atomize", "program":
        _check_times_fit(config.get(section) or {}, settings)
    return settings


def _check_times_fit(section: dict[str, Any], settings: Settings) -> None:
    ttl_ms = _to_ms(section.get("ttl")) or SHORTEST_TTL_MS
    check_ttl(ttl_ms, settings)
    if (_to_ms(section.get("maxHold")) or math.inf) < ttl_ms:
        raise InvalidArgumentError("maxHold in the configuration is shorter than the ttl")


def _max_ttl_ms_of_environment() -> float:
    has_file = os.environ.get("HOLDFAST_CONFIG")  # It may allow any ttl.
    default_ms = DAY_MS if has_file else _DEFAULT_MAX_TTL_MS
    return _variable_ms("HOLDFAST_MAX_TTL", "maxTtl") or default_ms


def _variable_ms(variable: str, key: str) -> float | None:
    text = text_of_variable(variable)
    if text:
        check_value(variable, text, RULES[key])
    return _to_ms(text)


def _to_ms(value: object) -> float | None:
    return math.inf if is_forever(value) else parse_time_ms(value)
