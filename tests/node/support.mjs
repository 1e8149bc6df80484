// Servers, clients and child processes for the tests. All of them end with the test's process.
import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { open } from 'holdfast';
import { Redis } from 'ioredis';

/** Longer than anything takes on a slow machine. */
export const PATIENCE = 60_000;
/** The command timeout of the fixtures. On a busy machine, a server can miss the default. */
export const PATIENT_TIMEOUT = '10s';
/** The `maxTtl` of tests that restart a server, which then grants no lock for this long. */
export const SHORT_MAX_TTL = '3s';
/** Whether the tests run at their full size. */
export const LONG = process.env.HOLDFAST_TEST_LONG === '1';
const processes = new Set();
process.on('exit', () => processes.forEach((process) => process.kill('SIGKILL')));
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(1));

function start(program, args, options) {
  const child = spawn(program, args, { stdio: ['pipe', 'pipe', 'inherit'], ...options });
  processes.add(child);
  child.ended = once(child, 'close').finally(() => processes.delete(child));
  child.lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  return child;
}

export async function freePort() {
  const listener = createServer().listen(0, '127.0.0.1');
  await once(listener, 'listening');
  const { port } = listener.address();
  await once(listener.close(), 'close');
  return port;
}

/** Returns nothing if another process has the port. */
async function startServerOn(port, args) {
  const server = start(process.env.HOLDFAST_TEST_SERVER || 'redis-server', [
    '--bind',
    '127.0.0.1',
    '--port',
    port,
    '--save',
    '',
    ...args,
  ]);
  for await (const line of server.lines) {
    if (!/ready to accept/i.test(line)) continue;
    for (const handle of [server, server.stdin, server.stdout.resume()]) handle.unref?.();
    return Object.assign(server, { port, url: `redis://127.0.0.1:${port}` });
  }
}

/** `args(port)` has more arguments for the server. */
export async function startServer(args = () => []) {
  for (let tries = 0; tries < 5; ++tries) {
    const port = await freePort();
    const server = await startServerOn(port, args(port));
    if (server) return server;
  }
  throw new Error('the server does not start');
}

/**
 * Starts a server for the test `t`, which grants locks at once. `restart()` empties it, unless
 * `args` turn persistence on.
 */
export async function startLockServer(t, args = []) {
  let server = await startServer(() => args);
  const { port, url } = server;
  t.after(() => server?.kill('SIGKILL'));
  await skipFirstWait(url);
  async function restart() {
    server.kill('SIGKILL');
    await until(async () => (server = await startServerOn(port, args)));
  }
  const env = {
    ...process.env,
    HOLDFAST_NODES: `${url}?read_timeout=${PATIENT_TIMEOUT}`,
    HOLDFAST_MAX_TTL: SHORT_MAX_TTL,
    HOLDFAST_ACKNOWLEDGED_WARNINGS: 'persistence',
  };
  return { url, env, restart };
}

export async function withRedis(url, use) {
  const redis = new Redis(url);
  return use(redis).finally(() => redis.disconnect());
}

const skipFirstWait = (url) =>
  withRedis(url, async (redis) =>
    redis.hset('holdfast:guard', 'new', (await redis.info('server')).match(/run_id:(\w+)/)[1]),
  );

/** Starts three servers that grant locks at once. */
export async function startServers() {
  const servers = await Promise.all([startServer(), startServer(), startServer()]);
  const nodes = servers.map(({ url }) => url);
  await Promise.all(nodes.map(skipFirstWait));
  // Long timeouts, for a busy machine.
  const config = { nodes, connectTimeout: '20s', commandTimeout: PATIENT_TIMEOUT };
  const first = open(config, { log() {} });
  await first.using('first', { wait: PATIENCE }, () => {});
  await first.close();
  return { servers, nodes, config };
}

/** Opens a client that ends with the test `t`. Its log is in `client.logged`. */
export function client(t, config, options) {
  const logged = [];
  const locks = open(config, { log: (line) => logged.push(line), ...options });
  t.after(() => locks.close());
  return Object.assign(locks, { logged });
}

export async function until(condition) {
  for (const end = Date.now() + PATIENCE; !(await condition()); await sleep(10)) {
    assert.ok(Date.now() < end, `never true: ${condition}`);
  }
}

/** Rounds a time down, as the option `at` needs it. */
export const wholeSecond = (time = Date.now()) => Math.floor(time / 1000) * 1000;

/** `open(value)` resolves the promise `opened`. */
export function gate() {
  const { resolve, promise } = Promise.withResolvers();
  return { open: resolve, opened: promise };
}

/** Waits until a server has the queue of `name`. */
export const untilQueued = (nodes, name) =>
  withRedis(nodes[0], (redis) => until(() => redis.exists(`holdfast:wait:lock:${name}`)));

/** Blocks the event loop without using the processor. */
export const block = (ms) => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);

/** `child.next()` returns the next line of its output, which is JSON. */
export function node(args, options) {
  const child = start(process.execPath, args, options);
  child.next = async () => {
    const { value, done } = await child.lines.next();
    assert.ok(!done, 'the child process has ended');
    return JSON.parse(value);
  };
  return child;
}

/** The text of a file of docs/examples/node. */
export const example = (file) => readFileSync(`examples/${file}`, 'utf8');

/** The text of a storage adapter whose `locker` is only a getter, as in those of alova. */
export const ALOVA_ADAPTER = `new (class {
  get() {} set() {} remove() {} clear() {}
  get locker() { return { lock() {}, unlock() {} }; }
})()`;

/** Runs `code` as a module. `child.run(expression)` evaluates an expression in that module. */
export function evaluator(t, code, env) {
  const loop = `
    for await (const line of (await import('node:readline')).createInterface(process.stdin)) {
      console.log(JSON.stringify((await eval(line)) ?? null));
    }`;
  const child = node(['--input-type=module', '-e', code + loop], { env });
  t.after(() => child.kill('SIGKILL'));
  child.run = (expression) => {
    child.stdin.write(`${expression}\n`);
    return child.next();
  };
  child.until = (expression) => until(() => child.run(expression));
  return child;
}

/** The text of a CommonJS program that calls `main`, which cannot use variables around it. */
export const programOf = (main, input) => `(${main})({
  ...${JSON.stringify(input)}, block: ${block},
  say: (value) => require('fs').writeSync(1, JSON.stringify(value) + '\\n'),
  hear: () => require('events').once(process.stdin, 'data').then(() => process.stdin.destroy()),
})`;

export const child = (main, input, options) => node(['-e', programOf(main, input)], options);

export const runProgram = (nodes, ...args) =>
  execFileSync(process.env.HOLDFAST_TEST_PROGRAM, args, {
    env: { ...process.env, HOLDFAST_NODES: nodes.join() },
    encoding: 'utf8',
    stdio: 'pipe',
  });
