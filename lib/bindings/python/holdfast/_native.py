"""The declarations of holdfast/c.h."""
from __future__ import annotations

import ctypes
import os
import sys
from ctypes import c_char_p, c_int, c_int64, c_size_t, c_uint64, c_void_p
from functools import cache
from typing import Any

from ._errors import BY_CODE, Error, OtherError

DEFAULT, WAIT_FOREVER, TOKEN_SIZE = -1, 31_536_000_000, 64
OVERLAP = {"skip": 0, "queue": 1, "allow": 2}
UNKNOWN = {"skip": 0, "run": 1}
DONE, LOST, NOTICE, PASSWORD, LOCK_ACQUIRED, LOCK_RELEASED, LOCK_LOST = range(1, 8)
LOCK_EVENTS = {LOCK_ACQUIRED: "acquired", LOCK_RELEASED: "released", LOCK_LOST: "lost"}


class Options(ctypes.Structure):
    _fields_ = [
        (name, c_int64)
        for name in (
            "size",
            "ttl_ms",
            "wait_ms",
            "auto_extend",
            "max_hold_ms",
            "fair",
            "shared",
            "max_holders",
            "once_at_ms",
            "once_per_ms",
            "overlap",
            "unknown",
        )
    ]
    release_in_background = False  # Only for this package.


class Event(ctypes.Structure):
    _fields_ = [("type", c_int), ("tag", c_uint64), ("error", c_void_p)]


_P, _U64 = c_void_p, c_uint64
_SIGNATURES: dict[str, list[Any]] = {  # The result, then the arguments.
    "error_code": [c_int, _P],
    "error_message": [c_char_p, _P],
    "detach": [_P, _P, _U64, _P],
    "error_holder": [c_char_p, _P],
    "error_remaining_ms": [c_int64, _P],
    "error_free": [None, _P],
    "open_with": [_P, c_char_p, c_char_p, _P, c_int, _P],
    "close": [None, _P],
    "free": [None, _P],
    "release": [_P, _P, _U64, c_char_p],
    "cancel": [None, _P, _U64],
    "valid_ms": [c_int64, _P, _U64],
    "fence": [_U64, _P, _U64, c_char_p, c_size_t],
    "slot": [c_int, _P, _U64],
    "queue_new": [_P, _P],
    "queue_fd": [c_int, _P],
    "queue_next": [_P, _P, c_int, _P],
    "queue_free": [None, _P],
    "give_password": [None, _P, _U64, c_char_p, c_int],
    "start_inspect": [_P, _P, c_char_p, c_size_t, _P, _U64],
    "metrics": [_P, _P, c_char_p, _P],
    "listen": [None, _P, _P],
    "start_acquire_with": [_P, _P, _P, _P, c_size_t, c_char_p, c_char_p, _P, _P, _U64, _P],
    "start_extend": [_P, _P, _U64, c_int64, _P, _U64],
    "start_release": [_P, _P, _U64, c_char_p, _P, _U64],
}


@cache
def library(blocking: bool = False) -> ctypes.CDLL:
    """Calls that do not block keep the GIL: beside busy threads, getting it back takes 5 ms."""
    path = os.path.join(os.path.dirname(__file__), "native", "libholdfast_c.so.1")
    try:
        if sys.platform != "linux":
            raise OSError(f"this system is {sys.platform}")
        # This finds a loaded library even if a deploy has since deleted its file.
        loaded = ctypes.CDLL(path) if blocking else ctypes.PyDLL(path)
    except OSError as error:
        cause = (
            error
            if sys.platform != "linux" or os.path.exists(path)
            else (
                "this installation has only the fake servers (pip replaces it only with "
                "--force-reinstall)"
            )
        )
        raise OtherError(
            f"{cause}. A real client needs Linux with glibc 2.34+ (not Alpine), and "
            "the manylinux wheel. Unit tests can use holdfast.testing"
        ) from None
    for name, (result, *arguments) in _SIGNATURES.items():
        function = getattr(loaded, "holdfast_" + name)
        function.restype, function.argtypes = result, arguments
    return loaded


def take_error(pointer: int) -> Error:
    """Converts a holdfast_error, and frees it."""
    lib = library()
    kind = BY_CODE.get(lib.holdfast_error_code(pointer), OtherError)
    error = kind(lib.holdfast_error_message(pointer).decode(errors="backslashreplace"))
    error.holder = lib.holdfast_error_holder(pointer).decode(errors="backslashreplace") or None
    remaining = lib.holdfast_error_remaining_ms(pointer)
    error.remaining = remaining / 1000 if remaining >= 0 else None
    lib.holdfast_error_free(pointer)
    return error


def check(pointer: int | None) -> None:
    if pointer:
        raise take_error(pointer)
