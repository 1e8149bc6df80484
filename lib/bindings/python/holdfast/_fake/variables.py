"""Refuses variables that seem to say where a lock lives or how long it lasts, but do not."""
from __future__ import annotations

import math
import os
import re
from typing import Any

from .._errors import InvalidArgumentError
from .terms import Settings, default_ttl_ms
from .times import parse_time_ms

_DATABASE_IN_URL = r"(?://[^/?]*/|[?&]db=)([0-9]+)"


def check_guessed_variables(config: dict[str, Any], urls: list[str], settings: Settings) -> None:
    """A variable that agrees with the configuration is accepted."""
    if text_of_variable("HOLDFAST_KEY_PREFIX") not in ("", str(config.get("keyPrefix", "lock:"))):
        raise _no_such_variable("HOLDFAST_KEY_PREFIX", "set keyPrefix in the configuration")
    for variable in "HOLDFAST_DB", "HOLDFAST_DATABASE":
        if text_of_variable(variable) not in ("", *_databases(config, urls)):
            raise _no_such_variable(variable, "put the database into the URL")
    for variable in "HOLDFAST_TTL", "HOLDFAST_LOCK_TTL":
        if not _agrees(variable, default_ttl_ms(settings)):
            raise _no_such_variable(variable, "set lock.ttl in the configuration")
    for variable in "HOLDFAST_MAX_HOLD", "HOLDFAST_LOCK_MAX_HOLD":
        if not _agrees(variable, settings.max_hold_ms or math.inf):
            raise _no_such_variable(variable, "set lock.maxHold in the configuration")


def text_of_variable(variable: str) -> str:
    return os.environ.get(variable, "").rstrip("\r\n")


def _databases(config: dict[str, Any], urls: list[str]) -> list[str]:
    nodes = config.get("nodes")
    places = [config, *nodes] if isinstance(nodes, list) else [config]
    maps = [place for place in places if isinstance(place, dict)]
    named = [number for url in urls for number in re.findall(_DATABASE_IN_URL, url)]
    named += [str(each["database"]) for each in maps if "database" in each]
    return named or ["0"]


def _agrees(variable: str, time_ms: float) -> bool:
    """A plain number may be meant as seconds or as milliseconds."""
    text = text_of_variable(variable)
    meanings = [parse_time_ms(text + unit) for unit in ("", "s", "ms")]
    if text == "forever" or 0 in meanings:
        return time_ms == math.inf
    return text == "" or time_ms in meanings


def _no_such_variable(variable: str, advice: str) -> InvalidArgumentError:
    return InvalidArgumentError(f"Holdfast has no variable {variable}: unset it, and {advice}")
