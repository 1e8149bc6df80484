/// <reference lib="esnext.disposable" preserve="true" />
import type { Channel } from './channel';
import { LostError, UndecidedError } from './errors';
import { toField } from './input';
import { type Failure, Op, toError } from './native';

const OK = Buffer.from('ok\0');

/** A lock that was acquired. A plain object can have this type. */
export type Lock = Pick<LockImpl, keyof LockImpl>;

export class LockImpl {
  /** The fencing token. With several names, it is that of the first name in byte order. */
  readonly fence: number;
  /** The fencing token of each of `names`. */
  readonly fences: readonly number[];
  /** The number of a permit, from 1 to `maxHolders`. For other locks it is 0. */
  readonly slot: number;
  #channel: Channel;
  #id: bigint;
  #tag: number;
  #inBackground: boolean;
  #controller?: AbortController; // Made on demand, because that is slow.
  #error?: LostError;
  #released?: Promise<void>;

  /** @internal */
  constructor(
    channel: Channel,
    id: bigint,
    tag: number,
    readonly names: readonly string[],
    /** @internal Keeps the garbage collector from closing it. */ readonly client: object,
    inBackground = false,
  ) {
    [this.#channel, this.#id, this.#tag, this.#inBackground] = [channel, id, tag, inBackground];
    this.fence = channel.call(Op.Fence, id);
    this.fences =
      names.length === 1
        ? [this.fence]
        : names.map((name) => channel.call(Op.Fence, id, Buffer.from(name)));
    this.slot = channel.call(Op.Slot, id);
    channel.watchers[tag] = (cause) => {
      if (typeof cause !== 'string') this.#error ??= toError(cause);
      else if (this.#released) return;
      else this.#error ??= new LostError(`${names.join(', ')}: ${cause}`);
      delete channel.watchers[tag];
      this.#controller?.abort(this.#error);
    };
  }

  /** For how many milliseconds the lock is certain to be held, by the local clock. */
  get validFor() {
    return this.#error || this.#released ? 0 : this.#channel.call(Op.ValidMs, this.#id);
  }
  /** Unlike `signal`, this is also correct while the event loop is blocked. */
  get held() {
    return this.validFor > 0;
  }
  /** The opposite of `held`, for routines that were written for node-redlock. */
  get aborted() {
    return !this.held;
  }
  /** Why the lock is not held. */
  get error() {
    return this.held ? undefined : this.#whyNotHeld();
  }
  /** Throws a LostError unless the lock is held. */
  check() {
    if (!this.held) throw this.#whyNotHeld();
  }

  /** Aborts with a LostError when the lock is lost, or before it expires or the client ends. */
  get signal(): AbortSignal {
    this.#controller ??= new AbortController();
    if (this.#error) this.#controller.abort(this.#error);
    return this.#controller.signal;
  }

  /** Makes the lock last for at least `ttl` milliseconds from now. */
  async extend(ttl: number): Promise<Lock> {
    return this.#send(Op.Extend, toField('ttl', ttl)).then(() => this);
  }
  /** Rejects with a LostError if the lock was lost. Later calls return the first result. */
  release() {
    return this.#release(OK);
  }
  /** Releases the lock. Only a loss is an error; other failures go to the log. */
  [Symbol.asyncDispose]() {
    return this.finish();
  }

  /** Stops extending the lock without releasing it, and returns the release token for `attach`. */
  detach() {
    this.check();
    const token = this.#channel.call<string | Failure>(Op.Detach, this.#id);
    if (typeof token !== 'string') throw toError(token);
    this.#released = Promise.resolve();
    delete this.#channel.watchers[this.#tag];
    return token;
  }

  /** @internal Begins a block. Other code may have blocked the event loop since the grant. */
  begin() {
    if (this.held) return;
    this.#channel.call(Op.Cancel, this.#id); // Another caller may run the lock's job.
    delete this.#channel.watchers[this.#tag];
    throw new UndecidedError(`the lock ${JSON.stringify(this.names)} ended before its work began`);
  }

  /** @internal Ends a block. `thrown` is the name of the block's own error. */
  async finish(thrown?: string) {
    const waits = !this.#inBackground || !this.held; // The release of a lost lock fails at once.
    const released = this.#release(thrown ? Buffer.from(`${thrown}\0`) : OK).catch((error) => {
      if (error instanceof LostError && waits && !thrown) throw error;
      this.#channel.log(`the release of ${JSON.stringify(this.names)} failed: ${error}`);
    });
    if (waits) await released;
  }

  #release(outcome: Uint8Array) {
    return (this.#released ??= this.#send(Op.Release, outcome));
  }

  async #send(op: Op, argument: unknown) {
    if (this.#channel.closed || this.#released) throw this.#whyNotHeld();
    const failure = await new Promise<Failure | undefined>((done) =>
      this.#channel.start(op, this.#id, argument, done),
    );
    if (op === Op.Release) delete this.#channel.watchers[this.#tag];
    if (failure) throw toError(failure);
  }

  #whyNotHeld() {
    const why = this.#released ? 'released' : 'lost';
    return this.#error ?? new LostError(`the lock ${JSON.stringify(this.names)} was ${why}`);
  }
}
