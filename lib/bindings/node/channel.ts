// Owns a native client. Turns its calls into promises, and passes its other events on: losses to
// the locks, and the rest to the program's `log`, `listener` and `password` functions.
import type { Block } from './block';
import { NO_CONTEXT } from './context';
import { CancelledError } from './errors';
import { ForgottenLocks } from './forgotten';
import { checkOptions, checkText } from './input';
import { Listener } from './listener';
import { LogTopic, logToStderr } from './log';
import {
  type Connect,
  type Failure,
  type LockId,
  type NativeClient,
  type NativeEvents,
  type NativeOptions,
  type Tag,
  orThrow,
} from './native';
import { TagTable } from './tag-table';
import type { ClientOptions, LockEvent } from './types';

export const CLIENT_CLOSED = 'the client was closed';

/** The end of a native call. It never rejects, and undefined means success. */
export type CallResult = Promise<Failure | undefined>;

/** An acquire that was started. */
export interface AcquireCall {
  lockId: LockId;
  tag: Tag;
  result: CallResult;
}

/** A held lock, as the channel and close() see it. */
export interface Holder {
  /** The block that runs under the lock, if any. */
  readonly block: Block | undefined;
  /** The client's running blocks inside which the lock was acquired. */
  outerBlocks(): Block[];
  onLost(failure: Failure): void;
  /** Aborts the lock's signal, but does not release the lock. */
  tellToStop(why: string): void;
  /** Finishes the lock behind its owner's back. Never rejects. */
  finishForClose(): Promise<void>;
}

type OnResult = (failure: Failure | undefined) => void;

interface PendingCall {
  resolve(failure: Failure | undefined): void;
  /** The lock that an acquire waits for. */
  awaitedLock: LockId | undefined;
  /** Runs as soon as the result arrives, before any later event. */
  onResult: OnResult | undefined;
}

/** Returns a thrown value as text, even if it refuses to be converted. */
export function describe(thrown: unknown): string {
  try {
    return String(thrown);
  } catch {
    return Object.prototype.toString.call(thrown);
  }
}

export class Channel implements NativeEvents {
  /**
   * open: all calls work.
   * closing: close() waits for blocks. Only their locks may still be extended and released.
   * closed: the native client is being closed, or is freed.
   */
  #state: 'open' | 'closing' | 'closed' = 'open';
  #native: NativeClient | undefined;
  #lastTag: Tag = 0;
  #refCount = 0;
  readonly #pendingCalls = new TagTable<PendingCall>();
  /** By the tag of their acquire. */
  readonly #holders = new TagTable<Holder>();
  readonly #forgottenLocks = new ForgottenLocks(({ tag, lockId }) => {
    if (this.#holders.get(tag)) this.#native?.abandon(lockId);
  });
  /** They wait for their loss, so that a logger that blocks runs only after the signal's abort. */
  readonly #lossNotices: string[] = [];
  readonly #options: ClientOptions;
  readonly #listener: Listener | undefined;

  constructor(connect: Connect, options: ClientOptions) {
    checkOptions(options, ['log', 'password', 'listener', 'metricLabel']);
    const { log, password, listener, metricLabel } = options;
    this.#options = { log, password, listener, metricLabel };
    this.#listener =
      listener &&
      new Listener(
        (event) => this.#tellListener(event),
        (lockId) => Boolean(this.#native?.validFor(lockId)),
      );
    this.#native = connect({
      events: this,
      asksPassword: password !== undefined,
      listens: listener !== undefined,
    });
    this.#native.dispatch(); // Its warnings about the configuration come before all others.
  }

  get state(): 'open' | 'closing' | 'closed' {
    return this.#state;
  }

  /** The native client, for calls that return at once. Throws once it is freed. */
  get native(): NativeClient {
    if (!this.#native) throw new CancelledError(CLIENT_CLOSED);
    return this.#native;
  }

  throwUnlessOpen(): void {
    if (this.#state !== 'open') throw new CancelledError(CLIENT_CLOSED);
  }

  /** Calls the program's logger in a microtask, so that one that throws disturbs no call. */
  log(message: string, topic = LogTopic.Other): void {
    const { log } = this.#options;
    if (!log) return logToStderr(topic, message);
    // Fake timers may replace queueMicrotask, but not promises.
    void Promise.resolve(message).then(log);
  }

  /** Keeps Node alive until each `ref` has had its `unref`. */
  ref(): void {
    this.#refCount += 1;
    if (this.#refCount === 1) this.#native?.ref();
  }

  unref(): void {
    this.#refCount -= 1;
    if (this.#refCount === 0) this.#native?.unref();
  }

  // Calls. Each throws if it cannot start.

  startAcquire(names: string[], options: NativeOptions, releaseToken?: string): AcquireCall {
    const label = this.#metricLabelOf(names);
    this.throwUnlessOpen();
    const tag = this.#newTag();
    const lockId = orThrow(this.native.startAcquire(tag, names, options, label, releaseToken));
    const listener = this.#listener;
    listener?.onAcquireStarted(lockId, names);
    const isTakeover = releaseToken !== undefined;
    const onResult: OnResult | undefined =
      listener && ((failure) => listener.onAcquireEnded(lockId, failure, isTakeover));
    return { lockId, tag, result: this.#registerCall(tag, lockId, onResult) };
  }

  extend(lockId: LockId, ttl: number): CallResult {
    const tag = this.#newTag();
    orThrow(this.native.startExtend(tag, lockId, ttl));
    return this.#registerCall(tag);
  }

  release(lockId: LockId, outcome: string): CallResult {
    const tag = this.#newTag();
    orThrow(this.native.startRelease(tag, lockId, outcome));
    return this.#registerEnding(tag, lockId);
  }

  /** As `release`, but a kept lock stays until its kept time. */
  finish(lockId: LockId, outcome: string): CallResult {
    const tag = this.#newTag();
    orThrow(this.native.startFinish(tag, lockId, outcome));
    return this.#registerEnding(tag, lockId);
  }

  breakLock(name: string): CallResult {
    this.throwUnlessOpen();
    const tag = this.#newTag();
    orThrow(this.native.startBreak(tag, name));
    return this.#registerCall(tag);
  }

  inspect(name: string): CallResult {
    this.throwUnlessOpen();
    const tag = this.#newTag();
    orThrow(this.native.startInspect(tag, name));
    return this.#registerCall(tag);
  }

  /** Gives up a wait, or a lock that was not used. */
  cancel(lockId: LockId): void {
    this.#native?.cancel(lockId);
    this.#listener?.onCancelled(lockId);
  }

  /** Frees a lock without releasing it, and returns its release token. */
  detach(lockId: LockId): string | Failure {
    this.#listener?.forget(lockId);
    return this.native.detach(lockId);
  }

  #newTag(): Tag {
    this.#lastTag += 1;
    return this.#lastTag;
  }

  /** Returns the promise that `onDone` resolves. Node stays alive until then. */
  #registerCall(tag: Tag, awaitedLock?: LockId, onResult?: OnResult): CallResult {
    this.ref();
    return new Promise((resolve) => {
      this.#pendingCalls.add(tag, { resolve, awaitedLock, onResult });
    });
  }

  #registerEnding(tag: Tag, lockId: LockId): CallResult {
    const listener = this.#listener;
    listener?.onReleaseStarted(lockId);
    return this.#registerCall(tag, undefined, listener && (() => listener.onReleaseEnded(lockId)));
  }

  /** Calls the listener in a microtask, so that one that throws disturbs no call. */
  #tellListener(event: LockEvent): void {
    Promise.resolve(event)
      .then(this.#options.listener)
      .catch((error) => this.log(`the listener failed: ${describe(error)}`));
  }

  /** Asks the program's `metricLabel` function, whose failure must not fail the acquire. */
  #metricLabelOf(names: string[]): string | undefined {
    const { metricLabel } = this.#options;
    if (!metricLabel) return undefined;
    const [firstName] = names.toSorted();
    try {
      return checkText(metricLabel(firstName) ?? '', 'a label');
    } catch {
      return 'other';
    }
  }

  // Held locks. While a lock is listed here, its client is not garbage-collected.

  addHolder(tag: Tag, holder: Holder): void {
    this.#holders.add(tag, holder);
  }

  removeHolder(tag: Tag): void {
    this.#holders.delete(tag);
    this.#forgottenLocks.onEnded(tag);
  }

  /** Limits the extension of a lock if it is still held when `lock` is garbage-collected. */
  abandonWith(lock: object, { tag, lockId }: AcquireCall): void {
    this.#forgottenLocks.watch(lock, { tag, lockId });
  }

  holders(): Holder[] {
    return this.#holders.values();
  }

  // The two steps of closing. closer.ts waits for the running blocks between them.

  /** Refuses new acquires, and cancels those that wait. */
  beginClosing(): void {
    this.#state = 'closing';
    for (const { awaitedLock } of this.#pendingCalls.values()) {
      if (awaitedLock !== undefined) this.cancel(awaitedLock);
    }
  }

  /** Closes and frees the native client, which ends all calls that are left. */
  async finishClosing(): Promise<void> {
    const { native } = this;
    this.#state = 'closed';
    await native.close();
    native.dispatch();
    this.#native = undefined;
    native.free();
  }

  // The events of the native client.

  onWake(): void {
    this.#native?.dispatch();
  }

  onDone(tag: Tag, failure: Failure | undefined): void {
    const call = this.#pendingCalls.get(tag);
    if (!call) return; // The native client also reports its own close, with the tag 0.
    this.#pendingCalls.delete(tag);
    call.onResult?.(failure);
    call.resolve(failure);
    this.unref();
  }

  onLost(tag: Tag, failure: Failure): void {
    for (const notice of this.#lossNotices.splice(0)) {
      NO_CONTEXT.runInAsyncScope(() => this.log(notice, LogTopic.Loss));
    }
    this.#holders.get(tag)?.onLost(failure);
  }

  onLossNotice(message: string): void {
    this.#lossNotices.push(message);
  }

  onNotice(message: string): void {
    NO_CONTEXT.runInAsyncScope(() => this.log(message));
  }

  onLockEvent(type: LockEvent['type'], name: string, duration: number): void {
    this.#listener?.onEvent({ type, name, duration });
  }

  onPasswordRequest(tag: Tag, server: string): void {
    void NO_CONTEXT.runInAsyncScope(() => this.#answerPasswordRequest(tag, server));
  }

  async #answerPasswordRequest(tag: Tag, server: string): Promise<void> {
    const { password } = this.#options;
    try {
      const answer = checkText(await password?.(server), 'its result');
      this.#native?.givePassword(tag, answer);
    } catch (error) {
      this.#native?.failPassword(tag, `the password function failed: ${describe(error)}`);
    }
  }
}
