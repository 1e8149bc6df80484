// Runs the JavaScript blocks of the manual and the files of docs/examples/node as they stand,
// between what their reader has and a check. The first block, and that of README.md, are complete
// programs.
import assert from 'node:assert/strict';
import { readFileSync, readdirSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { ALOVA_ADAPTER, example, node, runProgram, startServers, untilQueued } from './support.mjs';

const { config, nodes, servers } = await startServers();
const READER = `
  const urls = ${JSON.stringify(nodes)}, seen = [], see = (value) => void seen.push(value);
  const logger = { info: see, warn() {} };
  const console = { ...globalThis.console, ...logger };`;
const LOCKS = `
  const locks = (await import('holdfast')).open(${JSON.stringify(config)}, { log() {} });`;

// By a text that the code contains: [the code before it, a condition that holds after it].
const EXAMPLES = {
  'oauth:refresh': [
    `${LOCKS} let saved = { expiresAt: 0, refreshToken: 'r' };
    const store = { read: () => saved, write(token, fence) { saved = token; see(fence); } };
    const provider = { refresh: () => ({ accessToken: 'a', expiresAt: Infinity }) };`,
    `(await getToken()).accessToken === 'a' && await getToken() === saved &&
      seen.length === 1 && seen[0] > 0`,
  ],
  openFile: [
    `const require = (await import('node:module')).createRequire(import.meta.url);`,
    `(await Promise.all([fromEnvironment, fromObject, fromText, fromFile].map((locks) =>
      locks.using('open', { wait: 60_000 }, (lock) => lock.held)))).every(Boolean)`,
  ],
  'await using': [
    `${LOCKS} const order = 1, store = { write: (...all) => see(all[1]) };`,
    'seen[0] > 0',
  ],
  globalThis: [
    '',
    `globalThis.holdfast === undefined && getLocks() === getLocks() &&
      await getLocks().using('lazy', { wait: 60_000 }, (lock) => lock.held)`,
  ],
  bullmq: [
    `const connection = { host: '127.0.0.1', port: ${servers[0].port} };
    const { promise: built, resolve: buildReport } = Promise.withResolvers();`,
    `await locks.ready().then(() => startReports(connection, buildReport).enqueue(7)) &&
      await built === 7`,
  ],
  sendReminders: [
    `${LOCKS} const sendReminders = see, setInterval = see;`,
    `await locks.ready().then(seen[0]).then(remind).then(() => seen.length === 2) &&
      (await locks.inspect('reminders')).remaining > 300_000`,
  ],
  '@opentelemetry': [
    `${LOCKS} const sdk = await import('@opentelemetry/sdk-trace');
    const api = await import('@opentelemetry/api');
    const { AsyncLocalStorageContextManager } = await import('@opentelemetry/context-async-hooks');
    const exporter = new sdk.InMemorySpanExporter();
    const spanProcessors = [new sdk.SimpleSpanProcessor({ exporter })];
    api.trace.setGlobalTracerProvider(new sdk.TracerProvider({ spanProcessors }));
    api.context.setGlobalContextManager(new AsyncLocalStorageContextManager().enable());
    function tree() {
      const spans = exporter.getFinishedSpans();
      const names = new Map(spans.map((span) => [span.spanContext().spanId, span.name]));
      const parentOf = (span) => names.get(span.parentSpanContext?.spanId);
      const describe = (span) => [span.name, parentOf(span), span.status.code];
      return spans.map((span) => describe(span).join('/')).join();
    }`,
    `await tracedUsing(locks, 'traced', { wait: 60_000 }, () =>
      tracedUsing(locks, 'traced', { detached: true }, see).catch(({ name }) => name)
    ) === 'HeldError' &&
      tree() === 'lock wait/lock/0,lock wait/lock/0,lock/lock hold/2,lock hold/lock/0,lock//0'`,
  ],
  campaign: [
    'const { promise: leading, resolve: lead } = Promise.withResolvers();',
    'campaign(lead) && await leading instanceof AbortSignal',
  ],
  runOnce: [`${LOCKS} const cleanUp = see;`, 'result.ran && !seen[0].aborted'],
  SIGTERM: ['', 'process.listenerCount("SIGINT") + process.listenerCount("SIGTERM") === 2'],
  alovaLocker: [
    `const cache = ${ALOVA_ADAPTER};
    const unprefixed = (await import('holdfast')).open({ nodes: urls, keyPrefix: '' });
    const server = (await import('node:http')).createServer((_, reply) =>
      unprefixed.acquire('orders').catch((error) => reply.end(error.name))).listen(0, '127.0.0.1');
    await new Promise((resolve) => server.once('listening', resolve));
    const baseURL = 'http://127.0.0.1:' + server.address().port;`,
    'await response.text() === "HeldError"',
  ],
  'prom-client': [
    '',
    `metricsServer.listen(0, '127.0.0.1') &&
      await locks.using('metrics:1', { wait: 60_000 }, () => true) && seen.length === 2 &&
      (await (await fetch('http://127.0.0.1:' + metricsServer.address().port)).text())
        .includes('hold_seconds_count{client="billing",lock_label="metrics"} 1')`,
  ],
  FakeServers: ['', '!(await locks.inspect("order:42")).held'],
  'redlock.acquire': ['', '!lock.held && lock.fence > 0'],
};

async function run(...args) {
  const env = { ...process.env, HOLDFAST_NODES: nodes.join() };
  const child = node(args, { env }),
    output = [];
  for await (const line of child.lines) output.push(line);
  assert.deepEqual(await child.ended, [0, null], output.join('\n'));
  return output.join('\n');
}

/** Also checks types.mts, because each start of the compiler is slow. */
async function checkTypes(code) {
  writeFileSync(
    'example.mts',
    `declare const locks: import('holdfast').Client, order: number;
    declare const store: { write(order: number, fence: number): Promise<void> };\n${code}`,
  );
  const compilerOptions = {
    strict: true,
    module: 'nodenext',
    target: 'es2025',
    types: [],
    skipDefaultLibCheck: true,
    noEmit: true,
  };
  writeFileSync('tsconfig.json', JSON.stringify({ compilerOptions, include: ['*.mts'] }));
  await run('../node_modules/typescript/bin/tsc');
}

writeFileSync('holdfast.yaml', JSON.stringify(config));
const unused = new Set(Object.keys(EXAMPLES));
const blocksOf = (text) => [...text.matchAll(/^```(js|ts)\n([^]*?)^```/gm)];
const page = readFileSync('manual.md', 'utf8');
const [firstExample, ...fragments] = blocksOf(page);
const files = readdirSync('examples').map((file) => [file, 'js', example(file)]);
for (const [, language, code] of [...fragments, ...files]) {
  const key = [...unused].find((text) => code.includes(text));
  unused.delete(key);
  test(`the example with ${key}`, async () => {
    assert.ok(key, `no test knows this block:\n${code}`);
    const [before, condition] = EXAMPLES[key];
    if (language === 'ts') await checkTypes(code);
    writeFileSync(
      'example.mjs',
      `${READER}\n${before}\n${code}
      process.exit(${condition} ? 0 : 9);`,
    );
    await run('example.mjs');
  });
}
test('the manual has all examples', () => assert.deepEqual([...unused], []));

test('the leader hands over at shutdown, and after a loss', async () => {
  writeFileSync(
    'leader.mjs',
    `const say = (value) => console.log(JSON.stringify(value));
    console.warn = () => {};
    async function lead(signal, fence) {
      say({ fence });
      await new Promise((resolve) => signal.addEventListener('abort', resolve));
      await sleep(100);
      say({ stoppedAt: Date.now() });
    }
    ${example('leader.mjs').replace("'leader'", "'handed over'")}
    campaign(lead);`,
  );
  const env = { ...process.env, HOLDFAST_NODES: nodes.join() };
  const first = node(['leader.mjs'], { env });
  const firstTerm = await first.next();
  const second = node(['leader.mjs'], { env });
  await untilQueued(nodes, 'handed over');
  const secondTerm = second.next().then((term) => ({ ...term, seenAt: Date.now() }));
  first.kill('SIGTERM');
  const { stoppedAt } = await first.next();
  assert.deepEqual(await first.ended, [0, null]);
  assert.ok((await secondTerm).seenAt >= stoppedAt && (await secondTerm).fence > firstTerm.fence);

  runProgram(nodes, 'break', '--yes', 'handed over');
  assert.ok((await second.next()).stoppedAt);
  assert.ok((await second.next()).fence > (await secondTerm).fence);
  second.kill('SIGTERM');
  assert.deepEqual(await second.ended, [0, null]);
});

test('the first examples run as they are', async () => {
  const ofReadme = blocksOf(readFileSync('README.md', 'utf8'));
  assert.equal(ofReadme.length, 1);
  for (const [, , code] of [...ofReadme, firstExample]) {
    writeFileSync('app.mjs', code);
    assert.match(await run('app.mjs'), /^locked, fencing token [1-9]\d*$/);
  }
});
