// Exits, signals, worker threads and child processes.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { test } from 'node:test';
import { Worker } from 'node:worker_threads';
import {
  PATIENCE,
  child,
  client,
  programOf,
  startServer,
  startServers,
  untilQueued,
  withRedis,
} from './support.mjs';

// Some versions of Node pass on sockets of their own, so only eventfd and the like count.
const inherited = () => `${execFileSync('ls', ['-l', '/proc/self/fd/'])}`.match(/anon_inode.*/g);
const inheritedAtFirst = inherited();
const { config, nodes } = await startServers();
const wait = PATIENCE;
/** Fails if a lock with a ttl of 30 s was left to expire. */
const assertReleased = (t, name) => client(t, config).using(name, { wait: 15_000 }, () => {});

for (const [ending, code] of [
  ['idle', 0],
  ['exit', 3],
  ['throw', 1],
  ['SIGTERM', 143],
]) {
  test(`an exit releases after all listeners: ${ending}`, { timeout: PATIENCE }, async (t) => {
    const holder = child(
      async ({ config, ending, say }) => {
        require('holdfast').open(config); // This client is never used.
        const lock = await require('holdfast').open(config).acquire(ending, { ttl: 30_000 });
        // Each listener reports, and then waits for the test to look at the servers.
        const report = (what) => {
          say([what, lock.held]);
          require('fs').readSync(0, Buffer.of(0));
        };
        lock.signal.addEventListener('abort', () => report('abort'));
        process.on('exit', () => report('exit'));
        if (ending === 'exit') process.exit(3);
        if (ending === 'throw') throw new Error('uncaught');
        if (ending !== 'SIGTERM') return;
        process.once('SIGTERM', () => process.exit(143));
        setInterval(() => {}, 1000);
        process.kill(process.pid);
      },
      { config, ending },
      { stdio: ['pipe', 'pipe', 'ignore'] },
    );
    for (const step of [
      ['exit', true],
      ['abort', false],
    ]) {
      assert.deepEqual(await holder.next(), step);
      await assert.rejects(client(t, config).acquire(ending), { name: 'HeldError' });
      holder.stdin.write('.');
    }
    assert.deepEqual(await holder.ended, [code, null]);
    await assertReleased(t, ending);
  });
}

for (const ending of ['exit', 'throw', 'worker']) {
  test(`a slow exit listener keeps its lock until it ends by: ${ending}`, async (t) => {
    const name = `slow:${ending}`;
    const program = programOf(
      async ({ config, name, ending, wait, say, block }) => {
        const lock = await require('holdfast').open(config).acquire(name, { ttl: 2000, wait });
        await require('holdfast').open(config).acquire(`${name}:long`, { ttl: 30_000, wait });
        process.on('exit', () => {
          block(2500);
          say(lock.held);
          if (ending === 'exit') process.exit();
          if (ending === 'throw') throw new Error('in a listener');
        });
        process.exit();
      },
      { config, name, ending, wait },
    );
    const holder = child(
      ({ program, ending }) =>
        ending === 'worker'
          ? new (require('worker_threads').Worker)(program, { eval: true })
          : eval(program),
      { program, ending },
      { stdio: ['pipe', 'pipe', 'ignore'] },
    );
    assert.equal(await holder.next(), true);
    await assertReleased(t, `${name}:long`);
  });
}

test('a wait, a block and close keep Node alive', async (t) => {
  const lock = await client(t, config).acquire('alive');
  const waiter = child(
    async ({ config, wait, say }) => {
      const locks = require('holdfast').open(config, { log() {} });
      await locks.using('alive', { wait }, () => new Promise((end) => setTimeout(end, 50).unref()));
      await locks.close();
      say('closed');
    },
    { config, wait },
  );
  await untilQueued(nodes, 'alive');
  await lock.release();
  assert.equal(await waiter.next(), 'closed');
});

for (const handled of [false, true]) {
  test(`Ctrl-C ends a wait ${handled ? 'through a signal' : 'and the process'}`, async (t) => {
    const name = `interrupt:${handled}`;
    await client(t, config).acquire(name);
    const waiter = child(
      async ({ config, name, handled }) => {
        const controller = new AbortController(),
          { signal } = controller;
        if (handled) process.once('SIGINT', () => controller.abort());
        await require('holdfast')
          .open(config, { log() {} })
          .acquire(name, { wait: Infinity, signal })
          .catch((error) => {
            process.exitCode = error.name === 'AbortError' ? 130 : 1;
          });
      },
      { config, name, handled },
    );
    await untilQueued(nodes, name);
    const start = performance.now();
    waiter.kill('SIGINT');
    assert.deepEqual(await waiter.ended, handled ? [130, null] : [null, 'SIGINT']);
    const ms = performance.now() - start;
    t.diagnostic(`the process ended ${ms.toFixed(1)} ms after Ctrl-C`);
    assert.ok(ms < 5000);
  });
}

test('worker threads exclude each other, and end by themselves', async () => {
  const counter = new Int32Array(new SharedArrayBuffer(4));
  const program = programOf(
    async ({ config, wait, block }) => {
      const counter = require('worker_threads').workerData;
      const locks = require('holdfast').open(config, { log() {} });
      for (let i = 0; i < 20; ++i) {
        await locks.using('workers', { wait }, () => {
          const value = counter[0];
          block(1);
          counter[0] = value + 1;
        });
      }
    },
    { config, wait },
  );
  await Promise.all(
    [1, 2, 3].map(() => once(new Worker(program, { eval: true, workerData: counter }), 'exit')),
  );
  assert.equal(counter[0], 60);
});

// Only workers load the addon here, so Node tries to unload it after each of them.
test('a busy worker that is terminated releases its locks', async (t) => {
  const program = programOf(
    async ({ config, wait }) => {
      const locks = require('holdfast').open(config, { log() {} });
      await locks.acquire('terminated', { ttl: 30_000, wait });
      locks.acquire('terminated', { wait });
      for (let i = 0; i < 8; ++i) {
        (async () => {
          for (;;) await locks.using(`busy:${i}`, { wait }, () => {});
        })();
      }
      require('holdfast').open(config).close();
      require('worker_threads').parentPort.postMessage('held');
    },
    { config, wait: 15_000 },
  );
  const parent = child(
    async ({ program, say, hear }) => {
      for (let i = 0; i < 3; ++i) {
        const worker = new (require('worker_threads').Worker)(program, { eval: true });
        await new Promise((resolve) => worker.once('message', resolve));
        await worker.terminate();
      }
      say('terminated');
      await hear();
    },
    { program },
  );
  await parent.next();
  await assertReleased(t, 'terminated');
  parent.stdin.write('end\n');
  assert.deepEqual(await parent.ended, [0, null]);
});

test('a child process does not inherit the queue, and does not disturb the lock', async (t) => {
  await client(t, config).using('spawn', (lock) => {
    assert.deepEqual(inherited(), inheritedAtFirst);
    return lock.extend(20_000);
  });
});

for (const ending of ['idle', 'exit', 'close']) {
  test(`a background release outlasts its block: ${ending}`, { timeout: PATIENCE }, async () => {
    const server = await startServer();
    const holder = child(
      async ({ url, pid, ending }) => {
        const config = { nodes: [url], newInstallation: true, commandTimeout: '1h' };
        const locks = require('holdfast').open(config, { log() {} });
        const options = { ttl: 30_000, shared: true, releaseInBackground: true };
        const lock = await locks.acquire('a', options);
        await locks.using('b', options, () => process.kill(pid, 'SIGSTOP'));
        await lock[Symbol.asyncDispose]();
        process.kill(pid, 'SIGCONT');
        if (ending === 'close') await locks.close();
        if (ending !== 'idle') process.exit(0);
      },
      { url: server.url, pid: server.pid, ending },
    );
    assert.deepEqual(await holder.ended, [0, null]);
    assert.equal(await withRedis(server.url, (redis) => redis.exists('lock:a', 'lock:b')), 0);
  });
}
