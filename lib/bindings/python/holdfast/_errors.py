"""The errors of the package."""


class Error(Exception):
    """The base of all errors. `holder` and `remaining` (seconds) are None if unknown."""

    holder: "str | None" = None
    remaining: "float | None" = None


class HeldError(Error):
    """The lock is held, or is reserved for callers in its queue.

    For a job with `recoveries`, `outcome` is "unfinished" if this very run has started elsewhere
    and has no result yet. Call again later, to get its result or to take it over. In all other
    cases it is None, for example if the job's previous run is in the way.
    """

    outcome: "str | None" = None


class DeadlockError(HeldError):
    """The calling thread or task holds the lock itself."""


class UndecidedError(Error):
    """The time was over before the votes of the servers decided."""


class NoQuorumError(Error):
    """Too few servers could be reached, or may vote."""


class LostError(Error):
    """The lock is no longer held, so another holder may work at the same time."""


class MisconfiguredError(Error):
    """The servers have another configuration or `max_holders`, or their setup is unsafe."""


class AlreadyRunError(Error):
    """The job was started for this time, or is paused.

    `outcome` is how that run has ended: "ok", or the text of its failure. It is "overtaken" if a
    later run came first, and "unknown" if the records cannot tell, as after the death of the run's
    process. It is None if the run may go on, the job is paused, or a scheduler has given it up.
    """

    outcome: "str | None" = None


class RunRefusedError(NoQuorumError):
    """The servers cannot tell whether this run has taken place, and will never accept it."""


class InnerLockError(Error):
    """A function under `atomize` has run, and failed to get another lock. `__cause__` says why."""


class CancelledError(Error):
    """The client was closed. This is not asyncio.CancelledError."""


class InvalidArgumentError(Error, ValueError):
    """A name, an option or the configuration is invalid."""


class PermissionDeniedError(Error):
    """The servers refuse the login, or the user lacks ACL permissions."""


class OtherError(Error):
    """Any other failure, such as a missing file."""


# The keys are the values of holdfast_code.
BY_CODE: dict[int, type[Error]] = {
    1: HeldError,
    2: UndecidedError,
    3: NoQuorumError,
    4: LostError,
    5: MisconfiguredError,
    6: AlreadyRunError,
    7: CancelledError,
    8: InvalidArgumentError,
    9: PermissionDeniedError,
}
