// Kept locks and takeovers, in the ways that only Node has. scenarios.test.mjs has the rest.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { Worker } from 'node:worker_threads';
import { alovaLocker } from 'holdfast';
import { FakeServers } from 'holdfast/testing';
import {
  PATIENCE,
  PATIENT_TIMEOUT,
  block,
  child,
  client,
  programOf,
  startServer,
  startServers,
  until,
  withRedis,
} from './support.mjs';

const wait = PATIENCE;
const keepFor = 3_600_000;
const code = (name) => ({ code: `HOLDFAST_${name}` });

async function assertKept(locks, name) {
  const { remaining } = await locks.inspect(name);
  assert.ok(remaining > keepFor / 2 && remaining <= keepFor + PATIENCE, `${name}: ${remaining}`);
}

const untilFree = (locks, name) => until(async () => !(await locks.inspect(name)).held);

async function tokenOfKeptLock(locks, names) {
  const lock = await locks.acquire(names, { keepFor, wait });
  return lock.detach();
}

// A test waits for less than the ttl, so it notices a worker that has not detached.
const detaching = { detachOnFailure: true, ttl: 30_000, wait: 20_000 };

async function assertLeftToNextWorker(locks, name, token) {
  await locks.attach(name, token, detaching, () => assertKept(locks, name));
  await untilFree(locks, name);
}

const BEHAVIOURS = {
  async 'the end of a block leaves a kept lock, even after an exception'(one, other) {
    await one.using('returns', { keepFor }, () => {});
    await assert.rejects(
      one.using('throws', { keepFor }, () => assert.fail('oops')),
      /oops/,
    );
    await one.using('background', { keepFor, releaseInBackground: true }, () => {});
    const lock = await one.acquire('disposed', 5000, { keepFor });
    await lock[Symbol.asyncDispose]();
    await one.acquire('closed', { keepFor });
    await one.close();
    for (const name of ['returns', 'throws', 'background', 'disposed', 'closed']) {
      await assertKept(other, name);
    }
  },
  async 'the end of a block shortens a lock to its kept time'(one, other) {
    await one.using('a', { ttl: 30_000, keepFor: 3000 }, () => {});
    const { remaining = 0 } = await other.inspect('a');
    assert.ok(remaining < 15_000);
  },
  async 'a release ends a kept lock inside its block, and is refused after it'(one) {
    await one.using('a', { keepFor }, (lock) => lock.release());
    const finished = await one.using('a', { keepFor }, (lock) => lock);
    await assert.rejects(finished.release(), { ...code('LOST'), message: /breakLock/ });
    assert.equal(await one.breakLock('a'), true);
    assert.equal(await one.breakLock('a'), false);
  },
  async 'a release ends a kept lock whose ttl has run out'(one, other) {
    const lock = await one.acquire('a', { ttl: 1000, autoExtend: false, keepFor, wait });
    await until(() => lock.signal.aborted);
    await assertKept(other, 'a');
    await assert.rejects(lock.release(), code('LOST'));
    await untilFree(other, 'a');
  },
  async 'a kept lock that its caller has not received is released'(one, other) {
    for (const pause of [0, 1, 100]) {
      const controller = new AbortController();
      const call = one.acquire('a', { keepFor, wait, signal: controller.signal });
      block(pause);
      controller.abort();
      await assert.rejects(call, { name: 'AbortError' });
      await other.using('a', { wait }, () => {});
    }
    const refused = assert.rejects(one.acquire('a', { keepFor, wait }), code('CANCELLED'));
    block(100);
    await Promise.all([one.close(), refused]);
    await other.using('a', { wait }, () => {});
  },
  async 'a finished or detached kept lock is no deadlock'(one) {
    await one.using('finished', { keepFor }, () => {});
    await one.using('detached', { keepFor }, async (lock) => {
      lock.detach();
      await assert.rejects(one.acquire('detached', { wait: 1500 }), code('HELD'));
      await assert.rejects(one.acquire('finished', { wait: 1500 }), code('HELD'));
    });
    assert.doesNotMatch(one.logged.join(), /deadlock/);
  },
  async 'of many workers, one at a time has the lock'(one, other) {
    const token = await tokenOfKeptLock(one, 'a');
    let inside = 0;
    const work = async (locks) => {
      const lock = await locks.attach('a', token, { wait });
      inside += 1;
      await assertKept(locks, 'a');
      assert.equal(inside, 1);
      inside -= 1;
      lock.detach();
    };
    await Promise.all(Array.from({ length: 20 }, (_, i) => work(i % 2 ? one : other)));
  },
  async 'an attach that is refused or aborted leaves the lock alone'(one, other) {
    const token = await tokenOfKeptLock(one, 'a');
    const first = await one.attach('a', token, { owner: 'ann' });
    await assert.rejects(other.attach('a', token), { ...code('HELD'), holder: 'ann' });
    const signal = AbortSignal.timeout(50);
    await assert.rejects(other.attach('a', token, { wait, signal }), { name: 'TimeoutError' });
    first.detach();
    const controller = new AbortController();
    const granted = other.attach('a', token, { wait, signal: controller.signal });
    block(100);
    controller.abort();
    await assert.rejects(granted, { name: 'AbortError' });
    await other.close();
    assert.ok((await one.attach('a', token, { wait })).held);
  },
  async 'the end of await using, and close, release an attached lock'(one, other) {
    const disposed = await other.attach('a', await tokenOfKeptLock(one, 'a'));
    await disposed[Symbol.asyncDispose]();
    await disposed.release();
    await other.attach('b', await tokenOfKeptLock(one, 'b'));
    await other.close();
    await one.using(['a', 'b'], { wait }, () => {});
  },
  async 'the end of a callback releases an attached lock'(one) {
    const returned = await one.attach('a', await tokenOfKeptLock(one, 'a'), {}, () => 7);
    assert.equal(returned, 7);
    const token = await tokenOfKeptLock(one, 'b');
    await assert.rejects(one.attach('b', token, {}, 'no function'), code('INVALID_ARGUMENT'));
    await assert.rejects(
      one.attach('b', token, {}, () => assert.fail('oops')),
      /oops/,
    );
    await one.using(['a', 'b'], () => {});
  },
  async 'with detachOnFailure, each failed callback detaches'(one, other) {
    const token = await tokenOfKeptLock(one, 'a');
    const fail = (locks) => locks.attach('a', token, detaching, () => assert.fail('oops'));
    await Promise.all([one, other, one].map((locks) => assert.rejects(fail(locks), /oops/)));
    await one.attach('a', token, detaching, (lock) => lock.detach());
    await assertLeftToNextWorker(other, 'a', token);
    assert.doesNotMatch(one.logged.join(), /release/);
  },
  async 'with detachOnFailure, await using detaches unless the lock was released'(one) {
    const token = await tokenOfKeptLock(one, 'a');
    const first = await one.attach('a', token, detaching);
    await first[Symbol.asyncDispose]();
    await first[Symbol.asyncDispose]();
    await assert.rejects(first.release(), { ...code('LOST'), message: /Attach it again/ });
    const second = await one.attach('a', token, detaching);
    await second.release();
    await second[Symbol.asyncDispose]();
    await untilFree(one, 'a');
  },
  async 'with detachOnFailure, close awaits callbacks, and only a success releases'(one, other) {
    const tokens = {};
    for (const name of ['stops', 'completes']) tokens[name] = await tokenOfKeptLock(other, name);
    let inside = 0;
    const work = (name) =>
      one.attach(name, tokens[name], detaching, async (lock) => {
        inside += 1;
        await once(lock.signal, 'abort');
        if (name === 'stops') lock.check();
      });
    const ends = [assert.rejects(work('stops'), code('LOST')), work('completes')];
    await until(() => inside === 2);
    await Promise.all([one.close(), ...ends]);
    await untilFree(other, 'completes');
    await assertLeftToNextWorker(other, 'stops', tokens.stops);
  },
  async 'with detachOnFailure, a callback that has lost its lock rejects'(one, other) {
    const token = await tokenOfKeptLock(one, 'a');
    const brief = { ...detaching, autoExtend: false, ttl: 1500 };
    const work = one.attach('a', token, brief, (lock) => until(() => !lock.held));
    await assert.rejects(work, code('LOST'));
    await assertLeftToNextWorker(other, 'a', token);
  },
  async 'a worker that has lost the lock is told, and leaves it to the next'(one, other) {
    const token = await tokenOfKeptLock(one, 'a');
    const options = { ttl: 2000, maxHold: 2000 };
    const hung = await one.attach('a', token, options);
    const next = await other.attach('a', token, { wait });
    await until(() => hung.signal.aborted);
    await assert.rejects(hung[Symbol.asyncDispose](), code('LOST'));
    await one.close();
    await next.extend(10_000);
  },
  async 'a break aborts the signal of a worker'(one, other) {
    const token = await tokenOfKeptLock(one, 'a');
    const lock = await one.attach('a', token, { ttl: 3000 });
    assert.equal(await other.breakLock('a'), true);
    await until(() => lock.signal.aborted);
    await assert.rejects(other.attach('a', token, { wait }), code('LOST'));
  },
  async "others see the owner of a call, also of a job's and of alova's"(one, other) {
    const holderOf = async (name) => (await other.inspect(name)).holder;
    const run = await one.runOnce('j', { per: 60_000, owner: 'Zoë' }, () => holderOf('j'));
    assert.equal(run.value, 'Zoë');
    const locker = alovaLocker(one, { keepFor, owner: 'ann: a freeze' });
    await locker.lock('a');
    await locker.unlock('a');
    assert.equal(await holderOf('a'), 'ann: a freeze');
  },
  async 'wrong options are refused, and a long ttl advises keepFor'(one) {
    const invalid = code('INVALID_ARGUMENT');
    await assert.rejects(one.acquire('a', keepFor), { ...invalid, message: /keepFor/ });
    for (const options of [
      { keepFor: '1h' },
      { keepFor: Infinity },
      { detachOnFailure: true },
      { owner: 7 },
      { owner: 'a\0b' },
      { owner: 'a\nb' },
      { owner: 'é'.repeat(129) },
    ]) {
      await assert.rejects(one.acquire('a', options), invalid);
    }
    const token = await tokenOfKeptLock(one, 'a');
    for (const options of [
      { keepFor },
      { shared: true },
      { maxHold: 60_000, autoExtend: false },
      { detachOnFailure: 1 },
    ]) {
      await assert.rejects(one.attach('a', token, options), invalid);
    }
    await assert.rejects(one.ready({ keepFor }), invalid);
    for (const name of ['', ['a'], undefined]) await assert.rejects(one.breakLock(name), invalid);
    await one.close();
    await assert.rejects(one.breakLock('a'), code('CANCELLED'));
  },
};

function fakeClients(t) {
  const servers = new FakeServers();
  return [0, 1].map(() => {
    const logged = [];
    const locks = servers.open({ log: (line) => logged.push(line) });
    t.after(() => locks.close());
    return Object.assign(locks, { logged });
  });
}

async function realClients(t) {
  const server = await startServer();
  const config = {
    nodes: [server.url],
    newInstallation: true,
    commandTimeout: PATIENT_TIMEOUT,
    acknowledgedWarnings: ['persistence'],
  };
  const clients = [client(t, config), client(t, config)];
  t.after(() => server.kill('SIGKILL'));
  for (const locks of clients) await locks.ready();
  return clients;
}

for (const [title, behaviour] of Object.entries(BEHAVIOURS)) {
  for (const [kind, connect] of Object.entries({ fake: fakeClients, real: realClients })) {
    test(`${kind}: ${title}`, { timeout: 2 * PATIENCE }, async (t) => {
      await behaviour(...(await connect(t)));
    });
  }
}

test('a server without persistence keeps no lock', async (t) => {
  const server = await startServer();
  const config = { nodes: [server.url], newInstallation: true, commandTimeout: PATIENT_TIMEOUT };
  const locks = client(t, config);
  t.after(() => server.kill('SIGKILL'));
  const refusal = { ...code('MISCONFIGURED'), message: /acknowledgedWarnings.*persistence/ };
  await assert.rejects(locks.acquire('a', { keepFor, wait }), refusal);
});

const { config } = await startServers();

test('a lock without a spare server is logged', async (t) => {
  await withRedis(config.nodes[0], (redis) => redis.set('lock:no spare', 'a key that stays'));
  const locks = client(t, config);
  await locks.acquire('no spare', { keepFor, wait });
  assert.match(locks.logged.join('\n'), /no spare: kept with no node to spare/);
});

/** Holds a kept lock, a briefly kept one and an attached one, and ends by `ending`. */
async function holdAndEnd({ config, wait, keepFor, ending }) {
  const locks = require('holdfast').open(config, { log() {} });
  await locks.acquire(`${ending}:kept`, { keepFor, wait });
  const handed = await locks.acquire(`${ending}:attached`, { keepFor, wait });
  await locks.attach(handed.names, handed.detach());
  await locks.acquire(`${ending}:brief`, { ttl: 30_000, keepFor: 3000, wait });
  if (ending === 'exit') process.exit();
  if (ending === 'throw') throw new Error('uncaught');
}

for (const ending of ['idle', 'exit', 'throw', 'thread']) {
  test(`an exit finishes kept locks, and releases attached ones: ${ending}`, async (t) => {
    const input = { config, wait, keepFor, ending };
    if (ending === 'thread') {
      await once(new Worker(programOf(holdAndEnd, input), { eval: true }), 'exit');
    } else {
      await child(holdAndEnd, input, { stdio: ['pipe', 'pipe', 'ignore'] }).ended;
    }
    const locks = client(t, config);
    await locks.ready();
    const { remaining = 0 } = await locks.inspect(`${ending}:brief`);
    assert.ok(remaining < 15_000);
    await assertKept(locks, `${ending}:kept`);
    await untilFree(locks, `${ending}:attached`);
  });
}

test('with detachOnFailure, a callback that cannot release rejects', async () => {
  const servers = new FakeServers();
  const locks = servers.open();
  const token = await tokenOfKeptLock(locks, 'a');
  const work = locks.attach('a', token, detaching, () => servers.setAvailable(false));
  await assert.rejects(work, code('NO_QUORUM'));
});

/** Attaches a lock with `detaching`, and ends by `ending` before it has released it. */
async function attachAndEnd({ config, name, token, detaching, ending }) {
  const locks = require('holdfast').open(config, { log() {} });
  if (ending === 'idle') return locks.attach(name, token, detaching);
  process.once('SIGTERM', () => process.exit(143));
  await locks.attach(name, token, detaching, () => {
    if (ending === 'exit') process.exit();
    if (ending === 'signal') process.kill(process.pid, 'SIGTERM');
    if (ending === 'throw') setImmediate(() => require('assert').fail('uncaught'));
    if (ending === 'terminated thread') require('worker_threads').parentPort.postMessage('inside');
    return new Promise(() => {});
  });
}

for (const ending of ['idle', 'exit', 'signal', 'throw', 'terminated thread']) {
  test(`with detachOnFailure, an exit detaches: ${ending}`, async (t) => {
    const locks = client(t, config);
    const name = `${ending}:detached`;
    const token = await tokenOfKeptLock(locks, name);
    const input = { config, name, token, detaching, ending };
    if (ending === 'terminated thread') {
      const thread = new Worker(programOf(attachAndEnd, input), { eval: true });
      await once(thread, 'message');
      await thread.terminate();
    } else {
      const program = child(attachAndEnd, input, { stdio: ['pipe', 'pipe', 'ignore'] });
      const [status] = await program.ended;
      assert.equal(status, { signal: 143, throw: 1 }[ending] ?? 0);
    }
    await assertLeftToNextWorker(locks, name, token);
  });
}
