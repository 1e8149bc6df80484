// Runs the recipe docs/examples/node/bullmq.mjs with real BullMQ, through its faults.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Queue } from 'bullmq';
import {
  LONG,
  PATIENCE,
  evaluator,
  example,
  startLockServer,
  startServer,
  until,
  untilQueued,
  withRedis,
} from './support.mjs';

/** The options make BullMQ find stalled jobs sooner. */
const recipeWith = (options) => `
  ${example('bullmq.mjs').replace('runJob, { connection', `$&, ${options}`)}
  const { enqueue, worker } = startReports(connection, buildReport);`;

const FATES = ['throws', 'always throws', 'is killed', 'is always killed', 'exits', 'is slow'];

// A report lasts until the test calls its `resolve` or `reject`, or its lock is lost.
const REPORTS = `
  const reports = [];
  const buildReport = (id, fence, signal) => new Promise((resolve, reject) => {
    reports.push({ id, fence, resolve, reject });
    signal.onabort = () => reject(signal.reason);
  });
  ${recipeWith('stalledInterval: 200')}
  worker.on('error', () => {});`;

// Its reports end by themselves, each as its number says. A report listens on a socket of its own
// name, which fails for a second worker, and ends with a killed process.
const TROUBLED_REPORTS = `
  import { once } from 'node:events';
  import { createServer } from 'node:net';
  import { setTimeout as sleep } from 'node:timers/promises';
  import { Redis } from 'ioredis';
  const records = new Redis(connection);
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
  worker.on('error', () => {});`;

async function setUp(t, code = REPORTS) {
  const lockServer = await startLockServer(t);
  const broker = await startServer();
  const connection = { host: '127.0.0.1', port: broker.port };
  const queue = new Queue('reports', { connection });
  const programs = [];
  t.after(async () => {
    for (const program of programs) program.kill('SIGKILL');
    await queue.close();
    broker.kill('SIGKILL');
  });

  async function start() {
    const reader = `const connection = ${JSON.stringify(connection)};`;
    const program = evaluator(t, reader + code, lockServer.env);
    programs.push(program);
    program.enqueue = (id) => program.run(`enqueue(${id}).then((job) => job.id)`);
    await program.run('locks.ready()');
    return program;
  }

  const redis = (use) => withRedis(broker.url, use);
  return {
    first: await start(),
    start,
    lockServer,
    queue,
    redis,
    job: () => queue.getJob('1'),
    /** Ends BullMQ's own lock on the job, as a blocked or dead worker would after 30 s. */
    stall: () => redis((connection) => connection.del('bull:reports:1:lock')),
    untilJobIs: (state) => until(async () => (await queue.getJobState('1')) === state),
  };
}

/** Tests `body` while the first worker is inside the task. No lock may stay behind. */
function taskTest(title, body) {
  test(title, { timeout: 3 * PATIENCE }, async (t) => {
    const world = await setUp(t);
    await world.first.enqueue(7);
    await world.first.until('reports.length === 1');
    await body(world);
    await withRedis(world.lockServer.url, (redis) =>
      until(async () => (await redis.keys('lock:*')).length === 0),
    );
  });
}

async function failEachAttempt({ first, untilJobIs }) {
  for (const attempt of [0, 1, 2]) {
    await first.until(`reports.length > ${attempt}`);
    await first.run(`reports[${attempt}].reject(new Error("oops"))`);
  }
  await untilJobIs('failed');
}

taskTest('a task has no duplicate until its last retry has ended', async (world) => {
  const { first, job, untilJobIs } = world;
  assert.equal(await first.enqueue(7), '1');
  await first.run('worker.pause(true)');
  await first.run('reports[0].reject(new Error("oops"))');
  await until(async () => (await job()).attemptsMade === 1);
  assert.equal(await first.enqueue(7), '1');
  await first.run('worker.resume()');
  await first.until('reports.length === 2');
  await first.run('reports[1].resolve()');
  await untilJobIs('completed');
  await first.run('worker.close()');
  assert.notEqual(await first.enqueue(7), '1');
});

taskTest('a failed job can be retried by hand', async (world) => {
  await failEachAttempt(world);
  await (await world.job()).retry();
  await world.first.until('reports.length === 4');
  await world.first.run('reports[3].resolve()');
  await world.untilJobIs('completed');
});

taskTest('a failed or deleted job can be enqueued again', async (world) => {
  await failEachAttempt(world);
  await world.first.run('worker.close()');
  const afterFailure = await world.first.enqueue(7);
  assert.notEqual(afterFailure, '1');
  await world.queue.drain();
  assert.notEqual(await world.first.enqueue(7), afterFailure);
});

taskTest('running and queued jobs survive a restart of the lock server', async (world) => {
  const { first, queue } = world;
  await first.enqueue(8);
  await world.lockServer.restart();
  assert.equal(await first.enqueue(7), '1');
  await first.until('reports.length === 2');
  await first.run('reports[1].resolve()');
  await first.until('reports.length === 3');
  await first.run('reports[2].resolve()');
  await until(async () => (await queue.getCompletedCount()) === 2);
  assert.deepEqual(await first.run('reports.map(({ id }) => id).sort()'), [7, 7, 8]);
});

taskTest('the second delivery of a stalled job waits for the first', async (world) => {
  const second = await world.start();
  await world.stall();
  await untilQueued([world.lockServer.url], 'build:7');
  assert.equal(await second.run('reports.length'), 0);
  await world.first.run('reports[0].resolve()');
  await second.until('reports.length === 1');
  assert.ok((await second.run('reports[0].fence')) > (await world.first.run('reports[0].fence')));
  await second.run('reports[0].resolve()');
  await world.untilJobIs('completed');
});

taskTest('another worker runs a task that close() has stopped', async (world) => {
  await world.first.run('worker.pause(true)');
  await world.first.run('locks.close()');
  const second = await world.start();
  await second.until('reports.length === 1');
  await second.run('reports[0].resolve()');
  await world.untilJobIs('completed');
});

taskTest('another worker runs the task of a killed one', async (world) => {
  world.first.kill('SIGKILL');
  await world.first.ended;
  const second = await world.start();
  await world.stall();
  assert.equal(await second.enqueue(7), '1');
  await second.until('reports.length === 1');
  await second.run('reports[0].resolve()');
  await world.untilJobIs('completed');
});

test('many tasks have one worker at a time, and end', { skip: !LONG }, async (t) => {
  const { first, start, redis, queue } = await setUp(t, TROUBLED_REPORTS);
  const ids = Array.from({ length: 500 }, (_, id) => id);
  await queue.pause();
  for (const id of ids) await first.enqueue(id);
  const workers = [first, await start(), await start(), await start()];
  await queue.resume();

  const jobsLeft = () => queue.getJobCountByTypes('waiting', 'active', 'delayed');
  let deaths = 0;
  // Each death is progress, so that only a standstill is too long for `until`.
  while ((await jobsLeft()) > 0) {
    const dead = () => workers.findIndex((one) => one.exitCode !== null || one.signalCode !== null);
    await until(async () => dead() >= 0 || (await jobsLeft()) === 0);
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
