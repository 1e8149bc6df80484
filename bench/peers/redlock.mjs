// A Node lock library with its default settings, as a worker process (../load/worker.h).
//   node redlock.mjs MODULES LIBRARY PIPELINING(0|1) RETRY_MS URL...
// MODULES is the folder with node_modules, and with Holdfast's unpacked tarball in `package`.
// PIPELINING is ioredis' enableAutoPipelining. Unless RETRY_MS is 0, another library polls a held
// lock at this interval, and does not give up.
import { createRequire } from 'node:module';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';

const [modules, library, pipelining, retryMs, ...urls] = process.argv.slice(2);
const require = createRequire(`${modules}/package.json`);
const { Redis } = require('ioredis');
const servers = urls.map((url) => new Redis(url, { enableAutoPipelining: pipelining === '1' }));
const ttl = 10_000;
const single = servers.length === 1;
let drain = () => Promise.all(servers.map((server) => server.ping()));
let locks; // Holdfast's client.

const retryDelay = Number(retryMs);
const endless = 1_000_000; // As many attempts, or milliseconds.
const polling = (settings) => (retryDelay > 0 ? settings : {});
const redlockSettings = polling({ retryCount: endless, retryDelay, retryJitter: retryDelay / 2 });

/** `acquire` takes a name, and resolves to the function that releases it. */
function around(acquire) {
  return async (name, work) => {
    const release = await acquire(name);
    await work();
    await release();
  };
}

function usingRedlock(redlock, release) {
  return around(async (name) => {
    const lock = await redlock.acquire([name], ttl);
    return () => lock[release]();
  });
}

async function usingHoldfast({ settings = {}, options = {}, hasWaited = true }) {
  const config = { nodes: urls, membership: 'bench', newInstallation: true, ...settings };
  locks = require('./package/').open(config, { log() {} });
  await locks.ready();
  drain = () => locks.inspect('free:0');
  const waitingOptions = { wait: 60_000, ...options }; // As in the manual.
  const withLock = (name, work) => locks.using(name, waitingOptions, work);
  const holdBusyLock = () => withLock(`busy:${process.pid}`, () => sleep(200));
  if (hasWaited) await Promise.all([holdBusyLock(), holdBusyLock()]);
  return withLock;
}

// Each entry returns a function that takes a name and some work, and does the work under that lock.
const libraries = {
  holdfast: () => usingHoldfast({}),

  // This one is for counts, in which the server may run under Valgrind.
  'holdfast-sleeping': () =>
    usingHoldfast({ settings: { busyPoll: false, commandTimeout: '15s' } }),

  'holdfast-fresh': () => usingHoldfast({ hasWaited: false }),

  'holdfast-background': () => usingHoldfast({ options: { releaseInBackground: true } }),

  'redlock-4'() {
    const Redlock = require('redlock-4');
    return usingRedlock(
      new Redlock(servers, redlockSettings).on('clientError', () => {}),
      'unlock',
    );
  },

  'redlock-5'() {
    const Redlock = require('redlock-5').default;
    return usingRedlock(
      new Redlock(servers, redlockSettings).on('error', () => {}),
      'release',
    );
  },

  sesamecare() {
    const { Redlock } = require('@sesamecare-oss/redlock');
    return usingRedlock(new Redlock(servers, redlockSettings), 'release');
  },

  'redis-semaphore'() {
    const { Mutex, RedlockMutex } = require('redis-semaphore');
    const retries = polling({ acquireTimeout: endless, retryInterval: retryDelay });
    const settings = { lockTimeout: ttl, ...retries };
    return around(async (name) => {
      const mutex = single
        ? new Mutex(servers[0], name, settings)
        : new RedlockMutex(servers, name, settings);
      await mutex.acquire();
      return () => mutex.release();
    });
  },

  'redlock-universal'() {
    const { createLock, createRedlock, IoredisAdapter } = require('redlock-universal');
    const adapters = servers.map((server) => new IoredisAdapter(server));
    const retries = polling({ retryAttempts: endless, retryDelay });
    return around(async (key) => {
      const lock = single
        ? createLock({ adapter: adapters[0], key, ttl, ...retries })
        : createRedlock({ adapters, key, ttl, ...retries });
      const handle = await lock.acquire();
      return async () => {
        if (!(await lock.release(handle))) throw new Error('no quorum released the lock');
      };
    });
  },
};

function namesLike(name, count) {
  return Array.from({ length: count }, (_, i) => `${name}:${i}`);
}

// Each entry is like one of `libraries`, but performs an Operation (../load/contestant.h).
const operations = {
  'holdfast-sleeping'({ names, permits, isReader, extensions }) {
    const options = { wait: 60_000, shared: isReader, maxHolders: permits || undefined };
    const usesPool = permits > 0 || isReader;
    return (name, work) =>
      locks.using(usesPool ? 'pool' : namesLike(name, names), options, async (lock) => {
        for (let i = 0; i < extensions; i++) await lock.extend(ttl);
        await work();
      });
  },

  'redlock-5'({ names, extensions }) {
    const Redlock = require('redlock-5').default;
    const redlock = new Redlock(servers);
    return around(async (name) => {
      let lock = await redlock.acquire(namesLike(name, names), ttl);
      for (let i = 0; i < extensions; i++) lock = await lock.extend(ttl);
      return () => lock.release();
    });
  },

  // It has no read locks, so a reader takes one of countless permits.
  'redis-semaphore'({ permits, isReader, extensions }) {
    const { Semaphore } = require('redis-semaphore');
    const limit = isReader ? endless : permits;
    return around(async () => {
      const permit = new Semaphore(servers[0], 'pool', limit, { lockTimeout: ttl });
      await permit.acquire();
      // Only its timer extends a permit, by calling this method.
      for (let i = 0; i < extensions; i++) await permit._refresh();
      return () => permit.release();
    });
  },
};

let withLock = await libraries[library]();
const now = () => Number(process.hrtime.bigint());
let nameCount = 0;

async function runPairs(inFlight, count) {
  const measured = { acquires: [], pairs: [], failed: 0 };
  let left = count;
  const run = async () => {
    while (left-- > 0) {
      const name = `new:${process.pid}:${nameCount++}`;
      const start = now();
      try {
        let acquired;
        await withLock(name, () => (acquired = now()));
        measured.acquires.push(acquired - start);
        measured.pairs.push(now() - start);
      } catch {
        ++measured.failed; // As on a machine so busy that a lock runs out before its release.
      }
    }
  };
  await Promise.all(Array.from({ length: inFlight }, run));
  return measured;
}

/** Calls `hold(acquired)` under the contended lock, again and again, and adds to `result`. */
async function runSections(end, hold, result) {
  for (let asked = now(); asked < end; asked = now()) {
    try {
      await withLock('contended', async () => {
        const acquired = now();
        await hold(acquired);
        result.holds.push([asked, acquired, now()]);
      });
    } catch {
      ++result.failed;
    }
  }
}

const orders = {
  async pairs(inFlight, count) {
    const cpu = process.cpuUsage();
    const start = now();
    const measured = await runPairs(inFlight, count);
    const { user, system } = process.cpuUsage(cpu);
    return { seconds: (now() - start) / 1e9, cpu: (user + system) / 1e6, ...measured };
  },

  operation(names, permits, isReader, extensions) {
    withLock = operations[library]({ names, permits, isReader: isReader === 1, extensions });
    return {};
  },

  async occupy(count) {
    const forever = new Promise(() => {});
    for (let i = 0; i < count; i++) {
      await new Promise((onAcquired) => {
        withLock(`occupied:${i}`, () => {
          onAcquired();
          return forever;
        });
      });
    }
    return {};
  },

  async drain() {
    await drain();
    return {};
  },

  async contend(seconds, holdUs) {
    const result = { holds: [], failed: 0 };
    await runSections(now() + seconds * 1e9, () => sleep(holdUs / 1000), result);
    return result;
  },

  async compete(callers, seconds, holdUs) {
    const end = now() + seconds * 1e9;
    const result = { holds: [], failed: 0 };
    const compute = (acquired) => {
      while (now() < acquired + holdUs * 1000) continue;
    };
    await Promise.all(Array.from({ length: callers }, () => runSections(end, compute, result)));
    return result;
  },
};

await orders.drain();
console.log('{}');
for await (const line of createInterface({ input: process.stdin })) {
  const [order, ...numbers] = line.split(' ');
  console.log(JSON.stringify(await orders[order](...numbers.map(Number))));
}
process.exit(0);
