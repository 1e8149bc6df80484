"""Applies the defaults and limits of the native library to the calls of fake clients."""
from __future__ import annotations

import math
import re
import time
from typing import NamedTuple

from .._errors import InvalidArgumentError
from .._native import DEFAULT, OVERLAP, WAIT_FOREVER, WAIT_OF_ATOMIZE, Options
from .jobs import Run

DAY_MS = 86_400_000
SHORTEST_TTL_MS = 10
_DEFAULT_TTL_MS = 10_000
_HOLD_IF_FORGOTTEN_MS = 3_600_000
_DEFAULT_JOB_WAIT_MS = 10_000
_DEFAULT_ATOMIZE_WAIT_MS = 5000
_SHORTEST_PERIOD_MS = 2000
_SHORTEST_WINDOW_FOR_RECOVERY_MS = 100
_MOST_NAMES = 256
_LONGEST_KEEP_MS = 30 * DAY_MS
_LONGEST_OWNER_BYTES = 256
_DEFAULT_OWNER = "fake"
_LONGEST_NAME_BYTES = 1024
_RELEASE_TOKEN = re.compile(rb"[0-9a-f]{32}(-(\d{1,3}|1000))?")


class Settings(NamedTuple):
    """What a fake client takes from a configuration: `maxTtl`, `minTtl`, and the section `lock`."""

    max_ttl_ms: float
    min_ttl_ms: float = 0
    ttl_ms: float | None = None
    wait_ms: float | None = None
    max_hold_ms: float | None = None


class Terms(NamedTuple):
    """What a call asks for."""

    names: frozenset[str]
    ttl_ms: float
    wait_ms: float = 0
    max_hold_ms: float | None = None  #: None if the lock is not extended automatically.
    hold_if_forgotten_ms: float = math.inf  #: It replaces `max_hold_ms` for a forgotten lock.
    is_shared: bool = False
    permits: int = 0  #: The number of permits of a semaphore.
    run: Run | None = None
    keep_for_ms: float = 0
    owner: str = _DEFAULT_OWNER
    detaches_on_failure: bool = False

    @property
    def is_exclusive(self) -> bool:
        return not self.is_shared and not self.permits


def to_terms(names: list[bytes], options: Options, settings: Settings) -> Terms:
    """Raises InvalidArgumentError for a call that a real client would refuse."""
    ttl_ms = _ttl_ms(options, settings)
    max_hold_ms = _max_hold_ms(options, settings, ttl_ms)
    if max_hold_ms is not None:
        ttl_ms = max(ttl_ms, min(settings.min_ttl_ms, max_hold_ms))
    terms = Terms(
        names=_decode_names(names),
        ttl_ms=ttl_ms,
        wait_ms=_wait_ms(options, settings),
        max_hold_ms=max_hold_ms,
        hold_if_forgotten_ms=_hold_if_forgotten_ms(options, settings, max_hold_ms, ttl_ms),
        is_shared=options.shared == 1,
        permits=0 if options.max_holders == DEFAULT else options.max_holders,
        run=_scheduled_run(options) if options.is_job else None,
        keep_for_ms=_keep_for_ms(options),
        owner=_decode_owner(options.owner) if options.owner else _DEFAULT_OWNER,
        detaches_on_failure=options.detaches_on_failure,
    )
    if terms.permits and terms.is_shared:
        raise InvalidArgumentError("shared and max_holders cannot be used together")
    if terms.permits and len(terms.names) > 1:
        raise InvalidArgumentError("max_holders cannot be used with more than one lock name")
    if terms.run and len(terms.names) > 1:
        raise InvalidArgumentError("a job has one name, and its lock, too")
    if terms.keep_for_ms and not terms.is_exclusive:
        raise InvalidArgumentError("keep_for is for exclusive locks, not for readers or permits")
    return terms


def decode_name(name: bytes) -> str:
    if not name:
        raise InvalidArgumentError("the lock's name is empty")
    if len(name) > _LONGEST_NAME_BYTES:
        raise InvalidArgumentError(
            f"the lock's name has {len(name)} bytes; at most {_LONGEST_NAME_BYTES} are allowed"
        )
    return name.decode("utf-8", "surrogateescape")


def decode_release_token(token: bytes) -> str:
    if not _RELEASE_TOKEN.fullmatch(token):
        raise InvalidArgumentError("the release token is malformed: pass the result of detach()")
    return token.decode()


def check_ttl(ttl_ms: float, settings: Settings) -> None:
    advice = ""
    if ttl_ms > settings.max_ttl_ms:
        advice = (
            ": set a shorter ttl; for a lock that outlives its process, add keep_for; "
            "else set a larger maxTtl"
        )
    check_range("ttl", ttl_ms, SHORTEST_TTL_MS, settings.max_ttl_ms, advice)


def check_range(what: str, ms: float, least_ms: float, most_ms: float, advice: str = "") -> None:
    if not least_ms <= ms <= most_ms:
        raise InvalidArgumentError(
            f"{what} of {ms:.0f} ms is not between {least_ms:.0f} ms and {most_ms:.0f} ms{advice}"
        )


def _decode_names(names: list[bytes]) -> frozenset[str]:
    if not 1 <= len(names) <= _MOST_NAMES:
        raise InvalidArgumentError(f"{len(names)} names for one lock; give 1 to {_MOST_NAMES}")
    return frozenset(map(decode_name, names))


def _decode_owner(owner: bytes) -> str:
    if len(owner) > _LONGEST_OWNER_BYTES:
        raise InvalidArgumentError(
            f"owner of {len(owner)} bytes; at most {_LONGEST_OWNER_BYTES} are allowed"
        )
    if re.search(rb"[\x00-\x1f\x7f]", owner):
        raise InvalidArgumentError("owner has a control character")
    return owner.decode(errors="backslashreplace")


def _keep_for_ms(options: Options) -> float:
    if not options.is_kept:
        return 0
    check_range("keep_for", options.keep_for_ms, SHORTEST_TTL_MS, _LONGEST_KEEP_MS)
    return float(options.keep_for_ms)


def default_ttl_ms(settings: Settings, max_hold_ms: float = math.inf) -> float:
    """Returns the TTL of a call that sets none."""
    if settings.ttl_ms is not None:
        return settings.ttl_ms
    longest_hold_ms = min(max_hold_ms, settings.max_hold_ms or math.inf)
    return min(_DEFAULT_TTL_MS, settings.max_ttl_ms, max(longest_hold_ms, SHORTEST_TTL_MS))


def _ttl_ms(options: Options, settings: Settings) -> float:
    ttl_ms: float = options.ttl_ms
    if ttl_ms == DEFAULT:
        max_hold_ms = options.max_hold_ms if options.max_hold_ms > 0 else math.inf
        ttl_ms = default_ttl_ms(settings, max_hold_ms)
    check_ttl(ttl_ms, settings)
    return ttl_ms


def _wait_ms(options: Options, settings: Settings) -> float:
    if options.wait_ms not in (DEFAULT, WAIT_OF_ATOMIZE):
        check_range("wait", options.wait_ms, 0, WAIT_FOREVER)
        return float(options.wait_ms)
    if options.is_job:
        return _DEFAULT_JOB_WAIT_MS
    if settings.wait_ms is not None:
        return min(settings.wait_ms, WAIT_FOREVER)
    return _DEFAULT_ATOMIZE_WAIT_MS if options.wait_ms == WAIT_OF_ATOMIZE else 0


def _max_hold_ms(options: Options, settings: Settings, ttl_ms: float) -> float | None:
    if options.auto_extend == 0:
        if options.max_hold_ms > 0:
            raise InvalidArgumentError("max_hold limits automatic extension, which is turned off")
        return None
    if options.max_hold_ms == DEFAULT:
        return max(settings.max_hold_ms or math.inf, ttl_ms)
    if options.max_hold_ms == 0:
        return math.inf
    check_range("max_hold", options.max_hold_ms, ttl_ms, WAIT_FOREVER)
    return float(options.max_hold_ms)


def _hold_if_forgotten_ms(
    options: Options, settings: Settings, max_hold_ms: float | None, ttl_ms: float
) -> float:
    if max_hold_ms is None:
        return math.inf
    is_chosen = options.max_hold_ms != DEFAULT or settings.max_hold_ms
    return max_hold_ms if is_chosen else max(_HOLD_IF_FORGOTTEN_MS, ttl_ms)


def _scheduled_run(options: Options) -> Run:
    now_ms = time.time() * 1000
    has_time = options.once_at_ms != DEFAULT
    at_ms = options.once_at_ms if has_time else now_ms
    period_ms = 0 if options.once_per_ms == DEFAULT else options.once_per_ms
    if at_ms < now_ms - 31 * DAY_MS:
        raise InvalidArgumentError("the job's time is more than 31 days ago: check its unit")
    if not has_time and period_ms < _SHORTEST_PERIOD_MS:
        raise InvalidArgumentError("the job's period must be at least 2 s: check its unit")
    check_range("the job's period", period_ms, 0, 2 * 366 * DAY_MS)
    run = Run(
        at_ms=at_ms,
        window_ms=max(period_ms // 2, 1),
        skips_overlap=options.skips_overlap,
        allows_overlap=options.overlap == OVERLAP["allow"],
        waits_for_servers=options.wait_ms != DEFAULT or not options.skips_overlap,
        recoveries=options.recoveries if options.is_recoverable else 0,
    )
    if run.recoveries:
        _check_recoverable(run)
    return run


def _check_recoverable(run: Run) -> None:
    if run.allows_overlap:
        raise InvalidArgumentError(
            "`recoveries` cannot be used if runs may overlap: set `overlap` to skip or queue"
        )
    if run.at_ms % 1000 and run.window_ms < _SHORTEST_WINDOW_FOR_RECOVERY_MS:
        raise InvalidArgumentError("with `recoveries`, the scheduled time must be a whole second")
