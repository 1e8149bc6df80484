// A setting takes effect, or is named as unused. tests/config has the table of all variables.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { Worker } from 'node:worker_threads';
import { InvalidArgumentError, open, openFile } from 'holdfast';
import { Redis } from 'ioredis';
import { PATIENCE, client, startServers, until } from './support.mjs';

const { nodes, servers } = await startServers();
const wait = PATIENCE;

function setVariable(t, name, value) {
  process.env[name] = value;
  t.after(() => delete process.env[name]);
}

writeFileSync('own.json', JSON.stringify({ nodes }));
writeFileSync('managed.yaml', 'lock: {ttl: 30s}');
const WAYS = {
  variables: (options) => open(undefined, options),
  url: (options) => open(nodes.join(), options),
  object: (options) => open({ nodes }, options),
  text: (options) => open(`nodes: ${JSON.stringify(nodes)}`, options),
  file: (options) => openFile('own.json', options),
};
for (const [way, openClient] of Object.entries(WAYS)) {
  test(`${way}: a variable takes effect, or is reported once`, async (t) => {
    setVariable(t, 'HOLDFAST_NODES', nodes.join());
    setVariable(t, 'HOLDFAST_CONFIG', 'managed.yaml');
    setVariable(t, 'HOLDFAST_OWNER', 'alice');
    const logged = [];
    const locks = openClient({ log: (line) => logged.push(line) });
    await locks.ready();
    const validFor = await locks.using('way', { wait }, (lock) => lock.validFor);
    await locks.close();
    const reported = logged.flatMap((line) => line.match(/^HOLDFAST_\w+/) ?? []);
    const ignored = way === 'variables' ? [] : ['HOLDFAST_CONFIG'];
    assert.deepEqual(reported, [...ignored, 'HOLDFAST_OWNER']);
    assert.equal(validFor > 10_000, way === 'variables');
  });
}

test('the options of ioredis need their format', async (t) => {
  const redis = new Redis({ host: '127.0.0.1', port: servers[0].port, db: 3, lazyConnect: true });
  const advisesOnlyUrl = ({ message }) => message.includes('URL') && !message.includes('options');
  assert.throws(() => open(redis), advisesOnlyUrl);
  assert.throws(() => open(redis.options), /two ways.*HOLDFAST_CONFIG_FORMAT=alova/);
  setVariable(t, 'HOLDFAST_CONFIG_FORMAT', 'alova');
  const { logged } = client(t, redis.options);
  await until(() => logged.length >= 2);
  assert.match(logged[0], /'lazyConnect', .* have no effect$/);
  assert.match(logged[1], /^retryStrategy.* ignored/);
});

test('a number is milliseconds in an object, but needs a unit in a text', async (t) => {
  const config = { nodes, lock: { ttl: 25_000 } };
  const validFor = await client(t, config).using('number', { wait }, (lock) => lock.validFor);
  assert.ok(validFor > 10_000 && validFor <= 25_000);
  assert.throws(() => open(JSON.stringify(config)), /needs a unit: write 25000ms/);
});

for (const [kind, urls] of Object.entries({ fake: ['fake://'], real: nodes })) {
  test(`${kind}: maxHold in the configuration ends a lock`, async (t) => {
    const locks = client(t, { nodes: urls, lock: { maxHold: '2s' } });
    const lock = await locks.acquire('limited', { wait });
    assert.ok(lock.validFor <= 2000);
    await until(() => lock.signal.aborted);
  });

  for (const endless of ['forever', Infinity]) {
    test(`${kind}: times in the configuration may be ${endless}`, async (t) => {
      const locks = client(t, { nodes: urls, lock: { maxHold: endless, wait: endless } });
      (await locks.acquire('endless', { ttl: 2000, autoExtend: false })).detach();
      assert.ok(await locks.using('endless', (lock) => lock.held));
    });
  }

  test(`${kind}: the configuration cannot turn extension off`, (t) => {
    assert.throws(() => open({ nodes: urls, lock: { autoExtend: false } }), {
      name: 'InvalidArgumentError',
      message: /'autoExtend: false' would end locks during their work; remove it/,
    });
    client(t, { nodes: urls, lock: { autoExtend: true } });
  });

  test(`${kind}: a wrong maxHold in the configuration is refused`, () => {
    for (const lock of [{ maxHold: '2s', ttl: '3s' }, { maxHold: 'never' }, { maxHold: '60w' }]) {
      assert.throws(() => open({ nodes: urls, lock }), InvalidArgumentError);
    }
  });
}

for (const variable of [nodes.join(), 'fake://']) {
  const kind = variable === 'fake://' ? 'fake' : 'real';
  test(`an argument without servers is laid over the variables: ${kind} servers`, async (t) => {
    setVariable(t, 'HOLDFAST_NODES', variable);
    const plain = client(t);
    await client(t, { lock: { ttl: '25s' } }).using('overlay', { wait }, async (lock) => {
      assert.ok(lock.validFor > 10_000);
      await assert.rejects(plain.acquire('overlay', { wait: 0 }));
    });
    const dropped = [{ nodes: undefined }, { url: undefined }, Promise.resolve({ nodes })];
    for (const empty of [{ nodes: [] }, ...dropped]) {
      assert.throws(() => open(empty), InvalidArgumentError);
    }
  });
}

/** Takes a lock with each of two clients in a thread that has `env`, and returns their log. */
async function logOfWorker(env) {
  const code = `
    const logged = [];
    const use = async () => {
      const locks = require('holdfast').open(undefined, { log: (line) => logged.push(line) });
      await locks.using('worker', { wait: ${wait} }, () => {});
      await locks.close();
    };
    use().then(use).then(() => require('node:worker_threads').parentPort.postMessage(logged));`;
  const [logged] = await once(new Worker(code, { eval: true, env }), 'message');
  return logged.filter((line) => line.includes('process.env'));
}

test("a worker's process.env applies only if the process has no servers", async (t) => {
  assert.deepEqual(await logOfWorker({ HOLDFAST_NODES: nodes.join() }), []);
  setVariable(t, 'HOLDFAST_NODES', nodes.join());
  const logged = await logOfWorker({ HOLDFAST_NODES: 'redis://:secret@127.0.0.1:1' });
  assert.equal(logged.length, 1);
  assert.match(logged[0], /HOLDFAST_NODES/);
  assert.doesNotMatch(logged[0], /secret/);
});
