import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AlreadyRunError, HeldError, NoQuorumError, RunRefusedError } from 'holdfast';
import {
  PATIENCE,
  block,
  client,
  runProgram,
  startServer,
  startServers,
  until,
  wholeSecond,
} from './support.mjs';

const { config, nodes } = await startServers();

test('one of several clients runs a job for each scheduled time', async (t) => {
  const clients = [1, 2, 3].map(() => client(t, config));
  for (const at of [wholeSecond() - 5000, new Date(wholeSecond())]) {
    const results = await Promise.all(clients.map((c) => c.runOnce('tick', { at }, () => 42)));
    assert.deepEqual(
      results.filter(({ ran }) => ran),
      [{ ran: true, value: 42 }],
    );
  }
});

test('runs within half a period count as the same run', async (t) => {
  const locks = client(t, config),
    options = { per: 3_600_000 };
  assert.ok((await locks.runOnce('hourly', options, () => {})).ran);
  const { reason } = await locks.runOnce('hourly', options, assert.fail);
  assert.ok(reason instanceof AlreadyRunError);
});

test('overlap skips, allows or queues a run', async (t) => {
  const locks = client(t, config),
    other = client(t, config),
    at = wholeSecond() - 60_000;
  let queued;
  await locks.runOnce('slow', { at }, async () => {
    const skipped = await other.runOnce('slow', { at: at + 1000 }, assert.fail);
    assert.ok(skipped.reason instanceof HeldError);
    await until(() => other.logged.some((line) => line.startsWith('a run is skipped')));
    queued = other.runOnce('slow', { at: at + 2000, overlap: 'queue', wait: PATIENCE }, Object);
  });
  assert.ok((await queued).ran);
  const allow = (at, body) => locks.runOnce('free', { at, overlap: 'allow' }, body);
  assert.ok((await allow(at, () => allow(at + 1000, Object))).value.ran);
});

test("a job's error rejects, and its class is the outcome", async (t) => {
  const locks = client(t, config);
  const body = () => {
    throw new HeldError('from another lock');
  };
  await assert.rejects(locks.runOnce('bad', { at: wholeSecond() }, body), {
    name: 'InnerLockError',
  });
  await locks.runOnce('good', { at: wholeSecond() }, () => {});
  assert.match(runProgram(nodes, 'jobs', 'history', 'bad'), /HeldError/);
  assert.match(runProgram(nodes, 'jobs', 'history', 'good'), /\bok\b/);
});

test('a job that another block delays beyond its ttl is left to other replicas', async (t) => {
  const locks = client(t, config),
    options = { at: wholeSecond(), ttl: 1000, autoExtend: false };
  await locks.using('connected', { wait: PATIENCE }, Object);
  const beganHeld = new Map(),
    names = ['first', 'second'];
  const runs = names.map((name) =>
    locks.runOnce(name, options, (lock) => {
      beganHeld.set(name, lock.held);
      block(2000);
    }),
  );
  block(200); // Usually both grants then arrive together.
  await Promise.allSettled(runs);
  for (const name of names) {
    if (beganHeld.has(name)) assert.ok(beganHeld.get(name));
    else await until(async () => (await locks.runOnce(name, { at: options.at }, Object)).ran);
  }
});

test("with unknown: 'run', a job runs once on a server that may have lost data", async (t) => {
  const { url } = await startServer();
  const locks = client(t, { nodes: [url], maxTtl: '2s' });
  const run = (unknown) => locks.runOnce('daily', { per: 86_400_000, ttl: 2000, unknown }, Object);
  await assert.rejects(run('yes'), /unknown must be 'skip' or 'run'/);
  await assert.rejects(run('skip'), /`unknown` to run/);
  assert.ok((await run('run')).ran);
  assert.ok((await run('run')).reason instanceof AlreadyRunError);
});

test('only a run that is refused for good rejects with RunRefusedError', async (t) => {
  const server = await startServer();
  const locks = client(t, { nodes: [server.url], maxTtl: '2s' });
  const run = () => locks.runOnce('daily', { per: 86_400_000, ttl: 2000, wait: 1000 }, assert.fail);
  await locks.ready();
  await assert.rejects(run(), (error) => {
    assert.ok(error instanceof RunRefusedError, error);
    assert.ok(error instanceof NoQuorumError);
    assert.equal(error.code, 'HOLDFAST_NO_QUORUM');
    return true;
  });
  server.kill('SIGKILL');
  await until(() => server.signalCode);
  await assert.rejects(run(), { name: 'NoQuorumError' });
});
