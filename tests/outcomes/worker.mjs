// Runs a job with the Node package. ways.py describes what a worker does.
import { existsSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { open } from 'holdfast';

class DiskFull extends Error {
  name = 'DiskFull';
}

async function work(lock) {
  console.log('started');
  while (!existsSync('succeed')) {
    if (existsSync('fail')) throw new DiskFull();
    if (lock.signal.aborted) return console.log('told to stop');
    await sleep(20);
  }
}

async function runJob(locks) {
  const milliseconds = (variable) => Number(process.env[variable]) * 1000;
  const options = {
    at: milliseconds('AT'),
    ttl: milliseconds('TTL'),
    wait: milliseconds('WAIT'),
    maxHold: milliseconds('MAX_HOLD') || undefined,
  };
  try {
    const { ran, reason } = await locks.runOnce(process.env.JOB, options, work);
    return ran ? 'ok' : reason.name;
  } catch (error) {
    return error.name;
  }
}

const locks = open();
process.on('SIGTERM', () => locks.close());
console.log(`result ${await runJob(locks)}`);
