// Lock servers for unit tests. The real client and lock classes run on a fake native client.
import { Channel } from './channel';
import { type Client, ClientImpl } from './client';
import { Closer } from './closer';
import { FakeClient } from './fake-client';
import { FakeStore } from './fake-store';
import type { ClientOptions } from './types';

/** Lock servers in this process, for unit tests on any system. */
export class FakeServers {
  readonly #store: FakeStore;

  constructor(readonly maxTtl = 30_000) {
    this.#store = new FakeStore(maxTtl);
  }

  /** Returns a client. All clients of these servers exclude each other. */
  open(options: ClientOptions = {}): Client {
    const channel = new Channel(({ events }) => new FakeClient(this.#store, events), options);
    return new ClientImpl(channel, new Closer(channel));
  }

  /** Makes another process hold the lock, until `lose`. Present holders lose it. */
  hold(name: string, holder = 'another process'): void {
    this.#store.giveToOutsider(name, holder);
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
