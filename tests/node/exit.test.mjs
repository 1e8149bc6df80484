// lock.signal aborts at exit, after the program's own listeners, whatever other modules do.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { Worker } from 'node:worker_threads';
import { PATIENCE, child, programOf, startServers } from './support.mjs';

const { config } = await startServers();

/** Holds a lock, meets the `trouble`, and exits by `ending`. */
async function holdAndExit({ config, wait, trouble, ending, say }) {
  const originalEmit = process.emit;
  const originalReallyExit = process.reallyExit;
  // signal-exit does this when its last handler is removed.
  const restore = () => {
    process.emit = originalEmit;
    process.reallyExit = originalReallyExit;
  };
  const locks = require('holdfast').open(config, { log() {} });
  const lock = await locks.acquire(`${trouble}:${ending}`, { wait });
  say(process.emit === originalEmit && process.reallyExit === originalReallyExit);
  lock.signal.addEventListener('abort', () => say('aborted'));
  if (trouble === 'a module restores process') restore();
  if (trouble === 'a module removes all listeners') process.removeAllListeners('exit');
  process.on('exit', () => {
    say(lock.held ? 'held' : 'not held');
    if (trouble === 'a listener restores process') restore();
    if (trouble === 'a listener exits') process.exit();
    if (trouble === 'a listener throws') throw new Error('in a listener');
  });
  if (ending === 'exit') process.exit();
  if (ending === 'throw') throw new Error('uncaught');
}

async function outputOf(main, input) {
  const stdio = ['pipe', 'pipe', 'ignore'];
  const program = child(main, { config, wait: PATIENCE, ...input }, { stdio });
  const output = [];
  for await (const line of program.lines) output.push(JSON.parse(line));
  return output;
}

for (const trouble of [
  'a module restores process',
  'a module removes all listeners',
  'a listener restores process',
  'a listener exits',
  'a listener throws',
]) {
  for (const ending of ['idle', 'exit', 'throw']) {
    test(`the signal aborts if ${trouble}: ${ending}`, async () => {
      assert.deepEqual(await outputOf(holdAndExit, { trouble, ending }), [true, 'held', 'aborted']);
    });
  }
}

for (const ending of ['idle', 'exit', 'throw']) {
  test(`all signals abort although their listeners exit: ${ending}`, async () => {
    const holdTwo = async ({ config, wait, ending, say }) => {
      for (const name of ['first', 'second']) {
        const locks = require('holdfast').open(config, { log() {} });
        const { signal } = await locks.acquire(name, { wait });
        signal.addEventListener('abort', () => {
          say(name);
          process.exit();
        });
      }
      if (ending === 'exit') process.exit();
      if (ending === 'throw') throw new Error('uncaught');
    };
    assert.deepEqual(await outputOf(holdTwo, { ending }), ['first', 'second']);
  });
}

test('the signal aborts when a worker runs out of work', async () => {
  const holdInWorker = async ({ config, wait }) => {
    const { signal } = await require('holdfast')
      .open(config, { log() {} })
      .acquire('worker', { wait });
    signal.addEventListener('abort', () =>
      Atomics.store(require('worker_threads').workerData, 0, 1),
    );
  };
  const aborted = new Int32Array(new SharedArrayBuffer(4));
  const program = programOf(holdInWorker, { config, wait: PATIENCE });
  await once(new Worker(program, { eval: true, workerData: aborted }), 'exit');
  assert.equal(aborted[0], 1);
});

test('a simulated exit changes nothing for later locks', async () => {
  const output = await outputOf(async ({ config, wait, say }) => {
    const locks = require('holdfast').open(config, { log() {} });
    process.emit('exit', 0);
    const lock = await locks.acquire('simulated', { wait });
    lock.signal.addEventListener('abort', () => say('aborted'));
    await new Promise((resolve) => {
      process.once('uncaughtException', resolve);
      setTimeout(() => {
        throw new Error('handled');
      });
    });
    say(lock.held);
  });
  assert.deepEqual(output, [true, 'aborted']);
});

test('a handled exception aborts no signal, and closed clients leave no listener', async () => {
  const output = await outputOf(async ({ config, wait, say }) => {
    const listeners = () =>
      ['exit', 'uncaughtExceptionMonitor', 'removeListener'].flatMap((event) =>
        process.listeners(event),
      ).length;
    const before = listeners();
    const locks = require('holdfast').open(config, { log() {} });
    const lock = await locks.acquire('handled', { wait });
    await new Promise((resolve) => {
      process.once('uncaughtException', resolve);
      setTimeout(() => {
        throw new Error('handled');
      });
    });
    say(lock.held);
    await locks.close();
    say(listeners() - before);
  });
  assert.deepEqual(output, [true, 0]);
});
