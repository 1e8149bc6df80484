"""Elects one leader among the processes of an asyncio service.

Run `campaign(locks, work)` as a task in each of them. It runs your coroutine function `work`
whenever this process is the leader, and cancels `work` if the lock is lost. `work` receives the
fencing token. Send it with each write, so that your database can reject a former leader's writes.
"""
import asyncio
import logging
import math
from collections.abc import Callable, Coroutine
from typing import Any

import holdfast

Work = Callable[[int], Coroutine[Any, Any, None]]
logger = logging.getLogger(__name__)


async def lead(locks: holdfast.Client, work: Work) -> None:
    async with locks.lock("leader", wait=math.inf) as lock:
        working = asyncio.create_task(work(lock.fence))
        watching = asyncio.create_task(lock.wait_lost_async())
        watching.add_done_callback(lambda _: working.cancel())
        await asyncio.gather(working, return_exceptions=True)
        if not working.cancelled():
            working.result()


async def campaign(locks: holdfast.Client, work: Work) -> None:
    while True:
        try:
            await lead(locks, work)
        except holdfast.CancelledError:  # The client is closed.
            return
        except Exception:
            logger.exception("not the leader")
        await asyncio.sleep(1)
