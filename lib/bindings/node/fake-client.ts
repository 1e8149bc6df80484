// A native client (native.ts) that keeps its locks in a FakeStore instead of on servers.
import type { Claim, ClaimOwner, FakeStore } from './fake-store';
import type { Failure, LockId, NativeClient, NativeEvents, NativeOptions, Tag } from './native';

const NOT_HELD: Failure = { errorClass: 'LostError', message: 'the lock was released before' };

export class FakeClient implements NativeClient {
  readonly #store: FakeStore;
  readonly #events: NativeEvents;
  /** The calls of event handlers that wait for `dispatch`. */
  readonly #queue: (() => void)[] = [];
  readonly #claims = new Map<LockId, Claim>();
  #lastId: LockId = 0n;

  constructor(store: FakeStore, events: NativeEvents) {
    this.#store = store;
    this.#events = events;
  }

  startAcquire(
    tag: Tag,
    names: readonly string[],
    options: NativeOptions,
    _metricLabel: string | undefined,
    releaseToken: string | undefined,
  ): LockId {
    const owner = this.#ownerFor(tag);
    const claim =
      releaseToken === undefined
        ? this.#store.acquire(names, options, owner)
        : this.#store.attach(names, options, owner, releaseToken);
    this.#lastId += 1n;
    this.#claims.set(this.#lastId, claim);
    return this.#lastId;
  }

  startExtend(tag: Tag, lock: LockId, ttl: number): Failure | undefined {
    const claim = this.#claims.get(lock);
    if (!claim) return NOT_HELD;
    this.#queueResult(tag, this.#store.extend(claim, ttl));
  }

  startRelease(tag: Tag, lock: LockId, outcome: string): Failure | undefined {
    const claim = this.#take(lock);
    if (!claim) return NOT_HELD;
    this.#queueResult(tag, this.#store.release(claim, outcome));
  }

  startInspect(tag: Tag, name: string): undefined {
    this.#queueResult(tag, this.#store.inspect(name));
  }

  confirm(lock: LockId): boolean {
    const held = this.validFor(lock) > 0;
    if (!held) this.cancel(lock);
    return held;
  }

  cancel(lock: LockId): void {
    const claim = this.#take(lock);
    if (!claim) return;
    // A lock that was being taken over is left for the next attempt.
    if (claim.releaseToken) {
      this.#store.detach(claim);
    } else {
      this.#store.cancel(claim);
    }
  }

  detach(lock: LockId): string | Failure {
    const claim = this.#take(lock);
    return claim ? this.#store.detach(claim) : NOT_HELD;
  }

  validFor(lock: LockId): number {
    const claim = this.#claims.get(lock);
    return claim ? this.#store.validFor(claim) : 0;
  }

  fence(lock: LockId): number {
    return this.#claims.get(lock)?.fence ?? 0;
  }

  slot(lock: LockId): number {
    return this.#claims.get(lock)?.slot ?? 0;
  }

  dispatch(): void {
    for (const callHandler of this.#queue.splice(0)) callHandler();
  }

  async close(): Promise<void> {
    for (const claim of this.#claims.values()) this.#store.cancel(claim);
  }

  free(): void {
    this.#claims.clear();
  }

  // The fake has no metrics, asks for no password, and has no handle that could keep Node alive.
  metrics(): string {
    return '';
  }
  givePassword(): void {}
  failPassword(): void {}
  ref(): void {}
  unref(): void {}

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
        this.#queueEvent(() => this.#events.onNotice(failure.message));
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
