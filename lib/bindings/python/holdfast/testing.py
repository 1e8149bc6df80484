"""Fake servers for unit tests. The real client and lock classes run on them."""
from __future__ import annotations

from ._client import Client
from ._fake.session import FakeSession
from ._fake.store import FakeStore
from ._fake.terms import Settings
from ._log import await_log
from ._session import Listener, Session


class FakeServers:
    """Lock servers in this process, for unit tests. They keep real time if you freeze the clock.

    They apply the limits, queueing and job rules of real servers, but ignore `fair` and `unknown`,
    have no metrics, never call a password function, and word their messages differently. With the
    URL `fake://`, only the settings `maxTtl`, `minTtl`, `lock.ttl`, `lock.wait` and `lock.maxHold`
    apply. Unknown keys and malformed values are refused, but no file is read, and nothing checks
    that settings fit your servers. To type your own test doubles, use the protocols ClientLike,
    AsyncClientLike and LockLike.
    """

    def __init__(self, max_ttl: float = 30) -> None:
        self._store = FakeStore()
        self._settings = Settings(max_ttl_ms=max_ttl * 1000)

    def client(self, *, listener: Listener | None = None) -> Client:
        """All clients of these servers exclude each other."""
        store = self._store
        settings = self._settings

        class FakeClient(Client):
            def _open(self) -> Session:
                return FakeSession(store, settings, listener)

        return FakeClient("fake", listener=listener)

    def hold(self, name: str, holder: str = "another process") -> None:
        """Makes another process hold the lock, until `lose`. Present holders lose it."""
        with self._store.mutex:
            self._store.give_to_outsider(name, holder, remaining_ms=self._settings.max_ttl_ms)

    def lose(self, name: str) -> None:
        """Takes the lock from all its holders."""
        with self._store.mutex:
            self._store.take_from_all(name)
        await_log()

    def set_available(self, available: bool) -> None:
        """While the servers are unavailable, calls wait or fail with NoQuorumError."""
        with self._store.mutex:
            self._store.set_available(available)
