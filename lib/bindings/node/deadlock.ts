// Locks are not re-entrant, so a block that awaits its own lock would wait until `wait` is over.
// But work that a block has only started, and does not await, may rightly wait for that lock.
// The async context shows which blocks have started a call. Only the async stack trace shows
// whether they await it.
import { type Block, enclosingBlocks } from './block';
import { DeadlockError } from './errors';
import type { NativeOptions } from './native';

/** How long a suspicious call waits before it is judged. Its block may end meanwhile. */
const GRACE_MS = 1000;

/** A call that waits for a lock. */
interface Wish {
  names: readonly string[];
  options: NativeOptions;
}

/** Returns the enclosing block of `client` that holds one of the names that a call waits for. */
export function findBlockInTheWay(client: object, { names, options }: Wish): Block | undefined {
  const wantsOneOfSeveralPermits = (options.maxHolders ?? 1) > 1;
  return enclosingBlocks().find(({ lock }) => {
    if (lock.client !== client) return false;
    // Other holders return permits too, so a wait for a second permit can succeed.
    if (lock.kind === 'permit' && wantsOneOfSeveralPermits) return false;
    return names.some((name) => lock.names.includes(name));
  });
}

/** Resolves to true as soon as `result` is fulfilled, or to false when the grace period ends. */
function arrivesWithinGrace(result: Promise<unknown>): Promise<boolean> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => resolve(false), GRACE_MS);
    result.then(() => resolve(true), reject).finally(() => clearTimeout(timer));
  });
}

/** Whether `block` awaits the running code. That shows only after the code's first `await`. */
function isOnAsyncStack(block: Block): boolean {
  const limit = Error.stackTraceLimit;
  Error.stackTraceLimit = Infinity;
  const { stack } = new Error();
  Error.stackTraceLimit = limit;
  return block.appearsIn(String(stack));
}

/**
 * Watches a call for the lock of `block`, whose answer is `result`. If the call still waits after
 * the grace period, throws a DeadlockError when the deadlock is certain, and otherwise logs it.
 */
export async function checkForDeadlock(
  block: Block,
  wish: Wish,
  result: Promise<unknown>,
  log: (message: string) => void,
): Promise<void> {
  const answered = await arrivesWithinGrace(result);
  if (answered || block.over.reached) return;
  const message =
    `a call waits for ${JSON.stringify(wish.names)} in a block that holds that lock, ` +
    'and locks are not re-entrant. If the block does not await the call, set detached: true';
  // A second reader waits only behind a writer, which may give up.
  const bothRead = wish.options.shared && block.lock.kind === 'shared';
  if (!bothRead && isOnAsyncStack(block)) throw new DeadlockError(message);
  log(`possible deadlock: ${message}`);
}
