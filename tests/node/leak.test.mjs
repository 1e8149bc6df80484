import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { test } from 'node:test';
import { open } from 'holdfast';
import { LONG, PATIENCE, node, programOf, startServers, until, withRedis } from './support.mjs';

const { config, nodes } = await startServers();
// After a short warm-up, the compiler and the allocator still take more memory.
const [COUNT, MOST_RSS] = LONG ? [100_000, 8] : [5000, 24];

// Runs in its own process, because the test runner keeps track of every promise.
async function measureGrowth({ config, count, wait, say }) {
  const locks = require('holdfast').open(config, { log() {} });

  async function refuseAndCancel(lock) {
    const controller = new AbortController();
    const calls = [lock, controller].map(({ signal }) => locks.acquire(lock.names, { signal }));
    controller.abort();
    await Promise.all(calls.map((call) => require('assert').rejects(call)));
  }

  for (const total of [count / 4, count]) {
    await Promise.all(
      Array.from({ length: 50 }, async (_, lane) => {
        for (let i = 0; i < total / 50; ++i) {
          await locks.using(`leak:${lane}`, { wait }, (lock) => i % 10 || refuseAndCancel(lock));
        }
      }),
    );
    await new Promise(setImmediate);
    globalThis.gc();
    globalThis.gc({ type: 'major', flavor: 'last-resort' }); // V8 keeps spare pages.
    say({ ...process.memoryUsage(), descriptors: require('fs').readdirSync('/proc/self/fd') });
  }
}

// Takes locks in batches, and lets each batch expire.
async function measureExpiredLocks({ config, count, wait, say }) {
  const locks = require('holdfast').open(config, { log() {} });
  const pause = () => new Promise((resolve) => setTimeout(resolve, 20));
  let taken = 0;

  async function takeAndAbandon() {
    const options = { ttl: 500, autoExtend: false, wait };
    const lock = await locks.acquire(`expires:${++taken}`, options).catch((error) => {
      if (error.name !== 'UndecidedError') throw error; // A busy host may be too slow for the ttl.
    });
    return lock?.signal;
  }

  async function expireBatch(size) {
    const signals = [];
    while (signals.length < size) {
      signals.push(...(await Promise.all(Array.from({ length: 50 }, takeAndAbandon))));
    }
    while (signals.some((signal) => signal && !signal.aborted)) await pause();
  }

  for (const total of [count / 4, count]) {
    for (let done = 0; done < total; done += 1250) {
      await expireBatch(1250);
      globalThis.gc();
    }
    await pause(); // The finalizers run in a task of their own.
    globalThis.gc({ type: 'major', flavor: 'last-resort' });
    say({ ...process.memoryUsage(), descriptors: require('fs').readdirSync('/proc/self/fd') });
  }
}

/** Runs `measure`, which reports its memory after a warm-up and at its end. */
async function assertFlat(t, measure, mostRss) {
  // A growing young generation and the memory of the compiler's threads would look like a leak.
  const child = node([
    '--expose-gc',
    '--max-semi-space-size=2',
    '--single-threaded',
    '-e',
    programOf(measure, { config, count: COUNT, wait: PATIENCE }),
  ]);
  const before = await child.next(),
    after = await child.next();
  const [heap, rss] = [after.heapUsed - before.heapUsed, after.rss - before.rss];
  t.diagnostic(`growth: heap ${heap >> 10} KiB, RSS ${rss >> 10} KiB`);
  // When the servers are slow for the first time, the client opens a timer and subscribes to each.
  const opened = after.descriptors.length - before.descriptors.length;
  assert.ok(opened <= 1 + nodes.length, `${opened} descriptors were opened`);
  assert.ok(heap < 1 << 20, 'the heap has grown');
  assert.ok(rss < mostRss << 20, 'the RSS has grown');
  assert.deepEqual(await child.ended, [0, null]);
}

test(`${COUNT} locks leak no descriptors and no memory`, (t) =>
  assertFlat(t, measureGrowth, MOST_RSS));

test(`${COUNT} locks that are left to expire leak no memory`, (t) =>
  assertFlat(t, measureExpiredLocks, 8));

test('a lost lock is freed without a release, and an unreferenced lock stays held', async () => {
  const child = node([
    '--expose-gc',
    '-e',
    programOf(
      async ({ config, wait, say, hear }) => {
        const locks = require('holdfast').open(config, { log() {} });
        // The client keeps a lock's signal for as long as it keeps anything of the lock.
        const acquire = async (name, options) =>
          new WeakRef((await locks.acquire(name, { wait, ...options })).signal);
        await acquire('unreferenced');
        const lost = await acquire('lost', { ttl: 2000, autoExtend: false });
        say('acquired');
        await hear();
        for (let rounds = 0; rounds < 3; rounds += lost.deref() ? 0 : 1) {
          await new Promise((resolve) => setTimeout(resolve, 20));
          globalThis.gc();
        }
        say((await locks.inspect('unreferenced')).held);
      },
      { config, wait: PATIENCE },
    ),
  ]);
  await child.next();
  // The keys now outlast the lock, and show whether the client deletes them.
  const onAllServers = (use) => Promise.all(nodes.map((url) => withRedis(url, use)));
  const persisted = await onAllServers((redis) => redis.persist('lock:lost'));
  child.stdin.write('go\n');
  assert.equal(await child.next(), true);
  await child.ended;
  const left = await onAllServers((redis) => redis.exists('lock:lost'));
  assert.ok(persisted.every((wasThere, i) => left[i] >= wasThere));
});

test('closed clients leave no descriptors', async () => {
  const descriptors = () => readdirSync('/proc/self/fd').length,
    before = descriptors();
  for (let i = 0; i < 20; ++i) {
    const locks = open(config, { log() {} });
    await locks.acquire(`client:${i}`, { wait: PATIENCE });
    await locks.close();
  }
  await until(() => descriptors() <= before);
});

test('dropped clients are freed unless they hold a lock, and many are reported', async () => {
  const child = node([
    '--expose-gc',
    '-e',
    programOf(
      async ({ config, wait, say }) => {
        const logged = [],
          threads = () => require('fs').readdirSync('/proc/self/task').length;
        const open = () => require('holdfast').open(config, { log: (line) => logged.push(line) });
        await open().acquire('kept', { wait });
        const before = threads();
        Array.from({ length: 40 }, open);
        while (threads() > before + 8)
          await new Promise((go) => setTimeout(go, 20, globalThis.gc()));
        say([(await open().inspect('kept')).held, /32 clients are open/.test(logged)]);
      },
      { config, wait: PATIENCE },
    ),
  ]);
  assert.deepEqual(await child.next(), [true, true]);
});
