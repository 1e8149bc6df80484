// What only the fakes do: fake timers, and the server fake://. scenarios.test.mjs has the rest.
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { cpSync } from 'node:fs';
import { test } from 'node:test';
import { open } from 'holdfast';
import { FakeServers } from 'holdfast/testing';
import { PATIENCE, client, freePort } from './support.mjs';

const DAY = 86_400_000;
const code = (name) => ({ code: `HOLDFAST_${name}` });

/** Returns two clients of new fake servers. From now on, only the test moves the time. */
function withFakeTimers(t) {
  t.mock.timers.enable({ apis: ['setTimeout', 'setInterval', 'Date'], now: 100 * DAY });
  const servers = new FakeServers();
  return [servers.open({ log() {} }), servers.open({ log() {} })];
}

const timerTest = { timeout: PATIENCE };

test('fake timers end no lock that is extended automatically', timerTest, async (t) => {
  const [one, other] = withFakeTimers(t);
  for (const options of [{}, { ttl: 1000, maxHold: PATIENCE }]) {
    await one.using('a', options, async (lock) => {
      t.mock.timers.tick(DAY);
      t.mock.timers.runAll();
      t.mock.timers.setTime(Date.now() + 1000 * 365 * DAY);
      assert.ok(lock.held && Number.isSafeInteger(lock.fence) && lock.fence > 2 ** 50);
      assert.equal(await other.tryAcquire('a'), null);
    });
  }
});

test('fake timers end waits, and locks that are not extended', timerTest, async (t) => {
  const [one, other] = withFakeTimers(t);
  const lock = await one.acquire('a', { ttl: 30_000, autoExtend: false });
  const refused = assert.rejects(other.acquire('a', { wait: 20_000 }), code('HELD'));
  const patient = other.acquire('a', { wait: Infinity });
  t.mock.timers.tick(20_000);
  await refused;
  assert.equal(lock.validFor, 10_000);
  t.mock.timers.tick(10_000);
  assert.ok((await patient).fence > lock.fence && lock.signal.aborted);
});

for (const days of [3, 30]) {
  test(`fake timers end a lock that is kept for ${days} days`, timerTest, async (t) => {
    const [one, other] = withFakeTimers(t);
    await one.using('a', { keepFor: days * DAY }, () => {});
    const patient = other.acquire('a', { wait: Infinity });
    t.mock.timers.tick(days * DAY - 1);
    assert.equal((await other.inspect('a')).remaining, 1);
    t.mock.timers.tick(1);
    assert.ok((await patient).held);
  });
}

test('a holder keeps its lock beyond the kept time, and then releases it', timerTest, async (t) => {
  const [one, other] = withFakeTimers(t);
  await one.using('a', { keepFor: DAY }, async () => {
    t.mock.timers.tick(2 * DAY);
    assert.equal(await other.tryAcquire('a'), null);
  });
  assert.ok(await other.tryAcquire('a'));
});

test('fake timers that stand still hang no call', timerTest, async (t) => {
  const [one, other] = withFakeTimers(t);
  await one.acquire('a');
  await assert.rejects(other.acquire('a', { wait: 50 }), code('HELD'));
  await one.acquire('b', { ttl: 100, autoExtend: false });
  assert.ok((await other.acquire('b', { wait: Infinity })).held);
});

test('a job is due by the clock of the test', timerTest, async (t) => {
  const [one] = withFakeTimers(t);
  const at = Date.now() + DAY;
  const waiting = one.runOnce('j', { at, wait: Infinity }, () => Date.now());
  t.mock.timers.tick(DAY);
  assert.deepEqual(await waiting, { ran: true, value: at });
  assert.ok(!(await one.runOnce('j', { per: DAY }, () => {})).ran);
  t.mock.timers.tick(DAY);
  assert.ok((await one.runOnce('j', { per: DAY }, () => {})).ran);
});

test('a job whose grant was cancelled may run again', async () => {
  const locks = new FakeServers().open();
  const controller = new AbortController();
  const cancelled = locks.runOnce('j', { per: DAY, signal: controller.signal }, assert.fail);
  controller.abort();
  await assert.rejects(cancelled, { name: 'AbortError' });
  assert.ok((await locks.runOnce('j', { per: DAY }, () => {})).ran);
});

test('the controls refuse a job at once, but it waits out an outage on request', async () => {
  const servers = new FakeServers();
  const locks = servers.open({ log() {} });
  servers.hold('j');
  assert.ok(!(await locks.runOnce('j', { per: DAY, wait: Infinity }, assert.fail)).ran);
  servers.lose('j');
  servers.setAvailable(false);
  const refused = assert.rejects(locks.runOnce('j', { per: DAY }, assert.fail), code('NO_QUORUM'));
  const waiting = locks.runOnce('j', { per: DAY, wait: PATIENCE }, () => {});
  servers.setAvailable(true);
  await refused;
  assert.ok((await waiting).ran);
});

test('all forms of fake:// share their locks', async (t) => {
  await client(t, 'fake://').acquire('shared');
  for (const config of [
    new URL('fake://'),
    ' fake://a, fake://b\n',
    { nodes: ['fake://'], keyPrefix: 'app:' },
    { nodes: [{ url: 'fake://' }] },
    { url: 'fake://', socket: { connectTimeout: 100 } },
    '{"nodes": ["fake://"]}',
  ]) {
    const locks = client(t, config, { password: assert.fail, metricLabel: String });
    assert.equal(await locks.tryAcquire('shared'), null);
    assert.deepEqual([locks.metrics(), locks.logged], ['', []]);
  }
});

test('fake:// takes maxTtl and the section lock', async (t) => {
  const locks = client(t, {
    nodes: ['fake://'],
    maxTtl: '1h30m',
    lock: { ttl: '20m', wait: PATIENCE },
  });
  const lock = await locks.acquire('configured');
  assert.equal(lock.validFor, 1_200_000);
  const waiting = locks.acquire('configured', { ttl: 5_400_000 });
  await lock.release();
  assert.ok((await waiting).held);
  for (const bad of [{ maxTtl: 'soon' }, { maxTtl: '2d' }, { lock: { ttl: '1m' } }, { lock: 5 }]) {
    assert.throws(() => open({ nodes: ['fake://'], ...bad }), code('INVALID_ARGUMENT'));
  }
});

test('fake:// takes minTtl', async (t) => {
  const locks = client(t, { nodes: ['fake://'], maxTtl: '2h', minTtl: '1h' });
  for (const [options, ttl] of [
    [{}, 3_600_000],
    [{ maxHold: 600_000 }, 600_000],
    [{ autoExtend: false }, 10_000],
  ]) {
    const lock = await locks.acquire('raised', options);
    assert.ok(lock.validFor > ttl / 2 && lock.validFor <= ttl);
    await lock.release();
  }
  for (const minTtl of ['31s', 30]) {
    assert.throws(() => open({ nodes: ['fake://'], minTtl }), /minTtl/);
  }
});

test('fake:// never stands in for a real server', async (t) => {
  const real = `redis://127.0.0.1:${await freePort()}`;
  for (const config of [
    `fake://,${real}`,
    { nodes: [real, 'fake://'] },
    { nodes: ['fake://', { host: '127.0.0.1' }] },
    { url: 'fake://', nodes: [real] },
    { nodes: ['fake://'], clusters: [[real]] },
  ]) {
    assert.throws(() => open(config), /fake:\/\/ stands beside a real server/);
  }
  process.env.HOLDFAST_NODES = 'fake://';
  t.after(() => delete process.env.HOLDFAST_NODES);
  await assert.rejects(client(t, real).acquire('a'), code('NO_QUORUM'));
});

/** Runs a program on a copy of the package that has no native folder. */
function runWithoutAddon(program, env) {
  const filter = (path) => !path.endsWith('/native');
  cpSync('node_modules/holdfast', 'bare/node_modules/holdfast', { recursive: true, filter });
  const options = { cwd: 'bare', env, encoding: 'utf8', timeout: PATIENCE };
  return spawnSync(process.execPath, ['-e', program], options);
}

test('fake timers that precede the import end no lock', timerTest, () => {
  const program = `const { timers } = require('node:test').mock;
    timers.enable();
    require('holdfast').open('fake://').using('a', () => timers.tick(${DAY}));`;
  const ran = runWithoutAddon(program, {});
  assert.equal(ran.status, 0, ran.stderr);
});

for (const platform of ['linux', 'darwin']) {
  const start = `Object.defineProperty(process, 'platform', { value: '${platform}' });
    const { open } = require('holdfast');`;

  test(`on ${platform} without the addon, fake:// works and warns once`, () => {
    // The timer does not keep Node alive, but the block does.
    const program = `${start}
      const pause = () => require('timers/promises').setTimeout(50, 'done', { ref: false });
      open().acquire('left held');
      open().using('a', { ttl: 300_000 }, pause).then(console.log);`;
    const ran = runWithoutAddon(program, { HOLDFAST_NODES: 'fake://', HOLDFAST_MAX_TTL: '5m' });
    assert.deepEqual([ran.status, ran.stdout], [0, 'done\n'], ran.stderr);
    assert.equal(ran.stderr.match(/locks hold only within this process/g).length, 1);
  });

  test(`on ${platform} without the addon, the error names fake://`, () => {
    assert.match(runWithoutAddon(`${start} open();`, {}).stderr, /use the server fake:\/\//);
  });
}
