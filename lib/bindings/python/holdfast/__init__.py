"""Distributed locks on Redis. A native thread extends them, even while Python is blocked."""
from . import _exit
from ._client import AsyncClientLike, Client, ClientLike, Inspection, LockLike
from ._errors import (
    AlreadyRunError,
    CancelledError,
    DeadlockError,
    Error,
    HeldError,
    InnerLockError,
    InvalidArgumentError,
    LostError,
    MisconfiguredError,
    NoQuorumError,
    OtherError,
    PermissionDeniedError,
    RunRefusedError,
    UndecidedError,
)
from ._lock import Lock
from ._metrics import join_metrics
from ._request import LockRequest
from ._session import LockEvent

__version__ = "0"  # Set by build_backend.py.
__all__ = [
    "AlreadyRunError",
    "CancelledError",
    "Client",
    "DeadlockError",
    "Error",
    "HeldError",
    "InnerLockError",
    "InvalidArgumentError",
    "Lock",
    "LockRequest",
    "LostError",
    "MisconfiguredError",
    "NoQuorumError",
    "OtherError",
    "PermissionDeniedError",
    "RunRefusedError",
    "UndecidedError",
    "AsyncClientLike",
    "ClientLike",
    "Inspection",
    "LockEvent",
    "LockLike",
    "join_metrics",
]

for _name in __all__:  # Tracebacks and pickles must not name private modules.
    globals()[_name].__module__ = __name__

_exit.register()
