/// <reference lib="esnext.disposable" preserve="true" />
// The lock that programs get. The client keeps only its LockState, so this object's
// garbage collection shows that the program can no longer release it.
import { currentContext } from './context';
import type { LostError } from './errors';
import type { LockState } from './lock-state';

/** A lock that was acquired. A plain object can have this type. */
export type Lock = Pick<LockImpl, keyof LockImpl>;

function finish(this: LockImpl): Promise<void> {
  return this.state.finish();
}

export class LockImpl {
  readonly names: readonly string[];
  /** The fencing token. With several names, it exceeds the earlier tokens of each of them. */
  readonly fence: number;
  /** `fence` once for each of `names`, because all names have the same fencing token. */
  readonly fences: readonly number[];
  /** The number of a permit, from 1 to `maxHolders`. For other locks it is 0. */
  readonly slot: number;
  /** For a job with `recoveries`: 0 in the first start of a run, and then from 1. Otherwise 0. */
  readonly recovery: number;

  readonly #state: LockState;
  /** It is not in the state, because a program may keep this lock in its async context. */
  readonly #contextOfCaller = currentContext();

  /** @internal */
  constructor(state: LockState) {
    this.#state = state;
    this.names = state.names;
    this.fence = state.fence();
    this.fences = this.names.map(() => this.fence);
    this.slot = state.slot;
    this.recovery = state.recovery;
  }

  /** @internal */
  get state(): LockState {
    return this.#state;
  }

  /** For how many milliseconds the lock is certain to be held, by the local clock. */
  get validFor(): number {
    return this.#state.validFor;
  }

  /** Unlike `signal`, this is also correct while the event loop is blocked. */
  get held(): boolean {
    return this.#state.held;
  }

  /** The opposite of `held`, for routines that were written for node-redlock. */
  get aborted(): boolean {
    return !this.held;
  }

  /** Why the lock is not held. */
  get error(): LostError | undefined {
    return this.held ? undefined : this.#state.whyNotHeld();
  }

  /** Throws a LostError unless the lock is held. */
  check(): void {
    if (!this.held) throw this.#state.whyNotHeld();
  }

  /**
   * Aborts with a LostError when the lock is lost, or before it expires or the client ends. Its
   * handlers run in the AsyncLocalStorage context of the code that requested the lock.
   */
  get signal(): AbortSignal {
    return this.#state.signal(this.#contextOfCaller);
  }

  /** Makes the lock last for at least `ttl` milliseconds from now. */
  async extend(ttl: number): Promise<Lock> {
    await this.#state.extend(ttl);
    return this;
  }

  /**
   * Ends the lock at once, even a kept one. Rejects with a LostError if the lock was lost. Later
   * calls return the first result.
   */
  release(): Promise<void> {
    return this.#state.release();
  }

  /**
   * Releases the lock, but leaves one that was acquired with `keepFor` until its kept time, and
   * detaches one with `detachOnFailure`. Only a loss is an error; other failures go to the log.
   * If the scope throws too, you get a SuppressedError: `error` is the loss, `suppressed` is yours.
   */
  get [Symbol.asyncDispose](): () => Promise<void> {
    // `await using` reads this at its declaration. V8 collects a function that awaits a promise
    // that never settles, while the timers that it has started work on under the lock.
    if (#state in this) this.#state.lockOfScope = this;
    return finish;
  }

  /** Without a setter, CommonJS would silently ignore an assignment, such as that of a spy. */
  set [Symbol.asyncDispose](value: () => Promise<void>) {
    Object.defineProperty(this, Symbol.asyncDispose, { value, writable: true, configurable: true });
  }

  /** Stops extending the lock without releasing it, and returns the release token for `attach`. */
  detach(): string {
    this.check();
    return this.#state.detach();
  }
}
