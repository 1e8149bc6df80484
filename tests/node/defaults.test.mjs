// A lock that is taken without any option lasts as long as its work.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { alovaLocker } from 'holdfast';
import { LONG, client, startServers } from './support.mjs';

const { config } = await startServers();
// The default ttl makes this test take 30 s, so the quick run configures a shorter one.
const TTL = LONG ? 10_000 : 2000;
const settings = LONG ? {} : { lock: { ttl: `${TTL}ms` } };

async function workAndRelease(lock, work) {
  await work();
  await lock.release();
}

const tokenOf = async (locks, name) => (await locks.acquire(name)).detach();

/** Each calls `work` under the lock `name`. */
const CALLS = {
  using: (locks, name, work) => locks.using(name, work),
  runOnce: (locks, name, work) => locks.runOnce(name, { per: 60_000 }, work),
  acquire: async (locks, name, work) => workAndRelease(await locks.acquire(name), work),
  async attach(locks, name, work) {
    const lock = await locks.attach(name, await tokenOf(locks, name));
    await workAndRelease(lock, work);
  },
  async 'attach with a callback'(locks, name, work) {
    await locks.attach(name, await tokenOf(locks, name), {}, work);
  },
  async alovaLocker(locks, name, work) {
    const locker = alovaLocker(locks);
    await locker.lock(name);
    await work();
    await locker.unlock(name);
  },
};

async function assertLastsForThreeTtls(t, servers, name) {
  const locks = client(t, { ...servers, ...settings });
  const rival = client(t, servers);
  await Promise.all([locks.ready(), rival.ready()]);
  await CALLS[name](locks, name, async () => {
    for (const end = performance.now() + 3 * TTL; performance.now() < end; await sleep(100)) {
      assert.equal(await rival.tryAcquire(name), null);
    }
  });
}

test('nobody else gets a lock during three ttls of work', { concurrency: true }, async (t) => {
  const variants = Object.entries({ fake: { nodes: ['fake://'] }, real: config }).flatMap(
    ([kind, servers]) =>
      Object.keys(CALLS).map((name) =>
        t.test(`${kind}: ${name}`, (t) => assertLastsForThreeTtls(t, servers, name)),
      ),
  );
  await Promise.all(variants);
});
