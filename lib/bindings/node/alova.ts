import type { Client, LockOptions, Names } from './client';
import { HeldError } from './errors';
import { demand, toFields, toNames } from './input';
import type { Lock } from './lock';

export type LockerOptions = Pick<
  LockOptions,
  'ttl' | 'wait' | 'maxHold' | 'fair' | 'releaseInBackground'
>;

/** Returns a `locker` for the `l2Cache` of an alova instance, which `atomize` uses. */
export function alovaLocker(client: Client, options: LockerOptions = {}) {
  toFields(options, ['ttl', 'wait', 'maxHold', 'fair', 'releaseInBackground']);
  const { wait = 5000 } = options; // The default timeout of atomize.
  demand(wait < Infinity, 'wait must be finite: atomize checks its timeout only between tries');
  const locks = new Map<string, Lock>();
  const keyOf = (names: Names) => JSON.stringify(toNames(names).sort());
  return {
    async lock(names: Names) {
      const lock = await client.acquire(names, { ...options, wait }).catch((error) => {
        // atomize hides the reason.
        if (!(error instanceof HeldError)) client.log?.(`atomize cannot lock: ${error}`);
        throw error;
      });
      lock.begin?.(); // A test double has no internal members.
      const key = keyOf(names);
      if (!locks.has(key)) return void locks.set(key, lock);
      // An earlier caller has lost the lock, but still works. Its unlock would release this lock.
      await lock[Symbol.asyncDispose]();
      throw new HeldError(`${key} is still in use in this process`);
    },
    async unlock(names: Names) {
      const key = keyOf(names),
        lock = locks.get(key);
      demand(lock, `${key} was not locked by this locker`);
      locks.delete(key);
      await lock[Symbol.asyncDispose]();
    },
  };
}
