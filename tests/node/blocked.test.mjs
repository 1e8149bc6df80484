// A holder blocks its event loop for several ttls. Does it keep its lock?
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Redis } from 'ioredis';
import Redlock from 'redlock';
import { LONG, PATIENCE, child, client, startServers, until } from './support.mjs';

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
  // A retry of redlock that gets only some of the servers keeps them, and so blocks itself.
  const enter = async (now) => {
    const countKeys = () => Promise.all(servers.map((server) => server.exists('redlock')));
    await until(async () => !(await countKeys()).includes(1));
    return new Redlock(servers).using(['redlock'], 10_000, now);
  };
  await holder.next();
  assert.ok(await entersEarly(holder, enter));
});

// Holds a lock while other calls go on, and blocks the event loop for five ttls at random moments.
async function blockAtRandomMoments({ config, name, seed, moments, ttl, wait, block, say }) {
  let state = seed;
  const randomBelow = (limit) => {
    state = (state * 48_271) % 2_147_483_647;
    return state % limit;
  };
  const losses = [];
  const listener = (event) => event.type === 'lost' && losses.push(event.name);
  const locks = require('holdfast').open(config, { log() {}, listener });
  await locks.ready();

  const stall = () => block(5 * ttl);
  const stallIn = (schedule) => new Promise((resolve) => schedule(() => resolve(stall())));
  const stalls = [
    async () => stall(), // Before the call is sent.
    () => stallIn(process.nextTick),
    () => stallIn(setImmediate), // Usually between the request and its reply.
    () => stallIn((callback) => setTimeout(callback, randomBelow(ttl / 3))),
  ];
  // Each is given the held lock. A new lock has a ttl that outlasts the stall, as it needs to.
  const calls = [
    (lock) => lock.extend(ttl),
    () => locks.inspect(name),
    () => locks.using(`${name}:other`, { ttl: 30_000, wait }, () => {}),
    () => locks.tryAcquire(name, { detached: true }),
    () => locks.using(`${name}:inner`, { ttl, wait }, stall),
  ];

  let duringCalls = 0;
  for (let i = 0; i < moments; ++i) {
    await locks.using(name, { ttl, wait }, async (lock) => {
      const kind = randomBelow(calls.length);
      let answered = false;
      const call = calls[kind](lock).then(() => {
        answered = true;
      });
      const stallsItself = kind === calls.length - 1;
      if (!stallsItself) {
        await stalls[randomBelow(stalls.length)]();
        if (!answered) duringCalls += 1;
      }
      await call;
      lock.check();
    });
  }
  say({ losses, duringCalls });
}

const [PROCESSES, MOMENTS_EACH] = LONG ? [25, 40] : [8, 1];

test(`no lock is lost in ${PROCESSES * MOMENTS_EACH} stalls at random moments`, async (t) => {
  const seed = Number(process.env.HOLDFAST_TEST_SEED ?? 1) % 1_000_000;
  const holders = Array.from({ length: PROCESSES }, (_, i) =>
    child(blockAtRandomMoments, {
      config,
      name: `stalled:${i}`,
      seed: 1 + seed * 1000 + i * 7919,
      moments: MOMENTS_EACH,
      ttl: 1200,
      wait: PATIENCE,
    }),
  );
  const reports = await Promise.all(holders.map((holder) => holder.next()));
  const duringCalls = reports.reduce((sum, report) => sum + report.duringCalls, 0);
  t.diagnostic(`seed ${seed}: ${duringCalls} stalls were between the start and the end of a call`);
  assert.deepEqual(
    reports.flatMap(({ losses }) => losses),
    [],
  );
});
