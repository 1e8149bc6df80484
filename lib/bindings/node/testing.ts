// Lock servers for unit tests. The real client and lock classes run on a fake native client.
import { Channel } from './channel';
import { type Client, ClientImpl } from './client';
import { Closer } from './closer';
import { FakeClient } from './fake/client';
import { FakeStore } from './fake/store';
import type { Connect } from './native';
import type { ClientOptions } from './types';

/**
 * Lock servers in this process, for unit tests on any system. Waits and locks end in real time even
 * if the clock is frozen. Advancing fake timers makes waits time out sooner, and expires locks that
 * have `autoExtend: false`.
 *
 * Fake servers apply the limits, queueing and job rules of real ones. They ignore `fair` and
 * `unknown`, have no metrics, never call a password function, and word their messages differently.
 * With the URL `fake://`, only the settings `maxTtl`, `minTtl`, `lock.ttl`, `lock.wait` and
 * `lock.maxHold` apply. Unknown keys and malformed values are refused, but no file is read, and
 * nothing checks that settings fit your servers.
 */
export class FakeServers {
  readonly #store = new FakeStore();

  constructor(readonly maxTtl = 30_000) {}

  /** Returns a client. All clients of these servers exclude each other. */
  open(options: ClientOptions = {}): Client {
    // A test may hold a lock with a block that never ends, and its process must still exit.
    const connect: Connect = ({ events }) =>
      new FakeClient(this.#store, { maxTtl: this.maxTtl }, events, { keepsNodeAlive: false });
    const channel = new Channel(connect, options);
    return new ClientImpl(channel, new Closer(channel));
  }

  /** Makes another process hold the lock, until `lose`. Present holders lose it. */
  hold(name: string, holder = 'another process'): void {
    this.#store.giveToOutsider(name, { holder, remaining: this.maxTtl });
  }

  /** Takes the lock from all its holders. */
  lose(name: string): void {
    this.#store.takeFromAll(name);
  }

  /** While the servers are unavailable, calls wait or fail with NoQuorumError. */
  setAvailable(available: boolean): void {
    this.#store.setAvailable(available);
  }
}
