// One client on a server that the tests flush or restart. tests/server has the other cases.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PATIENT_TIMEOUT, client, startLockServer, withRedis } from './support.mjs';

const DAY = 86_400_000;
const LOSSES = {
  FLUSHALL: (server) => withRedis(server.url, (redis) => redis.flushall()),
  FLUSHDB: (server) => withRedis(server.url, (redis) => redis.flushdb()),
  restart: (server) => server.restart(),
};

for (const [loss, loseData] of Object.entries(LOSSES)) {
  test(`each test gets its lock and runs its job after a ${loss}`, async (t) => {
    const server = await startLockServer(t);
    const locks = client(t, {
      nodes: [`${server.url}?disposable=true`],
      connectTimeout: PATIENT_TIMEOUT,
      commandTimeout: PATIENT_TIMEOUT,
    });
    let lastFence = 0;
    for (let i = 0; i < 200; ++i) {
      await loseData(server);
      const fence = await locks.using('order', { wait: 0 }, (lock) => lock.fence);
      assert.ok(fence > lastFence);
      lastFence = fence;
      const result = await locks.runOnce('report', { per: DAY }, () => {});
      assert.ok(result.ran, result.reason?.message);
    }
    if (loss !== 'restart') assert.deepEqual(locks.logged, []); // An outage is logged.
  });
}
