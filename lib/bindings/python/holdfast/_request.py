"""The result of Client.lock(), which acquires the lock."""
from __future__ import annotations

from collections.abc import Callable, Coroutine
from typing import Any, NamedTuple

from . import _deadlocks, _greenlets
from ._blocks import surrounding_blocks
from ._callers import Caller, current_caller
from ._claim import Claim
from ._errors import AlreadyRunError, DeadlockError, Error, HeldError, LostError, OtherError
from ._interrupts import watchable_exit
from ._loaded import sleep_async
from ._lock import Lock
from ._native import UNFINISHED, Options
from ._session import RETRY_SECONDS, Session

_SHARED = "a lock object that is used several times at once: call locks.lock() for each block"


class _Grant(NamedTuple):
    lock: Lock  #: The request can still release it, so it must not count as forgotten.
    is_from_block: bool  #: Whether a block of the request has acquired it.


class LockRequest:
    """Names and options, for `with`, `async with` or `acquire`. Each use is a separate holder."""

    def __init__(
        self,
        get_session: Callable[[], Session],
        names: dict[str, bytes],
        options: Options,
        token: bytes | None = None,
    ) -> None:
        self._get_session = get_session  # A forked child gets another session.
        self._names = names
        self._options = options
        self._token = token  # With a release token, the request takes over a detached lock.
        self._claims: dict[Claim, _Grant] = {}  # They are in the order of their grants.
        self._first_callers: set[Caller] = set()  # Two are enough to tell that it is shared.

    def __repr__(self) -> str:
        return f"<holdfast.LockRequest {list(self._names)}>"

    def __getstate__(self) -> dict[str, object]:
        """A copy holds no lock."""
        return {
            "_session": self._get_session,
            "_names": self._names,
            "_options": self._options,
            "_token": self._token,
        }

    def __setstate__(self, state: dict[str, Any]) -> None:
        LockRequest.__init__(
            self, state["_session"], state["_names"], state["_options"], state["_token"]
        )

    def acquire(self) -> Lock:
        """Returns the lock. Call its `release` or that of this object, or use it in `with`."""
        return self._acquire(self._new_claim_without_block())

    async def acquire_async(self) -> Lock:
        return await self._acquire_async(self._new_claim_without_block())

    def try_acquire(self) -> Lock | None:
        """Returns None if the lock is held, or the job has run. Other failures still raise.

        So does a HeldError with the outcome "unfinished", because that run may still need a caller.
        """
        try:
            return self.acquire()
        except (HeldError, AlreadyRunError) as refusal:
            if _is_unfinished_run(refusal):
                raise
            return None

    async def try_acquire_async(self) -> Lock | None:
        try:
            return await self.acquire_async()
        except (HeldError, AlreadyRunError) as refusal:
            if _is_unfinished_run(refusal):
                raise
            return None

    def release(self, outcome: str = "ok") -> None:
        """Releases the caller's lock. If another thread or task has acquired it, which
        `asyncio.wait_for` can cause, call `release` on the result of `acquire` instead."""
        self._claim_to_release().release(outcome)

    async def release_async(self, outcome: str = "ok") -> None:
        await self._claim_to_release().release_async(outcome)

    def __enter__(self) -> Lock:
        return self._acquire(self._new_claim_for_block())

    async def __aenter__(self) -> Lock:
        return await self._acquire_async(self._new_claim_for_block())

    @watchable_exit
    def __exit__(self, exception: type[BaseException] | None, *_: object) -> None:
        self._claim_of_ending_block().end_block(exception)

    @watchable_exit
    def __aexit__(
        self, exception: type[BaseException] | None, *_: object
    ) -> Coroutine[Any, Any, None]:
        return self._claim_of_ending_block().end_block_async(exception)

    def _new_claim(self) -> Claim:
        claim = Claim(self._get_session(), self._names, self._options, self._token)
        claim.refuse_if_closed()
        if len(self._first_callers) < 2:
            self._first_callers.add(claim.caller)
        return claim

    def _new_claim_without_block(self) -> Claim:
        claim = self._new_claim()
        claim.outer_blocks = surrounding_blocks()
        return claim

    def _new_claim_for_block(self) -> Claim:
        claim = self._new_claim()
        # The end of a block finds its claim by the caller, so each caller may have only one.
        if self._claims:
            for other in self._claims_in_blocks():
                if other.caller is claim.caller:
                    raise DeadlockError(f"this thread or task is already in a block of {_SHARED}")
        claim.begin_block(self)
        return claim

    def _acquire(self, claim: Claim) -> Lock:
        try:
            _deadlocks.check_before_wait(claim, is_async=False)
            while True:
                call = claim.session.blocking_call()
                claim.start_acquire(call)
                error = call.wait()
                if not (error and claim.session.should_retry(error)):
                    return self._finish_acquire(claim, error)
                claim.prepare_retry()
                _greenlets.sleep(RETRY_SECONDS)
        except BaseException:
            claim.give_up()
            raise

    async def _acquire_async(self, claim: Claim) -> Lock:
        try:
            _deadlocks.check_before_wait(claim, is_async=True)
            while True:
                call = claim.session.async_call()
                claim.start_acquire(call)
                error = await call.wait_async()
                if not (error and claim.session.should_retry(error)):
                    return self._finish_acquire(claim, error)
                claim.prepare_retry()
                await sleep_async(RETRY_SECONDS)
        except BaseException:
            claim.give_up()
            raise

    def _finish_acquire(self, claim: Claim, error: Error | None) -> Lock:
        """Returns the granted lock, or raises the error with which the acquire has ended."""
        if error:
            claim.refuse_if_closed()
            _deadlocks.check_after_refusal(claim, error)
            raise error
        claim.confirm()
        lock = Lock(claim)
        # Closing may have removed the fencing tokens. An attached lock has none, and an attach must
        # not fail once closing can release its lock.
        if not claim.is_attached:
            claim.refuse_if_closed()
        claim.is_received = True
        if self._claims:
            self._forget_ended_claims()
        self._claims[claim] = _Grant(lock, is_from_block=claim.block is not None)
        return lock

    def _forget_ended_claims(self) -> None:
        """Keeps an object that is used many times from collecting released and lost locks."""
        for claim in self._claims.copy():
            if not claim.is_active and not claim.block:
                self._claims.pop(claim, None)

    def _claims_in_blocks(self) -> list[Claim]:
        """Returns the claims of this object's running `with` blocks."""
        claims = []
        for claim, grant in self._claims.copy().items():
            if grant.is_from_block and claim.block:
                claims.append(claim)
        return claims

    def _claim_of_ending_block(self) -> Claim:
        """Finds the claim for __exit__, which Python does not tell which block ends."""
        claims = self._claims_in_blocks()
        if len(claims) == 1:
            return claims[0]  # Some frameworks leave a block in another thread or task.
        caller = current_caller()
        for claim in claims:
            if claim.caller is caller:
                return claim
        raise OtherError(f"another thread or task has entered this block of {_SHARED}")

    def _claim_to_release(self) -> Claim:
        """Returns the caller's latest claim, or the only claim of an object that is not shared."""
        claims = [claim for claim in self._claims.copy() if not claim.is_released]
        caller = current_caller()
        for claim in reversed(claims):
            if claim.caller is caller:
                return claim
        # If threads share this object, one whose acquire has failed must not release for another.
        if len(claims) == 1 and len(self._first_callers) == 1:
            return claims[0]
        raise LostError(
            f"this thread or task does not hold the lock {list(self._names)}: to "
            "release it for another one, use the result of acquire()"
        )


def _is_unfinished_run(refusal: Error) -> bool:
    return isinstance(refusal, HeldError) and refusal.outcome == UNFINISHED
