"""The declarations of holdfast/c.h, which describes each function."""
# Annotations must stay objects here, because they also give ctypes its signatures.
import ctypes
import inspect
import os
import sys
from ctypes import POINTER, c_char, c_char_p, c_int, c_int64, c_size_t, c_uint64, c_void_p
from functools import cache, partial
from typing import Annotated, Any, Optional, Protocol, cast, get_args

from ._errors import (
    BY_CODE,
    AlreadyRunError,
    Error,
    HeldError,
    NoQuorumError,
    OtherError,
    RunRefusedError,
)

DEFAULT = -1
WAIT_FOREVER = 31_536_000_000
#: The configured wait, or else 5 s. It is kWaitOfAtomize in lib/bindings/c/options.h.
WAIT_OF_ATOMIZE = -(2**62)
TOKEN_SIZE = 64
OVERLAP = {"skip": 0, "queue": 1, "allow": 2}
UNKNOWN = {"skip": 0, "run": 1}
#: The outcome that lets another caller finish the run of a job with `recoveries`.
STOPPED = "stopped"
#: The outcome of a HeldError for a job with `recoveries`, whose own run has no result yet.
UNFINISHED = "unfinished"

EVENT_NONE = 0
EVENT_DONE = 1
EVENT_LOST = 2
EVENT_NOTICE = 3
EVENT_PASSWORD = 4
LISTENER_EVENTS = {5: "acquired", 6: "released", 7: "lost"}


class Options(ctypes.Structure):
    """holdfast_options. DEFAULT marks a field that is not set."""

    _fields_ = [
        ("size", c_int64),
        ("ttl_ms", c_int64),
        ("wait_ms", c_int64),
        ("auto_extend", c_int64),
        ("max_hold_ms", c_int64),
        ("fair", c_int64),
        ("shared", c_int64),
        ("max_holders", c_int64),
        ("once_at_ms", c_int64),
        ("once_per_ms", c_int64),
        ("overlap", c_int64),
        ("unknown", c_int64),
        ("needs_confirmation", c_int64),
        ("keep_for_ms", c_int64),
        ("owner", c_char_p),
        ("detach_on_failure", c_int64),
        ("recoveries", c_int64),
    ]
    release_in_background = False  # Only this package has that option.

    def __reduce__(self) -> tuple[Any, ...]:
        """ctypes does not pickle a structure that has a pointer."""
        fields = {field[0]: getattr(self, field[0]) for field in self._fields_}
        return partial(Options, **fields, **vars(self)), ()

    @property
    def is_kept(self) -> bool:
        return bool(self.keep_for_ms > 0)

    @property
    def detaches_on_failure(self) -> bool:
        return bool(self.detach_on_failure == 1)

    @property
    def is_job(self) -> bool:
        return bool(self.once_at_ms != DEFAULT or self.once_per_ms != DEFAULT)

    @property
    def is_recoverable(self) -> bool:
        return bool(self.recoveries > 0)

    @property
    def skips_overlap(self) -> bool:
        """Whether this is a job that does not wait for its previous run."""
        return self.is_job and self.overlap in (DEFAULT, OVERLAP["skip"])


class Event(ctypes.Structure):
    """holdfast_event."""

    _fields_ = [("type", c_int), ("tag", c_uint64), ("error", c_void_p)]


# Each alias has the type that Python code uses, and then the type in C.
Int = Annotated[int, c_int]
Int64 = Annotated[int, c_int64]
Uint64 = Annotated[int, c_uint64]
Size = Annotated[int, c_size_t]
Text = Annotated[bytes, c_char_p]
OptionalText = Annotated[Optional[bytes], c_char_p]
# A single object stands for an array of one, and is cheaper to make.
Texts = Annotated["ctypes.Array[c_char_p] | c_char_p", POINTER(c_char_p)]
Sizes = Annotated["ctypes.Array[c_size_t] | c_size_t", POINTER(c_size_t)]
ErrorPointer = Annotated[int, c_void_p]
ErrorOrNull = Annotated[Optional[int], c_void_p]
Handle = Annotated[c_void_p, c_void_p]
LockNumber = Annotated[c_uint64, c_uint64]
OptionsIn = Annotated[Options, POINTER(Options)]
# The library writes to these arguments.
HandleOut = Annotated[c_void_p, POINTER(c_void_p)]
LockNumberOut = Annotated[c_uint64, POINTER(c_uint64)]
EventOut = Annotated[Event, POINTER(Event)]
TextOut = Annotated[c_char_p, POINTER(c_char_p)]
BufferOut = Annotated["ctypes.Array[c_char]", POINTER(c_char)]


class Library(Protocol):
    """The functions of libholdfast_c that this package calls."""

    def holdfast_error_code(self, error: ErrorPointer, /) -> Int:
        ...

    def holdfast_error_message(self, error: ErrorPointer, /) -> Text:
        ...

    def holdfast_error_holder(self, error: ErrorPointer, /) -> Text:
        ...

    def holdfast_error_remaining_ms(self, error: ErrorPointer, /) -> Int64:
        ...

    def holdfast_error_outcome(self, error: ErrorPointer, /) -> Text:
        ...

    def holdfast_error_free(self, error: ErrorOrNull, /) -> None:
        ...

    def holdfast_open_with(
        self,
        config: OptionalText,
        path: OptionalText,
        queue: Handle,
        asks_password: Int,
        client: HandleOut,
        /,
    ) -> ErrorOrNull:
        ...

    def holdfast_give_password(
        self, client: Handle, tag: Uint64, text: Text, failed: Int, /
    ) -> None:
        ...

    def holdfast_listen(self, client: Handle, queue: Handle, /) -> None:
        ...

    def holdfast_close(self, client: Handle, /) -> None:
        ...

    def holdfast_free(self, client: Handle, /) -> None:
        ...

    def holdfast_start_acquire_with(
        self,
        client: Handle,
        names: Texts,
        lengths: Sizes,
        count: Size,
        token: OptionalText,
        label: OptionalText,
        options: OptionsIn,
        queue: Handle,
        tag: Uint64,
        lock: LockNumberOut,
        /,
    ) -> ErrorOrNull:
        ...

    def holdfast_confirm(self, client: Handle, lock: LockNumber, queue: Handle, /) -> Int:
        ...

    def holdfast_cancel(self, client: Handle, lock: LockNumber, /) -> None:
        ...

    def holdfast_report_forgotten(self, client: Handle, lock: LockNumber, /) -> None:
        ...

    def holdfast_start_extend(
        self, client: Handle, lock: LockNumber, ttl_ms: Int64, queue: Handle, tag: Uint64, /
    ) -> ErrorOrNull:
        ...

    def holdfast_start_release(
        self, client: Handle, lock: LockNumber, outcome: Text, queue: Handle, tag: Uint64, /
    ) -> ErrorOrNull:
        ...

    def holdfast_start_finish(
        self, client: Handle, lock: LockNumber, outcome: Text, queue: Handle, tag: Uint64, /
    ) -> ErrorOrNull:
        ...

    def holdfast_finish(self, client: Handle, lock: LockNumber, outcome: Text, /) -> ErrorOrNull:
        ...

    def holdfast_start_break(
        self, client: Handle, name: Text, length: Size, queue: Handle, tag: Uint64, /
    ) -> ErrorOrNull:
        ...

    def holdfast_detach(self, client: Handle, lock: LockNumber, token: BufferOut, /) -> ErrorOrNull:
        ...

    def holdfast_start_inspect(
        self, client: Handle, name: Text, length: Size, queue: Handle, tag: Uint64, /
    ) -> ErrorOrNull:
        ...

    def holdfast_valid_ms(self, client: Handle, lock: LockNumber, /) -> Int64:
        ...

    def holdfast_fence(
        self, client: Handle, lock: LockNumber, name: OptionalText, length: Size, /
    ) -> Uint64:
        ...

    def holdfast_slot(self, client: Handle, lock: LockNumber, /) -> Int:
        ...

    def holdfast_recovery(self, client: Handle, lock: LockNumber, /) -> Int:
        ...

    def holdfast_metrics(self, client: Handle, labels: Text, text: TextOut, /) -> ErrorOrNull:
        ...

    def holdfast_join_metrics(self, texts: Texts, count: Size, joined: TextOut, /) -> ErrorOrNull:
        ...

    def holdfast_queue_new(self, queue: HandleOut, /) -> ErrorOrNull:
        ...

    def holdfast_queue_new_driving(self, client: Handle, queue: HandleOut, /) -> ErrorOrNull:
        ...

    def holdfast_queue_fd(self, queue: Handle, /) -> Int:
        ...

    def holdfast_queue_drive(self, queue: Handle, /) -> Size:
        ...

    def holdfast_queue_expects_reply(self, queue: Handle, /) -> Int:
        ...

    def holdfast_queue_next(
        self, queue: Handle, timeout_ms: Int, event: EventOut, /
    ) -> ErrorOrNull:
        ...

    def holdfast_queue_free(self, queue: Handle, /) -> None:
        ...


@cache
def library() -> Library:
    """For calls that never wait. They keep the GIL, since getting it back can take 5 ms."""
    return _load(ctypes.PyDLL)


@cache
def blocking_library() -> Library:
    """For calls that wait. They release the GIL."""
    return _load(ctypes.CDLL)


def _load(loader: type[ctypes.CDLL]) -> Library:
    if sys.platform != "linux":
        raise _unavailable(f"this system is {sys.platform}")
    path = os.path.join(os.path.dirname(__file__), "native", "libholdfast_c.so.1")
    try:
        loaded = loader(path)  # This finds a loaded library even if a deploy has deleted its file.
    except OSError as error:
        if os.path.exists(path):
            raise _unavailable(str(error)) from None
        raise _unavailable(
            "this installation has only the fake servers (pip replaces it only with "
            "--force-reinstall)"
        ) from None
    _declare_functions(loaded)
    return cast(Library, loaded)


def _unavailable(cause: str) -> OtherError:
    return OtherError(
        f"{cause}. A real client needs Linux with glibc 2.34+ and the manylinux wheel, or with "
        "musl 1.2+ and the musllinux wheel. For development, use the server fake://, whose locks "
        "hold only within one process. Unit tests can use holdfast.testing"
    )


def _declare_functions(loaded: ctypes.CDLL) -> None:
    """Gives each function of the library the C types from its annotations in `Library`."""
    for name, declaration in vars(Library).items():
        if not name.startswith("holdfast_"):
            continue
        signature = inspect.signature(declaration)
        _self, *parameters = signature.parameters.values()
        function = getattr(loaded, name)
        function.argtypes = [_c_type(parameter.annotation) for parameter in parameters]
        function.restype = _c_type(signature.return_annotation)


def _c_type(annotation: Any) -> Any:
    if annotation is None:
        return None
    _python_type, c_type = get_args(annotation)
    return c_type


def to_arrays(names: list[bytes]) -> tuple[Texts, Sizes]:
    """Returns the C arrays of the names and of their lengths."""
    if len(names) == 1:
        return c_char_p(names[0]), c_size_t(len(names[0]))
    texts = (c_char_p * len(names))(*names)
    lengths = (c_size_t * len(names))(*map(len, names))
    return texts, lengths


def read_error(pointer: int) -> Error:
    """Converts a holdfast_error to an exception."""
    lib = library()
    error_class = BY_CODE.get(lib.holdfast_error_code(pointer), OtherError)
    outcome = _decode(lib.holdfast_error_outcome(pointer))
    if error_class is NoQuorumError and outcome:
        error_class = RunRefusedError
    error = error_class(_decode(lib.holdfast_error_message(pointer)))
    error.holder = _decode(lib.holdfast_error_holder(pointer)) or None
    remaining_ms = lib.holdfast_error_remaining_ms(pointer)
    error.remaining = remaining_ms / 1000 if remaining_ms >= 0 else None
    if isinstance(error, (AlreadyRunError, HeldError)):
        error.outcome = outcome or None
    return error


def take_error(pointer: int) -> Error:
    """Converts a holdfast_error to an exception, and frees it."""
    error = read_error(pointer)
    library().holdfast_error_free(pointer)
    return error


def check(error: Optional[int]) -> None:
    """Raises the holdfast_error that a function has returned, unless it is NULL."""
    if error:
        raise take_error(error)


def take_text(pointer: c_char_p) -> str:
    """Converts a text that the library has allocated, and frees it."""
    text = pointer.value or b""
    ctypes.pythonapi.free(pointer)  # The process's own allocator may not be that of libc.
    return text.decode()


def _decode(text: bytes) -> str:
    return text.decode(errors="backslashreplace")
