"""The life of one lock, from the start of its acquire to its release or loss."""
from __future__ import annotations

import time
import weakref
from collections.abc import Callable, Collection, Coroutine
from contextlib import suppress
from ctypes import c_uint64
from functools import partial
from typing import Any

from ._arguments import encode
from ._blocks import Block
from ._callers import Caller, current_caller
from ._errors import CancelledError, Error, LostError, UndecidedError
from ._finalizers import when_dropped
from ._interrupts import watch_statement
from ._log import Topic, warn, warn_soon
from ._native import STOPPED, Options
from ._notification import Notification
from ._session import AsyncCall, Call, RelayedCall, Session

CLIENT_CLOSED = "the client was closed"

#: A session's `start_release` or `start_finish`.
StartEnd = Callable[[Call, c_uint64, bytes], None]

#: The claims that are being acquired or are held, by the tag of their acquire. So a lock that the
#: program has dropped stays held, and keeps its session alive. No claim may keep its `Lock` alive.
active_claims: dict[int, Claim] = {}
#: The held claims of each caller, by the caller and each of their names.
held_claims: dict[tuple[Caller, str], list[Claim]] = {}
#: The releases that no caller waits for, by their tag. They too keep their session alive.
background_releases: dict[int, tuple[Claim, RelayedCall]] = {}


class Claim:
    """One caller's claim to a lock. The program sees it through a `Lock`, once it is granted."""

    def __init__(
        self, session: Session, names: dict[str, bytes], options: Options, token: bytes | None
    ) -> None:
        self.session = session
        self.names = names
        self.options = options
        self.token = token  #: The release token by which the lock is attached.
        self.caller = current_caller()
        self.number = c_uint64()  #: The session's number for the lock.
        self.tag = 0  #: The tag of the acquire.
        self.granted_at: float | None = None  #: A time of time.monotonic.
        self.block: Block | None = None  #: Set while a `with` block owns the lock.
        self.lock_watch: object | None = None  #: While it exists, a forgotten lock is noticed.
        self.outer_blocks: Collection[Block] = ()  #: The blocks in which acquire() was called.
        self.is_received = False  #: The acquire can no longer fail, so the caller gets the lock.
        self.is_released = False
        self.is_detaching = False  #: The session may have ended the lock before `is_released`.
        self._chosen_end: StartEnd | None = None
        self.must_stop = False  #: The client is closing, and keeps the lock until the block ends.
        self._was_cut_short = False  # It is a job's, whose success came after a request to stop.
        #: Set when the work must end. It has an error, unless the program has released the lock.
        self.ended = Notification()

    @property
    def is_active(self) -> bool:
        return self.tag in active_claims

    @property
    def is_attached(self) -> bool:
        return self.token is not None

    @property
    def is_in_with_statement(self) -> bool:
        """Such a lock lasts until its caller goes on. An ExitStack may be passed on, or dropped."""
        block = self.block
        return block is not None and block.watch is not None

    def remaining_seconds(self) -> float:
        """Returns how long the lock is certain to be held."""
        return self.session.valid_ms(self.number) / 1000

    # Acquiring. Another thread may close the client at any time. It sets `closed`, and then looks
    # at the active claims. So each step changes the claim first, and tests `closed` last.

    def start_acquire(self, call: Call) -> None:
        self.tag = call.tag
        active_claims[self.tag] = self
        names = list(self.names.values())
        self.session.start_acquire(call, names, self.options, self.token, self.number)
        self.refuse_if_closed()

    def prepare_retry(self) -> None:
        """Forgets an acquire that has failed, so that another one can start."""
        active_claims.pop(self.tag, None)

    def confirm(self) -> None:
        """Accepts the granted lock. Without this, the session gives it up after one ttl."""
        self.granted_at = time.monotonic()
        self._list_as_held()
        self.refuse_if_closed()
        if not self.session.confirm(self.number):
            self.refuse_if_closed()
            raise UndecidedError(f"the lock {list(self.names)} ended before its work began")

    def refuse_if_closed(self) -> None:
        if self.session.closed:
            raise CancelledError(CLIENT_CLOSED)

    def give_up(self) -> None:
        """Undoes an acquire that has failed or was interrupted, at any step."""
        self.session.cancel(self.number)
        self.is_released = True
        self._deactivate()
        self._forget_block()

    # Releasing.

    def release(self, outcome: str) -> None:
        self._refuse_if_left_by_block()
        call = self.session.blocking_call()
        is_first = self._start_release(call, encode("outcome", outcome))
        error = call.wait() or self._error_of_stopped_job()
        if error and is_first:
            raise self._best_reason(error)

    async def release_async(self, outcome: str) -> None:
        self._refuse_if_left_by_block()
        call = self.session.async_call()
        is_first = self._start_release(call, encode("outcome", outcome))
        error = await call.wait_async() or self._error_of_stopped_job()
        if error and is_first:
            raise self._best_reason(error)

    def _refuse_if_left_by_block(self) -> None:
        if self._chosen_end != self.session.start_finish:
            return
        if self.options.detaches_on_failure:
            raise self.loss_error("its block has failed, which detached it: attach it again")
        if self.options.is_kept:
            raise self.loss_error(
                "its block has ended, so it stays until its kept time: call release() inside the "
                "block, or break_lock()"
            )

    def _start_release(self, call: Call, outcome: bytes) -> bool:
        return self._start_end(self.session.start_release, call, outcome)

    def _start_finish(self, call: Call, outcome: bytes) -> bool:
        """Starts a release that spares a lock with `keep_for` or `detach_on_failure`."""
        return self._start_end(self.session.start_finish, call, outcome)

    def _start_end_of_block(self, call: Call, outcome: bytes, has_succeeded: bool) -> bool:
        if has_succeeded and self.options.detaches_on_failure:
            return self._start_release(call, outcome)
        return self._start_finish(call, outcome)

    def _start_end(self, start: StartEnd, call: Call, outcome: bytes) -> bool:
        """Returns False for a repeat, which completes an end that a signal has interrupted."""
        is_first = not self.is_released
        if is_first:
            self._chosen_end = start
        self.is_released = True
        # Work that was asked to stop often returns normally, however far it has got.
        if self.must_stop and self.options.is_job and outcome in (b"", b"ok"):
            self._was_cut_short = True
            outcome = CLIENT_CLOSED.encode()
        if self.ended.error:  # The work may have failed only because it was asked to stop.
            outcome = self.outcome_of_interruption(outcome)
        # The end of a block must not keep a lock whose release() was interrupted.
        (self._chosen_end or start)(call, self.number, outcome)
        self._deactivate()
        return is_first

    def outcome_of_interruption(self, cause: bytes) -> bytes:
        """Returns the outcome of work that was cut short. It lets a job with `recoveries` go on."""
        return STOPPED.encode() if self.options.is_recoverable else cause

    def _error_of_stopped_job(self) -> Error | None:
        return self.loss_error(CLIENT_CLOSED) if self._was_cut_short else None

    def _best_reason(self, error: Error) -> Error:
        """Explains a failed release. After a close or a fork, the session knows no reason."""
        self.notice_fork()
        if self.must_stop:
            return error  # That request to stop was no loss.
        return self.ended.error or error

    def detach(self) -> str:
        try:
            self.is_detaching = True
            token = self.session.detach(self.number)
            self.is_released = True
        finally:
            self.is_detaching = False
        self._deactivate()
        return token

    # Blocks.

    def begin_block(self, manager: object) -> None:
        """Lets the `with` statement that is entering `manager` own the lock."""
        self.block = Block(watch_statement(manager, self.abandon_block))

    def pass_to_current_caller(self) -> None:
        """Makes the lock count as the current caller's, for deadlocks, closing and exit."""
        caller = current_caller()
        if caller is not self.caller:
            self._unlist_as_held()
            self.caller = caller
            if self.is_active:
                self._list_as_held()

    def end_block(self, exception: type[BaseException] | None) -> None:
        """Releases the lock. `exception` is the class of what the block has raised."""
        outcome = self._failure(exception) if exception else b"ok"
        if self.options.release_in_background and self._can_release_in_background():
            self._end_block_in_background(outcome)
            return
        call = self.session.blocking_call()
        is_first = self._start_end_of_block(call, outcome, has_succeeded=exception is None)
        self._forget_block()
        error = call.wait() or self._error_of_stopped_job()
        if error and is_first:
            self._report_failed_release(error, exception)

    def end_block_async(self, exception: type[BaseException] | None) -> Coroutine[Any, Any, None]:
        """Starts the release at once, because an interruption may keep the result from running."""
        outcome = self._failure(exception) if exception else b"ok"
        if self.options.release_in_background and self._can_release_in_background():
            self._end_block_in_background(outcome)
            return _do_nothing()
        call = self.session.async_call()
        is_first = self._start_end_of_block(call, outcome, has_succeeded=exception is None)
        self._forget_block()
        if not is_first:
            return _do_nothing()
        return self._await_end_of_block(call, exception)

    async def _await_end_of_block(
        self, call: AsyncCall, exception: type[BaseException] | None
    ) -> None:
        error = await call.wait_async() or self._error_of_stopped_job()
        if error:
            self._report_failed_release(error, exception)

    def _failure(self, exception: type[BaseException]) -> bytes:
        """Returns what a job's record says about a block that has raised this exception."""
        if exception is LostError and self.must_stop:
            return CLIENT_CLOSED.encode()  # `check` has stopped the block, but no lock was lost.
        name = exception.__name__.encode()
        # Even sys.exit(0) is no success, because a handler of SIGTERM calls it in mid-work.
        return name if issubclass(exception, Exception) else self.outcome_of_interruption(name)

    def _report_failed_release(self, error: Error, exception: type[BaseException] | None) -> None:
        """Raises a loss, unless the block has its own exception. Other failures are only logged."""
        error = self._best_reason(error)
        # With `detach_on_failure`, the caller takes a block without an error for a released lock.
        must_be_raised = isinstance(error, LostError) or self.options.detaches_on_failure
        if must_be_raised and exception is None:
            raise error
        warn(f"releasing the lock {list(self.names)}: {error}", Topic.of_release(error))

    def _can_release_in_background(self) -> bool:
        """A block waits after all if it must report a loss, or if the session is about to end."""
        return self.remaining_seconds() > 0 and not self.session.closed

    def _end_block_in_background(self, outcome: bytes) -> None:
        """Starts the release without waiting for it. A failure is logged later."""
        call = self.session.relayed_call()
        call.done.call_when_set(partial(_end_background_release, call.tag))
        self._start_finish(call, outcome)
        self._forget_block()
        background_releases[call.tag] = (self, call)
        if call.done.is_set:  # It has finished before it was listed.
            _end_background_release(call.tag)

    def abandon_block(self, cause: str = "interrupted") -> None:
        """Ends a block that cannot reach its exit. This neither waits nor raises."""
        if self.granted_at is None:
            self.give_up()
            return
        outcome = self.outcome_of_interruption(cause.encode())
        self._start_finish(self.session.relayed_call(), outcome)
        self._forget_block()

    def _forget_block(self) -> None:
        block = self.block
        if block:
            self.block = None
            block.end()

    # Ends that the holder has not asked for.

    def watch(self, lock: object) -> None:
        """Limits the extension if the program drops `lock`, and so can never release it."""
        # The watch ends with the claim. A __del__ would run after each block, and a Ctrl-C that
        # arrives in a finalizer is lost.
        self.lock_watch = weakref.ref(lock, self._on_lock_dropped)

    def _on_lock_dropped(self, _lock: object) -> None:
        # A statement whose lock is garbage belongs to a generator that is about to be closed.
        if self.is_active and not self.is_in_with_statement and not self.session.is_inherited:
            self.session.abandon(self.number)

    def lose(self, reason: Error) -> None:
        """Tells the holder of the loss. The program may still release the lock, or drop it."""
        if not self.is_released:
            when_dropped(self, partial(_forget_lost_lock, self.session, self.number))
        self._deactivate(reason)

    def ask_block_to_stop(self) -> None:
        self.must_stop = True
        self.ended.set(self.loss_error(CLIENT_CLOSED))

    def take_away(self) -> RelayedCall:
        """Tells the holder that the client was closed, and starts the release."""
        self.must_stop = False
        self._deactivate(self.loss_error(CLIENT_CLOSED))
        if self.options.is_kept and not self.is_received:
            self.session.cancel(self.number)  # Its acquire is about to fail, so it must not stay.
        call = self.session.relayed_call()
        self.session.start_finish(call, self.number, CLIENT_CLOSED.encode())
        return call

    def notice_fork(self) -> None:
        """Makes the lock count as lost in a forked child."""
        if self.session.is_inherited:
            self.ended.wakers.clear()  # Those threads exist only in the parent.
            self.ended.set(LostError(f"the lock {list(self.names)} is the parent process's"))

    def loss_error(self, reason: str) -> LostError:
        return LostError(f"{', '.join(self.names)}: {reason}")

    # The tables at the top of this file.

    def _deactivate(self, reason: Error | None = None) -> None:
        """Removes the claim from the tables, and wakes those who wait for its end."""
        active_claims.pop(self.tag, None)
        self.lock_watch = None
        self._unlist_as_held()
        self.ended.set(reason)

    def _list_as_held(self) -> None:
        for name in self.names:
            held_claims.setdefault((self.caller, name), []).append(self)

    def _unlist_as_held(self) -> None:
        # This takes out each list, and puts the other claims back. Each of those steps is atomic,
        # so other threads and signal handlers need no mutex.
        for name in self.names:
            key = (self.caller, name)
            for claim in held_claims.pop(key, ()):
                if claim is not self and claim.is_active:
                    held_claims.setdefault(key, []).append(claim)


def report_loss(tag: int, reason: Error) -> None:
    """A session calls this when it has lost the lock whose acquire had this tag."""
    claim = active_claims.get(tag)
    if claim:
        claim.lose(reason)


def report_loss_of_all(session: weakref.ref[Session], cause: Error) -> None:
    """A session calls this when it can extend no lock any more."""
    for claim in active_claims.copy().values():
        if claim.session is session() and claim.granted_at is not None:
            claim.lose(claim.loss_error(str(cause)))


def _forget_lost_lock(session: Session, number: c_uint64) -> None:
    """Frees the session's memory. A release would end the key before its ttl is over."""
    with suppress(Error):  # The program has released the lock after all.
        session.detach(number)


def _end_background_release(tag: int) -> None:
    """Forgets a background release that has finished, and logs its failure."""
    release = background_releases.pop(tag, None)
    if release is None:
        return
    claim, call = release
    if error := call.done.error:
        warn_soon(f"releasing the lock {list(claim.names)}: {error}", Topic.of_release(error))


async def _do_nothing() -> None:
    """`async with` awaits this if the end of its block has nothing to wait for."""
