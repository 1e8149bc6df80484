// The options and results of the package's calls. All times are in milliseconds.

export type Names = string | readonly string[];

/** `reason` is a HeldError, or an AlreadyRunError, whose `outcome` says how that run ended. */
export type RunResult<T> =
  { ran: true; value: T } | { ran: false; reason: Error & { outcome?: string } };

export interface Inspection {
  held: boolean;
  holder?: string;
  remaining?: number;
}

/** `duration` is the wait of an acquired lock, and otherwise the hold, in milliseconds. */
export interface LockEvent {
  type: 'acquired' | 'released' | 'lost';
  name: string;
  duration: number;
}

export interface ClientOptions {
  /** Receives notices, such as why a call waits, and must not block. The default is stderr. */
  log?: ((message: string) => void) | undefined;
  /**
   * Returns the password of host:port. If it throws or takes over 30 s, the client keeps the
   * previous password.
   */
  password?: ((server: string) => string | PromiseLike<string>) | undefined;
  /** Gets each LockEvent, in the AsyncLocalStorage context of the code that wanted the lock. */
  listener?: ((event: LockEvent) => unknown) | undefined;
  /** Maps a lock's name to its `lock_label` in the metrics, such as order:42 to order. */
  metricLabel?: ((name: string) => string | undefined) | undefined;
}

export interface CloseOptions {
  /** How long to wait for running blocks, in milliseconds. They keep their locks until they end. */
  timeout?: number | undefined;
}

/** All times are in milliseconds. */
export interface CommonOptions {
  /** How long the lock lasts unless it is extended. Default: 10 s. */
  ttl?: number | undefined;
  /** How long to wait for the lock; may be Infinity. Default: one attempt, and 10 s for a job. */
  wait?: number | undefined;
  /** Whether the client extends the lock. Default: true. */
  autoExtend?: boolean | undefined;
  /** When extension ends, so that a hung process loses its lock. Default: no limit. */
  maxHold?: number | undefined;
  /** Cancels the wait, which rejects with `signal.reason`. Has no effect on a held lock. */
  signal?: AbortSignal | undefined;
  /** Who holds the lock and why, in up to 256 bytes, as others see it. Default: the client's. */
  owner?: string | undefined;
  /** Turns off the deadlock check, for a task that the enclosing block does not await. */
  detached?: boolean;
}

export type LockOptions = CommonOptions & {
  /** Whether the call queues instead of polling. Default: true. */
  fair?: boolean;
  /** Locks as a reader. Other callers are writers. */
  shared?: boolean;
  /** Takes one of this many permits. */
  maxHolders?: number;
  /**
   * A block ends without waiting for its release. A loss that only the servers know is logged.
   * Other clients may find the lock held for a moment, or for the TTL if the process is killed.
   */
  releaseInBackground?: boolean | undefined;
  /**
   * An exclusive lock stays taken for this long after its grant, up to 30 days, even if its block
   * or process ends. Only `release()` and `breakLock` end it earlier.
   */
  keepFor?: number | undefined;
};

export type AttachOptions = Pick<CommonOptions, 'ttl' | 'autoExtend' | 'maxHold' | 'signal'> & {
  /** How long to wait while another worker has the lock; may be Infinity. Default: 500 ms. */
  wait?: number | undefined;
  /** The `holder` that refused workers see. The lock keeps its own owner. */
  owner?: string | undefined;
  /**
   * A callback that throws, close() and an exit detach the lock instead of releasing it. So does
   * the end of `await using`, which cannot see a failure: call `release()` there after a success.
   * If the release after a successful callback fails, the call rejects with that error.
   */
  detachOnFailure?: boolean | undefined;
};

/**
 * `at` is the scheduled time, the same on all hosts: a Date, or milliseconds since 1970. Without
 * `per`, it must be a whole second.
 */
export type JobOptions = CommonOptions & {
  /** What happens while the previous run continues. Default: 'skip'. */
  overlap?: 'skip' | 'queue' | 'allow';
  /** If a restart or failover may have erased the run's record, 'run' risks a repeat. */
  unknown?: 'skip' | 'run';
  /**
   * How many times the next caller may start an interrupted run again, from 0 (the default) to 10.
   * The work must be safe to repeat. A run is interrupted if its process dies or exits, its lock is
   * lost, its client is closed, or its callback throws an AbortError. While another caller has such
   * a run in progress, the call waits for at least `ttl` plus 1 s, unless `wait` is 0. It then
   * rejects with a HeldError whose `outcome` is 'unfinished'.
   */
  recoveries?: number | undefined;
} & ({ at: Date | number; per?: number } | { at?: Date | number; per: number });
