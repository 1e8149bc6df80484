// A holder with a ttl of 1 s blocks its event loop for 3 s. Does a waiter enter before it leaves?
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Redis } from 'ioredis';
import Redlock from 'redlock';
import { PATIENCE, child, client, startServers } from './support.mjs';

const { config, nodes } = await startServers();

/** `enter` takes the holder's lock. All processes share the clock of hrtime. */
async function entersEarly(holder, enter) {
  holder.stdin.write('go\n');
  await holder.next();
  const entered = await enter(() => Number(process.hrtime.bigint()));
  return entered < (await holder.next());
}

test('Holdfast keeps the waiter out, 20 of 20 times', async (t) => {
  const holders = Array.from({ length: 20 }, (_, i) =>
    child(
      async (given) => {
        const { config, name, wait, block, say, hear } = given;
        const locks = require('holdfast').open(config, { log() {} });
        await locks.using(name, { wait }, () => {});
        say('ready');
        await hear();
        await locks.using(name, { ttl: 1000, wait }, () => {
          say('entered');
          block(3000);
          say(Number(process.hrtime.bigint()));
        });
      },
      { config, name: `blocked:${i}`, wait: PATIENCE },
    ),
  );
  await Promise.all(holders.map((holder) => holder.next()));
  const locks = client(t, config);
  const early = await Promise.all(
    holders.map((holder, i) =>
      entersEarly(holder, (now) => locks.using(`blocked:${i}`, { wait: PATIENCE }, now)),
    ),
  );
  assert.deepEqual(early, Array(20).fill(false));
  for (const holder of holders) assert.deepEqual(await holder.ended, [0, null]);
});

test("npm's redlock lets a second holder in", async (t) => {
  const holder = child(
    async ({ nodes, block, say, hear }) => {
      const { Redis } = require('ioredis'),
        Redlock = require('redlock').default;
      const servers = nodes.map((url) => new Redis(url));
      await Promise.all(servers.map((server) => server.ping()));
      say('ready');
      await hear();
      await new Redlock(servers).using(['redlock'], 1000, () => {
        say('entered');
        block(3000);
        say(Number(process.hrtime.bigint()));
        process.exit();
      });
    },
    { nodes },
  );
  const servers = nodes.map((url) => new Redis(url));
  t.after(() => servers.forEach((server) => server.disconnect()));
  const redlock = new Redlock(servers, { retryCount: -1, retryDelay: 50, retryJitter: 10 });
  await holder.next();
  assert.ok(await entersEarly(holder, (now) => redlock.using(['redlock'], 10_000, now)));
});
