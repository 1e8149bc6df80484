import { AsyncLocalStorage } from 'node:async_hooks';
import { randomUUID } from 'node:crypto';
import type { Channel } from './channel';
import { AlreadyRunError, CancelledError, DeadlockError, HeldError } from './errors';
import { demand, noGenerator, toCString, toFields, toNames } from './input';
import { type Lock, LockImpl } from './lock';
import { type Failure, Op, toError } from './native';

export type Names = string | readonly string[];
export type Body<T> = (lock: Lock) => T | PromiseLike<T>;
export type RunResult<T> = { ran: true; value: T } | { ran: false; reason: Error };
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
  /** Receives notices, such as why a call waits. By default they go to stderr. */
  log?: ((message: string) => void) | undefined;
  /** Returns the present password of a server, which is given as host:port. */
  password?: ((server: string) => string | PromiseLike<string>) | undefined;
  listener?: ((event: LockEvent) => unknown) | undefined;
  /** Maps a lock's name to its `lock_label` in the metrics, such as order:42 to order. */
  metricLabel?: ((name: string) => string | undefined) | undefined;
}
/** All times are in milliseconds. */
export interface CommonOptions {
  ttl?: number | undefined;
  wait?: number | undefined;
  autoExtend?: boolean | undefined;
  maxHold?: number | undefined;
  /** Cancels the wait, which rejects with `signal.reason`. Has no effect on a held lock. */
  signal?: AbortSignal | undefined;
  /** Turns off the deadlock check, for a task that the enclosing block does not await. */
  detached?: boolean;
}
export type LockOptions = CommonOptions & {
  fair?: boolean;
  shared?: boolean;
  maxHolders?: number;
  /** A block ends without waiting for its release. A loss that only the servers know is logged. */
  releaseInBackground?: boolean | undefined;
};
/** `at` is the scheduled time: a Date, or milliseconds since 1970. */
export type JobOptions = CommonOptions & {
  overlap?: 'skip' | 'queue' | 'allow';
  /** If a restart or failover may have erased the run's record, 'run' risks a repeat. */
  unknown?: 'skip' | 'run';
} & ({ at: Date | number; per?: number } | { at?: Date | number; per: number });
type Settings = [options?: LockOptions] | [ttl: number, options?: Omit<LockOptions, 'ttl'>];

const COMMON_KEYS = ['ttl', 'wait', 'autoExtend', 'maxHold', 'signal', 'detached'];
const LOCK_KEYS = [...COMMON_KEYS, 'fair', 'shared', 'maxHolders', 'releaseInBackground'];
const JOB_KEYS = [...COMMON_KEYS, 'at', 'per', 'overlap', 'unknown'];
/** A running callback. `frame` is its name in stack traces. */
interface Block {
  lock: Lock;
  shared: boolean;
  frame: string;
}
const enclosing = new AsyncLocalStorage<Block[]>();
let blocks = 0;

const lastsASecond = (call: Promise<unknown>) =>
  new Promise((resolve, reject) => {
    const timer = setTimeout(resolve, 1000, true);
    call.then(() => resolve(false), reject).finally(() => clearTimeout(timer));
  });

/** Unrelated work may inherit a block's context. Only the async stack shows who awaits a call. */
function awaitsCaller({ frame }: Block) {
  const limit = Error.stackTraceLimit;
  Error.stackTraceLimit = Infinity;
  const { stack } = new Error();
  Error.stackTraceLimit = limit;
  return String(stack).includes(frame);
}

/** Accepts node-redlock's ttl before the options. */
function optionsOf([first = {}, second = {}]: Settings) {
  if (typeof first !== 'number') return first;
  toFields(second, LOCK_KEYS.slice(1));
  return { ...second, ttl: first };
}

/** A client for locks. A plain object can have this type. */
export type Client = Pick<ClientImpl, keyof ClientImpl>;

export class ClientImpl {
  #channel;
  /** @internal */
  constructor(channel: Channel) {
    this.#channel = channel;
  }

  /** Locks all names together. Release the lock even if it is lost. */
  async acquire(names: Names, ...args: Settings): Promise<Lock> {
    return await this.#acquire(names, optionsOf(args));
  }

  /** As `acquire`, but returns null if the lock is held. Other failures still reject. */
  async tryAcquire(names: Names, ...args: Settings): Promise<Lock | null> {
    return await this.acquire(names, ...args).catch((error) => {
      if (error instanceof HeldError || error instanceof DeadlockError) return null;
      throw error;
    });
  }

  /** Takes over a lock by the result of its `detach()`, and extends it once, by `ttl`. */
  async attach(names: Names, token: string, options: Pick<LockOptions, 'ttl'> = {}): Promise<Lock> {
    return await this.#acquire(names, options, ['ttl'], toCString(token, 'the release token'));
  }

  /** Waits until the servers grant locks, by default for 60 s. A wrong login rejects at once. */
  async ready({ wait = 60_000, ...options }: Pick<LockOptions, 'wait' | 'signal'> = {}) {
    // Not `using`: before Node 24, its AsyncLocalStorage slows down all promises of the program.
    await (await this.#acquire(`holdfast-ready:${randomUUID()}`, { ...options, wait })).finish();
  }

  /** Tells who holds a lock. Use it only for diagnosis, because that may change at any time. */
  async inspect(name: string): Promise<Inspection> {
    const failure = await new Promise<Failure | undefined>((done) =>
      this.#channel.start(Op.Inspect, undefined, Buffer.from(toNames([name])[0]), done),
    );
    if (!failure) return { held: false };
    const error = toError(failure);
    if (!(error instanceof HeldError)) throw error;
    return { held: true, holder: error.holder, remaining: error.remaining };
  }

  /** Returns the metrics as text for Prometheus, with `labels` in each sample. Sends nothing. */
  metrics(labels: Record<string, string> = {}): string {
    if (this.#channel.closed) throw new CancelledError('the client was closed');
    demand(labels && typeof labels === 'object', 'labels must be an object, such as { app: "a" }');
    const pairs = Object.entries(labels)
      .map(
        ([key, value]) =>
          `${key}="${String(value).replace(/[\\"]/g, '\\$&').replaceAll('\n', '\\n')}"`,
      )
      .join();
    const text = this.#channel.call<string | Failure>(Op.Metrics, 0n, toCString(pairs, 'a label'));
    if (typeof text !== 'string') throw toError(text);
    return text;
  }

  extend(lock: Lock, ttl: number) {
    return lock.extend(ttl);
  }
  release(lock: Lock) {
    return lock.release();
  }
  /** Cancels all waits and releases all locks. Finish the work under the locks first. */
  close() {
    return this.#channel.close();
  }
  [Symbol.asyncDispose]() {
    return this.close();
  }

  /** Runs `body` under the lock. Rejects with a LostError if the lock was lost meanwhile. */
  using<T>(names: Names, body: Body<T>): Promise<T>;
  using<T>(names: Names, options: LockOptions | number, body: Body<T>): Promise<T>;
  using<T>(names: Names, ttl: number, options: LockOptions, body: Body<T>): Promise<T>;
  async using<T>(names: Names, ...args: unknown[]) {
    const body = args.pop() as Body<T>,
      options = optionsOf(args as Settings);
    demand(typeof noGenerator(body) === 'function', 'the last argument must be a function');
    return this.#run(await this.#acquire(names, options), body, options.shared);
  }

  /** Runs `body` in only one of all processes that make this call for the same scheduled time. */
  async runOnce<T>(name: string, options: JobOptions, body: Body<T>): Promise<RunResult<T>> {
    demand((options?.at ?? options?.per) !== undefined, 'runOnce needs the option at or per');
    demand(typeof noGenerator(body) === 'function', 'the last argument must be a function');
    const result = await this.#acquire(name, options, JOB_KEYS).catch((error) => {
      if (error instanceof HeldError) this.#channel.log(`a run is skipped: ${error.message}`);
      if (error instanceof HeldError || error instanceof AlreadyRunError) return error;
      throw error;
    });
    if (result instanceof LockImpl) return { ran: true, value: await this.#run(result, body) };
    return { ran: false, reason: result };
  }

  async #acquire(given: Names, options: LockOptions, known = LOCK_KEYS, token?: Uint8Array) {
    const channel = this.#channel,
      names = toNames(given),
      fields = toFields(options, known);
    const { signal, detached, shared, maxHolders = 1, releaseInBackground: background } = options;
    signal?.throwIfAborted();
    let cancelled = false,
      cancel!: (reason: unknown) => void;
    const waiting = new Promise<LockImpl | Failure>((resolve, reject) => {
      const id = channel.start(
        Op.Acquire,
        names.map((n) => Buffer.from(n)),
        fields,
        (failure) => {
          signal?.removeEventListener('abort', onAbort);
          if (failure) resolve(failure);
          else if (channel.closed) cancel(new CancelledError('the client was closed'));
          else if (!cancelled) resolve(new LockImpl(channel, id, tag, names, this, background));
        },
        token,
        channel.labelOf(names),
      );
      const tag = channel.lastTag,
        onAbort = () => cancel(signal?.reason);
      cancel = (reason) => {
        cancelled = true;
        channel.call(Op.Cancel, id); // Releases the lock if it was granted meanwhile.
        reject(reason);
      };
      signal?.addEventListener('abort', onAbort);
    });
    // Other holders return permits too, so a wait for a second permit can succeed.
    const own =
      !detached &&
      enclosing
        .getStore()
        ?.find(
          ({ lock }) =>
            lock.client === this &&
            !(lock.slot && maxHolders > 1) &&
            names.some((name) => lock.names.includes(name)),
        );
    if (own && (await lastsASecond(waiting)) && own.lock.held) {
      const why =
        `a call waits for ${JSON.stringify(names)} in a block that holds that lock, ` +
        'and locks are not re-entrant. If the block does not await the call, set detached: true';
      if (!(shared && own.shared) && awaitsCaller(own)) cancel(new DeadlockError(why));
      else this.log(`possible deadlock: ${why}`);
    }
    const result = await waiting;
    if (result instanceof LockImpl) return result;
    throw toError(result); // Made here, the error has the caller in its stack.
  }

  async #run<T>(lock: Lock, body: Body<T>, shared = false) {
    const outer = enclosing.getStore()?.filter((block) => block.lock.held) ?? [];
    const frame = `holdfast_${++blocks}_block`;
    const named = Object.defineProperty(async () => await body(lock), 'name', { value: frame });
    let thrown;
    lock.begin();
    this.#channel.use(1);
    try {
      return noGenerator(await enclosing.run([...outer, { lock, shared, frame }], named));
    } catch (error) {
      thrown = error?.constructor?.name || 'Error';
      throw error;
    } finally {
      this.#channel.use(-1);
      await lock.finish(thrown);
    }
  }

  /** @internal */
  log(message: string) {
    this.#channel.log(message);
  }
}
