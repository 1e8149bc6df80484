// The client that programs use. Each call that takes a lock has the same three steps:
// 1. toRequest checks its arguments.
// 2. waitForGrant starts the acquire, and waits for the servers.
// 3. LockState.confirm accepts the grant, right before the caller's code gets the lock.
// A call with a callback then runs it in #runBlock, which ends the lock.
import { randomUUID } from 'node:crypto';
import { type Channel, describe } from './channel';
import type { Closer } from './closer';
import { AlreadyRunError, DeadlockError, HeldError } from './errors';
import { type Grant, toRequest, waitForGrant } from './grant';
import { errorForCaller } from './inner-lock';
import { type OptionName, checkBody, checkNames, checkOptions, checkText, demand } from './input';
import { type Lock, LockImpl } from './lock';
import { LockState } from './lock-state';
import { formatLabels } from './metrics';
import { UNFINISHED, orThrow, toError } from './native';
import { refusePendingWork } from './pending-work';
import type {
  AttachOptions,
  CloseOptions,
  Inspection,
  JobOptions,
  LockOptions,
  Names,
  RunResult,
} from './types';

export type Body<T> = (lock: Lock) => T | PromiseLike<T>;
/** The options of a lock. As in node-redlock, a ttl may stand before them. */
type Settings = [options?: LockOptions] | [ttl: number, options?: Omit<LockOptions, 'ttl'>];

const BASIC_OPTIONS: OptionName[] = ['ttl', 'wait', 'autoExtend', 'maxHold', 'owner', 'signal'];
const ATTACH_OPTIONS: OptionName[] = [...BASIC_OPTIONS, 'detachOnFailure'];
const COMMON_OPTIONS: OptionName[] = [...BASIC_OPTIONS, 'detached'];
const JOB_OPTIONS: OptionName[] = [
  ...COMMON_OPTIONS,
  'at',
  'per',
  'overlap',
  'unknown',
  'recoveries',
];
const LOCK_OPTIONS: OptionName[] = [
  ...COMMON_OPTIONS,
  'fair',
  'shared',
  'maxHolders',
  'releaseInBackground',
  'keepFor',
];
const READY_OPTIONS = LOCK_OPTIONS.filter((name) => name !== 'keepFor');
const LOCK_OPTIONS_AFTER_TTL = LOCK_OPTIONS.filter((name) => name !== 'ttl');

/** Merges a leading ttl, if there is one, into the options. */
function toLockOptions([ttlOrOptions = {}, optionsAfterTtl = {}]: Settings): LockOptions {
  if (typeof ttlOrOptions !== 'number') return ttlOrOptions;
  checkOptions(optionsAfterTtl, LOCK_OPTIONS_AFTER_TTL);
  return { ...optionsAfterTtl, ttl: ttlOrOptions };
}

/** With `at: new Date()`, each replica would have its own scheduled time, and run the job. */
function checkScheduledTime({ at, per }: JobOptions): void {
  demand(
    per || Number(at ?? 0) % 1000 === 0,
    'at must be a whole second. The current time differs between replicas, so each of them ' +
      'would run the job: pass the scheduled time, or add per: 60_000',
  );
}

/** A client for locks. A plain object can have this type. */
export type Client = Pick<ClientImpl, keyof ClientImpl>;

/** Whether an argument of `close` is probably meant as a time limit, such as `{ timeoutMs }`. */
function looksLikeTimeout(argument: unknown): boolean {
  const isPlainObject = argument?.constructor === Object;
  const values = isPlainObject ? Object.values(argument) : [argument];
  return values.some((value) => typeof value === 'number' && value > 0);
}

export class ClientImpl {
  readonly #channel: Channel;
  readonly #closer: Closer;

  /** @internal */
  constructor(channel: Channel, closer: Closer) {
    this.#channel = channel;
    this.#closer = closer;
  }

  /**
   * Runs `body` under the lock. Rejects with a LostError if the lock was lost meanwhile, with an
   * InnerLockError if `body` fails to get another lock, and with a TypeError if `body` returns work
   * that is not done yet, such as a generator, a read-only stream or an array of promises. Work
   * that has started goes on without the lock. An error of `body` takes precedence over a loss.
   */
  using<T>(names: Names, body: Body<T>): Promise<T>;
  using<T>(names: Names, options: LockOptions | number, body: Body<T>): Promise<T>;
  using<T>(names: Names, ttl: number, options: LockOptions, body: Body<T>): Promise<T>;
  async using<T>(names: Names, ...args: unknown[]): Promise<T> {
    const body = args.at(-1) as Body<T>;
    const options = toLockOptions(args.slice(0, -1) as Settings);
    checkBody(body);
    const request = toRequest(names, options, LOCK_OPTIONS);
    const grant = await waitForGrant(this, this.#channel, request);
    return await this.#runBlock(grant, body);
  }

  /** Runs `body` in only one of all processes that make this call for the same scheduled time. */
  async runOnce<T>(name: string, options: JobOptions, body: Body<T>): Promise<RunResult<T>> {
    demand((options?.at ?? options?.per) !== undefined, 'runOnce needs the option at or per');
    checkBody(body);
    const request = toRequest(name, options, JOB_OPTIONS);
    checkScheduledTime(options);
    let grant: Grant;
    try {
      grant = await waitForGrant(this, this.#channel, request);
    } catch (error) {
      if (error instanceof AlreadyRunError) return { ran: false, reason: error };
      if (!(error instanceof HeldError)) throw error;
      // The run's holder may be dead, so a task queue must not take this call for a success.
      if (error.outcome === UNFINISHED) throw error;
      this.log(`a run is skipped: ${error.message}`);
      return { ran: false, reason: error };
    }
    return { ran: true, value: await this.#runBlock(grant, body) };
  }

  /**
   * Locks all names together, until you release the lock. If it is garbage-collected before that,
   * and has no `maxHold`, it ends an hour after it was acquired. `await using` prevents that, but
   * keeping only its `signal` does not. In a generator, which its consumer may abandon, set a short
   * `maxHold`.
   */
  async acquire(names: Names, ...args: Settings): Promise<Lock> {
    const request = toRequest(names, toLockOptions(args), LOCK_OPTIONS);
    const grant = await waitForGrant(this, this.#channel, request);
    return this.#handOut(grant);
  }

  /** As `acquire`, but returns null if the lock is held. Other failures still reject. */
  async tryAcquire(names: Names, ...args: Settings): Promise<Lock | null> {
    try {
      return await this.acquire(names, ...args);
    } catch (error) {
      if (error instanceof HeldError || error instanceof DeadlockError) return null;
      throw error;
    }
  }

  /** Takes over a lock, and runs `body` under it, as `using` does. */
  attach<T>(names: Names, token: string, options: AttachOptions, body: Body<T>): Promise<T>;
  /**
   * Takes over a lock by the result of its `detach()`, and extends it as `acquire` does.
   * Its `fence` is 0.
   * Rejects with a HeldError while another worker has it, and with a LostError if it has ended.
   * The end of `await using`, close() and an exit release it even if it is kept, unless it is lost
   * or has `detachOnFailure`.
   */
  attach(names: Names, token: string, options?: AttachOptions): Promise<Lock>;
  async attach<T>(
    names: Names,
    token: string,
    options: AttachOptions = {},
    body?: Body<T>,
  ): Promise<T | Lock> {
    if (body !== undefined) checkBody(body);
    const releaseToken = checkText(token, 'the release token');
    const request = toRequest(names, options, ATTACH_OPTIONS);
    request.releaseToken = releaseToken;
    request.options.wait ??= 0;
    request.checksDeadlock = false; // It waits for a worker, not for the holder of the name.
    const grant = await waitForGrant(this, this.#channel, request);
    if (body) return await this.#runBlock(grant, body);
    return this.#handOut(grant);
  }

  /** Waits until the servers grant locks, by default for 60 s. A wrong login rejects at once. */
  async ready({
    wait = 60_000,
    ...options
  }: Pick<LockOptions, 'wait' | 'signal'> = {}): Promise<void> {
    checkOptions(options, READY_OPTIONS);
    await this.using(`holdfast-ready:${randomUUID()}`, { ...options, wait }, () => {});
  }

  /** Tells who holds a lock. Use it only for diagnosis, because that may change at any time. */
  async inspect(name: string): Promise<Inspection> {
    checkNames([name]);
    const failure = await this.#channel.inspect(name);
    if (!failure) return { held: false };
    if (failure.errorClass !== 'HeldError') throw toError(failure);
    return { held: true, holder: failure.holder, remaining: failure.remaining };
  }

  /**
   * Removes the holders of a name by force, and returns whether there were any. First make sure
   * that they are gone: a living holder works on until it notices the loss.
   */
  async breakLock(name: string): Promise<boolean> {
    checkNames([name]);
    const failure = await this.#channel.breakLock(name);
    if (!failure) return true;
    if (failure.errorClass !== 'LostError') throw toError(failure);
    return false;
  }

  /** Returns the metrics as text for Prometheus, with `labels` in each sample. Sends nothing. */
  metrics(labels: Record<string, string> = {}): string {
    this.#channel.throwUnlessOpen();
    return orThrow(this.#channel.native.metrics(formatLabels(labels)));
  }

  /** The same as `lock.extend(ttl)`, for programs that were written for node-redlock. */
  extend(lock: Lock, ttl: number): Promise<Lock> {
    return lock.extend(ttl);
  }

  /** The same as `lock.release()`, for programs that were written for node-redlock. */
  release(lock: Lock): Promise<void> {
    return lock.release();
  }

  /** As `close()`, but waits at most `timeout` for running blocks. It logs those that go on. */
  close(options: CloseOptions): Promise<void>;
  /**
   * Cancels all waits, and aborts the signal of each lock. A running `using` or `runOnce` keeps its
   * locks until it ends, and is awaited unless it is the caller. Other locks are released at once.
   * A lock that was acquired with `keepFor` stays until its kept time. Install shutdown handlers at
   * startup, because a handler that a callback has installed does not wait for that callback.
   */
  close(): Promise<void>;
  async close(options?: CloseOptions): Promise<void> {
    // As an event handler, this method gets other arguments, such as a signal's name.
    const timeout = options?.timeout;
    checkOptions({ timeout }, ['timeout']);
    if (timeout === undefined && looksLikeTimeout(options)) {
      this.log('close() ignores its argument. For a time limit, pass { timeout: MILLISECONDS }');
    }
    await this.#closer.close(timeout);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** @internal */
  log(message: string): void {
    this.#channel.log(message);
  }

  /** Accepts the grant for a caller who must end the lock, and may forget to. */
  #handOut(grant: Grant): Lock {
    const lock = new LockImpl(LockState.confirm(this, this.#channel, grant));
    this.#channel.abandonWith(lock, grant.call);
    return lock;
  }

  /**
   * Accepts the grant, runs `body` under the lock, and ends the lock. Such a lock is never
   * abandoned: `body` may await a promise that never settles, while its timers or server work on.
   */
  async #runBlock<T>(grant: Grant, body: Body<T>): Promise<T> {
    const state = LockState.confirm(this, this.#channel, grant);
    const lock = new LockImpl(state);
    const block = state.beginBlock();
    this.#channel.ref(); // Node stays alive while the block runs.
    let value: T;
    try {
      value = await block.run(() => body(lock));
      refusePendingWork(value, (error) => this.#logFailureOfRefusedWork(lock.names, error));
    } catch (error) {
      await state.endAfterFailure(error);
      throw errorForCaller(error);
    } finally {
      this.#channel.unref();
    }
    await state.endAfterSuccess();
    return value;
  }

  #logFailureOfRefusedWork(names: readonly string[], error: unknown): void {
    const work = `work that the function under ${JSON.stringify(names)} has returned`;
    this.log(`${work} has failed: ${describe(error)}`);
  }
}
