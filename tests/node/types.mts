// Uses the installed declarations. docs.test.mjs compiles this file, and does not run it.
import {
  HeldError,
  InnerLockError,
  type Client,
  type Lock,
  alovaLocker,
  joinMetrics,
  open,
} from 'holdfast';
import { FakeServers } from 'holdfast/testing';
import type { AlovaStorageAdapterLocker } from 'alova';

// alova's declarations need this type. Those of holdfast need nothing of @types/node.
declare global {
  // eslint-disable-next-line @typescript-eslint/no-namespace
  namespace NodeJS {
    type Timeout = number;
  }
}

const locks: Client = open({ nodes: [] }, { log: (line: string) => console.log(line) });
export const fence: number = await locks.using(['a'], { wait: 1 }, async (lock) => lock.fence);
export const signal: AbortSignal = await locks.using('a', 5000, (lock: Lock) => lock.signal);
export const locker: AlovaStorageAdapterLocker = alovaLocker(locks, { wait: 1 });
export const holder: string | undefined = new HeldError().holder;
const result = await locks.runOnce('a', { at: new Date() }, () => 'text');
export const text: string = result.ran ? result.value : result.reason.message;
export const outcome: string | undefined = result.ran ? undefined : result.reason.outcome;
await locks.runOnce('a', { at: 0, recoveries: 3 }, (lock): number => lock.recovery);
export const unfinished: boolean = new HeldError().outcome === 'unfinished';
export const metrics: string = joinMetrics(locks.metrics({ client: 'a' }), '');
export const double: Client = { ...({} as { [K in keyof Client]: Client[K] }) };
export const fake: Lock | null = await new FakeServers().open().tryAcquire('a');
export const names: readonly string[] | undefined = fake?.names;
const kept = await locks.acquire('a', { keepFor: 60_000, owner: 'ann' });
await using attached = await locks.attach('a', kept.detach(), { wait: 1, autoExtend: false });
export const cause: unknown = new InnerLockError().cause;
export const removed: boolean = await locks.breakLock(attached.names[0]);
export const slot: number = await locks.attach(
  'a',
  't',
  { detachOnFailure: true },
  (lock) => lock.slot,
);
// A test double may lack the form with a callback.
export const attach: Client['attach'] = async () => attached;

// @ts-expect-error Only an attached lock is detached on a failure.
await locks.acquire('a', { detachOnFailure: true });
// @ts-expect-error Only a new lock gets a kept time.
await locks.attach('a', 'token', { keepFor: 60_000 });
// @ts-expect-error Only a job has recoveries.
await locks.acquire('a', { recoveries: 1 });
// @ts-expect-error The option is misspelt.
await locks.acquire('a', { wiat: 1 });
// @ts-expect-error A job needs a time or a period.
await locks.runOnce('a', {}, () => {});
// @ts-expect-error The fencing token is read-only.
(await locks.acquire('a')).fence = 1;
