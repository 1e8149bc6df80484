// What fake servers know of one call, and how they report to its client.
import { randomBytes } from 'node:crypto';
import type { Terms } from './terms';
import type { Failure, NativeEvents } from '../native';
import type { RealDeadline } from '../real-time';
import type { LockEvent } from '../types';

/** The client that has made a claim. */
export interface ClaimOwner {
  /** The wait has ended. Without a failure, the lock is granted. */
  onAnswer(failure?: Failure): void;
  onLost(failure: Failure): void;
  onLockEvent: NativeEvents['onLockEvent'];
}

/** A waiting call, and then its lock. */
export class Claim {
  /** Is undefined once the lock is detached, and for the claim that stands for a kept time. */
  owner: ClaimOwner | undefined;
  /** A detached lock gives up single names when they are released by its token. */
  heldNames: readonly string[] = [];
  /** An attached lock shares it with the detached one. */
  releaseToken = randomBytes(16).toString('hex');
  /** Whether the call is `attach`. */
  isAttached = false;
  /** The `holder` that others see. An attached lock has that of the detached one. */
  holder: string;
  /** Whether the lock is extended automatically. */
  isExtended = false;
  /** Whether a waiting job has found its own run unfinished. */
  hasExtendedWait = false;
  ttl: number;
  /** When the hold has begun, in real time. */
  heldSince = 0;
  fence = 0;
  slot = 0;
  /** Ends the wait, and then the lock. */
  deadline?: RealDeadline;
  /** Makes a waiting job try again. */
  nextPoll?: RealDeadline;
  /** The start of the wait, and then of the hold. */
  #since = Date.now();

  constructor(
    public terms: Terms,
    owner?: ClaimOwner,
  ) {
    this.owner = owner;
    this.holder = terms.holder;
    this.ttl = terms.ttl;
  }

  /** All names as one text. A job or a permit has only one. */
  get name(): string {
    return this.terms.names.join(', ');
  }

  get isExclusive(): boolean {
    return !this.terms.shared && this.terms.permits === 0;
  }

  /** A job that allows overlap needs its name only to start. */
  get blocksOthers(): boolean {
    return this.terms.run?.overlap !== 'allow';
  }

  get isHeld(): boolean {
    return this.heldNames.length > 0;
  }

  get validFor(): number {
    return this.isHeld ? Math.min(this.ttl, this.deadline?.remaining ?? 0) : 0;
  }

  failure(errorClass: Failure['errorClass'], why: string): Failure {
    return { errorClass, message: `${this.name}: ${why}` };
  }

  /** Tells the owner's listener of the end of the wait or of the hold. */
  announce(type: LockEvent['type']): void {
    this.owner?.onLockEvent(type, this.name, Math.max(Date.now() - this.#since, 0));
    this.#since = Date.now();
  }

  stopTimers(): void {
    this.deadline?.cancel();
    this.nextPoll?.cancel();
  }
}
