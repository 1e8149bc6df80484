/** Turns the name of a class, such as NoQuorumError, into its code: HOLDFAST_NO_QUORUM. */
function codeOf(className: string): string {
  const words = className.replace('Error', '').replace(/[A-Z]/g, '_$&');
  return `HOLDFAST${words.toUpperCase()}`;
}

export class HoldfastError extends Error {
  override name = this.constructor.name;
  /** As in C: NoQuorumError has HOLDFAST_NO_QUORUM. */
  code = codeOf(this.name);
  /** Who holds the lock or has run the job, if that is known. */
  declare holder?: string;
  /** The milliseconds that the holder's lease had left, if that is known. */
  declare remaining?: number;
}

/** The lock is held, or is reserved for its queue. */
export class HeldError extends HoldfastError {
  /**
   * For a job with `recoveries`, it is 'unfinished' if this very run has started elsewhere and has
   * no result yet. Call again later, to get its result or to take it over. Otherwise it is absent.
   */
  declare outcome?: string;
}
/** The call timed out before the servers decided. */
export class UndecidedError extends HoldfastError {}
/** Too few servers are reachable and grant locks. */
export class NoQuorumError extends HoldfastError {}
/** The lock has expired, or was broken or released. */
export class LostError extends HoldfastError {}
/** The servers have another configuration or `maxHolders`, or their setup is unsafe. */
export class MisconfiguredError extends HoldfastError {}
/** This run of the job has already started, or the job is paused. */
export class AlreadyRunError extends HoldfastError {
  /**
   * How that run ended: 'ok', or the text of its failure. It is 'overtaken' if a later run came
   * first, and 'unknown' if the records cannot tell. Absent while the run may be in progress.
   */
  declare outcome?: string;
}
/** The servers cannot tell whether this run has taken place, and will never accept it. */
export class RunRefusedError extends NoQuorumError {
  override code = 'HOLDFAST_NO_QUORUM';
}
/** The client was closed. */
export class CancelledError extends HoldfastError {}
/** A name, an option or the configuration is invalid. */
export class InvalidArgumentError extends HoldfastError {}
/** The login or the ACL permissions are wrong. */
export class PermissionDeniedError extends HoldfastError {}
/** Anything else, such as a missing file. */
export class OtherError extends HoldfastError {}
/**
 * A callback of `using` or `runOnce` has awaited its own lock for one second. With a shorter
 * `wait`, the call fails with a HeldError instead. Deadlocks elsewhere are not detected.
 */
export class DeadlockError extends HoldfastError {}
/** A callback has run, and failed to get another lock. `cause` is the error that it has thrown. */
export class InnerLockError extends HoldfastError {}
