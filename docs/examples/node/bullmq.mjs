// A BullMQ job that has no duplicates, and runs on only one worker at a time.
//
// BullMQ's `deduplication` option drops a duplicate while a job is queued or running. But if a job
// seems to have stalled, for example because its worker's event loop is blocked, BullMQ delivers it
// to a second worker while the first is still running. The lock makes the second worker wait.
//
// - When the first worker has finished, the second one repeats the job, so make it idempotent.
// - If Redis loses its locks, for example in a restart, running jobs fail with LostError, and
//   BullMQ retries them. If a job has used up its attempts, you can still call `job.retry()`.
// - A job that hangs holds its lock indefinitely, so give it a time limit, or set `maxHold`.
// - At shutdown, await `worker.close()` before you call `locks.close()`. Otherwise `locks.close()`
//   aborts the signal of each running job, and those jobs fail.
import { Queue, Worker } from 'bullmq';
import { open } from 'holdfast';

export const locks = open();

/** `connection` is BullMQ's. Your function `buildReport(id, fence, signal)` does the work. */
export function startReports(connection, buildReport) {
  const queue = new Queue('reports', { connection });

  function enqueue(id) {
    const options = { deduplication: { id: `report:${id}` }, attempts: 3, backoff: 1000 };
    return queue.add('report', { id }, options);
  }

  function runJob({ data }) {
    const build = (lock) => buildReport(data.id, lock.fence, lock.signal);
    return locks.using(`build:${data.id}`, { wait: Infinity }, build);
  }

  return { queue, enqueue, worker: new Worker('reports', runJob, { connection }) };
}
