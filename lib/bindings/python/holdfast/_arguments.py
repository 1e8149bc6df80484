"""Converts arguments for the C interface, which has the defaults and the bounds."""
from __future__ import annotations

import ctypes
import json
import logging
import math
import os
import re
from collections.abc import Mapping, Sequence
from datetime import datetime, timedelta
from typing import Union

from ._errors import InvalidArgumentError
from ._native import DEFAULT, OVERLAP, UNKNOWN, WAIT_FOREVER, Options

log = logging.getLogger("holdfast")
Time = Union[float, timedelta]
Names = Union[str, Sequence[str]]
_LARGEST = 2**42  # The largest time that the C interface converts, and then refuses by our name.
_BARE_TIME = re.compile(
    r"""\b(ttl|wait|maxTtl|maxHold|retryDelay|retryJitter|[a-z]\w+Timeout)"""
    r"""["']?:\s*["']?([1-9][\d.]*)["']?[ \t]*(?:[,}#\r\n]|$)"""
)


def _expect(option: str, value: object, expected: str, *types: type) -> None:
    if not isinstance(value, types) or (isinstance(value, bool) and bool not in types):
        raise TypeError(f"{option} must be {expected}, not {type(value).__name__}")


def encode(option: str, value: str, *, terminated: bool = True) -> bytes:
    _expect(option, value, "a str", str)
    if terminated and "\0" in value:
        raise InvalidArgumentError(f"{option} must not contain a null character")
    return value.encode(errors="surrogateescape")  # As in file names and sys.argv.


def configuration(config: Mapping[str, object] | str) -> bytes:
    _expect("config", config, "a URL, a dict, or YAML or JSON (a path goes in file=)", Mapping, str)
    if not isinstance(config, str):
        config = json.dumps(dict(config), ensure_ascii=False, default=_json_value)
    for key, number in _BARE_TIME.findall(config):
        log.warning(
            "%s in the configuration has no unit, and means %s milliseconds, not seconds: "
            "write '%sms', '%ss' or a timedelta",
            key,
            number,
            number,
            number,
        )
    return encode("config", config)


def _json_value(value: object) -> str:
    if isinstance(value, os.PathLike):
        return os.fsdecode(value)
    if isinstance(value, timedelta):
        return f"{milliseconds('a time in config', value)}ms"
    hint = ": use Client(config, password=function), or passwordFile" if callable(value) else ""
    raise TypeError(f"config cannot contain a {type(value).__name__}{hint}")


def names(value: Names) -> dict[str, bytes]:
    _expect("name", value, "a str or a list of str", Sequence)
    listed = [value] if isinstance(value, (str, bytes)) else value
    return {name: encode("name", name, terminated=False) for name in listed}


def milliseconds(
    option: str, value: Time | None, infinite: int = _LARGEST, default: int = DEFAULT
) -> int:
    if value is None:
        return default
    _expect(option, value, "a number of seconds or a timedelta", int, float, timedelta)
    seconds = value.total_seconds() if isinstance(value, timedelta) else value
    if not seconds >= 0:
        raise InvalidArgumentError(f"{option} must be 0 or more seconds, not {seconds}")
    if seconds == math.inf:
        return infinite
    # A short time must not become 0, which has a meaning of its own.
    return max(round(min(seconds * 1000, _LARGEST)), int(seconds > 0))


def _flag(option: str, value: bool | None) -> int:
    _expect(option, value, "True or False", bool, type(None))
    return DEFAULT if value is None else int(value)


def _choice(option: str, value: str | None, choices: dict[str, int]) -> int:
    if value not in (None, *choices):
        raise InvalidArgumentError(f"{option} must be one of {list(choices)}, not {value!r}")
    return DEFAULT if value is None else choices[value]


def options(
    ttl: Time | None,
    wait: Time | None,
    max_hold: Time | None,
    auto_extend: bool | None = None,
    fair: bool | None = None,
    shared: bool | None = None,
    max_holders: int | None = None,
    release_in_background: bool = False,
) -> Options:
    _expect("max_holders", max_holders, "an int", int, type(None))
    if max_holders is not None and not 1 <= max_holders <= 1000:
        raise InvalidArgumentError(f"max_holders must be 1 to 1,000, not {max_holders}")
    chosen = Options(
        ctypes.sizeof(Options),
        milliseconds("ttl", ttl),
        milliseconds("wait", wait, WAIT_FOREVER),
        _flag("auto_extend", auto_extend),
        milliseconds("max_hold", max_hold, 0),
        _flag("fair", fair),
        _flag("shared", shared),
        max_holders or DEFAULT,
        DEFAULT,
        DEFAULT,
        DEFAULT,
        DEFAULT,
    )
    chosen.release_in_background = _flag("release_in_background", release_in_background) == 1
    return chosen


def add_job(
    to: Options,
    at: datetime | float | None,
    per: Time | None,
    overlap: str | None,
    unknown: str | None,
) -> Options:
    if at is None and per is None:
        raise TypeError("run_once needs `at`, the scheduled time, or `per`, the job's period")
    _expect("at", at, "a datetime or seconds since 1970", datetime, int, float, type(None))
    if isinstance(at, datetime) and at.utcoffset() is None:
        raise InvalidArgumentError("at needs a time zone, because those of the hosts may differ")
    to.once_at_ms = milliseconds("at", at.timestamp() if isinstance(at, datetime) else at)
    to.once_per_ms = milliseconds("per", per)
    to.overlap = _choice("overlap", overlap, OVERLAP)
    to.unknown = _choice("unknown", unknown, UNKNOWN)
    return to
