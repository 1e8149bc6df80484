// What the client knows of a lock that was granted, and how it ends that lock. The channel keeps
// this while the lock is held, even if the program has dropped its Lock (lock.ts).
import { Block, type BlockLock, enclosingBlocks } from './block';
import { CLIENT_CLOSED, type Channel, type Holder } from './channel';
import type { Context } from './context';
import { CancelledError, LostError, UndecidedError } from './errors';
import type { Grant } from './grant';
import { checkTtl } from './input';
import { LogTopic } from './log';
import { type Failure, type LockId, type Tag, STOPPED, orThrow, toError } from './native';

/** The outcome of a job that has succeeded. */
const OK = 'ok';

/** Both release the lock, but 'finish' spares one with `keepFor` or `detachOnFailure`. */
type Ending = 'release' | 'finish';

/**
 * Programs often let a lock expire instead of releasing it, but the native client keeps a lost lock
 * for its release. Once nothing refers to the lock, `detach` frees it there, and keeps its keys.
 */
const lostLocks = new FinalizationRegistry<{ channel: Channel; id: LockId }>(({ channel, id }) => {
  if (channel.state !== 'closed') channel.detach(id);
});

/** Returns the error for a granted lock that has ended before its caller could use it. */
function tooLateError(channel: Channel, names: readonly string[]): Error {
  if (channel.state !== 'open') return new CancelledError(CLIENT_CLOSED);
  return new UndecidedError(
    `the lock ${JSON.stringify(names)} ended before its work began, ` +
      'perhaps because the event loop was blocked. Try again, or raise its ttl',
  );
}

/** Whether an AbortSignal has stopped the work. A time limit is a failure of the work instead. */
function isAbort(error: Error | null | undefined): boolean {
  const cause = error?.cause as Error | null | undefined;
  return error?.name === 'AbortError' && cause?.name !== 'TimeoutError';
}

export class LockState implements Holder {
  readonly names: readonly string[];
  readonly slot: number;
  readonly recovery: number;
  /** The program's Lock, if a scope will end it. It then never counts as forgotten. */
  lockOfScope?: object;

  /** This reference also keeps the garbage collector from closing the client. */
  readonly #client: object;
  readonly #channel: Channel;
  readonly #id: LockId;
  readonly #tag: Tag;
  readonly #shared: boolean;
  readonly #releasesInBackground: boolean;
  readonly #isKept: boolean;
  readonly #isJob: boolean;
  readonly #isRecoverable: boolean;
  readonly #detachesOnFailure: boolean;
  readonly #blocksAtAcquire = enclosingBlocks();
  #block?: Block;
  /** Is made on demand, because that is slow. */
  #controller?: AbortController;
  #contextOfListeners?: Context;
  /** Why the work must stop: the lock is lost, the client is closed, or the program exits. */
  #stopReason?: LostError;
  #lost = false;
  /** Is set as soon as the release starts, or the lock is detached. */
  #released?: Promise<void>;
  #ending?: Ending;

  /** Accepts a grant. Call this only when the caller's code is sure to get the lock. */
  static confirm(client: object, channel: Channel, grant: Grant): LockState {
    const { lockId } = grant.call;
    if (channel.state === 'open' && channel.native.confirm(lockId)) {
      return new LockState(client, channel, grant);
    }
    channel.cancel(lockId);
    throw tooLateError(channel, grant.request.names);
  }

  constructor(client: object, channel: Channel, { request, call }: Grant) {
    this.#client = client;
    this.#channel = channel;
    this.#id = call.lockId;
    this.#tag = call.tag;
    this.#shared = request.options.shared ?? false;
    this.#releasesInBackground = request.releasesInBackground;
    this.#isKept = Boolean(request.options.keepFor);
    this.#isJob = (request.options.at ?? request.options.per) !== undefined;
    this.#isRecoverable = Boolean(request.options.recoveries);
    this.#detachesOnFailure = request.options.detachOnFailure ?? false;

    this.names = request.names;
    this.slot = channel.native.slot(this.#id);
    this.recovery = this.#isRecoverable ? channel.native.recovery(this.#id) : 0;
    channel.addHolder(this.#tag, this);
  }

  fence(): number {
    return this.#channel.native.fence(this.#id);
  }

  // What the members of Lock do.

  get validFor(): number {
    if (this.#stopReason || this.#released) return 0;
    return this.#channel.state === 'closed' ? 0 : this.#channel.native.validFor(this.#id);
  }

  get held(): boolean {
    return this.validFor > 0;
  }

  /** The signal's listeners run in `context`, whoever causes the abort. */
  signal(context: Context): AbortSignal {
    this.#controller ??= this.#newController();
    this.#contextOfListeners = context;
    if (this.#stopReason) this.#controller.abort(this.#stopReason);
    return this.#controller.signal;
  }

  async extend(ttl: number): Promise<void> {
    const wholeTtl = checkTtl(ttl);
    if (this.#released || this.#isEndedByClose()) throw this.whyNotHeld();
    const failure = await this.#channel.extend(this.#id, wholeTtl);
    if (failure) throw toError(failure);
  }

  release(): Promise<void> {
    if (this.#isLeftToExpire()) return Promise.reject(this.whyNotHeld());
    return this.#endOnce('release', OK);
  }

  async finish(): Promise<void> {
    if (this.#mayReleaseInBackground()) return this.#finishInBackground(OK);
    try {
      await this.#endOnce('finish', OK);
    } catch (error) {
      if (error instanceof LostError) throw error;
      this.#logFailedRelease(error);
    }
  }

  detach(): string {
    const releaseToken = orThrow(this.#channel.detach(this.#id));
    this.#released = Promise.resolve();
    this.#unregister();
    return releaseToken;
  }

  whyNotHeld(): LostError {
    if (this.#stopReason) return this.#stopReason;
    const names = JSON.stringify(this.names);
    if (this.#isLeftToExpire() && this.#detachesOnFailure) {
      return new LostError(`the end of its block has detached the lock ${names}. Attach it again`);
    }
    if (this.#isLeftToExpire()) {
      return new LostError(
        `the block of the lock ${names} has ended, which leaves it until its kept time. ` +
          'To end it earlier, release it inside the block, or call breakLock',
      );
    }
    return new LostError(`the lock ${names} was ${this.#released ? 'released' : 'lost'}`);
  }

  // The beginning and the end of a block, which is the code that runs under the lock.

  get block(): Block | undefined {
    return this.#block;
  }

  /** From now on, close() leaves the lock to its block. */
  beginBlock(): Block {
    this.#block = new Block({ client: this.#client, names: this.names, kind: this.#kind() });
    return this.#block;
  }

  /** Gives the lock up, and throws, if it has ended before any work under it. */
  throwIfTooLate(): void {
    if (this.held) return;
    this.#channel.cancel(this.#id);
    this.#unregister();
    throw tooLateError(this.#channel, this.names);
  }

  /** Ends the lock after its work has succeeded. */
  endAfterSuccess(): Promise<void> {
    // With this option, the caller takes a block without an error for a released lock.
    if (this.#detachesOnFailure) return this.#endOnce('release', OK);
    return this.finish();
  }

  /** Finishes the lock after its work has thrown. Never rejects, so that error wins. */
  async endAfterFailure(thrown: unknown): Promise<void> {
    const outcome = this.#outcomeOf(thrown);
    if (this.#mayReleaseInBackground()) return this.#finishInBackground(outcome);
    await this.#endOnce('finish', outcome).catch((error) => this.#logFailedRelease(error));
  }

  // What the channel and close() need: see Holder in channel.ts.

  outerBlocks(): Block[] {
    return this.#blocksAtAcquire.filter(
      (block) => block.lock.client === this.#client && !block.over.reached,
    );
  }

  onLost(failure: Failure): void {
    this.#lost = true;
    this.#unregister();
    if (!this.#released) lostLocks.register(this, { channel: this.#channel, id: this.#id });
    this.#stop(toError(failure));
  }

  tellToStop(why: string): void {
    if (this.#released || this.#stopReason) return;
    this.#stop(new LostError(`${this.names.join(', ')}: ${why}`));
  }

  async finishForClose(): Promise<void> {
    this.#unregister();
    try {
      await this.#channel.finish(this.#id, CLIENT_CLOSED);
    } catch {
      // The lock's owner has already started a release, or has detached the lock.
    }
  }

  /** A blocked event loop delays the report of a loss. A new signal has no listeners to run. */
  #newController(): AbortController {
    const controller = new AbortController();
    if (!this.#released && !this.held) controller.abort(this.whyNotHeld());
    return controller;
  }

  #kind(): BlockLock['kind'] {
    if (this.slot > 0) return 'permit';
    return this.#shared ? 'shared' : 'exclusive';
  }

  #stop(reason: LostError): void {
    this.#stopReason = reason;
    const abort = () => this.#controller?.abort(reason);
    // A block may wait for its signal's listeners, so a close() in one must not wait for the block.
    const owner = this.#block ?? this.outerBlocks().at(-1);
    this.#contextOfListeners?.runInAsyncScope(owner ? () => owner.enclose(abort) : abort);
  }

  /** Makes the client forget the lock: it gets no more events, and close() does not wait for it. */
  #unregister(): void {
    this.#channel.removeHolder(this.#tag);
    this.#block?.over.reach();
  }

  /** close() takes a lock outside a block at once, and leaves the others to their blocks. */
  #isEndedByClose(): boolean {
    const { state } = this.#channel;
    if (state !== 'closing') return state === 'closed';
    return !this.#block && this.outerBlocks().length === 0;
  }

  /** The native client has forgotten such a lock, so nothing here can release it any more. */
  #isLeftToExpire(): boolean {
    return (this.#isKept || this.#detachesOnFailure) && this.#ending === 'finish';
  }

  #endOnce(ending: Ending, outcome: string): Promise<void> {
    if (this.#released) return this.#released;
    this.#ending = ending;
    this.#released = this.#sendEnding(ending, outcome);
    return this.#released;
  }

  async #sendEnding(ending: Ending, outcome: string): Promise<void> {
    if (this.#isEndedByClose()) throw this.whyNotHeld();
    // A job that was asked to stop often returns normally, however far it has got.
    const wasCutShort = this.#isJob && outcome === OK && this.#stopReason && !this.#lost;
    try {
      const failure = await this.#channel[ending](this.#id, wasCutShort ? CLIENT_CLOSED : outcome);
      if (wasCutShort) throw this.whyNotHeld();
      if (failure) throw toError(failure);
    } finally {
      this.#unregister();
    }
  }

  /** A known loss must be reported, and costs no time: the release of a lost lock fails at once. */
  #mayReleaseInBackground(): boolean {
    return this.#releasesInBackground && this.held;
  }

  #finishInBackground(outcome: string): void {
    this.#endOnce('finish', outcome).catch((error) => this.#logFailedRelease(error));
    this.#block?.over.reach();
  }

  #logFailedRelease(error: unknown): void {
    const topic = error instanceof LostError ? LogTopic.LossAtRelease : LogTopic.FailedRelease;
    this.#channel.log(`the release of ${JSON.stringify(this.names)} failed: ${error}`, topic);
  }

  /** Returns what a job's history shows for a run that has thrown: usually the error's class. */
  #outcomeOf(thrown: unknown): string {
    const error = thrown as Error | null | undefined;
    const reason = this.#stopReason;
    // Work that was asked to stop may throw any error, which says nothing about the job itself.
    if (this.#isRecoverable && (reason || isAbort(error))) return STOPPED;
    const obeyedSignal = reason !== undefined && (error === reason || error?.cause === reason);
    // After close(), the signal's reason is a LostError although the lock was never lost.
    if (obeyedSignal && !this.#lost) return CLIENT_CLOSED;
    return String(error?.constructor?.name || 'Error');
  }
}
