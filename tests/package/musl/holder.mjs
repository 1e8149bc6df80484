// Takes a lock, extends it, and holds it until it is lost.
import { once } from 'node:events';
import { openFile } from 'holdfast';

const locks = openFile(process.argv[2]);
const lock = await locks.acquire('held');
console.log('taken');
await lock.extend(6000);
console.log('extended');

const keepAlive = setInterval(() => {}, 1000);
await once(lock.signal, 'abort');
clearInterval(keepAlive);
console.log('lost');
await locks.close();
