// What a call makes of its callback's result or error. Fake and real clients share that code.
import assert from 'node:assert/strict';
import { createReadStream } from 'node:fs';
import { open as openFile } from 'node:fs/promises';
import { IncomingMessage, ServerResponse } from 'node:http';
import { Socket } from 'node:net';
import { PassThrough, Readable, Writable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { runInNewContext } from 'node:vm';
import * as holdfast from 'holdfast';
import { FakeServers } from 'holdfast/testing';
import { PATIENCE, child, client, gate, startServers, until, wholeSecond } from './support.mjs';

const { HeldError, HoldfastError, InnerLockError } = holdfast;
const JOB = { per: 3_600_000 };

/** Each runs `body` under the lock `outer`, and returns its result. */
const WRAPPERS = {
  using: (locks, body) => locks.using('outer', body),
  runOnce: async (locks, body) => (await locks.runOnce('outer', JOB, body)).value,
  async attach(locks, body) {
    const lock = await locks.acquire('outer');
    return locks.attach('outer', lock.detach(), {}, body);
  },
};

function* rows() {
  yield 1;
}

async function* laterRows() {
  yield 1;
}

async function readToEnd(stream) {
  await text(stream);
  return stream;
}

const PENDING_WORK = {
  generator: () => rows(),
  'async generator': async () => laterRows(),
  'generator of another realm': () => runInNewContext('(function* () {})()'),
  'transpiled generator': () => ({
    next() {},
    throw() {},
    return() {},
    [Symbol.asyncIterator]() {},
  }),
  Readable: () => Readable.from(laterRows()),
  'mapped Readable': () => Readable.from([1]).map(String),
  ReadableStream: () => new ReadableStream(),
  promises: () => [1, 2].map(async (number) => number),
  'one promise among values': () => [null, 1, new Promise(() => {})],
  'nested promises': () => [[1], [Promise.resolve()]],
  'lazy queries': () => [{ then: () => assert.fail('the query was started') }],
};

const FINISHED_WORK = {
  nothing: () => null,
  values: () => [1, null, undefined, [2], { then: 'later' }],
  'cyclic array'() {
    const array = [];
    array.push(array);
    return array;
  },
  'sparse array': () => Object.assign([], { 4_000_000_000: 'by its id' }),
  'work inside an object': () => ({ rows: rows(), sent: [Promise.resolve()] }),
  'iterator of a collection': () => new Map([[1, 2]]).keys(),
  'HTTP response': () => new ServerResponse(new IncomingMessage(new Socket())).end('page'),
  'fetch response': () => new Response('page'),
  Writable: () => new Writable(),
  WritableStream: () => new WritableStream(),
  'Duplex without further writes': () => new PassThrough().end('page'),
  'Readable that was read': () => readToEnd(Readable.from(['page'])),
  'Readable that was destroyed': () => Readable.from(['page']).destroy(),
  'ReadableStream that was read': () => readToEnd(new Response('page').body),
  async 'file handle'(t) {
    const file = await openFile(process.execPath);
    t.after(() => file.close());
    return file;
  },
  cursor: () => ({ next() {}, close() {}, [Symbol.asyncIterator]: laterRows }),
  'cursor that is a Readable': () => Object.assign(new Readable(), { next() {} }),
  'object that refuses unknown keys': () =>
    new Proxy({}, { get: (_, key) => assert.equal(key, 'then') }),
};

/** Each fails to get a lock of `servers`, with the error after which it is named. */
const INNER_FAILURES = {
  HeldError(servers) {
    servers.hold('inner');
    return servers.open().using('inner', assert.fail);
  },
  NoQuorumError(servers) {
    servers.setAvailable(false);
    return servers.open().acquire('inner');
  },
  UndecidedError: (servers) =>
    servers.open().runOnce('inner', { at: wholeSecond() + 3_600_000, wait: 0 }, assert.fail),
  async AlreadyRunError(servers) {
    await servers.open().runOnce('inner', JOB, () => {});
    throw (await servers.open().runOnce('inner', JOB, assert.fail)).reason;
  },
};

for (const [name, wrap] of Object.entries(WRAPPERS)) {
  test(`${name} refuses work that is returned instead of done, and releases`, async () => {
    for (const [kind, body] of Object.entries(PENDING_WORK)) {
      const locks = new FakeServers().open();
      const refusal = { name: 'TypeError', message: /without the lock.*inside an object/ };
      await assert.rejects(wrap(locks, body), refusal, kind);
      assert.deepEqual(await locks.inspect('outer'), { held: false });
    }
  });

  test(`${name} passes other results on`, async (t) => {
    for (const [kind, make] of Object.entries(FINISHED_WORK)) {
      const result = await make(t);
      assert.ok((await wrap(new FakeServers().open(), () => result)) === result, kind);
    }
  });

  test(`${name} does not report the refusal of an inner lock as its own`, async () => {
    for (const [innerName, fail] of Object.entries(INNER_FAILURES)) {
      const locks = new FakeServers().open();
      const error = await wrap(locks, () => fail(new FakeServers())).then(assert.fail, (e) => e);
      assert.ok(error instanceof InnerLockError, innerName);
      assert.equal(error.cause.name, innerName);
      assert.equal(
        error.message,
        `the function has run, and failed to get another lock: ${error.cause.message}`,
      );
      assert.deepEqual(await locks.inspect('outer'), { held: false });
    }
  });

  test(`${name} passes other errors on`, async () => {
    const others = [new holdfast.LostError(), new holdfast.DeadlockError(), new Error(), null, 7];
    for (const error of others) {
      const call = wrap(new FakeServers().open(), () => Promise.reject(error));
      await assert.rejects(call, (thrown) => thrown === error);
    }
  });
}

test('iterator helpers are refused', async () => {
  const locks = new FakeServers().open();
  const numbers = runInNewContext('[1].values()');
  for (const helper of [numbers.map(String), numbers.filter(Boolean)]) {
    await assert.rejects(
      locks.using('a', () => helper),
      { name: 'TypeError', message: /a lazy iterator/ },
    );
  }
});

test('refused work that fails later is logged, and does not crash the program', async () => {
  const logged = [];
  const locks = new FakeServers().open({ log: (line) => logged.push(line) });
  const { open, opened } = gate();
  const failing = () => [opened.then(() => assert.fail('too late'))];
  await assert.rejects(locks.using('a', failing), TypeError);
  open();
  await assert.rejects(
    locks.using('a', () => createReadStream('missing')),
    TypeError,
  );
  await until(() => logged.length === 2);
  assert.match(logged.join(), /too late.*ENOENT/);
});

test('a job is not recorded as ok if it returns its work, or lacks an inner lock', async (t) => {
  const locks = client(t, (await startServers()).config);
  const options = { ...JOB, wait: PATIENCE };
  const outcomeOf = async (job) => (await locks.runOnce(job, options, assert.fail)).reason.outcome;
  await assert.rejects(locks.runOnce('lazy', options, PENDING_WORK.generator), TypeError);
  assert.equal(await outcomeOf('lazy'), 'TypeError');
  const needsInner = () => INNER_FAILURES.HeldError(new FakeServers());
  await assert.rejects(locks.runOnce('nested', options, needsInner), InnerLockError);
  assert.equal(await outcomeOf('nested'), 'HeldError');
});

test('nested calls wrap the refusal of an inner lock once', async () => {
  const servers = new FakeServers();
  const locks = servers.open();
  const middle = () => locks.using('middle', () => INNER_FAILURES.HeldError(servers));
  const error = await locks.using('outer', middle).catch((thrown) => thrown);
  assert.ok(error.cause instanceof HeldError);
  assert.equal(error.code, 'HOLDFAST_INNER_LOCK');
  assert.equal(Object.getPrototypeOf(InnerLockError), HoldfastError);
});

test('the refusal of an inner lock may come from another copy of the package', async () => {
  const program = child(async ({ say }) => {
    const first = new (require('holdfast/testing').FakeServers)();
    for (const path of Object.keys(require.cache)) delete require.cache[path];
    const second = new (require('holdfast/testing').FakeServers)();
    second.hold('inner');
    const call = first.open().using('outer', () => second.open().acquire('inner'));
    say(await call.catch(({ name, cause }) => [name, cause?.name]));
  });
  assert.deepEqual(await program.next(), ['InnerLockError', 'HeldError']);
});
