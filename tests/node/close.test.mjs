// close() while blocks are running, on fake and on real servers.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { CancelledError, HeldError, LostError, alovaLocker } from 'holdfast';
import { FakeServers } from 'holdfast/testing';
import { PATIENCE, client, gate, runProgram, startServers, until } from './support.mjs';

const { config, nodes } = await startServers();
const wait = PATIENCE;

/** Starts a block on `name` that runs until `end()`. */
async function startBlock(locks, name, options = {}) {
  const entered = gate();
  const ended = gate();
  const result = locks.using(name, { wait, ...options }, async (lock) => {
    entered.open(lock);
    await ended.opened;
    return 'done';
  });
  return { lock: await entered.opened, end: ended.open, result };
}

/** Calls close(). The result's `settled` says whether it has returned. */
function startClose(locks) {
  const closing = locks.close().then(() => {
    closing.settled = true;
  });
  return Object.assign(closing, { settled: false });
}

const untilFree = (locks, name) => until(async () => !(await locks.inspect(name)).held);

const CASES = {
  async 'a block is told to stop, and keeps its lock until it ends'(locks, other) {
    const block = await startBlock(locks, 'kept', { ttl: 1500 });
    const outside = await locks.acquire('outside', { ttl: 30_000, wait });
    const waiting = assert.rejects(locks.acquire('kept', { wait }), CancelledError);
    const closing = startClose(locks);
    for (const lock of [block.lock, outside]) {
      assert.deepEqual([lock.signal.aborted, lock.held], [true, false]);
      assert.throws(() => lock.check(), { name: 'LostError', message: /client was closed/ });
    }
    await waiting;
    await assert.rejects(locks.acquire('later'), CancelledError);
    await assert.rejects(outside.release(), LostError);
    await other.using('outside', { wait: 15_000 }, () => {});

    // The log's line comes after more than a ttl, so the lock has been extended.
    await until(() => locks.logged.some((line) => /close\(\) waits .*\["kept"\]/.test(line)));
    await block.lock.extend(20_000);
    await assert.rejects(other.acquire('kept'), HeldError);
    assert.equal(closing.settled, false);
    block.end();
    assert.equal(await block.result, 'done');
    await closing;
    await other.using('kept', { wait: 15_000 }, () => {});
  },

  async 'a call whose grant has arrived does not enter'(locks, other) {
    await locks.ready();
    const refused = assert.rejects(locks.using('granted', assert.fail), CancelledError);
    await Promise.all([locks.close(), refused]);
    await untilFree(other, 'granted');
  },

  async 'close() in a block waits only for other blocks'(locks, other) {
    const block = await startBlock(locks, 'beside');
    let closing;
    const closer = locks.using('outer', { wait }, () =>
      locks.using('inner', { wait }, async () => {
        closing = startClose(locks);
        await closing;
        for (const name of ['outer', 'inner']) await assert.rejects(other.acquire(name), HeldError);
      }),
    );
    await until(() => closing !== undefined);
    await assert.rejects(other.acquire('beside'), HeldError);
    assert.equal(closing.settled, false);
    block.end();
    await Promise.all([closer, block.result]);
    await locks.close();
    await untilFree(other, 'outer');
  },

  async 'blocks that call close() do not wait for each other'(locks, other) {
    const allEntered = gate();
    let entered = 0;
    const closeBoth = async () => {
      if (++entered === 3) allEntered.open();
      await allEntered.opened;
      await Promise.all([locks.close(), other.close()]);
      return 'done';
    };
    const blocks = [locks, locks, other].map((each, i) =>
      each.using(`closer:${i}`, { wait }, closeBoth),
    );
    assert.deepEqual(await Promise.all(blocks), ['done', 'done', 'done']);
  },

  async "a listener of a block's signal may await close()"(locks, other) {
    const entered = gate();
    const result = locks.using('listening', { wait }, async ({ signal }) => {
      entered.open();
      await new Promise((resolve) => {
        signal.addEventListener('abort', () => resolve(locks.close()));
      });
      await assert.rejects(other.acquire('listening'), HeldError);
    });
    await entered.opened;
    await Promise.all([locks.close(), result]);
  },

  async 'the locks that a block has acquired last as long as the block'(locks, other) {
    const entered = gate();
    const closed = gate();
    const escaped = await locks.using('earlier', { wait }, () =>
      locks.acquire('escaped', { wait }),
    );
    const result = locks.using('enclosing', { wait }, async () => {
      const released = await locks.acquire('released', { wait });
      await locks.acquire('forgotten', { ttl: 30_000, wait });
      entered.open();
      await closed.opened;
      assert.ok(released.signal.aborted);
      await assert.rejects(other.acquire('forgotten'), HeldError);
      await released.release();
    });
    await entered.opened;
    const closing = locks.close();
    await untilFree(other, 'escaped');
    await assert.rejects(escaped.release(), LostError);
    closed.open();
    await Promise.all([closing, result]);
    await other.using('forgotten', { wait: 15_000 }, () => {});
  },

  async 'a block is not awaited once its lock is lost or released'(locks) {
    const expiring = await startBlock(locks, 'expiring', { ttl: 1000, autoExtend: false });
    const releasing = await startBlock(locks, 'releasing');
    await Promise.all([locks.close(), releasing.lock.release()]);
    expiring.end();
    releasing.end();
    await assert.rejects(expiring.result, LostError);
    assert.equal(await releasing.result, 'done');
  },

  async "alova's request keeps its lock, and may call close() itself"(locks, other) {
    const locker = alovaLocker(locks);
    await locker.lock('request');
    await locks.close();
    await assert.rejects(other.acquire('request'), HeldError);
    await locker.unlock('request');
    await untilFree(other, 'request');
  },
};

function fakeClients() {
  const servers = new FakeServers();
  const logged = [];
  return [
    Object.assign(servers.open({ log: (line) => logged.push(line) }), { logged }),
    servers.open(),
  ];
}

for (const [name, check] of Object.entries(CASES)) {
  test(`fake: ${name}`, { timeout: PATIENCE }, (t) => {
    const keepAlive = setInterval(() => {}, PATIENCE); // Fake locks do not keep Node alive.
    t.after(() => clearInterval(keepAlive));
    return check(...fakeClients());
  });
  test(`real: ${name}`, { timeout: PATIENCE }, async (t) => {
    const clients = [client(t, config), client(t, config)];
    await Promise.all(clients.map((each) => each.ready()));
    await check(...clients);
  });
}

for (const [job, body, outcome] of [
  ['finishes', (lock) => once(lock.signal, 'abort'), 'the client was closed'],
  [
    'checks',
    (lock) => once(lock.signal, 'abort').then(() => lock.check()),
    'the client was closed',
  ],
  ['sleeps', ({ signal }) => sleep(PATIENCE, null, { signal }), 'the client was closed'],
]) {
  test(`a job that ${job} during close() has the outcome "${outcome}"`, async (t) => {
    const locks = client(t, config);
    const entered = gate();
    const run = locks.runOnce(job, { per: 3_600_000, wait }, (lock) => {
      entered.open();
      return body(lock);
    });
    await entered.opened;
    const [{ status }] = await Promise.allSettled([run, locks.close()]);
    assert.equal(status, 'rejected');
    const { runs } = JSON.parse(runProgram(nodes, 'jobs', 'history', '--json', job));
    assert.equal(runs[0].result, outcome);
  });
}

for (const kind of ['fake', 'real']) {
  test(`${kind}: a timeout names the running blocks, and leaves their locks`, async (t) => {
    const servers = new FakeServers();
    const logged = [];
    const options = { log: (line) => logged.push(line) };
    const open = () => (kind === 'fake' ? servers.open(options) : client(t, config, options));
    const [locks, other] = [open(), open()];
    await other.ready();
    const block = await startBlock(locks, 'slow');
    await locks.acquire('outside', { wait });
    await assert.rejects(locks.close({ timeout: -1 }), /timeout must be/);
    assert.ok(block.lock.held);

    await locks.close({ timeout: 50 });
    assert.match(logged.join(), /timed out. The blocks that hold \["slow"\] still run/);
    assert.ok((await other.inspect('slow')).held);
    await until(async () => !(await other.inspect('outside')).held);
    block.end();
    assert.equal(await block.result, 'done');
    await locks.close('SIGTERM'); // As an event handler, it gets such arguments.
    await locks.close(100);
    await locks.close({ timeoutMs: 100 });
    assert.equal(logged.filter((line) => line.includes('ignores its argument')).length, 2);
    await until(async () => !(await other.inspect('slow')).held);
  });
}
