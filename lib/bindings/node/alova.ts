// Lets `atomize` of the request library alova use Holdfast's locks.
import type { Client } from './client';
import { HeldError } from './errors';
import { checkNames, checkOptions, demand } from './input';
import type { Lock } from './lock';
import type { LockOptions, Names } from './types';

export type LockerOptions = Pick<LockOptions, (typeof LOCKER_OPTIONS)[number]>;

const LOCKER_OPTIONS = [
  'ttl',
  'wait',
  'maxHold',
  'fair',
  'releaseInBackground',
  'keepFor',
  'owner',
] as const;
const DEFAULT_TIMEOUT_OF_ATOMIZE = 5000;

/** Returns the same text for the same names, in any order. */
function keyOf(names: Names): string {
  return JSON.stringify(checkNames(names).sort());
}

/** Acquires a lock for one request. A test double of a client or lock has no internal members. */
async function acquireForRequest(
  client: Client,
  names: Names,
  options: LockerOptions,
): Promise<Lock> {
  try {
    return await client.acquire(names, options);
  } catch (error) {
    // atomize hides the reason.
    if (!(error instanceof HeldError)) client.log?.(`atomize cannot lock: ${error}`);
    throw error;
  }
}

/** Ends a lock under which no request has run, so that it does not stay for `keepFor`. */
function giveBack(lock: Lock, { keepFor }: LockerOptions): PromiseLike<void> {
  return keepFor ? lock.release() : lock[Symbol.asyncDispose]();
}

/**
 * Returns a `locker` for the `l2Cache` of an alova instance, which `atomize` uses. Set it with
 * `Object.defineProperty`, because alova's adapters have only a getter for that property.
 */
export function alovaLocker(client: Client, options: LockerOptions = {}) {
  checkOptions(options, LOCKER_OPTIONS);
  const { wait = DEFAULT_TIMEOUT_OF_ATOMIZE } = options;
  demand(wait < Infinity, 'wait must be finite: atomize checks its timeout only between tries');
  const locksInUse = new Map<string, Lock>();

  return {
    async lock(names: Names): Promise<undefined> {
      const lock = await acquireForRequest(client, names, { ...options, wait });
      lock.state?.throwIfTooLate(); // Other code may have blocked the event loop since the grant.
      const key = keyOf(names);
      if (locksInUse.has(key)) {
        // An earlier caller has lost the lock, but still works. Its unlock would release this one.
        await giveBack(lock, options);
        throw new HeldError(`${key} is still in use in this process`);
      }
      lock.state?.beginBlock();
      locksInUse.set(key, lock);
    },

    async unlock(names: Names): Promise<void> {
      const key = keyOf(names);
      const lock = locksInUse.get(key);
      demand(lock, `${key} was not locked by this locker`);
      locksInUse.delete(key);
      await lock[Symbol.asyncDispose]();
    },
  };
}
