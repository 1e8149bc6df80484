// A block is the code that runs under a lock: the callback of `using`, `runOnce` or `attach`.
// This file tells the deadlock check and close() which blocks enclose their caller.
import { AsyncLocalStorage } from 'node:async_hooks';
import { randomUUID } from 'node:crypto';

/** Something that happens once. Few are awaited, so the promise is made on demand. */
export class Milestone {
  #reached = false;
  #waiting?: PromiseWithResolvers<void>;

  get reached(): boolean {
    return this.#reached;
  }

  reach(): void {
    this.#reached = true;
    this.#waiting?.resolve();
  }

  wait(): Promise<void> {
    if (this.#reached) return Promise.resolve();
    this.#waiting ??= Promise.withResolvers();
    return this.#waiting.promise;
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

/** Calls the body of a block, and then `onEnd`. Its name marks the block in stack traces. */
type Frame = <T>(body: () => T | PromiseLike<T>, onEnd: () => void) => Promise<T>;

/** Naming a function is slow, so frames are used again. Each serves one block at a time. */
const idleFrames: Frame[] = [];
const MOST_IDLE_FRAMES = 256;

function newFrame(): Frame {
  const frame: Frame = async (body, onEnd) => {
    try {
      return await body(); // The `await` keeps the frame in async stack traces.
    } finally {
      onEnd();
    }
  };
  // A counter would give two copies of this package the same names.
  const name = `holdfast_${randomUUID().slice(0, 8)}_block`;
  return Object.defineProperty(frame, 'name', { value: name });
}

export class Block {
  /** The block has ended, or its lock is released, detached or lost. */
  readonly over = new Milestone();
  /** Code in the block has called close() of some client. */
  readonly calledClose = new Milestone();
  /** Is set while the body runs. */
  #frame?: Frame;
  /** This block and those around it. Is set by `run`. */
  #context?: readonly Block[];

  constructor(readonly lock: BlockLock) {}

  /** Whether `run` was called. Otherwise, nobody can tell which code is inside the block. */
  get hasContext(): boolean {
    return this.#context !== undefined;
  }

  /** Calls `body`. This block encloses it, and all asynchronous work that it starts. */
  run<T>(body: () => T | PromiseLike<T>): Promise<T> {
    const frame = idleFrames.pop() ?? newFrame();
    const returnFrame = () => {
      this.#frame = undefined;
      if (idleFrames.length < MOST_IDLE_FRAMES) idleFrames.push(frame);
    };
    this.#frame = frame;
    this.#context = [...enclosingBlocks(), this];
    return context.run(this.#context, frame<T>, body, returnFrame);
  }

  /** Whether the body is still running, and is among the callers in this stack trace. */
  appearsIn(stack: string): boolean {
    return this.#frame !== undefined && stack.includes(this.#frame.name);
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
