// Acquire/release pairs per second: each library in its own process, in interleaved rounds.
//   node compare.mjs PACKAGE MODULES OUTPUT-OF-NODES-UP
import { spawn } from 'node:child_process';
import { createRequire } from 'node:module';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';

const [IN_FLIGHT, ROUNDS, SECONDS, LEAST] = [64, 5, 0.6, 1.5];
const PEERS = ['redlock-5', 'sesamecare', 'redis-semaphore', 'redlock-universal'];
const [folder, modules, nodes] = process.argv.slice(2);
const urls = JSON.parse(nodes).nodes.map(({ url }) => url);

// Without persistence, as in `scripts/bench --only peers`. Otherwise the disk sets the limit.
const { Redis } = createRequire(`${modules}/package.json`)('ioredis');
for (const server of urls.map((url) => new Redis(url))) {
  await server.config('SET', 'appendonly', 'no');
  server.disconnect();
}

async function start(name, script, ...args) {
  const path = fileURLToPath(new URL(script, import.meta.url));
  const child = spawn(process.execPath, [path, ...args, ...urls], { stdio: ['pipe', 'pipe', 2] });
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  async function answer() {
    const { value, done } = await lines.next();
    if (done) throw new Error(`the process of ${name} has ended`);
    return JSON.parse(value);
  }
  await answer();
  return { name, child, answer, rates: [], failed: 0, count: 1000 };
}

/** Also sizes the worker's next round, so that all rounds take about the same time. */
async function measure(worker) {
  worker.child.stdin.write(`pairs ${IN_FLIGHT} ${worker.count}\n`);
  const { seconds, pairs, failed } = await worker.answer();
  worker.failed += failed;
  worker.count = Math.max(10 * IN_FLIGHT, Math.round(pairs.length / seconds * SECONDS));
  return pairs.length / seconds;
}

const workers = await Promise.all([
  start('holdfast', 'holdfast.mjs', folder),
  ...PEERS.flatMap((peer) => [
    start(peer, '../peers/redlock.mjs', modules, peer, '0'),
    start(`${peer}, auto-pipelining`, '../peers/redlock.mjs', modules, peer, '1'),
  ]),
]);
for (let round = -2; round < ROUNDS; ++round) { // Two rounds warm up.
  for (const worker of round % 2 ? workers : [...workers].reverse()) {
    const rate = await measure(worker);
    if (round >= 0) worker.rates.push(Math.round(rate));
  }
}

console.log(`Pairs per second, ${IN_FLIGHT} in flight, ${urls.length} servers without ` +
  `persistence, Node ${process.version}: median (range) of ${ROUNDS} rounds`);
const [ours, ...theirs] = workers.map(({ name, child, rates, failed }) => {
  child.stdin.end();
  const median = rates.sort((a, b) => a - b)[ROUNDS >> 1];
  console.log(`${name.padEnd(36)}${`${median}`.padStart(7)}  (${rates[0]} to ${rates.at(-1)})` +
    (failed ? `, ${failed} failed` : ''));
  return median;
});
const ratio = ours / Math.max(...theirs);
console.log(`Holdfast has ${ratio.toFixed(2)} times the fastest peer's rate (at least ${LEAST}).`);
process.exitCode = ratio >= LEAST ? 0 : 1;
