// The async context of events, and the signals that callers pass, on fake and on real servers.
import assert from 'node:assert/strict';
import { AsyncLocalStorage } from 'node:async_hooks';
import { getEventListeners } from 'node:events';
import { test } from 'node:test';
import { FakeServers } from 'holdfast/testing';
import { PATIENCE, client, node, programOf, startServers, until } from './support.mjs';

const { config } = await startServers();
const wait = PATIENCE;
const request = new AsyncLocalStorage();

for (const kind of ['fake', 'real']) {
  const servers = new FakeServers();
  /** Opens a client inside a request, and records the context of each event and log line. */
  function openInRequest(t) {
    const events = [];
    const logContexts = [];
    const options = {
      listener: ({ type, name }) => events.push(`${type} ${name} ${request.getStore()}`),
      log: () => logContexts.push(request.getStore()),
    };
    const open = () => (kind === 'fake' ? servers.open(options) : client(t, config, options));
    return { locks: request.run('opener', open), events, logContexts };
  }

  test(`${kind}: the events of a lock run in the context of its caller`, async (t) => {
    const { locks, events } = openInRequest(t);
    const callers = Array.from({ length: 100 }, (_, index) => `r${index}`);
    for (const shared of [false, true]) {
      const order = [];
      const use = (caller) => locks.using(['b', 'a'], { wait, shared }, () => order.push(caller));
      await Promise.all(callers.map((caller) => request.run(caller, use, caller)));
      for (const type of ['acquired', 'released']) {
        const ofType = events.filter((event) => event.startsWith(type));
        const expected = order.map((caller) => `${type} a, b ${caller}`);
        // With several servers, releases are confirmed in any order.
        if (shared || type === 'released') [ofType, expected].forEach((list) => list.sort());
        assert.deepEqual(ofType, expected);
      }
      events.length = 0;
    }
  });

  test(`${kind}: holders of one name may release it in any order`, async (t) => {
    const { locks, events } = openInRequest(t);
    const acquire = () => locks.acquire('order', { wait, shared: true });
    const first = await request.run('first', acquire);
    const second = await request.run('second', acquire);
    await Promise.all([second.release(), first.release()]);
    assert.deepEqual(events.slice(2), ['released order second', 'released order first']);
  });

  test(`${kind}: a loss belongs to the caller, and its log line to nobody`, async (t) => {
    const { locks, events, logContexts } = openInRequest(t);
    const options = { wait, ttl: 1000, autoExtend: false };
    const lock = await request.run('caller', () => locks.acquire('lost', options));
    lock.signal.addEventListener('abort', () => events.push(`abort ${request.getStore()}`));
    await until(() => events.length === 3 && logContexts.length > 0);
    assert.deepEqual(events.sort(), ['abort caller', 'acquired lost caller', 'lost lost caller']);
    assert.deepEqual([...new Set(logContexts)], [undefined]);
  });

  test(`${kind}: close() lends its context to no lock`, async (t) => {
    const { locks, events } = openInRequest(t);
    const lock = await request.run('caller', () => locks.acquire('closed', { wait }));
    lock.signal.addEventListener('abort', () => events.push(`abort ${request.getStore()}`));
    await request.run('closer', () => locks.close());
    assert.deepEqual(events, ['acquired closed caller', 'abort caller', 'released closed caller']);
  });

  test(`${kind}: each grant to a cancelled call is followed by its release`, async (t) => {
    const { locks, events } = openInRequest(t);
    await locks.using('raced', { wait }, () => {});
    for (let turns = 0; turns < 50; ++turns) {
      const controller = new AbortController();
      const call = locks.using('raced', { wait, signal: controller.signal }, () => {});
      const ended = call.catch(() => {});
      for (let turn = 0; turn < turns; ++turn) await new Promise(setImmediate);
      controller.abort();
      await ended;
    }
    await locks.close();
    const count = (type) => events.filter((event) => event.startsWith(type)).length;
    assert.equal(count('acquired'), count('released') + count('lost'));
  });

  test(`${kind}: a shared signal has one listener`, async (t) => {
    const { locks } = openInRequest(t);
    const lock = await locks.acquire('busy', { wait });
    const controller = new AbortController();
    const { signal } = controller;
    const calls = Array.from({ length: 200 }, () => locks.acquire('busy', { wait, signal }));
    assert.equal(getEventListeners(signal, 'abort').length, 1);
    controller.abort('why');
    for (const { reason } of await Promise.allSettled(calls)) assert.equal(reason, 'why');
    await until(() => getEventListeners(signal, 'abort').length === 0);
    await lock.release();
  });

  test(`${kind}: a signal of a polyfill cancels a wait`, async (t) => {
    const { locks } = openInRequest(t);
    const lock = await locks.acquire('polyfill', { wait });
    const signal = Object.assign(new EventTarget(), { aborted: false });
    const call = locks.acquire('polyfill', { wait, signal });
    signal.aborted = true;
    signal.dispatchEvent(new Event('abort'));
    await assert.rejects(call, { name: 'AbortError' });
    await assert.rejects(locks.acquire('polyfill', { signal }), { name: 'AbortError' });
    await assert.rejects(locks.acquire('polyfill', { signal: {} }), /must be an AbortSignal/);
    await lock.release();
  });
}

for (const flags of [[], ['--no-async-context-frame']]) {
  test(`a request that loads the package lends its context to no log line ${flags}`, async () => {
    const main = ({ say }) => {
      const request = new (require('node:async_hooks').AsyncLocalStorage)();
      const log = () => say(request.getStore() ?? 'none');
      request.run('loader', () => require('holdfast').open('fake://', { log }));
    };
    const program = node([...flags, '-e', programOf(main)]);
    assert.equal(await program.next(), 'none');
    await program.ended;
  });
}
