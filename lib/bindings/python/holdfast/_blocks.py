"""Running `with` blocks, and which of them surround the current code."""
from __future__ import annotations

from contextvars import ContextVar

_innermost: ContextVar[Block | None] = ContextVar("holdfast_block", default=None)


class Block:
    """A `with` or `async with` block that owns a lock. Creating it begins the block."""

    __slots__ = ("is_running", "watch", "has_called_close", "_outer")

    def __init__(self, watch: object | None) -> None:
        self.is_running = True
        #: Lets _interrupts.py end the block of an interrupted `with`. An ExitStack has none.
        self.watch = watch
        self.has_called_close = False
        self._outer = _first_running(_innermost.get())
        _innermost.set(self)

    def end(self) -> None:
        self.is_running = False
        self.watch = None
        if self._outer:
            self._outer = _first_running(self._outer)  # Ended blocks must not form a long chain.


def _first_running(block: Block | None) -> Block | None:
    """Returns this block or the nearest one around it that still runs."""
    while block and not block.is_running:
        block = block._outer
    return block


def surrounding_blocks() -> set[Block]:
    """Returns the blocks that the current code is in. Tasks and asyncio.to_thread inherit them."""
    blocks = set()
    block = _first_running(_innermost.get())
    while block:
        blocks.add(block)
        block = _first_running(block._outer)
    return blocks
