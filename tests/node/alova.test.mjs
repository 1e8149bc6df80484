import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { HeldError, InvalidArgumentError, LostError, alovaLocker } from 'holdfast';
import { ALOVA_ADAPTER, PATIENCE, child, client, node, startServers, until } from './support.mjs';

const { config } = await startServers();

test("the manual's line replaces the locker of an adapter in CommonJS too", async () => {
  const [line] = readFileSync('manual.md', 'utf8').match(/^.*alovaLocker\(locks.*$/m);
  const program = node([
    '-e',
    `const { alovaLocker, open } = require('holdfast');
    const locks = open('fake://', { log() {} }), cache = ${ALOVA_ADAPTER};
    ${line}
    const response = async () => (await locks.inspect('orders')).held;
    const requestAdapter = () => ({ response, headers: async () => ({}) });
    const alova = require('alova').createAlova({ requestAdapter, l2Cache: cache });
    require('alova/server').atomize(alova.Post('/'), { channel: 'orders' }).then(console.log);`,
  ]);
  assert.equal(await program.next(), true);
});

test("four processes lose none of 200 increments under alova's atomize", async () => {
  writeFileSync('counter', '0');
  const workers = [1, 2, 3, 4].map(() =>
    child(
      async ({ config, wait, say, hear }) => {
        const { readFile, writeFile } = require('fs/promises'),
          holdfast = require('holdfast');
        const locker = holdfast.alovaLocker(holdfast.open(config, { log() {} }), { wait });
        const alova = require('alova').createAlova({
          l2Cache: { get() {}, set() {}, remove() {}, clear() {}, locker },
          requestAdapter: () => ({
            response: async () => writeFile('counter', `${Number(await readFile('counter')) + 1}`),
            headers: async () => ({}),
          }),
        });
        say('ready');
        await hear();
        await Promise.all(
          [
            ['a', 'b'],
            ['b', 'a'],
          ].map(async (channel) => {
            for (let i = 0; i < 25; ++i) {
              const method = alova.Post('/increment', {}, { shareRequest: false });
              await require('alova/server').atomize(method, { channel, timeout: wait });
            }
          }),
        );
      },
      { config, wait: PATIENCE },
    ),
  );
  await Promise.all(workers.map((worker) => worker.next()));
  for (const worker of workers) worker.stdin.write('go\n');
  for (const worker of workers) assert.deepEqual(await worker.ended, [0, null]);
  assert.equal(readFileSync('counter', 'utf8'), '200');
});

test('the locker bounds its wait, and logs what atomize hides', async (t) => {
  const locks = client(t, config),
    locker = alovaLocker(locks, { wait: 200 });
  await locks.acquire('taken');
  await assert.rejects(locker.lock('taken'), HeldError);
  await assert.rejects(locker.unlock('taken'), InvalidArgumentError);
  await assert.rejects(locker.lock(''), InvalidArgumentError);
  await until(() => locks.logged.some((line) => line.startsWith('atomize cannot lock')));
  assert.throws(() => alovaLocker(locks, { wait: Infinity }), /finite/);
  assert.throws(() => alovaLocker(locks, { shared: true }), /unknown option shared/);
});

test('a second caller does not replace a lost lock that is still in use', async (t) => {
  const locker = alovaLocker(client(t, config), { ttl: 1000, maxHold: 1000, wait: PATIENCE });
  await locker.lock('lost');
  await assert.rejects(locker.lock(['lost']), /still in use/);
  await assert.rejects(locker.unlock('lost'), LostError);
  await locker.lock('lost');
});
