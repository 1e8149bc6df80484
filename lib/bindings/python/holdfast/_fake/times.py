"""Reads numbers and times as the native library does."""
from __future__ import annotations

import math
import re

from .terms import DAY_MS

_UNIT_MS = {"ms": 1, "s": 1000, "m": 60_000, "h": 3_600_000, "d": DAY_MS, "w": 7 * DAY_MS}
_DURATION_PART = r"([0-9]+)(ms|[smhdw])"


def parse_number(value: object) -> float | None:
    """A number may also be given as a text."""
    text = str(value).strip()
    return float(text) if re.fullmatch(r"-?[0-9]+(\.[0-9]*)?(e[-+]?[0-9]+)?", text) else None


def parse_time_ms(value: object) -> float | None:
    """Returns None unless `value` is zero or has a unit."""
    if parse_number(value) == 0:
        return 0
    if not isinstance(value, str) or not re.fullmatch(f"({_DURATION_PART})+", value):
        return None
    parts = re.findall(_DURATION_PART, value)
    return sum(float(number) * _UNIT_MS[unit] for number, unit in parts)


def is_forever(value: object) -> bool:
    return value in ("forever", ".inf", "Infinity", math.inf)
