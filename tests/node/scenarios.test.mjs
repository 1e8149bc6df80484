// Runs tests/fakes/scenarios.txt, which explains its format, on fake and on real servers.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { HoldfastError, open } from 'holdfast';
import { FakeServers } from 'holdfast/testing';
import {
  PATIENCE,
  PATIENT_TIMEOUT,
  gate,
  startServer,
  until,
  withRedis,
  wholeSecond,
} from './support.mjs';

class Failure extends Error {}

const wordsOf = (text) => text.match(/(?:"[^"]*"|\S)+/g);

function parseStep(line) {
  const [, label, action, expected] = line.match(/^(?:(\w+) = )?(.*) -> (.*)$/);
  const [subject, verb, ...words] = wordsOf(action);
  const [result, ...conditions] = wordsOf(expected);
  const args = words.filter((word) => !word.includes('='));
  const pairs = words.filter((word) => word.includes('=')).map((word) => word.split('='));
  const options = Object.fromEntries(pairs.map(([key, value]) => [key, JSON.parse(value)]));
  return { line, label, subject, verb, args, options, result, conditions };
}

function readScenarios() {
  const [, ...sections] = readFileSync('scenarios.txt', 'utf8').split(/^== /m);
  return sections.map((section) => {
    const [title, ...lines] = section.trim().split('\n');
    return { title, steps: lines.map(parseStep) };
  });
}

function toNames(word) {
  if (word.startsWith('#')) return Array.from({ length: word.slice(1) }, (_, i) => `name${i}`);
  const [letter, count] = word.split('*');
  return count ? [letter.repeat(count)] : word.split(',');
}

const stateOf = ({ fence, slot, recovery, held, validFor }) => ({
  fence,
  slot: slot || null,
  recovery,
  held,
  validFor,
});

/** Returns what a label stands for: the lock, how to end it, and its fields for conditions. */
const handleOf = (lock) => ({
  lock,
  release: () => lock.release(),
  endBlock: () => lock[Symbol.asyncDispose](),
  ...stateOf(lock),
});

/** Resolves when the job's block has begun. That block lasts until `end(error)`. */
function startJob(locks, names, options) {
  return new Promise((resolve, reject) => {
    const ending = gate();
    const finished = locks.runOnce(names, options, async (lock) => {
      resolve({ ...handleOf(lock), release: end, endBlock: end });
      const error = await Promise.race([ending.opened, locks.scenarioEnded]);
      if (error) throw error;
    });
    finished.then(({ reason }) => reject(reason), reject);
    async function end(error) {
      ending.open(error);
      await finished.catch((thrown) => (thrown === error ? undefined : Promise.reject(thrown)));
    }
  });
}

class Scenario {
  #start = Date.now();
  #subjects;
  #queueLength;

  /** `queueLength(name)` is undefined for fake servers, where a call is queued at once. */
  constructor(clients, queueLength) {
    this.#subjects = { ...clients };
    this.#queueLength = queueLength;
  }

  #verbs = {
    acquire: async (locks, [names], options) =>
      handleOf(await locks.acquire(toNames(names), options)),
    job: (locks, [names], options) => {
      const firstSecond = wholeSecond(this.#start);
      const at = options.at === undefined ? undefined : firstSecond + options.at;
      return startJob(locks, toNames(names), { ...options, at });
    },
    attach: async (locks, [names, source], options) => {
      const token = this.#subjects[source]?.token ?? source;
      return handleOf(await locks.attach(toNames(names), token, options));
    },
    inspect: (locks, [name]) => locks.inspect(toNames(name)[0]),
    break: async (locks, [name]) => ({ removed: await locks.breakLock(toNames(name)[0]) }),
    close: (locks) => locks.close(),
    async events({ events }, [count]) {
      await until(() => events.length >= count);
      return { list: events.join('; ') };
    },
    release: (handle) => handle.release(),
    finish: (handle) => handle.endBlock(),
    fail: (handle) => handle.endBlock(new Failure()),
    stop: (handle) => handle.endBlock(AbortSignal.abort().reason),
    extend: ({ lock }, [ttl]) => lock.extend(Number(ttl)),
    detach(handle) {
      handle.token = handle.lock.detach();
    },
    state: ({ lock }) => stateOf(lock),
    lost: ({ lock }) => until(() => lock.signal.aborted),
    result: (handle) => handle.pending,
  };

  /** Returns the fields of the step's value or error, and its `result`. */
  async #call({ subject, verb, args, options }) {
    try {
      return { result: 'ok', ...(await this.#verbs[verb](this.#subjects[subject], args, options)) };
    } catch (error) {
      if (!(error instanceof HoldfastError)) throw error;
      return { ...error, result: error.name, message: error.message };
    }
  }

  async #startInBackground(step) {
    const [name] = step.args;
    const watchesQueue = step.result === 'waits' && this.#queueLength;
    const lengthBefore = watchesQueue && (await this.#queueLength(name));
    const pending = this.#call(step);
    if (watchesQueue) await until(async () => (await this.#queueLength(name)) > lengthBefore);
    const stillPending = new Promise((resolve) => setImmediate(resolve, { result: step.result }));
    return { ...(await Promise.race([pending, stillPending])), pending };
  }

  #holds(condition, fields) {
    const [, field, operator, text] = condition.match(/^(\w+)([=<>])(.*)$/);
    const actual = fields[field] ?? null;
    const expected = text in this.#subjects ? this.#subjects[text][field] : JSON.parse(text);
    if (operator === '=') return actual === expected;
    return actual !== null && (operator === '<' ? actual < expected : actual > expected);
  }

  async run(step) {
    const inBackground = ['waits', 'started'].includes(step.result);
    const fields = await (inBackground ? this.#startInBackground(step) : this.#call(step));
    fields.elapsed = Date.now() - this.#start;
    const report = `${step.line}\ngave ${JSON.stringify(fields)}`;
    assert.equal(fields.result, step.result, report);
    for (const condition of step.conditions) assert.ok(this.#holds(condition, fields), report);
    const label = step.verb === 'result' ? step.subject : step.label;
    if (label) this.#subjects[label] = fields;
  }
}

function fakeServers() {
  const servers = new FakeServers();
  return { open: (options) => servers.open(options), stop() {} };
}

/**
 * Counts the waiters that a new one cannot overtake. A ticket can be in the future, because a
 * client's estimate of the server's clock can be ahead by a round trip.
 */
async function countWaiters(redis, name) {
  const [seconds, microseconds] = await redis.time();
  const now = Number(seconds) * 1e6 + Number(microseconds);
  return redis.zcount(`holdfast:wait:lock:${name}`, '-inf', `(${now}`);
}

async function realServer() {
  const server = await startServer();
  const config = {
    nodes: [server.url],
    newInstallation: true,
    commandTimeout: PATIENT_TIMEOUT,
    acknowledgedWarnings: ['persistence'],
  };
  return {
    open: (options) => open(config, options),
    queueLength: (name) => withRedis(server.url, (redis) => countWaiters(redis, name)),
    stop: () => server.kill('SIGKILL'),
  };
}

/** Returns a connected client, whose `events` are those of its listener since then. */
async function connect(servers, scenarioEnded) {
  const events = [];
  const listener = ({ type, name }) => {
    if (!name.startsWith('holdfast-ready:')) events.push(`${type} ${name}`);
  };
  const locks = servers.open({ listener, log() {} });
  await locks.ready();
  return Object.assign(locks, { events, scenarioEnded });
}

for (const { title, steps } of readScenarios()) {
  for (const [kind, start] of Object.entries({ fake: fakeServers, real: realServer })) {
    test(`${kind}: ${title}`, { timeout: 2 * PATIENCE }, async (t) => {
      const servers = await start();
      const ended = gate();
      const one = await connect(servers, ended.opened);
      const two = await connect(servers, ended.opened);
      t.after(async () => {
        ended.open();
        await Promise.all([one.close(), two.close()]);
        servers.stop();
      });
      const scenario = new Scenario({ one, two }, servers.queueLength);
      for (const step of steps) await scenario.run(step);
    });
  }
}
