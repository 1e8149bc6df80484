// The Node package as a worker process, with the same orders as ../peers/redlock.mjs.
//   node holdfast.mjs PACKAGE URL...
import { createRequire } from 'node:module';
import { createInterface } from 'node:readline';

const [folder, ...nodes] = process.argv.slice(2);
const locks = createRequire(import.meta.url)(folder).open({ nodes }, { log() {} });
const now = () => Number(process.hrtime.bigint());

// Records the same times as the peers' worker, so that both have the same overhead.
async function runPairs(inFlight, count) {
  const measured = { acquires: [], pairs: [], failed: 0 }, begin = now();
  await Promise.all(Array.from({ length: inFlight }, async (_, i) => {
    while (count-- > 0) {
      const start = now();
      try {
        const lock = await locks.acquire(`free:${i}`, { ttl: 10_000 });
        measured.acquires.push(now() - start);
        await lock.release();
        measured.pairs.push(now() - start);
      } catch {
        ++measured.failed;
      }
    }
  }));
  return { seconds: (now() - begin) / 1e9, ...measured };
}

await locks.using('connected', { wait: 10_000 }, () => {});
console.log('{}');
for await (const line of createInterface({ input: process.stdin })) {
  console.log(JSON.stringify(await runPairs(...line.split(' ').slice(1).map(Number))));
}
