// Configuration, bad arguments, and the package itself.
import assert from 'node:assert/strict';
import { cpSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { test } from 'node:test';
import * as holdfast from 'holdfast';
import { Redis } from 'ioredis';
import { PATIENCE, client, freePort, startServer, startServers, until } from './support.mjs';

const require = createRequire(import.meta.url);
const { config, nodes } = await startServers();
const invalid = (message) => ({ name: 'InvalidArgumentError', message });

test('import and require share one copy of the classes', () => {
  const required = Object.entries(require('holdfast'));
  assert.ok(required.length >= 15);
  for (const [name, value] of required) assert.equal(holdfast[name], value, name);
});

test('the package has a license, and neither dependencies nor install scripts', () => {
  const { scripts, dependencies } = require('holdfast/package.json');
  assert.deepEqual([scripts, dependencies], [undefined, undefined]);
  assert.match(readFileSync('node_modules/holdfast/LICENSE', 'utf8'), /MIT/);
});

test('{host, port} needs a key of alova, and a client with a URL warns of its locks', async (t) => {
  const server = await startServer(),
    { hostname: host, port } = new URL(server.url);
  const address = { host, port: Number(port) };
  assert.throws(() => holdfast.open(address), invalid(/two ways/));
  const ofAlova = client(t, { ...address, redlockOptions: {} });
  await ofAlova.using('a', { wait: PATIENCE }, () => {});
  const byUrl = client(t, { nodes: [server.url] });
  await byUrl.using('a', { wait: PATIENCE }, () => {});
  await until(() => byUrl.logged.some((line) => /key prefix "".*set `keyPrefix`/.test(line)));
});

test('other systems get a clear error', (t) => {
  cpSync('node_modules/holdfast', 'foreign', { recursive: true });
  writeFileSync(`foreign/native/${process.arch}/holdfast.node`, 'for another system');
  assert.throws(() => require('./foreign').open(config), /needs Linux with glibc.*holdfast\.node/);
  rmSync(`foreign/native/${process.arch}`, { recursive: true });
  assert.throws(() => require('./foreign').open(config), RegExp(`built for ${process.arch}`));
  rmSync('foreign/native', { recursive: true });
  assert.throws(() => require('./foreign').open(config), /external in your bundler/);
  t.after(() => Object.defineProperty(process, 'platform', { value: 'linux' }));
  Object.defineProperty(process, 'platform', { value: 'darwin' });
  assert.throws(() => require('./foreign').open(config), /needs Linux, not darwin/);
});

test('the configuration sets the defaults', async (t) => {
  const lock = await client(t, { ...config, lock: { ttl: '25s' } }).acquire('configured');
  assert.ok(lock.validFor > 10_000);
});

test('a bad configuration is refused', () => {
  for (const [bad, message] of [
    [{ nodes, nods: 1 }, /nods/],
    [{ nodes, maxTtl: NaN }, /maxTtl/],
    [null, /configuration/],
    [{ nodes, owner() {} }, /owner/],
    [5, /configuration/],
    [`nodes: [${nodes}]\0x`, /\\0/],
    [undefined, /node|server/i],
    ['', /./],
    [{ nodes, tls: { caFile: 'a\0b' } }, /caFile.*\\0/],
  ])
    assert.throws(() => holdfast.open(bad), invalid(message));
  assert.throws(() => holdfast.open(config, { logger: 1 }), invalid(/logger/));
  assert.throws(() => holdfast.open(config, { log: 1 }), invalid(/log must/));
  assert.throws(() => holdfast.openFile('a\0b'), invalid(/path/));
  assert.throws(() => holdfast.openFile('absent.yaml'), { name: 'OtherError', message: /absent/ });
});

test("functions in another library's options are ignored, with a warning", async (t) => {
  const { port, url } = await startServer();
  const alova = { host: '127.0.0.1', port, redlockOptions: {} };
  for (const [options, keys] of [
    [{ ...alova, retryStrategy() {}, reconnectOnError() {} }, 'retryStrategy, reconnectOnError'],
    [{ url, socket: { reconnectStrategy() {} } }, 'reconnectStrategy'],
    [{ ...alova, retry_strategy() {}, Promise }, 'retry_strategy, Promise'],
    [{ url, socket: { onConnect() {} } }, 'onConnect'],
    // node-redis adds a provider to the options of a client that has a password.
    [
      { url, username: 'default', password: 'any', credentialsProvider: { credentials() {} } },
      'credentialsProvider',
    ],
    [{ url, scripts: { add: { transformReply() {} } } }, 'scripts'],
  ]) {
    const locks = client(t, { ...options, newInstallation: true });
    await locks.ready();
    const ignored = locks.logged.flatMap((line) => line.match(/^.+(?= in .* ignored:)/) ?? []);
    assert.deepEqual(ignored, [keys]);
  }
});

test('a function that chooses the server, the login or the certificate is refused', () => {
  const [url] = nodes;
  for (const [options, message] of [
    [{ host() {}, port: 1 }, /host/],
    [{ url, database() {} }, /database/],
    [{ sentinels: [() => {}], name: 'main' }, /JSON value/],
    [{ url, log() {} }, /open\(config, { log }\)/],
    [new Redis(url, { lazyConnect: true }), /client of another library.*the server's URL/],
    [{ nodes: [new Redis(url, { lazyConnect: true })] }, /client of another library/],
    [{ url, password() {} }, /open\(config, { password }\)/],
    [{ url, credentialsProvider: { credentials() {} } }, /credentialsProvider.*{ password }/],
    [{ url, socket: { tls: true, checkServerIdentity() {} } }, /checkServerIdentity.*servername/],
  ]) {
    assert.throws(() => holdfast.open(options), invalid(message));
  }
});

test('bad options are refused by name', async (t) => {
  const locks = client(t, config);
  const times = [-1, -0.5, NaN, '5', null, 5n, 1e300];
  for (const [key, values] of Object.entries({
    ttl: [...times, Infinity, 1, 31_000],
    wait: times,
    maxHold: [...times, 1],
    shared: [1],
    fair: ['no'],
    autoExtend: [0],
    maxHolders: [0, -1, 1.5, 1001],
    signal: [{}],
    retryCount: [3],
    at: [1],
  })) {
    for (const value of values) {
      await assert.rejects(locks.acquire('a', { [key]: value }), invalid(new RegExp(key)));
    }
  }
  await assert.rejects(locks.acquire('a', 'soon'), invalid(/options/));
  await assert.rejects(locks.acquire('a', new AbortController().signal), invalid(/unknown/));
  await assert.rejects(locks.acquire('a', 5000, { ttl: 5000 }), invalid(/ttl/));
  await assert.rejects(locks.acquire('a max_hold '.repeat(999)), invalid(/"a max_hold a/));
  await assert.rejects(locks.runOnce('a', { per: 1e12 }, Object), invalid(/period/));
  await assert.rejects(locks.using('a', {}), invalid(/function/));
  await assert.rejects(locks.runOnce('a', {}, Object), invalid(/at or per/));
  await assert.rejects(locks.runOnce('a', { at: new Date(NaN) }, Object), invalid(/at must/));
  await assert.rejects(locks.runOnce('a', { per: 9, overlap: 1 }, Object), invalid(/overlap/));
  const lock = await locks.acquire('a', { ttl: 9000.5, wait: undefined, maxHold: Infinity });
  await assert.rejects(lock.extend(-1), invalid(/ttl/));
});

test('bad names are refused', async (t) => {
  const locks = client(t, config),
    many = Array.from({ length: 1000 }, (_, i) => `${i}`);
  for (const names of ['', [], 5, undefined, [null], Array(2), '\ud800', 'x'.repeat(1e6), many]) {
    await assert.rejects(locks.acquire(names), invalid(/name/));
  }
});

test('unreachable servers and a wrong password have their own errors', async (t) => {
  const absent = client(t, { nodes: [`redis://127.0.0.1:${await freePort()}`] });
  await assert.rejects(absent.acquire('a'), holdfast.NoQuorumError);
  const { port } = await startServer(() => ['--requirepass', 'right']);
  const refused = client(t, { ...config, nodes: [`redis://:hunter2@127.0.0.1:${port}`] });
  await assert.rejects(
    refused.acquire('a', { wait: PATIENCE }),
    (error) => error instanceof holdfast.PermissionDeniedError && !error.stack.includes('hunter2'),
  );
});

test('the wait for new servers is explained once', async (t) => {
  const locks = client(t, { ...config, nodes: [(await startServer()).url], maxTtl: '2s' });
  await Promise.all(['a', 'b'].map((name) => locks.acquire(name, { ttl: 2000, wait: PATIENCE })));
  const explained = () => locks.logged.filter((line) => /server is new/.test(line));
  await until(() => explained().length > 0);
  assert.equal(explained().length, 1);
});

test('a URL is a configuration, and a function supplies the password', async (t) => {
  const { url, port } = await startServer(() => ['--requirepass', "a,'b"]);
  const ready = (password, wait) => {
    const locks = holdfast.open({ nodes: [url], newInstallation: true }, { password, log() {} });
    return locks.ready({ wait }).finally(() => locks.close());
  };
  await ready(async (server) => server === `127.0.0.1:${port}` && "a,'b");
  await assert.rejects(
    ready(() => 'wrong'),
    holdfast.PermissionDeniedError,
  );
  await assert.rejects(
    ready(() => {
      throw new Error('no token');
    }, 2000),
    { name: 'NoQuorumError', message: /function failed.*no token/ },
  );
  let calls = 0;
  await ready(async () => {
    if (++calls === 1) throw Object.create(null);
    return "a,'b";
  });
  await client(t, url.replace('//', "//:a,'b@")).ready();
  await client(t, nodes.join()).ready();
});
