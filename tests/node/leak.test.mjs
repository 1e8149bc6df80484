import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { test } from 'node:test';
import { open } from 'holdfast';
import { PATIENCE, node, programOf, startServers, until } from './support.mjs';

const { config } = await startServers();
// After a short warm-up, the compiler and the allocator still take more memory.
const [COUNT, MOST_RSS] = process.env.HOLDFAST_TEST_LONG === '1' ? [100_000, 8] : [5000, 24];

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
    globalThis.gc({ type: 'major', flavor: 'last-resort' }); // Newer V8 keeps spare pages.
    say({ ...process.memoryUsage(), descriptors: require('fs').readdirSync('/proc/self/fd') });
  }
}

test(`${COUNT} locks leak no descriptors and no memory`, async (t) => {
  // A growing young generation and the memory of the compiler's threads would look like a leak.
  const child = node([
    '--expose-gc',
    '--max-semi-space-size=2',
    '--single-threaded',
    '-e',
    programOf(measureGrowth, { config, count: COUNT, wait: PATIENCE }),
  ]);
  const before = await child.next(),
    after = await child.next();
  const [heap, rss] = [after.heapUsed - before.heapUsed, after.rss - before.rss];
  t.diagnostic(`growth: heap ${heap >> 10} KiB, RSS ${rss >> 10} KiB`);
  assert.equal(after.descriptors.length, before.descriptors.length);
  assert.ok(heap < 1 << 20, 'the heap has grown');
  assert.ok(rss < MOST_RSS << 20, 'the RSS has grown');
  assert.deepEqual(await child.ended, [0, null]);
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
