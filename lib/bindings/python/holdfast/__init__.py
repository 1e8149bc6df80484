"""Distributed locks on Redis. A native thread extends them, even while Python is blocked."""
from ._client import Client
from ._errors import (AlreadyRunError, CancelledError, DeadlockError, Error, HeldError,
                      InvalidArgumentError, LostError, MisconfiguredError, NoQuorumError,
                      OtherError, PermissionDeniedError, UndecidedError)
from ._lock import Lock, LockRequest
from ._native import lib as _lib

__version__: str = _lib.holdfast_version().decode()
__all__ = ["AlreadyRunError", "CancelledError", "Client", "DeadlockError", "Error", "HeldError",
           "InvalidArgumentError", "Lock", "LockRequest", "LostError", "MisconfiguredError",
           "NoQuorumError", "OtherError", "PermissionDeniedError", "UndecidedError"]

for _name in __all__:  # Tracebacks and pickles must not name private modules.
    globals()[_name].__module__ = __name__
