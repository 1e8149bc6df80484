"""A session that keeps its locks in a FakeStore instead of on servers."""
from __future__ import annotations

from collections.abc import Callable
from ctypes import c_uint64, c_void_p
from functools import partial

from .._claim import CLIENT_CLOSED
from .._errors import CancelledError, Error, InvalidArgumentError, LostError, OtherError
from .._native import Options
from .._session import Call, Listener, RelayedCall, Session
from .._threads import start_hidden_thread
from .entry import Entry
from .store import FakeStore
from .terms import Settings, check_ttl, decode_name, decode_release_token, to_terms

_NOT_HELD = "the lock was released before, or was not acquired"


class FakeSession(Session):
    """Session describes the methods."""

    def __init__(self, store: FakeStore, settings: Settings, listener: Listener | None) -> None:
        super().__init__()
        self._store = store
        self._settings = settings
        self._listener = listener
        self._entries: dict[int, Entry] = {}  # The keys are the numbers of the locks.
        self._is_disconnected = False

    def relayed_call(self) -> RelayedCall:
        return RelayedCall(queue=c_void_p())

    def start_acquire(
        self, call: Call, names: list[bytes], options: Options, token: bytes | None, lock: c_uint64
    ) -> None:
        try:
            entry = Entry(to_terms(names, options, self._settings), call, self._listener)
            release_token = None if token is None else decode_release_token(token)
        except InvalidArgumentError as invalid:
            call.finish(invalid)
            return
        with self._store.mutex:
            lock.value = call.tag
            self._entries[lock.value] = entry
            if release_token is None:
                self._store.acquire(entry)
            else:
                self._store.attach(entry, release_token)

    def confirm(self, lock: c_uint64) -> bool:
        with self._store.mutex:
            entry = self._find(lock)
            return entry is not None and self._store.confirm(entry)

    def cancel(self, lock: c_uint64) -> None:
        entry = self._take(lock)
        if entry:
            with self._store.mutex:
                self._store.cancel(entry)

    def abandon(self, lock: c_uint64) -> None:
        # A finalizer may have interrupted the store, or hold a mutex that a listener needs.
        start_hidden_thread(partial(self._abandon, lock))

    def _abandon(self, lock: c_uint64) -> None:
        with self._store.mutex:
            entry = self._find(lock)
            if entry:
                self._store.abandon(entry)

    def start_extend(self, call: Call, lock: c_uint64, ttl_ms: int) -> None:
        entry = self._find(lock)
        if entry is None:
            call.finish(self._why_unknown())
            return
        try:
            check_ttl(ttl_ms, self._settings)
        except InvalidArgumentError as invalid:
            call.finish(invalid)
            return
        with self._store.mutex:
            call.finish(self._store.extend(entry, ttl_ms))

    def start_release(self, call: Call, lock: c_uint64, outcome: bytes) -> None:
        self._end(self._store.release, call, lock, outcome)

    def start_finish(self, call: Call, lock: c_uint64, outcome: bytes) -> None:
        self._end(self._store.finish, call, lock, outcome)

    def _end(
        self,
        end: Callable[[Entry, bytes], Error | None],
        call: Call,
        lock: c_uint64,
        outcome: bytes,
    ) -> None:
        entry = self._find(lock)
        if entry is None:
            call.finish(self._why_unknown())
            return
        with self._store.mutex:
            error = end(entry, outcome)
            # The lock stays known until now, so that an interrupted release can be repeated.
            self._take(lock)
            call.finish(error)

    def detach(self, lock: c_uint64) -> str:
        entry = self._take(lock)
        if entry is None or not entry.is_held:
            raise self._why_unknown()
        with self._store.mutex:
            self._store.detach(entry)
        return entry.token

    def start_inspect(self, call: Call, name: bytes) -> None:
        self._call_for_name(self._store.inspect, call, name)

    def start_break(self, call: Call, name: bytes) -> None:
        self._call_for_name(self._store.break_lock, call, name)

    def _call_for_name(
        self, operation: Callable[[str], Error | None], call: Call, name: bytes
    ) -> None:
        if self._is_disconnected:
            call.finish(CancelledError(CLIENT_CLOSED))
            return
        try:
            decoded = decode_name(name)
        except InvalidArgumentError as invalid:
            call.finish(invalid)
            return
        with self._store.mutex:
            call.finish(operation(decoded))

    def valid_ms(self, lock: c_uint64) -> int:
        entry = self._find(lock)
        return int(entry.valid_ms) if entry else 0

    def fence(self, lock: c_uint64) -> int:
        entry = self._find(lock)
        return entry.fence if entry else 0

    def slot(self, lock: c_uint64) -> int:
        entry = self._find(lock)
        return entry.slot if entry else 0

    def recovery(self, lock: c_uint64) -> int:
        entry = self._find(lock)
        return entry.terms.run.recovery if entry and entry.terms.run else 0

    def metrics(self, labels: bytes) -> str:
        if self._is_disconnected:
            raise CancelledError(CLIENT_CLOSED)
        return ""

    def disconnect(self) -> None:
        self._is_disconnected = True
        with self._store.mutex:
            entries = list(self._entries.values())
            # Waiting calls go first, so that they do not get the locks that are released here.
            for entry in entries:
                if not entry.is_confirmed:
                    self._store.cancel(entry)
            for entry in entries:
                if entry.is_confirmed and entry.is_held:
                    self._store.finish(entry, CLIENT_CLOSED.encode())

    def _find(self, lock: c_uint64) -> Entry | None:
        """A forked child finds no lock, because they all are the parent's."""
        return None if self.is_inherited else self._entries.get(lock.value)

    def _take(self, lock: c_uint64) -> Entry | None:
        return None if self.is_inherited else self._entries.pop(lock.value, None)

    def _why_unknown(self) -> Error:
        if self.is_inherited:
            return OtherError("the lock is the parent process's")
        return LostError(_NOT_HELD)
