// A native client (native.ts) that keeps its locks in a FakeStore instead of on servers.
import { Claim, type ClaimOwner } from './claim';
import type { FakeStore } from './store';
import {
  HOUR,
  type Settings,
  checkNameLength,
  checkReleaseToken,
  checkTtlLimits,
  toTerms,
} from './terms';
import type { Failure, LockId, NativeClient, NativeEvents, NativeOptions, Tag } from '../native';
import { RealDeadline } from '../real-time';

const NOT_HELD: Failure = { errorClass: 'LostError', message: 'the lock was released before' };

function formatDuration(milliseconds: number): string {
  return milliseconds % HOUR === 0 ? `${milliseconds / HOUR} h` : `${milliseconds / 1000} s`;
}

export class FakeClient implements NativeClient {
  readonly #store: FakeStore;
  readonly #settings: Settings;
  readonly #events: NativeEvents;
  readonly #keepsNodeAlive: boolean;
  /** The calls of event handlers that wait for `dispatch`. */
  readonly #queue: (() => void)[] = [];
  readonly #claims = new Map<LockId, Claim>();
  #lastId: LockId = 0n;
  #keepAlive?: RealDeadline;

  /** With `keepsNodeAlive`, a running block keeps Node alive, as it does with a real client. */
  constructor(
    store: FakeStore,
    settings: Settings,
    events: NativeEvents,
    { keepsNodeAlive }: { keepsNodeAlive: boolean },
  ) {
    this.#store = store;
    this.#settings = settings;
    this.#events = events;
    this.#keepsNodeAlive = keepsNodeAlive;
  }

  startAcquire(
    tag: Tag,
    names: readonly string[],
    options: NativeOptions,
    _metricLabel: string | undefined,
    releaseToken: string | undefined,
  ): LockId {
    const claim = new Claim(toTerms(names, options, this.#settings), this.#ownerFor(tag));
    if (releaseToken !== undefined) {
      checkReleaseToken(releaseToken);
      claim.releaseToken = releaseToken;
      claim.isAttached = true;
    }
    this.#store.acquire(claim);
    this.#lastId += 1n;
    this.#claims.set(this.#lastId, claim);
    return this.#lastId;
  }

  startExtend(tag: Tag, lock: LockId, ttl: number): Failure | undefined {
    const claim = this.#claims.get(lock);
    if (!claim) return NOT_HELD;
    checkTtlLimits(ttl, this.#settings);
    this.#queueResult(tag, this.#store.extend(claim, ttl));
  }

  startRelease(tag: Tag, lock: LockId, outcome: string): Failure | undefined {
    const claim = this.#take(lock);
    if (!claim) return NOT_HELD;
    this.#queueResult(tag, this.#store.release(claim, outcome));
  }

  startFinish(tag: Tag, lock: LockId, outcome: string): Failure | undefined {
    const claim = this.#take(lock);
    if (!claim) return NOT_HELD;
    this.#queueResult(tag, this.#store.finish(claim, outcome));
  }

  startBreak(tag: Tag, name: string): undefined {
    checkNameLength(name);
    this.#queueResult(tag, this.#store.breakLock(name));
  }

  startInspect(tag: Tag, name: string): undefined {
    checkNameLength(name);
    this.#queueResult(tag, this.#store.inspect(name));
  }

  confirm(lock: LockId): boolean {
    const held = this.validFor(lock) > 0;
    if (!held) this.cancel(lock);
    return held;
  }

  cancel(lock: LockId): void {
    const claim = this.#take(lock);
    if (claim) this.#store.cancel(claim);
  }

  detach(lock: LockId): string | Failure {
    const claim = this.#take(lock);
    if (!claim) return NOT_HELD;
    this.#store.detach(claim);
    return claim.releaseToken;
  }

  abandon(lock: LockId): void {
    const claim = this.#claims.get(lock);
    if (!claim) return;
    const limit = this.#store.abandon(claim);
    if (limit === Infinity) return;
    const notice =
      `the lock ${JSON.stringify(claim.name)} was garbage-collected without having been ` +
      `released, so it ends ${formatDuration(limit)} after it was acquired; ` +
      'keep a reference to it until you release it';
    this.#queueEvent(() => this.#events.onNotice(notice));
  }

  validFor(lock: LockId): number {
    return this.#claims.get(lock)?.validFor ?? 0;
  }

  fence(lock: LockId): number {
    return this.#claims.get(lock)?.fence ?? 0;
  }

  slot(lock: LockId): number {
    return this.#claims.get(lock)?.slot ?? 0;
  }

  recovery(lock: LockId): number {
    return this.#claims.get(lock)?.terms.run?.recovery ?? 0;
  }

  dispatch(): void {
    for (const callHandler of this.#queue.splice(0)) callHandler();
  }

  ref(): void {
    if (!this.#keepsNodeAlive) return;
    this.#keepAlive = new RealDeadline(Infinity, () => {});
    this.#keepAlive.keepNodeAlive();
  }

  unref(): void {
    this.#keepAlive?.cancel();
  }

  /** The locks that were used have been released or lost by now. A lost job keeps its record. */
  async close(): Promise<void> {
    for (const claim of this.#claims.values()) {
      if (claim.isHeld) this.#store.cancel(claim);
    }
  }

  free(): void {
    this.unref();
    this.#claims.clear();
  }

  // The fake has no metrics, and asks for no password.
  metrics(): string {
    return '';
  }
  givePassword(): void {}
  failPassword(): void {}

  /** Returns the claim of a lock, and forgets the lock. */
  #take(lock: LockId): Claim | undefined {
    const claim = this.#claims.get(lock);
    this.#claims.delete(lock);
    return claim;
  }

  /** Returns callbacks that turn what happens to a claim into events of the acquire with `tag`. */
  #ownerFor(tag: Tag): ClaimOwner {
    return {
      onAnswer: (failure) => this.#queueResult(tag, failure),
      onLost: (failure) => {
        this.#queueEvent(() => this.#events.onLossNotice(failure.message));
        this.#queueEvent(() => this.#events.onLost(tag, failure));
      },
      onLockEvent: (...event) => this.#queueEvent(() => this.#events.onLockEvent(...event)),
    };
  }

  #queueResult(tag: Tag, failure: Failure | undefined): void {
    this.#queueEvent(() => this.#events.onDone(tag, failure));
  }

  #queueEvent(callHandler: () => void): void {
    this.#queue.push(callHandler);
    // Fake timers may replace queueMicrotask, but not promises.
    void Promise.resolve().then(() => this.#events.onWake());
  }
}
