// Runs the recipes across a restart in which the lock server loses its data. BullMQ's recipe is in
// bullmq.test.mjs.
import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import Redlock from 'redlock';
import { Redis } from 'ioredis';
import {
  PATIENCE,
  SHORT_MAX_TTL,
  client,
  evaluator,
  example,
  startLockServer,
  until,
  withRedis,
  wholeSecond,
} from './support.mjs';

const BLOCKS = readFileSync('manual.md', 'utf8').match(/(?<=^```js\n)[^]*?(?=^```)/gm);
const blockWith = (text) => BLOCKS.find((code) => code.includes(text));
/** Variables do not apply to a recipe that names its servers. */
const withShortMaxTtl = (code) => code.replace('keyPrefix:', `maxTtl: '${SHORT_MAX_TTL}', $&`);

/** Gives `body` a program that has run `code`, and its lock server. */
function recipeTest(title, code, body) {
  test(title, { timeout: 2 * PATIENCE }, async (t) => {
    const server = await startLockServer(t);
    const reader = `const urls = [process.env.HOLDFAST_NODES], warnings = [];
      const logger = { info() {}, warn: (warning) => warnings.push(String(warning)) };
      const console = { ...globalThis.console, ...logger };`;
    await body(evaluator(t, reader + code, server.env), server);
  });
}

test('a job that is the only client waits out the quarantine of a restart', async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-'));
  const durable = ['--dir', folder, '--appendonly', 'yes', '--appendfsync', 'always'];
  const server = await startLockServer(t, durable);
  t.after(() => rmSync(folder, { recursive: true }));
  const config = { nodes: [server.env.HOLDFAST_NODES], maxTtl: '12s' }; // Above the default wait.
  async function run() {
    const locks = client(t, config);
    const result = await locks.runOnce('report', { at: wholeSecond() }, () => {});
    await locks.close();
    assert.ok(result.ran, result.reason?.message);
  }

  await run();
  await server.restart();
  // Until then, the server refuses runs whose records the restart may have lost.
  const uptime = async (redis) => (await redis.info('server')).match(/uptime_in_seconds:(\d+)/)[1];
  await withRedis(server.url, (redis) => until(async () => Number(await uptime(redis)) >= 5));
  const started = performance.now();
  await run();
  assert.ok(performance.now() - started > 10_000);
});

recipeTest(
  'a leader returns',
  `const fences = [];
  function lead(signal, fence) {
    fences.push(fence);
    return new Promise((resolve) => signal.addEventListener('abort', resolve));
  }
  ${example('leader.mjs')}
  campaign(lead);`,
  async (program, server) => {
    await program.until('fences.length === 1');
    await server.restart();
    await program.until('fences.at(-1) > fences[0]');
    assert.match(await program.run('warnings[0]'), /not the leader: LostError/);
  },
);

recipeTest(
  'a throttled function runs or warns',
  `const locks = (await import('holdfast')).open(), setInterval = () => {};
  let sent = 0;
  const sendReminders = () => ++sent;
  ${blockWith('sendReminders')}`,
  async (program, server) => {
    await program.until('remind().then(() => sent === 1)');
    await server.restart();
    await program.run('warnings.length = 0, remind()');
    assert.ok(await program.run('sent === 2 || warnings.length === 1'));
    await program.until('remind().then(() => sent === 2)');
  },
);

recipeTest('the client of Next.js locks again', example('nextjs.mjs'), async (program, server) => {
  const use = `getLocks().using('page', { wait: ${PATIENCE} }, (lock) => lock.fence)`;
  const first = await program.run(use);
  await server.restart();
  assert.ok((await program.run(use)) > first);
});

recipeTest(
  "alova's request rejects if its lock is lost",
  `const cache = { get() {}, set() {}, remove() {}, clear() {} }, replies = [];
  let answer = (reply) => reply.end();
  const shop = (await import('node:http')).createServer((_, reply) => answer(reply));
  await new Promise((resolve) => shop.listen(0, '127.0.0.1', resolve));
  const baseURL = 'http://127.0.0.1:' + shop.address().port;
  ${withShortMaxTtl(blockWith('alovaLocker'))}
  const order = () => atomize(alova.Post('/orders'), { channel: 'orders' })
    .then(({ status }) => status, ({ name }) => name);`,
  async (program, server) => {
    await program.run('answer = (reply) => replies.push(reply), void (globalThis.first = order())');
    await program.until('replies.length === 1');
    await server.restart();
    await program.run('answer = (reply) => reply.end(), locks.ready()');
    assert.equal(await program.run('replies[0].end(), first'), 'LostError');
    assert.equal(await program.run('order()'), 200);
  },
);

recipeTest(
  "node-redlock's replacement shares locks under ioredis's keyPrefix, and reports a loss",
  withShortMaxTtl(blockWith('redlock.acquire'))
    .replace("keyPrefix: ''", "keyPrefix: 'app:'")
    .replace(/let lock[^]*/, 'let lock;'),
  async (program, server) => {
    const acquire = `redlock.acquire(['a'], { wait: Infinity }).then((got) => void (lock = got))`;
    await program.run(acquire);
    await server.restart();
    await program.until('lock.error?.name === "LostError"');
    await program.run(acquire);
    const redis = new Redis(server.url, { keyPrefix: 'app:' });
    try {
      const old = new Redlock([redis], { retryCount: 0 });
      await assert.rejects(old.acquire(['a'], PATIENCE), { name: 'ExecutionError' });
      await program.run('lock.release()');
      await old.acquire(['a'], PATIENCE);
    } finally {
      redis.disconnect();
    }
  },
);

recipeTest(
  'scrapes succeed across a restart, and during and after close()',
  `${example('metrics.mjs')}
  const server = metricsServer.listen(0, '127.0.0.1');
  new (await import('prom-client')).Counter({ name: 'own_total', help: 'Not of Holdfast.' });
  const scrape = async () => (await fetch('http://127.0.0.1:' + server.address().port)).text();
  const scrapeWhileClosing = () => locks.close().then(scrape);`,
  async (program, server) => {
    await program.run('locks.ready()');
    await server.restart();
    assert.match(await program.run('scrape()'), /own_total[^]*holdfast_nodes_voting/);
    const during = `locks.using('closing', { wait: ${PATIENCE} }, scrapeWhileClosing)`;
    assert.match(await program.run(during), /own_total/);
    assert.match(await program.run('locks.close().then(scrape)'), /own_total/);
  },
);
