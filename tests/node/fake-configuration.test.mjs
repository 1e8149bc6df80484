// A client with fake:// accepts exactly the configurations that a real client accepts.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { InvalidArgumentError, open } from 'holdfast';
import { RULES } from './node_modules/holdfast/fake/table.js';
import { client, startServer } from './support.mjs';

const CASES = JSON.parse(readFileSync('configurations.json', 'utf8'));
const server = await startServer();

/** Returns the message with which a client refuses the configuration, if it does. */
async function refusal(config, url, form) {
  process.env.HOLDFAST_NODES = url;
  const text = JSON.stringify(config).replaceAll('URL', url);
  try {
    await open(form === 'text' ? text : JSON.parse(text), { log() {} }).close();
    return undefined;
  } catch (error) {
    if (!(error instanceof InvalidArgumentError)) throw error;
    return error.message;
  }
}

/** Lists the configurations about which the two clients disagree. */
async function differences(configs) {
  const found = [];
  for (const config of configs) {
    for (const form of ['object', 'text']) {
      const real = await refusal(config, server.url, form);
      const fake = await refusal(config, 'fake://a', form);
      if (Boolean(real) !== Boolean(fake)) found.push(JSON.stringify({ config, form, real, fake }));
    }
  }
  return found;
}

function withSetting(name, value) {
  const [first, second] = name.split('.');
  return { nodes: ['URL'], [first]: second ? { [second]: value } : value };
}

test('each setting, with values of all kinds', async () => {
  const names = Object.keys(RULES).filter((name) => !CASES.keysThatFakesCheckInPart.includes(name));
  const configs = names.flatMap((name) => CASES.values.map((value) => withSetting(name, value)));
  assert.deepEqual(await differences(configs), []);
});

test('whole configurations', async () => {
  assert.deepEqual(await differences(CASES.configurations), []);
});

for (const variables of CASES.variables) {
  test(`beside ${JSON.stringify(variables)}`, async (t) => {
    Object.assign(process.env, variables);
    t.after(() => Object.keys(variables).forEach((name) => delete process.env[name]));
    assert.deepEqual(await differences(CASES.configurationsBesideVariables), []);
  });
}

test('a fake also stands in for a server with TLS', async (t) => {
  process.env.HOLDFAST_TLS = 'true';
  t.after(() => delete process.env.HOLDFAST_TLS);
  const locks = client(t, { nodes: ['fake://'], tls: { caFile: 'ca.pem' } });
  assert.ok((await locks.acquire('tls')).validFor > 0);
});

test('a number is milliseconds in an object, and is refused in a text', async (t) => {
  const config = { nodes: ['fake://'], lock: { ttl: 20_000 } };
  assert.equal((await client(t, config).acquire('a')).validFor, 20_000);
  assert.throws(() => open(JSON.stringify(config)), /lock.ttl needs a unit/);
});
