"""Answers the native library's requests for passwords with the user's function."""
from __future__ import annotations

import time
from collections.abc import Callable
from ctypes import c_void_p
from functools import partial

from ._arguments import encode
from ._native import library
from ._threads import running_user_code, start_hidden_thread

PasswordFunction = Callable[[str], str]

_LONGEST_CATCH_UP_SECONDS = 10
_LOGIN_SECONDS = 1


class Passwords:
    def __init__(self, client: c_void_p, function: PasswordFunction) -> None:
        self._client = client
        self._function = function
        self._began_at: float | None = None
        #: When each server that has asked got its first password, or None if it still waits.
        self._first_given_at: dict[str, float | None] = {}

    def begin(self) -> None:
        """Marks the client's first call, before which the function must not run."""
        if self._began_at is None:
            self._began_at = time.monotonic()

    def are_catching_up(self, client_created_at: float) -> bool:
        """Whether calls should wait for the first passwords, even beyond their own `wait`.

        A slow or failing function could have used the time between the client's creation and its
        first call. So it gets as much time afterwards.
        """
        if self._began_at is None:
            return False
        now = time.monotonic()
        allowance = min(self._began_at - client_created_at, _LONGEST_CATCH_UP_SECONDS)
        if not 0 < now - self._began_at < allowance:  # A test may have frozen the clock.
            return False
        steps = [self._began_at, *self._first_given_at.copy().values()]
        return any(step is None or now - step < _LOGIN_SECONDS for step in steps)

    def answer_soon(self, server: str, tags: list[int]) -> None:
        """Answers the requests with these tags on a new thread, since the function may be slow."""
        self._first_given_at.setdefault(server, None)
        start_hidden_thread(partial(self._answer, server, tags))

    def _answer(self, server: str, tags: list[int]) -> None:
        try:
            with running_user_code():
                text = encode("its result", self._function(server))
            failed = False
        except BaseException as error:  # Even sys.exit must not end this thread in silence.
            text = b"the password function failed: %a" % error
            failed = True
        if not failed and self._first_given_at[server] is None:
            self._first_given_at[server] = time.monotonic()
        for tag in tags:
            library().holdfast_give_password(self._client, tag, text, failed)
