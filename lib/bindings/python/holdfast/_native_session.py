"""A session with real servers: a client of the C interface."""
from __future__ import annotations

import ctypes
import weakref
from collections.abc import Callable
from ctypes import c_char_p, c_uint64, c_void_p
from functools import partial

from . import _greenlets
from ._arguments import encode
from ._blocking_calls import DrivingCall
from ._claim import report_loss, report_loss_of_all
from ._errors import Error, NoQuorumError
from ._finalizers import free_client_when_dropped, free_queue_when_dropped, when_dropped
from ._loaded import running_loop
from ._loop_calls import LoopCall, LoopQueues
from ._native import (
    TOKEN_SIZE,
    Options,
    blocking_library,
    check,
    library,
    take_error,
    take_text,
    to_arrays,
)
from ._passwords import PasswordFunction, Passwords
from ._reader import Reader
from ._session import (
    AsyncCall,
    BlockingCall,
    Call,
    Listener,
    RelayedCall,
    Session,
    tags,
)

Labeler = Callable[[str], "str | None"]

#: The sessions that the exit of the process must end.
all_sessions: weakref.WeakSet[NativeSession] = weakref.WeakSet()


class NativeSession(Session):
    def __init__(
        self,
        *,
        config: bytes | None,
        path: bytes | None,
        password: PasswordFunction | None,
        listener: Listener | None,
        metric_label: Labeler | None,
    ) -> None:
        super().__init__()
        self._lib = library()
        self._metric_label = metric_label
        self._has_listener = bool(listener)
        self._queue = c_void_p()
        self._client = c_void_p()
        self._open(config, path, asks_password=bool(password))
        if listener:
            self._lib.holdfast_listen(self._client, self._queue)

        self._passwords = Passwords(self._client, password) if password else None
        on_failure = partial(report_loss_of_all, weakref.ref(self))
        self._reader = Reader(self._queue, report_loss, on_failure, listener, self._passwords)
        self._idle_calls: list[DrivingCall] = []
        self._loop_queues = LoopQueues()
        when_dropped(self, self._idle_calls.clear)
        when_dropped(self, self._loop_queues.stop_soon)
        all_sessions.add(self)

    def _open(self, config: bytes | None, path: bytes | None, asks_password: bool) -> None:
        check(self._lib.holdfast_queue_new(self._queue))
        free_queue_when_dropped(self._queue)
        lib = blocking_library()
        check(lib.holdfast_open_with(config, path, self._queue, asks_password, self._client))
        self._finalizer = free_client_when_dropped(self._client, self._queue)

    # With a listener, all calls are relayed. Their results then share a queue with the listener's
    # events, so these have arrived, in order, when a call returns.

    def blocking_call(self) -> BlockingCall:
        if self._has_listener or _greenlets.share_this_thread():
            return self.relayed_call()
        try:
            call = self._idle_calls.pop()
        except IndexError:
            return self._new_blocking_call()
        call.tag = next(tags)
        return call

    def _new_blocking_call(self) -> BlockingCall:
        self._reader.ensure_started()
        try:
            return DrivingCall(self._client, self._idle_calls)
        except Error:  # The client is closed, or belongs to the parent process.
            return self.relayed_call()

    def async_call(self) -> AsyncCall:
        self._reader.ensure_started()
        # No loop runs if the garbage collector ends the block of an abandoned task.
        loop = running_loop()
        if self._has_listener or self.closed or loop is None:
            return self.relayed_call()
        try:
            return LoopCall(self._loop_queues.get(self._client, loop))
        except Error:  # No descriptor is left, or the client belongs to the parent process.
            return self.relayed_call()

    def relayed_call(self) -> RelayedCall:
        self._reader.ensure_started()
        return self._reader.new_call()

    def should_retry(self, error: Error) -> bool:
        if self._passwords is None or self.closed or not isinstance(error, NoQuorumError):
            return False
        return self._passwords.are_catching_up(self.client_created_at)

    def deliver_events(self) -> None:
        self._reader.deliver_events()

    def start_acquire(
        self, call: Call, names: list[bytes], options: Options, token: bytes | None, lock: c_uint64
    ) -> None:
        count = len(names)
        texts, lengths = to_arrays(names)
        label = _label_of(names, self._metric_label) if self._metric_label else None
        refusal = self._lib.holdfast_start_acquire_with(
            self._client, texts, lengths, count, token, label, options, call.queue, call.tag, lock
        )
        if refusal:
            call.finish(take_error(refusal))

    def confirm(self, lock: c_uint64) -> bool:
        # The loss goes to the reader, because the caller's event loop may be blocked or closed.
        return self._lib.holdfast_confirm(self._client, lock, self._queue) == 1

    def cancel(self, lock: c_uint64) -> None:
        self._lib.holdfast_cancel(self._client, lock)

    def abandon(self, lock: c_uint64) -> None:
        self._lib.holdfast_report_forgotten(self._client, lock)

    def start_extend(self, call: Call, lock: c_uint64, ttl_ms: int) -> None:
        refusal = self._lib.holdfast_start_extend(self._client, lock, ttl_ms, call.queue, call.tag)
        if refusal:
            call.finish(take_error(refusal))

    def start_release(self, call: Call, lock: c_uint64, outcome: bytes) -> None:
        refusal = self._lib.holdfast_start_release(
            self._client, lock, outcome, call.queue, call.tag
        )
        if refusal:
            call.finish(take_error(refusal))

    def start_finish(self, call: Call, lock: c_uint64, outcome: bytes) -> None:
        refusal = self._lib.holdfast_start_finish(self._client, lock, outcome, call.queue, call.tag)
        if refusal:
            call.finish(take_error(refusal))

    def detach(self, lock: c_uint64) -> str:
        token = ctypes.create_string_buffer(TOKEN_SIZE)
        check(self._lib.holdfast_detach(self._client, lock, token))
        return token.value.decode()

    def start_inspect(self, call: Call, name: bytes) -> None:
        refusal = self._lib.holdfast_start_inspect(
            self._client, name, len(name), call.queue, call.tag
        )
        if refusal:
            call.finish(take_error(refusal))

    def start_break(self, call: Call, name: bytes) -> None:
        refusal = self._lib.holdfast_start_break(
            self._client, name, len(name), call.queue, call.tag
        )
        if refusal:
            call.finish(take_error(refusal))

    def valid_ms(self, lock: c_uint64) -> int:
        return self._lib.holdfast_valid_ms(self._client, lock)

    def fence(self, lock: c_uint64) -> int:
        return self._lib.holdfast_fence(self._client, lock, None, 0)

    def slot(self, lock: c_uint64) -> int:
        return self._lib.holdfast_slot(self._client, lock)

    def recovery(self, lock: c_uint64) -> int:
        return self._lib.holdfast_recovery(self._client, lock)

    def metrics(self, labels: bytes) -> str:
        text = c_char_p()
        check(self._lib.holdfast_metrics(self._client, labels, text))
        return take_text(text)

    def disconnect(self) -> None:
        blocking_library().holdfast_close(self._client)
        self._idle_calls.clear()
        self._loop_queues.stop_soon()

    # The exit of the process uses the next three methods. The functions that they return are plain
    # calls into C, which still work after Python has cleared its modules.

    def never_free(self) -> None:
        """Keeps the native client and its locks, even if this object becomes garbage."""
        self._finalizer.detach()

    def deferred_finish(self, lock: c_uint64, outcome: bytes) -> Callable[[], object]:
        return partial(blocking_library().holdfast_finish, self._client, lock, outcome)

    def deferred_disconnect(self) -> Callable[[], object]:
        return partial(blocking_library().holdfast_close, self._client)


def _label_of(names: list[bytes], metric_label: Labeler) -> bytes:
    """Returns a lock's label in the metrics. A failure of the user's function fails no call."""
    try:
        return encode("label", metric_label(min(names).decode()) or "")
    except Exception:
        return b"other"
