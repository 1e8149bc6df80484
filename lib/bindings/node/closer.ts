// Closes a client without taking a lock from under a running block.
//
// 1. New and waiting acquires fail, and all holders are asked to stop.
// 2. Locks outside blocks are released at once.
// 3. Each block keeps its lock, and those that it has acquired, until it ends.
// 4. The native client is closed.
//
// These releases only finish a lock with `keepFor`, which stays until its kept time, and they
// detach one with `detachOnFailure`.
import { type Block, enclosingBlocks } from './block';
import { CLIENT_CLOSED, type Channel, type Holder } from './channel';
import { LONGEST_TIMER } from './real-time';

/** After this time, the log says what close() waits for. */
const LONG_WAIT_MS = 2000;

/** Resolves when a call of close() need no longer wait for `block`. */
async function waitForBlock(block: Block, callerIsInBlock: boolean): Promise<void> {
  // The caller might be inside such a block (alova's atomize), and would then wait for itself.
  if (!block.hasContext) return;
  if (callerIsInBlock) {
    // Blocks that call close() wait neither for themselves nor for each other.
    await Promise.race([block.over.wait(), block.calledClose.wait()]);
  } else {
    await block.over.wait();
  }
}

async function endsWithin(milliseconds: number, work: Promise<unknown>): Promise<boolean> {
  let timer: ReturnType<typeof setTimeout> | undefined;
  const timeout = new Promise<boolean>((resolve) => {
    if (milliseconds <= LONGEST_TIMER) timer = setTimeout(() => resolve(false), milliseconds);
  });
  const hasEnded = await Promise.race([work.then(() => true), timeout]);
  clearTimeout(timer);
  return hasEnded;
}

/** Releases a lock that has no block of its own, but was acquired inside others. */
async function releaseAfterOuterBlocks(holder: Holder): Promise<void> {
  await Promise.all(holder.outerBlocks().map((block) => block.over.wait()));
  await holder.finishForClose();
}

export class Closer {
  readonly #channel: Channel;
  readonly #onClosed: () => void;
  /** The blocks that held a lock when closing began. No block can begin later. */
  #blocks: Block[] = [];
  #otherLocksReleased?: Promise<unknown>;
  #closed?: Promise<void>;
  #reminder?: ReturnType<typeof setTimeout>;

  constructor(channel: Channel, onClosed: () => void = () => {}) {
    this.#channel = channel;
    this.#onClosed = onClosed;
  }

  /**
   * Resolves when the client is closed, or when only blocks are left that it cannot wait for, or
   * that have outlasted `timeout`.
   */
  async close(timeout = Infinity): Promise<void> {
    if (this.#channel.state === 'open') this.#begin();
    const callers = enclosingBlocks();
    for (const block of callers) block.calledClose.reach();
    const waits = Promise.all(this.#blocks.map((block) => waitForBlock(block, callers.length > 0)));
    if (!(await endsWithin(timeout, waits))) this.#logTimeout();
    if (this.#runningBlocks().length === 0) {
      await this.#closed;
    } else {
      await this.#otherLocksReleased;
    }
  }

  #begin(): void {
    const holders = this.#channel.holders();
    const acquired = holders.filter((holder) => !holder.block);
    const outsideBlocks = acquired.filter((holder) => holder.outerBlocks().length === 0);
    const insideBlocks = acquired.filter((holder) => holder.outerBlocks().length > 0);
    this.#blocks = holders.flatMap((holder) => holder.block ?? []);
    // The signals' listeners find the client closed, and run before any release.
    this.#channel.beginClosing();
    for (const holder of holders) holder.tellToStop(CLIENT_CLOSED);
    this.#otherLocksReleased = Promise.all(outsideBlocks.map((holder) => holder.finishForClose()));
    for (const holder of insideBlocks) void releaseAfterOuterBlocks(holder);
    this.#closed = this.#closeAfterBlocks();
  }

  async #closeAfterBlocks(): Promise<void> {
    if (this.#runningBlocks().length > 0) await this.#waitForAllBlocks();
    await this.#channel.finishClosing();
    this.#onClosed();
  }

  async #waitForAllBlocks(): Promise<void> {
    this.#reminder = setTimeout(() => this.#logRunningBlocks(), LONG_WAIT_MS);
    this.#reminder.unref?.(); // The timers of Deno and of some test frameworks lack this method.
    await Promise.all(this.#blocks.map((block) => block.over.wait()));
    clearTimeout(this.#reminder);
  }

  #runningBlocks(): Block[] {
    return this.#blocks.filter((block) => !block.over.reached);
  }

  #namesOfRunningBlocks(): string[] {
    return this.#runningBlocks().flatMap((block) => block.lock.names);
  }

  #logTimeout(): void {
    clearTimeout(this.#reminder);
    const names = JSON.stringify(this.#namesOfRunningBlocks());
    this.#channel.log(
      `close() has timed out. The blocks that hold ${names} still run. Until they end, they keep ` +
        'their locks, and keep Node alive',
    );
  }

  #logRunningBlocks(): void {
    const names = this.#namesOfRunningBlocks();
    if (names.length === 0) return;
    this.#channel.log(
      `close() waits for the blocks that hold ${JSON.stringify(names)}. ` +
        'A block should stop when lock.signal aborts, and must not wait for a close() outside it',
    );
  }
}
