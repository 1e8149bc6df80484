// What the fake and real servers must both do.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { joinMetrics } from 'holdfast';
import { FakeServers } from 'holdfast/testing';
import { PATIENCE, client, startServer, until, withRedis, wholeSecond } from './support.mjs';

const wait = PATIENCE,
  code = (name) => ({ code: `HOLDFAST_${name}` });

/** Has the controls of FakeServers. */
async function realServers(t) {
  const server = await startServer(),
    run = (use) => withRedis(server.url, use);
  const open = ({ owner, ...options } = {}) =>
    client(t, { nodes: [server.url], newInstallation: true, owner }, options);
  await open().ready();
  return {
    open,
    hold: (name, owner) => open({ owner }).acquire(name, { wait }),
    lose: (name) => run((redis) => redis.del(`lock:${name}`)),
    setAvailable: () => server.kill('SIGKILL'),
  };
}

const BEHAVIOURS = {
  async 'maxHold lowers the default ttl'(one) {
    await one.using('a', { maxHold: 5000, wait }, (lock) => assert.ok(lock.validFor <= 5000));
  },
  async 'holders exclude each other, and fencing tokens rise'(one, other) {
    await one.ready();
    const lock = await one.tryAcquire(['a', 'b'], { signal: undefined });
    assert.equal(await other.tryAcquire('b'), null);
    await assert.rejects(other.acquire('a', { wait: 500 }), code('HELD'));
    const next = other.using('a', { wait }, ({ fence }) => fence);
    assert.ok((await lock.extend(30_000)).validFor > 10_000);
    await lock.release();
    assert.ok((await next) > lock.fence && !lock.held);
  },
  async 'a busy lock names its holder'(one, _, servers) {
    assert.deepEqual(await one.inspect('a'), { held: false });
    await servers.hold('a', 'web-1');
    const { held, holder, remaining } = await one.inspect('a');
    assert.deepEqual([held, holder, remaining > 0], [true, 'web-1', true]);
    await assert.rejects(one.acquire('a'), { name: 'HeldError', holder });
  },
  async 'a lock is lost, or expires'(one, _, servers) {
    await assert.rejects(
      one.using('a', 2000, (lock) => Promise.all([once(lock.signal, 'abort'), servers.lose('a')])),
      code('LOST'),
    );
    await assert.rejects(
      one.using('b', 1000, { autoExtend: false }, (lock) => until(() => lock.signal.aborted)),
      code('LOST'),
    );
  },
  async 'a background release refuses no call, and logs its failure'(_, __, servers) {
    const logged = [],
      locks = servers.open({ log: (line) => logged.push(line) });
    const options = { releaseInBackground: true };
    await locks.ready();
    for (const kind of [{}, { shared: true }, {}, { maxHolders: 1 }, { maxHolders: 1 }, {}]) {
      assert.ok(!(await locks.using('a', { ...options, ...kind }, (lock) => lock)).held);
    }
    await assert.rejects(
      locks.using('a', 1000, { ...options, autoExtend: false }, (lock) => until(() => !lock.held)),
      code('LOST'),
    );
    await locks.using('b', options, () => servers.setAvailable(false));
    await until(() => logged.some((line) => line.startsWith('the release of ["b"] failed')));
  },
  async 'a listener gets durations, and may throw'(_, __, servers) {
    const events = [],
      logged = [],
      log = (line) => logged.push(line);
    const locks = servers.open({
      log,
      listener(event) {
        throw new Error(events.push(event));
      },
    });
    await locks.using(['b', 'a'], { wait }, () => {});
    await assert.rejects(
      locks.using('c', 1000, { autoExtend: false }, () => until(() => events.length === 4)),
      code('LOST'),
    );
    assert.deepEqual(
      events.map(({ type, name }) => `${type} ${name}`),
      ['acquired a, b', 'released a, b', 'acquired c', 'lost c'],
    );
    assert.ok(events[3].duration > 10 && events[3].duration < wait);
    assert.ok(logged.includes('the listener failed: Error: 4'));
    assert.equal(typeof locks.metrics(), 'string');
  },
  async 'an outage is not a held lock'(one, _, servers) {
    servers.setAvailable(false);
    await assert.rejects(one.ready({ wait: 500 }), code('NO_QUORUM'));
    await assert.rejects(one.tryAcquire('a'), code('NO_QUORUM'));
    await assert.rejects(one.inspect('a'), code('NO_QUORUM'));
  },
  async 'readers and permits share a name'(one, other) {
    const both = (...args) => Promise.all([one, other].map((locks) => locks.acquire(...args)));
    await both('r', { shared: true, wait });
    assert.equal(await one.tryAcquire('r'), null);
    const permits = await both('p', { maxHolders: 2, wait });
    assert.deepEqual(permits.map(({ slot }) => slot).sort(), [1, 2]);
    assert.equal(await one.tryAcquire('p', { maxHolders: 2 }), null);
  },
  async 'a job runs once'(one, other) {
    assert.deepEqual(await one.runOnce('j', { per: 3.6e6 }, () => 1), { ran: true, value: 1 });
    const { reason } = await other.runOnce('j', { per: 3.6e6 }, assert.fail);
    assert.equal(reason.code, 'HOLDFAST_ALREADY_RUN');
  },
  async 'a refused run has the outcome of the earlier one'(one, other) {
    const options = { at: wholeSecond() };
    const outcomeOf = async (job) =>
      (await other.runOnce(job, options, assert.fail)).reason.outcome;
    await one.runOnce('good', options, async () =>
      assert.equal(await outcomeOf('good'), undefined),
    );
    await assert.rejects(one.runOnce('bad', options, () => Promise.reject(new RangeError())));
    assert.deepEqual([await outcomeOf('good'), await outcomeOf('bad')], ['ok', 'RangeError']);
  },
  async 'a scheduled time must be a whole second, unless there is a period'(one) {
    const second = wholeSecond();
    const run = (job, options) => one.runOnce(job, options, () => {});
    for (const at of [new Date(second + 1), second - 0.5, second - 3_600_001]) {
      await assert.rejects(run('now', { at }), code('INVALID_ARGUMENT'));
    }
    assert.ok((await run('whole', { at: new Date(second) })).ran);
    assert.ok((await run('periodic', { at: second - 1, per: 60_000 })).ran);
  },
  async 'a release token hands a lock over'(one, other) {
    const [old, token] = await one.using('a', 30_000, (lock) => [lock, lock.detach()]);
    await assert.rejects(other.attach(['a', 'b'], token), code('LOST'));
    const again = await one.attach('a', token);
    assert.ok(again.held && !old.held);
    again.detach();
    await one.close();
    await assert.rejects(other.attach('a', '0'.repeat(32)), code('LOST'));
    const lock = await other.attach('a', token);
    assert.ok(lock.held);
    await lock.release();
    assert.deepEqual(await other.inspect('a'), { held: false });
  },
  async 'a signal and close end waits'(one, other) {
    await one.acquire('a');
    await assert.rejects(other.acquire('a', { wait, signal: AbortSignal.timeout(10) }), /timeout/);
    await Promise.all([assert.rejects(one.acquire('a', { wait }), code('CANCELLED')), one.close()]);
    await other.acquire('a', { wait });
  },
  async 'errors keep the name of a lock'(one) {
    for (const name of ['max_hold x', 'a max_holders', 'a max_hold: raise that limit']) {
      await one.acquire(name, { wait });
      await assert.rejects(one.acquire(name), ({ message }) => message.startsWith(`${name}: `));
    }
  },
  async 'errors name options as Node does'(one) {
    await assert.rejects(one.acquire('a', { ttl: 2000, maxHold: 1000 }), /^\w+: maxHold of /);
    await assert.rejects(one.acquire('a', { shared: true, maxHolders: 2 }), /and maxHolders /);
    await assert.rejects(one.acquire(['a', 'b'], { maxHolders: 2 }), /: maxHolders cannot /);
  },
  async 'bad arguments are refused'(one) {
    await assert.rejects(one.runOnce('j', { per: 60 }, Object), /period/);
    function* steps() {
      yield 1;
    }
    for (const args of [
      ['a', steps],
      ['a', steps.bind(null)],
      ['a', async function* () {}],
      ['', Object],
      ['a', 1, Object],
    ]) {
      await assert.rejects(one.using(...args), code('INVALID_ARGUMENT'));
    }
  },
};

for (const [kind, start] of [
  ['fake', () => new FakeServers()],
  ['real', realServers],
]) {
  for (const [name, check] of Object.entries(BEHAVIOURS)) {
    test(`${kind}: ${name}`, async (t) => {
      const servers = await start(t);
      await check(servers.open(), servers.open(), servers);
    });
  }
}

test('labels stay text, and their function may throw', async (t) => {
  const locks = (await realServers(t)).open({ metricLabel: (name) => name.match(/([^]*):/)[1] });
  for (const name of ['"\n\\:1', 'throws']) await locks.using(name, { wait }, () => {});
  const text = locks.metrics({ at: '"\n\\' }),
    escaped = String.raw`\"\n\\`;
  for (const label of [escaped, 'other']) {
    assert.ok(text.includes(`hold_seconds_count{at="${escaped}",lock_label="${label}"} 1\n`), text);
  }
  assert.throws(() => locks.metrics({ le: '1' }), code('INVALID_ARGUMENT'));
  await locks.close();
  assert.throws(() => locks.metrics(), code('CANCELLED'));
});

test('the metrics of several clients are joined', async (t) => {
  const servers = await realServers(t);
  const [a, b] = ['a', 'b'].map((name) => servers.open().metrics({ client: name }));
  const fake = new FakeServers().open().metrics();
  const joined = joinMetrics(a, fake, b);
  assert.deepEqual(joined.match(/^# TYPE .*/gm), a.match(/^# TYPE .*/gm));
  assert.ok(joined.includes('client="a"') && joined.includes('client="b"'));
  assert.deepEqual([joinMetrics(), joinMetrics(fake, fake)], ['', '']);
  assert.throws(() => joinMetrics(a, a), code('INVALID_ARGUMENT'));
  assert.throws(() => joinMetrics([a, b]), code('INVALID_ARGUMENT'));
});
