"""Postpones the connections of a client that has a password function, until its first use.

A server such as uWSGI creates the client and then forks its workers. If the function ran on a
thread at that moment, its mutexes would stay locked in each worker. But a session that has waited
long for its passwords counts its servers as down, so the first use needs a new session.
"""
from __future__ import annotations

import os
from collections.abc import Callable
from contextlib import suppress

from ._errors import Error
from ._session import Session


class PostponedSession:
    def __init__(self, first_session: Session, config_path: bytes | None) -> None:
        """`first_session` has checked the configuration. It asks for no password while unused."""
        self._first_session = first_session
        self._config_path = config_path
        self._settings = self._read_settings()

    def open(self, open_session: Callable[[], Session]) -> Session:
        session = self._choose(open_session)
        session.client_created_at = self._first_session.client_created_at
        return session

    def _choose(self, open_session: Callable[[], Session]) -> Session:
        """Returns a new session, or the first one if only that has the original configuration."""
        if self._first_session.is_inherited:
            return open_session()
        if self._read_settings() == self._settings:
            with suppress(Error):  # A file that the configuration names may be gone.
                return open_session()
        return self._first_session

    def _read_settings(self) -> object:
        """Returns the environment variables and the file's content, only to compare them."""
        environment = dict(os.environ)
        variables = {key: environment[key] for key in environment if key.startswith("HOLDFAST_")}
        content = None
        # Reading a pipe would take its content, or wait.
        if self._config_path and os.path.isfile(self._config_path):
            with suppress(OSError), open(self._config_path, "rb") as file:
                content = file.read()
        return variables, content
