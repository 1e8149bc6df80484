// Runs the recipe of a unique task in docs/recipes/bullmq.md with real BullMQ, through its faults.
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { Queue } from 'bullmq';
import {
  LONG,
  PATIENCE,
  PATIENT_TIMEOUT,
  client,
  node,
  startServer,
  until,
  withRedis,
} from './support.mjs';

const [, recipe] = readFileSync('manual.md', 'utf8').match(/^```js\n(.*'bullmq'[^]*?)^```/m);

/** The options make BullMQ find stalled jobs sooner. */
const recipeWith = (options) =>
  recipe.replace('}, { connection });', `}, { connection, ${options} });`);

// Each line of a program's input is an expression, whose value it prints.
const EVALUATE_INPUT = `for await (const line of createInterface({ input: process.stdin })) {
  console.log(JSON.stringify((await eval(line)) ?? null));
}`;
const FAIL_FOR_GOOD =
  'import("bullmq").then((all) => reports[0].reject(new all.UnrecoverableError()))';
const FATES = ['throws', 'always throws', 'is killed', 'is always killed', 'exits', 'is slow'];

// A report lasts until the test calls its `resolve` or `reject`.
writeFileSync(
  'reports.mjs',
  `import { createInterface } from 'node:readline';
  const connection = JSON.parse(process.argv[2]), logger = console, reports = [], deliveries = [];
  const buildReport = (id, fence, signal) =>
    new Promise((resolve, reject) => reports.push({ id, fence, signal, resolve, reject }));
  ${recipeWith('stalledInterval: 200')}
  worker.on('active', (job) => deliveries.push(job.id));
  worker.on('error', () => {});
  ${EVALUATE_INPUT}`,
);

// Its reports end by themselves, each as its number says. A report listens on a socket of its own
// name, which fails for a second worker, and ends with a killed process.
writeFileSync(
  'troubled.mjs',
  `import { once } from 'node:events';
  import { createServer } from 'node:net';
  import { createInterface } from 'node:readline';
  import { setTimeout as sleep } from 'node:timers/promises';
  import { Redis } from 'ioredis';
  const connection = JSON.parse(process.argv[2]), logger = console, records = new Redis(connection);
  async function buildReport(id, fence, signal) {
    const inside = createServer().listen('\\0report-' + connection.port + '-' + id);
    await once(inside, 'listening').catch(() => records.rpush('overlaps', id));
    try {
      const attempt = await records.hincrby('attempts', id, 1);
      const fate = ${JSON.stringify(FATES)}[id % 50];
      if (fate === 'always throws' || (fate === 'throws' && attempt === 1)) throw new Error(fate);
      if (fate === 'is always killed' || (fate === 'is killed' && attempt === 1)) {
        process.kill(process.pid, 'SIGKILL');
      }
      if (fate === 'exits' && attempt === 1) process.exit(143);
      await sleep(fate === 'is slow' ? 5000 : 20, undefined, { signal });
      await records.sadd('successes', id);
    } finally {
      inside.close();
    }
  }
  ${recipeWith('stalledInterval: 500, lockDuration: 3000')}
  worker.on('error', () => {});
  ${EVALUATE_INPUT}`,
);

async function setUp(t, file = 'reports.mjs') {
  const server = await startServer();
  const connection = { host: '127.0.0.1', port: server.port };
  const config = { nodes: [server.url], newInstallation: true, commandTimeout: PATIENT_TIMEOUT };
  const configFile = `reports-${server.port}.yaml`;
  writeFileSync(
    configFile,
    JSON.stringify({ ...config, lock: { ttl: '4s', autoExtend: true, maxHold: '4s' } }),
  );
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
    const program = node([file, JSON.stringify(connection)], { env });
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
    locks,
    queue,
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
  await first.run(FAIL_FOR_GOOD);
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

taskTest('a task keeps its lock beyond the default maxHold', async (world) => {
  const yardstick = await world.locks.acquire('yardstick', { ttl: 4000, maxHold: 8000 });
  const second = await deliverAgain(world);
  await until(() => !yardstick.held);
  assert.equal(await world.first.run('reports[0].signal.aborted'), false);
  await world.first.run('reports[0].resolve()');
  await world.untilJobIs('failed');
  assert.equal(await second.run('reports.length'), 0);
});

taskTest('another worker runs a task that close() has stopped', async (world) => {
  await world.first.run('worker.pause(true)');
  await world.first.run('void (reports[0].signal.onabort = reports[0].reject)');
  await world.first.run('locks.close()');
  const second = await world.start();
  await second.until('reports.length === 1');
  await second.run('reports[0].resolve()');
  await world.untilJobIs('completed');
});

taskTest('deleted jobs are unlocked, but not under their worker', async ({ first }) => {
  assert.equal(await first.run('enqueue(8)'), true);
  await first.run('queue.getJobs().then((jobs) => void (globalThis.jobs = jobs))');
  await first.run('queue.drain().then(() => queue.obliterate({ force: true }))');
  await first.run('jobs.forEach((job) => unlock(job.data))');
  await first.until('locks.inspect("report:8").then(({ held }) => !held)');
  assert.equal(await first.run('enqueue(7)'), false);
  await first.run('reports[0].reject(new Error("oops"))');
});

taskTest('a task that BullMQ gives up stays locked while a worker is inside', async (world) => {
  const second = await deliverAgain(world);
  second.kill('SIGKILL');
  await second.ended;
  const third = await world.start();
  await world.stall();
  await world.untilJobIs('failed');
  assert.equal(await third.run('enqueue(7)'), false);
  assert.equal(await world.first.run('reports[0].signal.aborted'), false);
  await world.first.run('reports[0].reject(new Error("oops"))');
});

taskTest('a new worker unlocks a failed task that a dead worker has left', async (world) => {
  await world.first.run('void worker.removeAllListeners("failed")');
  await world.first.run(FAIL_FOR_GOOD);
  await world.untilJobIs('failed');
  assert.equal(await world.first.run('enqueue(7)'), false);
  await world.start();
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

test('many tasks have one worker at a time, and end', { skip: !LONG }, async (t) => {
  const { first, start, redis, queue } = await setUp(t, 'troubled.mjs');
  const ids = Array.from({ length: 500 }, (_, id) => id);
  await queue.pause();
  for (const id of ids) assert.equal(await first.run(`enqueue(${id})`), true);
  const workers = [first, await start(), await start(), await start()];
  await queue.resume();

  const locksLeft = () => redis((connection) => connection.keys('lock:*'));
  let deaths = 0;
  // Each death is progress, so that only a standstill is too long for `until`.
  while ((await locksLeft()).length > 0) {
    const dead = () => workers.findIndex((one) => one.exitCode !== null || one.signalCode !== null);
    await until(async () => dead() >= 0 || (await locksLeft()).length === 0);
    if (dead() < 0) break;
    deaths += 1;
    assert.ok(deaths < ids.length, 'a task kills its workers without end');
    workers[dead()] = await start();
  }
  const attempts = await redis((connection) => connection.hvals('attempts'));
  const successes = await redis((connection) => connection.smembers('successes'));
  t.diagnostic(`${ids.length} tasks, ${deaths} dead workers, ${successes.length} successes`);
  assert.deepEqual(await redis((connection) => connection.lrange('overlaps', 0, -1)), []);
  assert.ok(Math.max(...attempts) <= 4, `${attempts}`); // A job may stall once.
  const mustSucceed = ids.filter((id) => !FATES[id % 50]?.includes('always'));
  assert.deepEqual(
    successes.map(Number).sort((a, b) => a - b),
    mustSucceed,
  );
});
