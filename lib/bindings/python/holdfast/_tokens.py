"""What a release token tells about its lock. A worker that attaches the lock knows nothing else."""
from __future__ import annotations

SLOT_SEPARATOR = "-"  #: The slot follows it, which is 0 for a reader.


def is_of_exclusive_lock(token: bytes) -> bool:
    return SLOT_SEPARATOR.encode() not in token
