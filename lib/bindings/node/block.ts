// A block is the code that runs under a lock: the callback of `using`, `runOnce` or `attach`.
// This file tells the deadlock check and close() which blocks enclose their caller.
import { AsyncLocalStorage } from 'node:async_hooks';

/** Something that happens once. Few are awaited, so the promise is made on demand. */
export class Milestone {
  #reached = false;
  #promise?: Promise<void>;
  #resolve?: () => void;

  get reached(): boolean {
    return this.#reached;
  }

  reach(): void {
    this.#reached = true;
    this.#resolve?.();
  }

  wait(): Promise<void> {
    if (this.#reached) return Promise.resolve();
    this.#promise ??= new Promise((resolve) => {
      this.#resolve = resolve;
    });
    return this.#promise;
  }
}

/** What a block's lock is. */
export interface BlockLock {
  client: object;
  names: readonly string[];
  kind: 'exclusive' | 'shared' | 'permit';
}

/** The blocks around the running code, from the outermost. Some may have ended. */
const context = new AsyncLocalStorage<readonly Block[]>();
let blockCount = 0;

export class Block {
  /** The block has ended, or its lock is released, detached or lost. */
  readonly over = new Milestone();
  /** Code in the block has called close() of some client. */
  readonly calledClose = new Milestone();
  /** The unique name under which the block appears in stack traces. */
  readonly frameName: string;
  /** This block and those around it. Is set by `run`. */
  #context?: readonly Block[];

  constructor(readonly lock: BlockLock) {
    blockCount += 1;
    this.frameName = `holdfast_${blockCount}_block`;
  }

  /** Whether `run` was called. Otherwise, nobody can tell which code is inside the block. */
  get hasContext(): boolean {
    return this.#context !== undefined;
  }

  /** Calls `body`. This block encloses it, and all asynchronous work that it starts. */
  run<T>(body: () => T | PromiseLike<T>): Promise<T> {
    const frame = async () => await body(); // The `await` keeps the frame in async stack traces.
    Object.defineProperty(frame, 'name', { value: this.frameName });
    this.#context = [...enclosingBlocks(), this];
    return context.run(this.#context, frame);
  }

  /** Calls `action` as a part of this block, whoever the caller is. */
  enclose(action: () => void): void {
    if (this.#context) {
      context.run(this.#context, action);
    } else {
      action();
    }
  }
}

/** Returns the blocks that have started the running code, and still hold their locks. */
export function enclosingBlocks(): Block[] {
  const blocks = context.getStore() ?? [];
  return blocks.filter((block) => !block.over.reached);
}
