"""The lock as its holder sees it."""
from __future__ import annotations

from collections.abc import Coroutine
from typing import Any

from ._arguments import Time, milliseconds
from ._claim import CLIENT_CLOSED, Claim
from ._errors import DeadlockError, LostError
from ._interrupts import watchable_exit
from ._native import DEFAULT, WAIT_FOREVER


class Lock:
    """A lock that was acquired. Any thread or task may use it.

    As a context manager, it is released at the end of the `with` or `async with` block. If it
    was acquired with `keep_for`, it stays until that time is over. If the block raises, you get its
    error instead of LostError. A release that fails there without a loss is only logged.

    Keep this object, or its request, until you release the lock. If both are garbage-collected,
    the lock ends an hour after it was acquired, unless you have chosen a `max_hold`. In a
    generator, set a short `max_hold`, because the consumer may abandon it without closing it.
    """

    names: tuple[str, ...]
    fence: int = 0  #: The fencing token. It exceeds the earlier tokens of each of the names.
    fences: dict[str, int]  #: Maps each name to `fence`, because all names have the same token.
    slot: int | None  #: The number of a permit, from 1. Fencing tokens rise only within a slot.
    recovery: int = 0  #: For a job with `recoveries`: 0 in a run's first start, and then from 1.

    def __init__(self, claim: Claim) -> None:
        self._claim = claim
        session = claim.session
        self.names = tuple(claim.names)
        self.fence = session.fence(claim.number)
        self.fences = dict.fromkeys(self.names, self.fence)
        may_be_permit = claim.is_attached or claim.options.max_holders != DEFAULT
        slot = session.slot(claim.number) if may_be_permit else 0
        self.slot = slot or None
        if claim.options.is_recoverable:
            self.recovery = session.recovery(claim.number)
        claim.watch(self)

    def __copy__(self) -> Lock:
        """The lock counts as forgotten once this object is garbage, so it has no copies."""
        return self

    def __repr__(self) -> str:
        return f"<holdfast.Lock {list(self.names)} fence={self.fence} held={self.held}>"

    @property
    def remaining(self) -> float:
        """For how many seconds the work may go on. Sends no request."""
        if self._claim.ended.error:
            return 0.0
        return self._claim.remaining_seconds()

    @property
    def held(self) -> bool:
        """False once the lock is lost or released, or its client is closing."""
        return self.remaining > 0

    def check(self) -> None:
        """Raises LostError unless the lock is held. Sends no request."""
        if self.held:
            return
        self._claim.notice_fork()
        reason = self._claim.ended.error
        if reason:
            raise LostError(str(reason))
        state = "was released" if self._claim.is_released else "has expired"
        raise LostError(f"the lock {list(self.names)} {state}")

    def wait_lost(self, timeout: Time | None = None) -> bool:
        """Returns True once the lock is lost, or False after its release or the timeout."""
        claim = self._claim
        claim.notice_fork()
        claim.ended.wait(_seconds(timeout), poll=claim.session.deliver_events)
        return self._is_lost()

    async def wait_lost_async(self, timeout: Time | None = None) -> bool:
        claim = self._claim
        claim.notice_fork()
        await claim.ended.wait_async(_seconds(timeout))
        return self._is_lost()

    def _is_lost(self) -> bool:
        """Also reads the clock, because the thread that reports a loss may not have run yet."""
        if self._claim.ended.error:
            return True
        return not (self.held or self._claim.is_detaching or self._claim.is_released)

    def extend(self, ttl: Time) -> None:
        """Makes the lock last for `ttl` from now. Never shortens it."""
        self._check_unless_closing()
        ttl_ms = milliseconds("ttl", ttl)
        session = self._claim.session
        call = session.blocking_call()
        session.start_extend(call, self._claim.number, ttl_ms)
        error = call.wait()
        if error:
            raise error

    async def extend_async(self, ttl: Time) -> None:
        self._check_unless_closing()
        ttl_ms = milliseconds("ttl", ttl)
        session = self._claim.session
        call = session.async_call()
        session.start_extend(call, self._claim.number, ttl_ms)
        error = await call.wait_async()
        if error:
            raise error

    def _check_unless_closing(self) -> None:
        """A block that was told to stop may still need to extend its lock until it ends."""
        if self._claim.remaining_seconds() == 0:
            self.check()

    def release(self, outcome: str = "ok") -> None:
        """Ends even a kept lock. Raises LostError if it was lost. A second release does nothing.

        For a job with `recoveries`, the outcome "stopped" lets another caller finish the run.
        """
        self._claim.release(outcome)

    async def release_async(self, outcome: str = "ok") -> None:
        await self._claim.release_async(outcome)

    def detach(self) -> str:
        """Stops extending the lock without releasing it. Returns the release token for `attach`."""
        self.check()
        return self._claim.detach()

    def __enter__(self) -> Lock:
        """Raises LostError if the lock is no longer held."""
        claim = self._claim
        if claim.block:
            raise DeadlockError(f"the lock {list(self.names)} is in a `with` block already")
        try:
            claim.begin_block(self)
            claim.pass_to_current_caller()
            self.check()
            if claim.session.closed:  # `close` may not have seen this block.
                raise claim.loss_error(CLIENT_CLOSED)
        except BaseException as error:
            claim.abandon_block(type(error).__name__)
            raise
        return self

    async def __aenter__(self) -> Lock:
        return self.__enter__()

    @watchable_exit
    def __exit__(self, exception: type[BaseException] | None, *_: object) -> None:
        self._claim.end_block(exception)

    @watchable_exit
    def __aexit__(
        self, exception: type[BaseException] | None, *_: object
    ) -> Coroutine[Any, Any, None]:
        return self._claim.end_block_async(exception)


def _seconds(timeout: Time | None) -> float:
    return milliseconds("timeout", timeout, if_none=WAIT_FOREVER) / 1000
