// Runs the recipe of a unique task in docs/node.md with real BullMQ, through its faults.
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { Queue } from 'bullmq';
import { PATIENCE, client, node, startServer, until, withRedis } from './support.mjs';

const [, recipe] = readFileSync('node.md', 'utf8').match(/^```js\n(.*'bullmq'[^]*?)^```/m);

// Each line of the program's input is an expression, whose value it prints. A report lasts until
// the test calls its `resolve` or `reject`. The one change makes BullMQ find stalled jobs sooner.
writeFileSync(
  'reports.mjs',
  `import { createInterface } from 'node:readline';
  const connection = JSON.parse(process.argv[2]), logger = console, reports = [], deliveries = [];
  const buildReport = (id, fence, signal) =>
    new Promise((resolve, reject) => reports.push({ id, fence, signal, resolve, reject }));
  ${recipe.replace('}, { connection });', '}, { connection, stalledInterval: 200 });')}
  worker.on('active', (job) => deliveries.push(job.id));
  worker.on('error', () => {});
  for await (const line of createInterface({ input: process.stdin })) {
    console.log(JSON.stringify((await eval(line)) ?? null));
  }`,
);

async function setUp(t) {
  const server = await startServer();
  const connection = { host: '127.0.0.1', port: server.port };
  const config = { nodes: [server.url], newInstallation: true, commandTimeout: '5s' };
  const configFile = `reports-${server.port}.yaml`;
  writeFileSync(configFile, JSON.stringify({ ...config, lock: { ttl: '4s' } }));
  const locks = client(t, config);
  const queue = new Queue('reports', { connection });
  const programs = [];
  t.after(async () => {
    for (const program of programs) program.kill('SIGKILL');
    await queue.close();
    server.kill('SIGKILL');
  });
  await locks.ready();

  async function start() {
    const env = { ...process.env, HOLDFAST_CONFIG: configFile };
    const program = node(['reports.mjs', JSON.stringify(connection)], { env });
    programs.push(program);
    program.run = (expression) => {
      program.stdin.write(`${expression}\n`);
      return program.next();
    };
    program.until = (expression) => until(() => program.run(expression));
    await program.run('locks.ready()');
    return program;
  }

  const first = await start();
  const redis = (use) => withRedis(server.url, use);
  return {
    first,
    start,
    redis,
    job: () => queue.getJob('1'),
    /** Ends BullMQ's own lock on the job, as a blocked or dead worker would after 30 s. */
    stall: () => redis((connection) => connection.del('bull:reports:1:lock')),
    untilJobIs: (state) => until(async () => (await queue.getJobState('1')) === state),
    untilNoLockIsLeft: () =>
      redis((connection) => until(async () => (await connection.keys('lock:*')).length === 0)),
  };
}

/** Tests `body` while the first worker is inside the task. No lock may stay behind. */
function taskTest(title, body) {
  test(title, { timeout: 3 * PATIENCE }, async (t) => {
    const world = await setUp(t);
    assert.equal(await world.first.run('enqueue(7)'), true);
    await world.first.until('reports.length === 1');
    await body(world);
    await world.untilNoLockIsLeft();
  });
}

/** Starts a second worker, and lets BullMQ deliver the running job to it as well. */
async function deliverAgain({ start, stall }) {
  const second = await start();
  await stall();
  await second.until('deliveries.length === 1');
  return second;
}

test('a task whose enqueueing fails can be enqueued again', async (t) => {
  const { first, redis } = await setUp(t);
  await redis((connection) => connection.set('bull:reports:id', 'no number'));
  assert.match(await first.run('enqueue(7).catch(String)'), /not an integer/);
  await redis((connection) => connection.del('bull:reports:id'));
  assert.equal(await first.run('enqueue(7)'), true);
});

taskTest('a task stays locked through its retries', async ({ first, job, untilJobIs }) => {
  assert.equal(await first.run('enqueue(7)'), false);
  await first.run('worker.pause(true)');
  await first.run('reports[0].reject(new Error("oops"))');
  await until(async () => (await job()).attemptsMade === 1);
  assert.equal(await first.run('enqueue(7)'), false);
  await first.run('worker.resume()');
  await first.until('reports.length === 2');
  const fences = await first.run('reports.map(({ fence }) => fence)');
  assert.ok(fences[0] > 0 && fences[1] === fences[0]);
  await first.run('reports[1].resolve()');
  await untilJobIs('completed');
});

taskTest('the last failure unlocks a task', async ({ first, untilJobIs }) => {
  for (const attempt of [0, 1, 2]) {
    await first.until(`reports.length > ${attempt}`);
    await first.run(`reports[${attempt}].reject(new Error("oops"))`);
  }
  await untilJobIs('failed');
});

taskTest('an unrecoverable error unlocks a task', async ({ first, untilJobIs }) => {
  await first.run(
    'import("bullmq").then((all) => reports[0].reject(new all.UnrecoverableError()))',
  );
  await untilJobIs('failed');
});

taskTest('a task that is delivered twice runs once', async (world) => {
  const second = await deliverAgain(world);
  await world.first.run('reports[0].resolve()');
  await world.untilJobIs('failed');
  assert.match((await world.job()).failedReason, /lost/);
  assert.equal(await second.run('reports.length'), 0);
  assert.equal(await world.first.run('reports.length'), 1);
});

taskTest('the second delivery runs a task when the first has failed', async (world) => {
  const second = await deliverAgain(world);
  assert.equal(await second.run('reports.length'), 0);
  await world.first.run('reports[0].reject(new Error("oops"))');
  await second.until('reports.length === 1');
  await second.run('reports[0].resolve()');
  await world.untilJobIs('completed');
});

for (const ending of ['process.kill(process.pid, "SIGKILL")', 'process.exit(143)']) {
  taskTest(`another worker runs a task after ${ending}`, async (world) => {
    world.first.stdin.write(`${ending}\n`);
    await world.first.ended;
    const second = await deliverAgain(world);
    assert.equal(await second.run('enqueue(7)'), false);
    await second.until('reports.length === 1');
    await second.run('reports[0].resolve()');
    await world.untilJobIs('completed');
  });
}

taskTest('a task that BullMQ gives up after two killed workers is unlocked', async (world) => {
  world.first.kill('SIGKILL');
  const second = await deliverAgain(world);
  second.kill('SIGKILL');
  await second.ended;
  await world.start();
  await world.stall();
  await world.untilJobIs('failed');
});
