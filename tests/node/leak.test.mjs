import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { test } from 'node:test';
import { open } from 'holdfast';
import { PATIENCE, client, startServers, until } from './support.mjs';

const { config } = await startServers();
const COUNT = process.env.HOLDFAST_TEST_LONG === '1' ? 100_000 : 10_000;
const descriptors = () => readdirSync('/dev/fd').length;

async function measure() {
  for (let i = 0; i < 3; ++i) {
    await new Promise(setImmediate); // The test runner forgets collected promises in a later turn.
    globalThis.gc();
  }
  const { heapUsed, rss } = process.memoryUsage();
  return { descriptors: descriptors(), heap: heapUsed, rss };
}

/** Every tenth lock also has a refusal and a cancelled call. */
function takeLocks(locks, count) {
  return Promise.all(Array.from({ length: 32 }, async (_, lane) => {
    for (let i = 0; i < count / 32; ++i) {
      await locks.using(`leak:${lane}`, { wait: PATIENCE }, async (lock) => {
        if (i % 10 !== 0) return;
        const controller = new AbortController();
        const refused = locks.acquire(lock.names, { signal: lock.signal });
        const cancelled = locks.acquire(lock.names, { signal: controller.signal });
        controller.abort();
        await Promise.all([assert.rejects(refused), assert.rejects(cancelled)]);
      });
    }
  }));
}

test(`${COUNT} locks leak no descriptors and no memory`, async (t) => {
  const locks = client(t, config);
  await takeLocks(locks, COUNT / 4);
  const before = await measure();
  await takeLocks(locks, COUNT);
  const after = await measure();
  const [heap, rss] = [after.heap - before.heap, after.rss - before.rss];
  t.diagnostic(`growth: heap ${heap >> 10} KiB, RSS ${rss >> 10} KiB`);
  assert.equal(after.descriptors, before.descriptors);
  assert.ok(heap < 1 << 20, 'the heap has grown');
  assert.ok(rss < 16 << 20, 'the RSS has grown');
});

test('closed clients leave no descriptors', async () => {
  const before = descriptors();
  for (let i = 0; i < 20; ++i) {
    const locks = open(config, { log() {} });
    await locks.acquire(`client:${i}`, { wait: PATIENCE });
    await locks.close();
  }
  await until(() => descriptors() <= before);
});
