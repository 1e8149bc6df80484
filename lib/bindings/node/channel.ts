// Loads the addon, and passes the events of one native client to the callers that wait for them.
import * as errors from './errors';

export type Failure = [code: number, message: string, holder: string, remaining: number];
export type Log = (message: string) => void;
export enum Op { Acquire, Extend, Release, ValidMs, Fence, Slot, Cancel, KeepAlive, Close }
const [DONE, LOST, NOTICE] = [1, 2, 3];
// In the order of holdfast_code, from 1.
const CLASSES = [errors.HeldError, errors.UndecidedError, errors.NoQuorumError, errors.LostError,
  errors.MisconfiguredError, errors.AlreadyRunError, errors.CancelledError,
  errors.InvalidArgumentError, errors.PermissionDeniedError];

export function toError([code, message, holder, remaining]: Failure) {
  const error = new (CLASSES[code - 1] ?? errors.OtherError)(message);
  return Object.assign(error, holder && { holder }, remaining >= 0 && { remaining });
}

let addon: Record<'open' | 'call', (...args: unknown[]) => unknown>;
try {
  if (process.platform !== 'linux') throw new Error(`this system is ${process.platform}`);
  addon = require('./native/holdfast.node');
} catch (cause) {
  throw new errors.OtherError('holdfast needs Linux with glibc (not Alpine), and a package that ' +
    `was built for ${process.arch}: ${cause}`, { cause });
}
const channels = new Set<Channel>();
// A listener of our own could not be sure to be the last. The addon releases the locks afterwards.
const emit = process.emit as (...args: unknown[]) => boolean;
process.emit = function (this: unknown, ...args: unknown[]) {
  try {
    return emit.apply(this, args);
  } finally {
    if (args[0] === 'exit') channels.forEach((channel) => channel.announceEnd('the program exits'));
  }
} as typeof process.emit;

export class Channel {
  /** The handlers of losses, by the tag of the acquire. A text says why the lock will end. */
  readonly watchers = new Map<number, (cause: Failure | string) => void>();
  readonly log: Log;
  closed?: Promise<void>;
  lastTag = 0;
  #calls = new Map<number, (failure?: Failure) => void>();
  #onClosed?: () => void;
  #users = 0;
  #handle: unknown;

  constructor(config: Uint8Array | undefined, path: Uint8Array | undefined, log: Log) {
    // A logger that throws must not keep other events from their callers.
    this.log = (message) => queueMicrotask(() => log(message));
    this.#handle = addon.open(config, path, this.#onEvents.bind(this));
    if (Array.isArray(this.#handle)) throw toError(this.#handle as Failure);
    channels.add(this);
  }

  /** Returns 0 once the client is freed. */
  call(op: Op, lock?: bigint, argument?: unknown) {
    return addon.call(this.#handle, op, lock, argument) as number;
  }

  /** Node stays alive while there are users. */
  use(change: 1 | -1) {
    this.#users += change;
    if (this.#users === Math.max(change, 0)) this.call(Op.KeepAlive, undefined, this.#users);
  }

  /** Starts a call under the next tag. For an acquire it returns the lock. */
  start(op: Op, target: unknown, argument: unknown, done: (failure?: Failure) => void) {
    if (this.closed) throw new errors.CancelledError('the client was closed');
    const result = addon.call(this.#handle, op, target, argument, ++this.lastTag);
    if (Array.isArray(result)) throw toError(result as Failure);
    this.#calls.set(this.lastTag, done);
    this.use(1);
    return result as bigint;
  }

  announceEnd(why: string) { this.watchers.forEach((watcher) => watcher(why)); }

  close() {
    if (this.closed) return this.closed;
    this.closed = new Promise((resolve) => { this.#onClosed = resolve; });
    this.announceEnd('the client was closed');
    this.call(Op.Close);
    return this.closed;
  }

  #onEvents(events?: unknown[]) {
    if (!events) {
      channels.delete(this);
      this.#handle = undefined;
      return this.#onClosed?.();
    }
    for (let i = 0; i < events.length; i += 3) {
      const type = events[i], tag = events[i + 1] as number, failure = events[i + 2] as Failure;
      if (type === LOST) this.watchers.get(tag)?.(failure);
      if (type === NOTICE) this.log(failure[1]);
      if (type !== DONE) continue;
      this.#calls.get(tag)?.(failure);
      this.#calls.delete(tag);
      this.use(-1);
    }
  }
}
