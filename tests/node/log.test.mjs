// The log never delays the report of a loss, and the rate of the default log is limited.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { closeSync, constants, openSync, readFileSync, readSync, writeSync } from 'node:fs';
import { test } from 'node:test';
import { PATIENCE, child, client, startServers, until } from './support.mjs';

const { config } = await startServers();
const wait = PATIENCE;

/** Returns the blocking `writer` of a full pipe, and a function that reads all text so far. */
function fullPipe(t, path) {
  execFileSync('mkfifo', [path]);
  const own = openSync(path, constants.O_RDWR | constants.O_NONBLOCK);
  const writer = openSync(path, 'w');
  t.after(() => [own, writer].forEach((fd) => closeSync(fd)));
  const buffer = Buffer.alloc(4096, '\n');
  const untilItWouldWait = (step) =>
    assert.throws(() => {
      for (;;) step();
    }, /EAGAIN/);
  untilItWouldWait(() => writeSync(own, buffer));
  let text = '';
  function read() {
    untilItWouldWait(() => (text += buffer.toString('utf8', 0, readSync(own, buffer))));
    return text;
  }
  return { writer, read };
}

for (const [kind, servers] of Object.entries({ fake: 'fake://', real: config })) {
  test(`${kind}: a full stderr delays no signal, and gets the lines later`, async (t) => {
    const pipe = fullPipe(t, `${kind}.pipe`);
    const program = child(
      async ({ servers, wait, say, hear }) => {
        // Like a terminal, the stream now makes the event loop wait.
        process.stderr._handle.setBlocking(true);
        const heard = hear();
        const locks = require('holdfast').open(servers);
        for (const name of ['first', 'second']) {
          const { signal } = await locks.acquire(name, { ttl: 1000, autoExtend: false, wait });
          if (!signal.aborted) await require('events').once(signal, 'abort');
        }
        say('both lost');
        await heard;
      },
      { servers, wait },
      { stdio: ['pipe', 'pipe', pipe.writer] },
    );
    assert.equal(await program.next(), 'both lost');
    await until(() => /first[^]*second/.test(pipe.read()));
    program.stdin.write('end\n');
    assert.deepEqual(await program.ended, [0, null]);
  });
}

test('a flood is counted, and hides no loss even if the holder exits at once', async () => {
  const stderr = openSync('flood.log', 'w');
  const program = child(
    async ({ config, wait }) => {
      const locks = require('holdfast').open(config);
      const { signal } = await locks.acquire('last', { ttl: 3000, wait });
      signal.addEventListener('abort', () => process.exit(0));
      setInterval(() => {}, 1000);
      for (let i = 0; i < 1000; ++i) locks.log('flood');
      await locks.breakLock('last');
    },
    { config, wait },
    { stdio: ['pipe', 'pipe', stderr] },
  );
  closeSync(stderr);
  assert.deepEqual(await program.ended, [0, null]);
  const log = readFileSync('flood.log', 'utf8');
  assert.ok(log.match(/flood/g).length <= 100);
  assert.match(log, /so 9\d\d of the lines of this log were dropped/);
  assert.match(log, /lost the lock last/);
});

test("the signal aborts before the program's logger gets the loss", async (t) => {
  let wasAborted;
  function log(line) {
    if (line.startsWith('lost the lock')) wasAborted = signal.aborted;
  }
  const locks = client(t, config, { log });
  const { signal } = await locks.acquire('logged', { ttl: 1000, autoExtend: false, wait });
  await until(() => wasAborted !== undefined);
  assert.equal(wasAborted, true);
});
