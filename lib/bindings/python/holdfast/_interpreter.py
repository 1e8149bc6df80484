"""Tells a subinterpreter, as in mod_wsgi or an InterpreterPoolExecutor, from the main one."""
from __future__ import annotations

import _thread
import ctypes


def is_subinterpreter() -> bool:
    get_interpreter = ctypes.PYFUNCTYPE(ctypes.c_void_p)
    try:
        current = get_interpreter(("PyInterpreterState_Get", ctypes.pythonapi))
        main = get_interpreter(("PyInterpreterState_Main", ctypes.pythonapi))
    except AttributeError:  # This is not CPython.
        return False
    return bool(current() != main())


def allows_daemon_threads() -> bool:
    """Since Python 3.12, a subinterpreter may forbid them."""
    is_allowed = getattr(_thread, "daemon_threads_allowed", None)
    return is_allowed is None or bool(is_allowed())
