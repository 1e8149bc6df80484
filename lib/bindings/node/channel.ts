// Passes the events of one native client to the callers that wait for them.
import type { ClientOptions } from './client';
import { CancelledError } from './errors';
import { toCString, toFields } from './input';
import { type Connect, Event, type Failure, type Native, Op, toError } from './native';

const LOCK_EVENTS = ['acquired', 'released', 'lost'] as const; // From Event.LockAcquired on.
/** The open clients of real servers. */
export const channels = new Set<Channel>();
// A listener of our own could not be sure to be the last. The addon releases the locks afterwards.
const emit = process.emit as (...args: unknown[]) => boolean;
process.emit = function (this: unknown, ...args: unknown[]) {
  try {
    return emit.apply(this, args);
  } finally {
    if (args[0] === 'exit') channels.forEach((channel) => channel.announceEnd('the program exits'));
  }
} as typeof process.emit;

/** A Map's outdated tables keep deleted entries alive, which makes garbage collection slow. */
type ByTag<T> = Record<number, T>;

export class Channel {
  /** The handlers of losses, by the tag of the acquire. A text says why the lock will end. */
  readonly watchers: ByTag<(cause: Failure | string) => void> = {};
  readonly log: (message: string) => void;
  closed?: Promise<void>;
  lastTag = 0;
  #calls: ByTag<(failure?: Failure) => void> = {};
  #users = 0;
  #native: Native | undefined;

  constructor(
    connect: Connect,
    options: ClientOptions,
    private password = options?.password,
    private listener = options?.listener,
    private metricLabel = options?.metricLabel,
  ) {
    toFields(options, ['log', 'password', 'listener', 'metricLabel']);
    const { log = (message: string) => console.warn('holdfast: %s', message) } = options;
    // A logger that throws must not keep other events from their callers.
    this.log = (message) => queueMicrotask(() => log(message));
    this.#native = connect(() => this.#dispatch(), Boolean(password));
    if (listener) this.call(Op.Listen);
  }

  labelOf(names: string[]) {
    try {
      return this.metricLabel && toCString(this.metricLabel([...names].sort()[0]) ?? '', 'a label');
    } catch {
      return Buffer.from('other\0');
    }
  }

  /** Returns 0 once the client is freed. */
  call<T = number>(op: Op, lock?: bigint, argument?: unknown) {
    return (this.#native?.(op, lock, argument) ?? 0) as T;
  }

  /** Node stays alive while there are users. */
  use(change: 1 | -1) {
    this.#users += change;
    if (this.#users === Math.max(change, 0)) this.call(this.#users ? Op.Ref : Op.Unref);
  }

  /** Starts a call under the next tag. For an acquire it returns the lock. */
  start(
    op: Op,
    target: unknown,
    argument: unknown,
    done: (failure?: Failure) => void,
    token?: Uint8Array,
    label?: Uint8Array,
  ) {
    if (this.closed) throw new CancelledError('the client was closed');
    const result = this.#native?.(op, target, argument, ++this.lastTag, token, label);
    if (Array.isArray(result)) throw toError(result as Failure);
    this.#calls[this.lastTag] = done;
    this.use(1);
    return result as bigint;
  }

  announceEnd(why: string) {
    for (const tag in this.watchers) this.watchers[tag](why);
  }

  close() {
    // The holders are told first, and their listeners already find the client closed.
    this.closed ??= Promise.resolve().then(async () => {
      await this.call(Op.Close);
      this.#dispatch();
      this.call(Op.Free);
      this.#native = undefined;
      channels.delete(this);
    });
    this.announceEnd('the client was closed');
    return this.closed;
  }

  #dispatch() {
    const events = this.call<unknown[]>(Op.Events) || [];
    for (let i = 0; i < events.length; i += 3) {
      const type = events[i],
        tag = events[i + 1] as number,
        failure = events[i + 2] as Failure;
      if (type === Event.Lost) this.watchers[tag]?.(failure);
      if (type === Event.Notice) this.log(toError(failure).message);
      if (type === Event.Password) this.#givePassword(tag, failure[1]);
      const kind = LOCK_EVENTS[(type as number) - Event.LockAcquired];
      if (kind) {
        Promise.resolve({ type: kind, name: failure[1], duration: tag / 1000 })
          .then(this.listener)
          .catch((error) => this.log(`the listener failed: ${error}`));
      }
      if (type !== Event.Done || !this.#calls[tag]) continue;
      this.#calls[tag](failure);
      delete this.#calls[tag];
      this.use(-1);
    }
  }

  async #givePassword(tag: number, server: string) {
    const answer = (fails: bigint, text: unknown) => this.#native?.(Op.Password, fails, text, tag);
    try {
      answer(0n, toCString(await this.password?.(server), 'its result'));
    } catch (error) {
      answer(1n, Buffer.from(`the password function failed: ${error}\0`));
    }
  }
}
