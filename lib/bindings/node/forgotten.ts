// Notices the held locks of a client that the program has dropped without releasing them.
//
// An entry in a FinalizationRegistry would add a fifth to the cost of a short lock. So a lock is
// registered only if it is still held a moment after its grant.
import type { LockId, Tag } from './native';
import { RealDeadline } from './real-time';
import { TagTable } from './tag-table';

const REGISTRATION_DELAY_MS = 10;

/** Must not refer to the lock, not even through the listeners of its signal. */
interface LockKey {
  tag: Tag;
  lockId: LockId;
}

export class ForgottenLocks {
  readonly #registry: FinalizationRegistry<LockKey>;
  readonly #unregistered = new TagTable<{ lock: object; key: LockKey }>();
  #registration?: RealDeadline;

  /** `onCollected` may also be called for a lock that has ended. */
  constructor(onCollected: (key: LockKey) => void) {
    this.#registry = new FinalizationRegistry(onCollected);
  }

  /** `lock` is the object that the program has got. */
  watch(lock: object, key: LockKey): void {
    this.#unregistered.add(key.tag, { lock, key });
    if (this.#registration) return;
    this.#registration = new RealDeadline(REGISTRATION_DELAY_MS, () => this.#registerAll());
  }

  onEnded(tag: Tag): void {
    if (this.#unregistered.get(tag)) this.#unregistered.delete(tag);
  }

  #registerAll(): void {
    this.#registration = undefined;
    for (const { lock, key } of this.#unregistered.values()) {
      this.#unregistered.delete(key.tag);
      this.#registry.register(lock, key);
    }
  }
}
