// A lock that the program can no longer release gets a limit, and no other lock does.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PATIENCE, node, programOf, startServers } from './support.mjs';

const { config } = await startServers();
const FAKE = { nodes: ['fake://'] };

/** Runs in a child process. It notes each report of a forgotten lock as "NAME: LIMIT". */
function tools(config, wait) {
  const logged = [];
  function log(line) {
    const report = line.match(/^the lock "(.*)" was garbage-collected .* so it ends (\d+ \w+) /);
    if (report) logged.push(`${report[1]}: ${report[2]}`);
  }
  const open = (settings) => require('holdfast').open({ ...config, ...settings }, { log });
  const pause = () => new Promise((resolve) => setTimeout(resolve, 10));

  async function collectUntil(condition) {
    for (const end = Date.now() + wait; !condition(); await pause()) {
      if (Date.now() > end) throw new Error(`never true: ${condition}, after ${logged}`);
      globalThis.gc();
    }
  }

  /** Forgets two more locks in turn. By their reports, all earlier ones have arrived too. */
  async function collectAll(locks) {
    for (const name of ['marker 1', 'marker 2']) {
      await locks.acquire(name, { wait, shared: true, maxHold: wait });
      await collectUntil(() => logged.some((line) => line.includes(name)));
    }
    return logged.filter((line) => !line.includes('marker')).sort();
  }

  return { open, collectAll, collectUntil };
}

/** Returns what `main` says. It gets the tools above. */
async function resultOf(main, servers) {
  const withTools = `(input) => (${main})({ ...input, ...(${tools})(input.servers, input.wait) })`;
  const program = node(['--expose-gc', '-e', programOf(withTools, { servers, wait: PATIENCE })]);
  const result = await program.next();
  assert.deepEqual(await program.ended, [0, null]);
  return result;
}

for (const [kind, servers] of Object.entries({ fake: FAKE, real: config })) {
  test(`${kind}: a forgotten lock is reported, stays held, and is released by close`, async () => {
    const result = await resultOf(async ({ open, collectAll, wait, say }) => {
      const [locks, other] = [open(), open()];
      const storage = new (require('async_hooks').AsyncLocalStorage)();
      await locks.acquire('acquired', { wait });
      await open({ lock: { maxHold: 0 } }).acquire('configured with 0', { wait });
      await locks.attach('attached', (await locks.acquire('attached', { wait })).detach());
      await storage.run({}, async () => {
        storage.getStore().lock = await locks.acquire('in its context', { wait });
      });
      const { signal } = await locks.tryAcquire('only its signal', { wait });
      const notices = await collectAll(locks);
      const state = async () => [(await other.inspect('acquired')).held, signal.aborted];
      const before = await state();
      await locks.close();
      say({ notices, before, after: await state() });
    }, servers);
    const names = [
      'acquired',
      'attached',
      'configured with 0',
      'in its context',
      'only its signal',
    ];
    assert.deepEqual(result, {
      notices: names.map((name) => `${name}: 1 h`),
      before: [true, false],
      after: [false, true],
    });
  });

  test(`${kind}: a forgotten lock keeps the limit that was chosen`, async () => {
    const notices = await resultOf(async ({ open, collectAll, wait, say }) => {
      const locks = open();
      await locks.acquire('by the call', { wait, maxHold: 7_200_000 });
      await locks.acquire('endless', { wait, maxHold: Infinity });
      await locks.acquire('not extended', { wait, autoExtend: false });
      await open({ lock: { maxHold: '3h' } }).acquire('configured', { wait });
      await open({ lock: { maxHold: 'forever' } }).acquire('configured as endless', { wait });
      say(await collectAll(locks));
    }, servers);
    assert.deepEqual(notices, ['by the call: 2 h', 'configured: 3 h']);
  });

  test(`${kind}: a lock that is in use, or has ended, is not forgotten`, async () => {
    const notices = await resultOf(async ({ open, collectAll, wait, say }) => {
      const locks = open();
      const locker = require('holdfast').alovaLocker(locks, { wait });
      const runForever = (call) =>
        new Promise((begun) => call(() => new Promise(() => begun())).catch(begun));
      await runForever((body) => locks.using('using', { wait }, body));
      await runForever((body) => locks.runOnce('job', { per: 60_000, wait }, body));
      await locker.lock('alova');
      await (await locks.acquire('released', { wait })).release();
      (await locks.acquire('detached', { wait })).detach();
      const referenced = await locks.acquire('referenced', { wait });
      say(await collectAll(locks));
      await Promise.all([referenced.release(), locker.unlock('alova')]);
      process.exit(); // The two callbacks keep Node alive.
    }, servers);
    assert.deepEqual(notices, []);
  });

  test(`${kind}: a lock of await using lasts while its function waits forever`, async () => {
    const notices = await resultOf(async ({ open, collectAll, wait, say }) => {
      const locks = open();
      async function holdForever(acquire, begun) {
        await using lock = await acquire();
        begun(lock.held);
        await new Promise(() => {});
      }
      const token = (await locks.acquire('scope attached', { wait })).detach();
      for (const acquire of [
        () => locks.acquire('scope', { wait }),
        () => locks.tryAcquire('scope shared', { wait, shared: true }),
        () => locks.attach('scope attached', token),
      ]) {
        await new Promise((begun) => void holdForever(acquire, begun));
      }
      new AsyncDisposableStack().use(await locks.acquire('stack', { wait }));
      require('util').inspect(await locks.acquire('only printed', { wait }));
      say(await collectAll(locks));
    }, servers);
    assert.deepEqual(notices, ['only printed: 1 h']);
  });

  test(`${kind}: a lock of await using is freed after its release or loss`, async () => {
    const freed = await resultOf(async ({ open, collectUntil, wait, say }) => {
      const locks = open();
      const freed = [];
      const registry = new FinalizationRegistry((name) => freed.push(name));
      async function hold(name, options, work) {
        await using lock = await locks.acquire(name, { wait, ...options });
        registry.register(lock, name);
        await work();
      }
      await hold('ended', {}, () => {});
      void hold('expired', { ttl: 1000, autoExtend: false }, () => new Promise(() => {}));
      await collectUntil(() => freed.length === 2);
      say(freed.sort());
      registry.unregister(locks); // Both must live until here.
    }, servers);
    assert.deepEqual(freed, ['ended', 'expired']);
  });

  test(`${kind}: the loss of a forgotten lock reaches its signal's listeners`, async () => {
    const result = await resultOf(
      async ({ open, collectAll, collectUntil, wait, say }) => {
        const locks = open();
        let reason;
        const onAbort = ({ target }) => (reason = target.reason);
        (await locks.acquire('broken', { wait })).signal.addEventListener('abort', onAbort);
        const notices = await collectAll(locks);
        await locks.breakLock('broken');
        await collectUntil(() => reason);
        say([notices, reason.name]);
      },
      { ...servers, lock: { ttl: '3s' } },
    );
    assert.deepEqual(result, [['broken: 1 h'], 'LostError']);
  });
}

test('fake: only a forgotten lock ends an hour after its grant', async () => {
  const held = await resultOf(async ({ open, collectAll, say }) => {
    const locks = open();
    const { uptime } = process;
    let minutes = 0;
    process.uptime = () => uptime() + minutes * 60; // This is the fake's clock.
    const isHeld = async (name) => (await locks.inspect(name)).held;
    const referenced = await locks.acquire('referenced');
    await locks.acquire('forgotten');
    minutes = 59;
    await collectAll(locks);
    const early = await isHeld('forgotten');
    minutes = 61;
    const late = await isHeld('forgotten');
    minutes = 1e6;
    say({ early, late, referenced: referenced.held });
  }, FAKE);
  assert.deepEqual(held, { early: true, late: false, referenced: true });
});

test('a spy can replace the method that await using calls', async () => {
  const calls = await resultOf(async ({ open, say }) => {
    let calls = 0;
    {
      const lock = await open().acquire('spied');
      lock[Symbol.asyncDispose] = async () => void ++calls;
      await using spied = lock;
      spied.check();
    }
    say(calls);
  }, FAKE);
  assert.equal(calls, 1);
});
