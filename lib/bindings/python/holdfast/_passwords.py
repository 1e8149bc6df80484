"""Answers the native library's requests for passwords with the user's function."""
from __future__ import annotations

from collections.abc import Callable
from ctypes import c_void_p
from functools import partial

from ._arguments import encode
from ._native import library
from ._threads import running_user_code, start_hidden_thread

PasswordFunction = Callable[[str], str]


class Passwords:
    def __init__(self, client: c_void_p, function: PasswordFunction) -> None:
        self._client = client
        self._function = function

    def answer_soon(self, server: str, tags: list[int]) -> None:
        """Answers the requests with these tags on a new thread, since the function may be slow."""
        start_hidden_thread(partial(self._answer, server, tags))

    def _answer(self, server: str, tags: list[int]) -> None:
        try:
            with running_user_code():
                text = encode("its result", self._function(server))
            failed = False
        except BaseException as error:  # Even sys.exit must not end this thread in silence.
            text = b"the password function failed: %a" % error
            failed = True
        for tag in tags:
            library().holdfast_give_password(self._client, tag, text, failed)
