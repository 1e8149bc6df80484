// runOnce with `recoveries`. tests/fakes/scenarios.txt has the rules that all packages share.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { Worker } from 'node:worker_threads';
import { FakeServers } from 'holdfast/testing';
import { PATIENCE, child, client, programOf, startServers, wholeSecond } from './support.mjs';

const { config } = await startServers();
const options = { at: wholeSecond(), recoveries: 1, wait: PATIENCE };
const startOf = ({ recovery, fence }) => ({ recovery, fence });

/** Returns how the run has ended. A call without `recoveries` never starts it again. */
async function outcomeOf(locks, name) {
  const { reason } = await locks.runOnce(name, { at: options.at }, assert.fail);
  return reason.outcome;
}

/** Starts the job `name`, and ends the program in its callback, unless it is killed first. */
function runAndEnd({ config, options, name, say }) {
  const locks = require('holdfast').open(config, { log() {} });
  void locks.runOnce(name, options, ({ recovery, fence }) => {
    say({ recovery, fence });
    if (name === 'process.exit') process.exit(0);
    if (name === 'an uncaught exception') {
      setImmediate(() => {
        throw new Error('uncaught');
      });
    }
    require('node:worker_threads').parentPort?.postMessage('started');
    return new Promise(() => {});
  });
}

test('a redelivery takes over from a killed process', async (t) => {
  const locks = client(t, config);
  await locks.ready();
  const holder = child(runAndEnd, { config, options: { ...options, ttl: 3000 }, name: 'killed' });
  const first = await holder.next();
  assert.equal(first.recovery, 0);
  holder.kill('SIGKILL');
  const { value } = await locks.runOnce('killed', { ...options, wait: undefined }, startOf);
  assert.equal(value.recovery, 1);
  assert.ok(value.fence > first.fence);
  assert.equal((await locks.runOnce('killed', options, assert.fail)).reason.outcome, 'ok');
});

for (const name of ['process.exit', 'an uncaught exception']) {
  test(`${name} interrupts a run`, async (t) => {
    await child(runAndEnd, { config, options, name }, { stdio: ['pipe', 'pipe', 'ignore'] }).ended;
    const locks = client(t, config);
    assert.equal(await outcomeOf(locks, name), 'stopped');
    assert.equal((await locks.runOnce(name, options, startOf)).value.recovery, 1);
  });
}

test('the termination of a worker thread interrupts its run', async (t) => {
  const worker = new Worker(programOf(runAndEnd, { config, options, name: 'worker' }), {
    eval: true,
  });
  await once(worker, 'message');
  await worker.terminate();
  assert.equal(await outcomeOf(client(t, config), 'worker'), 'stopped');
});

const fakeServers = new FakeServers();
const KINDS = {
  fake: () => fakeServers.open({ log() {} }),
  real: (t) => client(t, config),
};

for (const [kind, open] of Object.entries(KINDS)) {
  test(`${kind}: close() interrupts a run, whatever its callback reports`, async (t) => {
    const endings = {
      returns() {},
      checks: (lock) => lock.check(),
      fails: () => Promise.reject(new RangeError('the connection pool is closed')),
    };
    for (const [name, end] of Object.entries(endings)) {
      const locks = open(t);
      const run = locks.runOnce(name, options, async (lock) => {
        await locks.close();
        await end(lock);
      });
      await assert.rejects(run, { name: name === 'fails' ? 'RangeError' : 'LostError' });
      assert.equal(await outcomeOf(open(t), name), 'stopped', name);
    }
  });

  test(`${kind}: a failure after the loss of the lock is not final`, async (t) => {
    const locks = open(t);
    const run = locks.runOnce('broken', options, async () => {
      await locks.breakLock('broken');
      throw new RangeError('the database has refused the fencing token');
    });
    await assert.rejects(run, RangeError);
    assert.equal((await locks.runOnce('broken', options, startOf)).value.recovery, 1);
  });

  test(`${kind}: an abort interrupts a run, but a time limit fails it`, async (t) => {
    const locks = open(t);
    async function outcomeAfter(signal, name, recoveries) {
      const work = () => sleep(PATIENCE, undefined, { signal });
      await assert.rejects(locks.runOnce(name, { ...options, recoveries }, work));
      return outcomeOf(locks, name);
    }
    assert.equal(await outcomeAfter(AbortSignal.abort(), 'aborted', 1), 'stopped');
    assert.equal(await outcomeAfter(AbortSignal.timeout(1), 'timed out', 1), 'AbortError');
    assert.equal(await outcomeAfter(AbortSignal.abort(), 'at most once', 0), 'AbortError');
  });

  test(`${kind}: runOnce rejects for its own unfinished run, but skips an overlap`, async (t) => {
    const previous = { ...options, at: options.at - 1000 };
    const other = open(t);
    await other.ready();
    await open(t).runOnce('busy', previous, async () => {
      await assert.rejects(other.runOnce('busy', { ...previous, wait: 0 }, assert.fail), {
        name: 'HeldError',
        outcome: 'unfinished',
      });
      const { reason } = await other.runOnce('busy', options, assert.fail);
      assert.equal(reason.name, 'HeldError');
      assert.equal(reason.outcome, undefined);
    });
  });
}

test('a unit test interrupts a run by losing its lock', async () => {
  const locks = fakeServers.open({ log() {} });
  const starts = [];
  function work(lock) {
    starts.push(lock.recovery);
    fakeServers.lose('lost');
  }
  await assert.rejects(locks.runOnce('lost', options, work), { name: 'LostError' });
  await assert.rejects(locks.runOnce('lost', options, work), { name: 'LostError' });
  assert.equal((await locks.runOnce('lost', options, work)).reason.outcome, 'lost');
  assert.deepEqual(starts, [0, 1]);
});

test('recoveries must be a small whole number, and is only for jobs', async (t) => {
  const locks = client(t, config);
  for (const recoveries of [true, 1.5, '1', null]) {
    const run = locks.runOnce('invalid', { ...options, recoveries }, assert.fail);
    await assert.rejects(run, /recoveries must be a whole number from 0 to 10/);
  }
  await assert.rejects(locks.acquire('plain', { recoveries: 1 }), /unknown option recoveries/);
  assert.equal((await locks.using('plain', { wait: PATIENCE }, startOf)).recovery, 0);
});
