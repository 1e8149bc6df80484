// Calls the program's `listener` in the async context of the caller whose lock an event is about.
//
// An event has only the lock's names. But it always comes just before the result of its call, so it
// waits for the next result of an acquire or a release with those names.
import { type Context, NO_CONTEXT, currentContext } from './context';
import type { Failure, LockId } from './native';
import type { LockEvent } from './types';

/** An acquire, and then its lock. */
interface Use {
  lockId: LockId;
  name: string;
  context: Context;
  state: 'waiting' | 'held' | 'ending';
}

/** The uses of one name, and the events that wait for their call's result. */
interface Name {
  uses: Set<Use>;
  grants: LockEvent[];
  endings: LockEvent[];
}

/** Only these failures of an acquire can follow a grant. */
const FAILURES_AFTER_GRANT = ['CancelledError', 'UndecidedError'];

/** Returns the name that events have for these names. */
function eventNameOf(names: readonly string[]): string {
  if (names.length === 1) return names[0];
  const inByteOrder = (a: string, b: string) => Buffer.compare(Buffer.from(a), Buffer.from(b));
  return [...new Set(names)].sort(inByteOrder).join(', ');
}

function isEnding(use: Use): boolean {
  return use.state === 'ending';
}

function findUse({ uses }: Name, isWanted: (use: Use) => boolean): Use | undefined {
  return uses.values().find(isWanted);
}

export class Listener {
  readonly #tell: (event: LockEvent) => void;
  readonly #isValid: (lockId: LockId) => boolean;
  readonly #uses = new Map<LockId, Use>();
  readonly #names = new Map<string, Name>();

  constructor(tell: (event: LockEvent) => void, isValid: (lockId: LockId) => boolean) {
    this.#tell = tell;
    this.#isValid = isValid;
  }

  /** Must be called in the caller's context. */
  onAcquireStarted(lockId: LockId, names: readonly string[]): void {
    const name = eventNameOf(names);
    const use: Use = { lockId, name, context: currentContext(), state: 'waiting' };
    const entry = this.#names.get(name) ?? { uses: new Set(), grants: [], endings: [] };
    entry.uses.add(use);
    this.#names.set(name, entry);
    this.#uses.set(lockId, use);
  }

  onAcquireEnded(lockId: LockId, failure: Failure | undefined, isTakeover: boolean): void {
    const use = this.#uses.get(lockId);
    if (!use) return;
    const wasGranted = !failure || FAILURES_AFTER_GRANT.includes(failure.errorClass);
    const grant = wasGranted && !isTakeover && this.#names.get(use.name)?.grants.shift();
    if (grant) use.context.runInAsyncScope(this.#tell, undefined, grant);
    use.state = 'held';
    if (failure) this.forget(lockId);
  }

  onReleaseStarted(lockId: LockId): void {
    const use = this.#uses.get(lockId);
    if (use) use.state = 'ending';
  }

  onReleaseEnded(lockId: LockId): void {
    const use = this.#uses.get(lockId);
    const entry = use && this.#names.get(use.name);
    if (!entry) return;
    const ending = entry.endings.shift();
    if (ending) use.context.runInAsyncScope(this.#tell, undefined, ending);
    this.forget(lockId);
    if (!findUse(entry, isEnding)) this.#tellWithoutContext(entry.endings);
  }

  /** A call that still waits gets its result all the same. */
  onCancelled(lockId: LockId): void {
    if (this.#uses.get(lockId)?.state === 'held') this.forget(lockId);
  }

  /** Any further event about the lock belongs to no caller. */
  forget(lockId: LockId): void {
    const use = this.#uses.get(lockId);
    const entry = use && this.#names.get(use.name);
    if (!entry) return;
    this.#uses.delete(lockId);
    entry.uses.delete(use);
    if (entry.uses.size > 0) return;
    this.#names.delete(use.name);
    this.#tellWithoutContext(entry.grants);
  }

  onEvent(event: LockEvent): void {
    const entry = this.#names.get(event.name);
    if (!entry) {
      this.#tellWithoutContext([event]);
    } else if (event.type === 'acquired') {
      entry.grants.push(event);
    } else {
      this.#onEnd(entry, event);
    }
  }

  #onEnd(entry: Name, event: LockEvent): void {
    const isLost = (use: Use) => use.state === 'held' && !this.#isValid(use.lockId);
    const lost = event.type === 'lost' && findUse(entry, isLost);
    if (lost) {
      lost.context.runInAsyncScope(this.#tell, undefined, event);
      this.forget(lost.lockId);
    } else if (findUse(entry, isEnding)) {
      entry.endings.push(event);
    } else {
      // The end of a lock that nobody has received must still follow its grant.
      this.#tellWithoutContext(entry.grants);
      this.#tellWithoutContext([event]);
    }
  }

  /** Empties `events`. */
  #tellWithoutContext(events: LockEvent[]): void {
    for (const event of events.splice(0)) NO_CONTEXT.runInAsyncScope(this.#tell, undefined, event);
  }
}
