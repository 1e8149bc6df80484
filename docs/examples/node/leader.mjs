// Elects one leader among the instances of a service. Call `campaign(lead)` once in each of them.
//
// Your function `lead(signal, fence)` does the leader's work. It must return when `signal` is
// aborted, which happens at shutdown or when the lock is lost. Send the fencing token `fence` with
// each write, so that your database can reject the writes of a former leader.
import { setTimeout as sleep } from 'node:timers/promises';
import { open } from 'holdfast';

const locks = open();
let stopping = false;

export async function campaign(lead) {
  while (!stopping) {
    try {
      await locks.using('leader', { wait: Infinity }, (lock) => lead(lock.signal, lock.fence));
    } catch (error) {
      if (!stopping) console.warn(`not the leader: ${error}`);
    }
    await sleep(1000);
  }
}

process.once('SIGTERM', async () => {
  stopping = true;
  await locks.close({ timeout: 10_000 }); // Aborts the signal, and waits for `lead`.
  process.exit();
});
