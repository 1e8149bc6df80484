// The interface of the lowest layer, which follows holdfast/c.h. The addon implements it for real
// servers, and testing.ts for fake ones. All times are in milliseconds.
import * as errors from './errors';
import type { LockEvent } from './types';

/** The number by which the native client knows a lock. */
export type LockId = bigint;
/** A number that pairs a call with its events. */
export type Tag = number;

/** The outcome that lets another caller finish the run of a job with `recoveries`. */
export const STOPPED = 'stopped';
/** The outcome of a HeldError for a job with `recoveries`, whose own run has no result yet. */
export const UNFINISHED = 'unfinished';

/** An error as plain data. `toError` turns it into an exception. */
export interface Failure {
  errorClass: keyof typeof errors;
  message: string;
  holder?: string;
  remaining?: number;
  outcome?: string;
}

/** The options that the native client needs for an acquire. An absent one has its default. */
export interface NativeOptions {
  ttl?: number;
  /** May be Infinity. */
  wait?: number;
  autoExtend?: boolean;
  /** Infinity and 0 mean no limit. */
  maxHold?: number;
  fair?: boolean;
  shared?: boolean;
  maxHolders?: number;
  at?: number;
  per?: number;
  overlap?: 'skip' | 'queue' | 'allow';
  unknown?: 'skip' | 'run';
  recoveries?: number;
  keepFor?: number;
  owner?: string;
  detachOnFailure?: boolean;
}

/** Each `start` method either returns a failure, or leads to exactly one `onDone` with its tag. */
export interface NativeClient {
  /** With a release token, takes a detached lock over. A granted lock still needs `confirm`. */
  startAcquire(
    tag: Tag,
    names: readonly string[],
    options: NativeOptions,
    metricLabel: string | undefined,
    releaseToken: string | undefined,
  ): LockId | Failure;
  startExtend(tag: Tag, lock: LockId, ttl: number): Failure | undefined;
  /** Also frees the lock. `outcome` is recorded if the lock is a job's. */
  startRelease(tag: Tag, lock: LockId, outcome: string): Failure | undefined;
  /** As `startRelease`, but a lock with `keepFor` or `detachOnFailure` stays. */
  startFinish(tag: Tag, lock: LockId, outcome: string): Failure | undefined;
  /** The call succeeds if the name is free, and otherwise fails with a HeldError. */
  startInspect(tag: Tag, name: string): Failure | undefined;
  /** The call succeeds if it has removed holders, and fails with a LostError if there were none. */
  startBreak(tag: Tag, name: string): Failure | undefined;

  /** Accepts a granted lock. Returns false, and frees the lock, if it has ended meanwhile. */
  confirm(lock: LockId): boolean;
  /** Gives up a wait, or a lock that was not used. Another caller may then run its job. */
  cancel(lock: LockId): void;
  /** Frees the lock without releasing it, and returns its release token. */
  detach(lock: LockId): string | Failure;
  /** Says that nobody can release the lock any more. Unless it has a `maxHold`, it gets one. */
  abandon(lock: LockId): void;
  validFor(lock: LockId): number;
  fence(lock: LockId): number;
  slot(lock: LockId): number;
  recovery(lock: LockId): number;

  metrics(labels: string): string | Failure;
  givePassword(tag: Tag, password: string): void;
  failPassword(tag: Tag, reason: string): void;

  /** Keeps Node alive until `unref`. */
  ref(): void;
  unref(): void;
  /** Passes the waiting events to their handlers. */
  dispatch(): void;
  /** Cancels all calls and finishes all locks. The last events then wait for `dispatch`. */
  close(): Promise<void>;
  /** No method may be called afterwards. */
  free(): void;
}

/** The handlers of a native client's events. No method but `dispatch` calls them. */
export interface NativeEvents {
  /** Events wait for a call of `dispatch`. On Node, most arrive without that detour. */
  onWake(): void;
  onDone(tag: Tag, failure: Failure | undefined): void;
  /** The confirmed lock whose acquire had this tag is lost, or is about to expire. */
  onLost(tag: Tag, failure: Failure): void;
  onNotice(message: string): void;
  /** The line for the log about a loss, whose `onLost` comes next. */
  onLossNotice(message: string): void;
  onPasswordRequest(tag: Tag, server: string): void;
  onLockEvent(type: LockEvent['type'], name: string, duration: number): void;
}

export interface Subscription {
  events: NativeEvents;
  /** Whether `onPasswordRequest` is called. */
  asksPassword: boolean;
  /** Whether `onLockEvent` is called. */
  listens: boolean;
}

/** Opens a native client. */
export type Connect = (subscription: Subscription) => NativeClient;

export function toError({ errorClass, message, ...details }: Failure): errors.HoldfastError {
  return Object.assign(new errors[errorClass](message), details);
}

function isFailure(result: unknown): result is Failure {
  return typeof result === 'object' && result !== null && 'errorClass' in result;
}

/** Returns the result of a native call, or throws if it is a failure. */
export function orThrow<T>(result: T | Failure): T {
  if (isFailure(result)) throw toError(result);
  return result;
}
