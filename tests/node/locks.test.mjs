// Acquiring, waiting, cancelling, losing and releasing.
import assert from 'node:assert/strict';
import { getEventListeners, once } from 'node:events';
import { test } from 'node:test';
import * as holdfast from 'holdfast';
import {
  PATIENCE,
  block,
  client,
  runProgram,
  startServers,
  until,
  untilQueued,
  withRedis,
} from './support.mjs';

const { CancelledError, DeadlockError, HeldError, LostError } = holdfast;
const { config, nodes, servers } = await startServers();
const wait = PATIENCE;
const brief = { ttl: 1000, autoExtend: false, wait };

test('a lock excludes others, names its holder, and has rising fencing tokens', async (t) => {
  const first = client(t, { ...config, owner: 'web-1' }),
    second = client(t, config);
  const lock = await first.acquire('order', { ttl: 20_000 });
  assert.ok(lock.held && lock.validFor <= 20_000 && lock.fence > 0);
  assert.deepEqual([lock.names, lock.fences, lock.slot], [['order'], [lock.fence], 0]);
  // A client that is still connecting to a server may be refused without learning the time.
  let error;
  await until(async () => {
    error = await second.acquire('order').catch((refusal) => refusal);
    assert.ok(error instanceof HeldError && error instanceof holdfast.HoldfastError);
    return 'remaining' in error;
  });
  assert.deepEqual([error.name, error.holder], ['HeldError', 'web-1']);
  assert.ok(error.remaining > 0 && error.remaining <= 20_000);
  const next = second.using('order', { wait: Infinity }, ({ fence }) => fence);
  await lock.release();
  assert.ok((await next) > lock.fence);
  await lock.release();
  assert.deepEqual([lock.held, lock.signal.aborted], [false, false]);
  assert.throws(() => lock.check(), /was released/);
  await assert.rejects(lock.extend(1000), LostError);
});

test('the stack of an error has the caller', async (t) => {
  const locks = client(t, config);
  await locks.acquire('stack');
  async function theCaller() {
    await locks.acquire('stack');
  }
  await assert.rejects(theCaller(), { stack: /theCaller/ });
});

test('several names are locked together, with one fencing token', async (t) => {
  const locks = client(t, config);
  const before = await locks.using('z', ({ fence }) => fence);
  const lock = await locks.acquire(['z', 'é\0x', 'b'], { wait });
  assert.ok(lock.fence > before);
  assert.deepEqual(lock.fences, [lock.fence, lock.fence, lock.fence]);
  await assert.rejects(locks.acquire('é\0x'), HeldError);
  await locks.using('é', () => {});
});

test('readers share a lock, and a semaphore has permits', async (t) => {
  const locks = client(t, config);
  await Promise.all([1, 2].map(() => locks.acquire('read', { shared: true, wait })));
  await assert.rejects(locks.acquire('read'), HeldError);
  const takePermit = () => locks.acquire('two', { maxHolders: 2, wait });
  const permits = await Promise.all([takePermit(), takePermit()]);
  assert.deepEqual(permits.map(({ slot }) => slot).sort(), [1, 2]);
  await assert.rejects(locks.acquire('two', { maxHolders: 2 }), HeldError);
  await assert.rejects(locks.acquire('two', { maxHolders: 3 }), holdfast.MisconfiguredError);
});

test('a caller that is not fair polls without a queue', async (t) => {
  const locks = client(t, config);
  await locks.acquire('poll');
  await assert.rejects(locks.acquire('poll', { fair: false, wait: 1500 }), HeldError);
  assert.equal(await withRedis(nodes[0], (redis) => redis.exists('holdfast:wait:lock:poll')), 0);
});

test('extend prolongs a lock, also with the arguments of node-redlock', async (t) => {
  const locks = client(t, config);
  const lock = await locks.acquire(['extend'], 5000, { autoExtend: false });
  assert.ok(lock.validFor <= 5000);
  assert.equal(await locks.extend(lock, 30_000), lock);
  assert.ok(lock.validFor > 5000);
  await locks.release(lock);
  assert.equal(await locks.using(['extend'], 5000, { wait }, (signal) => signal.aborted), false);
});

test('the first signal of an expired lock is aborted, even in a blocked event loop', async (t) => {
  const lock = await client(t, config).acquire('late signal', brief);
  block(brief.ttl);
  assert.ok(lock.signal.reason instanceof LostError);
});

test('a block releases its lock when it throws', async (t) => {
  const locks = client(t, config);
  await assert.rejects(
    locks.using('throw', () => {
      throw new RangeError();
    }),
    RangeError,
  );
  await assert.rejects(
    locks.using('throw', { wait }, () => Promise.reject(null)),
    (e) => !e,
  );
  await locks.acquire('throw', { wait: 5000 });
});

test('a signal cancels a wait, and leaves no listener', async (t) => {
  const locks = client(t, config),
    controller = new AbortController(),
    { signal } = controller;
  const lock = await locks.acquire('cancel', { signal });
  assert.equal(getEventListeners(signal, 'abort').length, 0);
  const waiting = locks.using('cancel', { wait: Infinity, signal }, assert.fail);
  await untilQueued(nodes, 'cancel');
  controller.abort(new RangeError());
  await assert.rejects(waiting, RangeError);
  await assert.rejects(locks.acquire('other', { signal }), RangeError);
  assert.ok(lock.held);
});

test('a cancelled wait that was granted is released', async (t) => {
  const locks = client(t, config),
    controller = new AbortController();
  const waiting = locks.acquire('granted', { wait, signal: controller.signal });
  block(300); // The grant arrives, but JavaScript does not see it.
  controller.abort();
  await assert.rejects(waiting, { name: 'AbortError' });
  await locks.acquire('granted', { wait: 9000 });
});

test('renewal ends at maxHold, and the signal and the block report the loss', async (t) => {
  const locks = client(t, config);
  await assert.rejects(
    locks.using('hung', { ttl: 1000, maxHold: 1000, wait }, async (lock) => {
      await once(lock.signal, 'abort');
      assert.ok(lock.signal.reason instanceof LostError && lock.aborted);
      assert.equal(lock.error, lock.signal.reason);
      assert.match(lock.error.message, /its maxHold/);
    }),
    LostError,
  );
});

test('a blocked event loop sees the loss in held and check', async (t) => {
  const locks = client(t, config);
  let lost;
  await assert.rejects(
    locks.using('blocked', brief, (lock) => {
      block(1100);
      assert.equal(lock.held, false);
      assert.throws(() => lock.check(), LostError);
      lost = lock;
    }),
    LostError,
  );
  assert.ok(lost.signal.aborted);
});

test("the body's own error wins over the loss", async (t) => {
  await assert.rejects(
    client(t, config).using('own', brief, async (lock) => {
      await once(lock.signal, 'abort');
      throw new RangeError();
    }),
    RangeError,
  );
});

test("await using reports both the loss and the scope's own error", async (t) => {
  async function scope() {
    await using lock = await client(t, config).acquire('both', brief);
    await once(lock.signal, 'abort');
    throw new RangeError();
  }
  await assert.rejects(scope(), ({ name, error, suppressed }) => {
    assert.equal(name, 'SuppressedError');
    return error instanceof LostError && suppressed instanceof RangeError;
  });
});

test('a release that gets no answer is logged, and does not fail the block', async (t) => {
  const locks = client(t, { ...config, commandTimeout: 500 });
  t.after(() => servers.forEach((server) => server.kill('SIGCONT')));
  const stopServers = () => servers.map((server) => server.kill('SIGSTOP')).length;
  assert.equal(await locks.using('silent', { ttl: 30_000, wait }, stopServers), 3);
  await until(() => locks.logged.some((line) => line.includes('release of ["silent"] failed')));
});

test('close cancels waits, reports losses and releases locks', async (t) => {
  const locks = client(t, config);
  const lock = await locks.acquire('close', { ttl: 30_000, wait });
  const waiting = assert.rejects(locks.acquire('close', { wait }), CancelledError);
  let seen;
  lock.signal.addEventListener('abort', () => {
    seen = runProgram(nodes, 'list', '--names');
  });
  const closed = locks.close();
  assert.match(seen, /^close$/m, 'the signal comes before the release');
  await Promise.all([closed, locks[Symbol.asyncDispose](), waiting]);
  assert.deepEqual([lock.held, lock.signal.aborted], [false, true]);
  await assert.rejects(lock.release(), LostError);
  await assert.rejects(locks.acquire('close'), CancelledError);
  await client(t, config).acquire('close', { wait: 15_000 });
});

test('a block that waits for its own lock gets an error', async (t) => {
  const locks = client(t, config);
  await locks.using(['outer', 'x'], () =>
    locks.using('middle', () =>
      assert.rejects(locks.acquire(['y', 'outer'], { wait: Infinity }), DeadlockError),
    ),
  );
  await assert.rejects(
    locks.using('self', async () => locks.using('self', { wait }, assert.fail)),
    DeadlockError,
  );
});

test('a call that its block does not await is logged, and waits', async (t) => {
  const locks = client(t, config);
  let later;
  await locks.using('unawaited', () => {
    later = locks.using('between', () => locks.acquire('unawaited', { wait }));
    return until(() => /possible deadlock/.test(locks.logged));
  });
  assert.ok((await later).held);
});

test('a block whose release is under way is not mistaken for the next block', async (t) => {
  const locks = client(t, config),
    unrelated = client(t, 'fake://');
  const tellServers = (...words) =>
    Promise.all(nodes.map((url) => withRedis(url, (redis) => redis.call('CLIENT', ...words))));
  t.after(() => tellServers('UNPAUSE'));

  let later, lock;
  const releasing = locks.using('ending', { wait }, async (held) => {
    await tellServers('PAUSE', PATIENCE, 'WRITE');
    lock = held;
    later = locks.acquire('ending', { wait });
  });
  await until(() => lock && !lock.held);
  const awaiting = unrelated.using('next', async () => (await later).held);
  await Promise.race([awaiting, until(() => /possible deadlock/.test(locks.logged))]);
  await tellServers('UNPAUSE');
  await releasing;
  assert.ok(await awaiting);
});

test('among many blocks at once, only those that await their own lock get an error', async (t) => {
  const locks = client(t, config);
  const awaitOwnLock = (name) => locks.using(name, { wait }, () => locks.acquire(name, { wait }));
  const names = Array.from({ length: 300 }, (_, index) => `many:${index}`);
  // The first blocks end at once, and leave their frames to the others.
  await Promise.all(names.map((name) => locks.using(name, { wait }, () => {})));
  let later;
  const innocent = locks.using('innocent', { wait }, () => {
    later = locks.using('outside', { wait }, () => locks.acquire('innocent', { wait }));
    return until(() => /possible deadlock/.test(locks.logged));
  });
  await Promise.all(names.map((name) => assert.rejects(awaitOwnLock(name), DeadlockError)));
  await innocent;
  assert.ok((await later).held);
});

test('work that outlives a block, and other callers, may wait for its lock', async (t) => {
  const locks = client(t, config),
    entered = [];
  const enter = (name, more) => locks.using(name, { wait, ...more }, () => entered.push(name));
  await locks.using('short', () => {
    enter('short');
  });
  await until(() => entered.length === 1);

  let end;
  const held = locks.using(
    'long',
    () =>
      new Promise((resolve) => {
        enter('long', { detached: true });
        end = resolve;
      }),
  );
  await until(() => end);
  enter('long');
  // This wait starts later, so the check for deadlocks has passed when it ends.
  await assert.rejects(locks.acquire('long', { wait: 1200 }), HeldError);
  end();
  await held;
  await until(() => entered.length === 3);
});

test('a block may take a second permit, or read again', async (t) => {
  const locks = client(t, config);
  const other = await locks.acquire('permits', { maxHolders: 2 });
  await locks.using('permits', { maxHolders: 2, wait }, async () => {
    await assert.rejects(locks.acquire('permits', { maxHolders: 2, wait: 1200 }), HeldError);
    await other.release();
    await locks.using('permits', { maxHolders: 2, wait }, () => {});
  });
  const read = (body) => locks.using('again', { shared: true }, body);
  await read(() => read(() => {}));
});

test('1,000 calls may be in flight', async (t) => {
  const locks = client(t, config);
  const results = await Promise.all(
    Array.from({ length: 1000 }, (_, i) => locks.using(`many:${i}`, { wait }, () => i)),
  );
  assert.equal(new Set(results).size, 1000);
});
