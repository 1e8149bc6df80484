"""Converts arguments for the C interface, which has the defaults and the bounds."""
from __future__ import annotations

import copy
import ctypes
import json
import math
import os
from collections.abc import Mapping, Sequence
from datetime import datetime, timedelta
from functools import lru_cache
from typing import Union

from ._errors import InvalidArgumentError
from ._native import DEFAULT, OVERLAP, UNKNOWN, WAIT_FOREVER, WAIT_OF_ATOMIZE, Options

Time = Union[float, timedelta]
Names = Union[str, Sequence[str]]

_LARGEST_MS = (
    2**42
)  # The C interface still converts this time, and refuses it by the option's name.
_NO_HOLD_LIMIT = 0
_MOST_PERMITS = 1000
_MOST_RECOVERIES = 10


def _check_type(option: str, value: object, expected: str, *types: type) -> None:
    is_unwanted_bool = isinstance(value, bool) and bool not in types  # A bool is also an int.
    if is_unwanted_bool or not isinstance(value, types):
        raise TypeError(f"{option} must be {expected}, not {type(value).__name__}")


def encode(option: str, value: str) -> bytes:
    """Returns a string for C, where a null character would end it."""
    encoded = encode_with_nulls(option, value)
    if "\0" in value:
        raise InvalidArgumentError(f"{option} must not contain a null character")
    return encoded


def encode_with_nulls(option: str, value: str) -> bytes:
    """Returns a string for a C function that also gets its length."""
    if not isinstance(value, str):
        raise TypeError(f"{option} must be a str, not {type(value).__name__}")
    return value.encode("utf-8", "surrogateescape")  # Python treats file names and sys.argv alike.


def encode_names(names: Names) -> dict[str, bytes]:
    """Maps one name, or each of a list, to its bytes."""
    if isinstance(names, str):
        return {names: names.encode("utf-8", "surrogateescape")}
    if isinstance(names, bytes) or not isinstance(names, Sequence):
        raise TypeError(f"name must be a str or a list of str, not {type(names).__name__}")
    return {name: encode_with_nulls("name", name) for name in names}


def encode_configuration(config: Mapping[str, object] | str) -> bytes:
    expected = "a URL, a dict, or YAML or JSON (a path goes in file=)"
    _check_type("config", config, expected, Mapping, str)
    if not isinstance(config, str):
        config = json.dumps(dict(config), ensure_ascii=False, default=_to_json_string)
    return encode("config", config)


def _to_json_string(value: object) -> str:
    """Converts a value of the configuration that JSON has no type for."""
    if isinstance(value, os.PathLike):
        return os.fsdecode(value)
    if isinstance(value, timedelta):
        return f"{milliseconds('a time in config', value)}ms"
    message = f"config cannot contain a {type(value).__name__}"
    if callable(value):
        message += ": use Client(config, password=function), or passwordFile"
    raise TypeError(message)


def milliseconds(
    option: str, value: Time | None, *, if_infinite: int = _LARGEST_MS, if_none: int = DEFAULT
) -> int:
    """Converts seconds or a timedelta. Errors name the option."""
    if value is None:
        return if_none
    _check_type(option, value, "a number of seconds or a timedelta", int, float, timedelta)
    seconds = value.total_seconds() if isinstance(value, timedelta) else value
    if not seconds >= 0:  # This also refuses NaN.
        raise InvalidArgumentError(f"{option} must be 0 or more seconds, not {seconds}")
    if seconds == math.inf:
        return if_infinite
    if seconds == 0:
        return 0
    rounded = round(min(seconds * 1000, _LARGEST_MS))
    return max(rounded, 1)  # A short time must not become 0, which has a meaning of its own.


def _flag(option: str, value: bool | None) -> int:
    if value is None:
        return DEFAULT
    _check_type(option, value, "True or False", bool)
    return int(value)


def _choice(option: str, value: str | None, choices: dict[str, int]) -> int:
    if value is None:
        return DEFAULT
    if value not in list(choices):
        raise InvalidArgumentError(f"{option} must be one of {list(choices)}, not {value!r}")
    return choices[value]


def _count(option: str, value: int | None, least: int, most: int) -> int:
    if value is None:
        return DEFAULT
    _check_type(option, value, "an int", int)
    if not least <= value <= most:
        raise InvalidArgumentError(f"{option} must be {least} to {most:,}, not {value}")
    return value


def _new_options(
    ttl: Time | None = None,
    wait: Time | None = None,
    max_hold: Time | None = None,
    auto_extend: bool | None = None,
    fair: bool | None = None,
    shared: bool | None = None,
    max_holders: int | None = None,
    release_in_background: bool = False,
    keep_for: Time | None = None,
    owner: str | None = None,
    detach_on_failure: bool | None = None,
) -> Options:
    options = Options(
        size=ctypes.sizeof(Options),
        ttl_ms=milliseconds("ttl", ttl),
        wait_ms=milliseconds("wait", wait, if_infinite=WAIT_FOREVER),
        auto_extend=_flag("auto_extend", auto_extend),
        max_hold_ms=milliseconds("max_hold", max_hold, if_infinite=_NO_HOLD_LIMIT),
        fair=_flag("fair", fair),
        shared=_flag("shared", shared),
        max_holders=_count("max_holders", max_holders, 1, _MOST_PERMITS),
        once_at_ms=DEFAULT,
        once_per_ms=DEFAULT,
        overlap=DEFAULT,
        unknown=DEFAULT,
        needs_confirmation=1,
        keep_for_ms=milliseconds("keep_for", keep_for),
        owner=None if owner is None else encode("owner", owner),
        detach_on_failure=_flag("detach_on_failure", detach_on_failure),
        recoveries=DEFAULT,
    )
    options.release_in_background = _flag("release_in_background", release_in_background) == 1
    return options


# Most programs pass the same few options again and again, and converting them takes microseconds.
_cached_options = lru_cache(maxsize=256, typed=True)(_new_options)


def lock_options(
    ttl: Time | None = None,
    wait: Time | None = None,
    max_hold: Time | None = None,
    auto_extend: bool | None = None,
    fair: bool | None = None,
    shared: bool | None = None,
    max_holders: int | None = None,
    release_in_background: bool = False,
    keep_for: Time | None = None,
    owner: str | None = None,
    detach_on_failure: bool | None = None,
) -> Options:
    """Returns the options of a lock. Other locks may share the result, so do not change it."""
    given = (
        ttl,
        wait,
        max_hold,
        auto_extend,
        fair,
        shared,
        max_holders,
        release_in_background,
        keep_for,
        owner,
        detach_on_failure,
    )
    try:
        return _cached_options(*given)
    except TypeError:
        pass  # If the cache cannot hash a value, its error does not name the option.
    return _new_options(*given)


def with_wait_of_atomize(options: Options) -> Options:
    """Returns a copy that leaves the wait to the session, which knows the configuration."""
    changed = copy.copy(options)
    changed.wait_ms = WAIT_OF_ATOMIZE
    return changed


def job_options(
    *,
    at: datetime | float | None,
    per: Time | None,
    overlap: str | None,
    unknown: str | None,
    ttl: Time | None,
    wait: Time | None,
    max_hold: Time | None,
    owner: str | None,
    recoveries: int | None,
) -> Options:
    if at is None and per is None:
        raise TypeError("run_once needs `at`, the scheduled time, or `per`, the job's period")
    options = _new_options(ttl=ttl, wait=wait, max_hold=max_hold, owner=owner)
    options.once_per_ms = milliseconds("per", per)
    if at is not None:
        seconds = _timestamp(at)
        options.once_at_ms = milliseconds("at", seconds)
        has_period = options.once_per_ms > 0
        if not has_period and seconds % 1 > 0:
            raise InvalidArgumentError(
                "at must be a whole second. The current time differs between replicas, so each "
                "of them would run the job: pass the scheduled time, or add per=60"
            )
    options.overlap = _choice("overlap", overlap, OVERLAP)
    options.unknown = _choice("unknown", unknown, UNKNOWN)
    options.recoveries = _count("recoveries", recoveries, 0, _MOST_RECOVERIES)
    return options


def _timestamp(at: datetime | float) -> float:
    """Returns a job's scheduled time in seconds since 1970."""
    _check_type("at", at, "a datetime or seconds since 1970", datetime, int, float)
    if not isinstance(at, datetime):
        return at
    if at.utcoffset() is None:
        raise InvalidArgumentError("at needs a time zone, because those of the hosts may differ")
    return at.timestamp()
