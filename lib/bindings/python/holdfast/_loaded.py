"""Looks into modules only if the program has loaded them.

Importing asyncio takes longer than importing this package. If the program has not imported it,
there can be no event loop, task or future. Code that runs only in a task imports it on the spot.
"""
from __future__ import annotations

import sys
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from asyncio import AbstractEventLoop, Task


def running_loop() -> AbstractEventLoop | None:
    # Unlike get_running_loop, this raises no costly exception. It may be missing while another
    # thread imports asyncio.
    get_loop = getattr(sys.modules.get("asyncio"), "_get_running_loop", None)
    return get_loop() if get_loop else None


def current_task(loop: AbstractEventLoop) -> Task[object] | None:
    task: Task[object] | None = sys.modules["asyncio"].current_task(loop)
    return task


async def sleep_async(seconds: float) -> None:
    import asyncio

    await asyncio.sleep(seconds)


def loaded_class(module: str, name: str) -> tuple[type, ...]:
    """Returns the class in a tuple for `issubclass`, which is empty without the module."""
    found = getattr(sys.modules.get(module), name, None)
    return (found,) if found else ()
