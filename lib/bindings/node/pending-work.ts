// Refuses a callback's result that stands for work which is not done yet. That work would run after
// the release. Results are known by their shape, because they may come from another realm, as in
// Jest, or from a transpiler or a polyfill.
import { type Readable, isReadable } from 'node:stream';
import { isPromise } from 'node:util/types';

type OnFailure = (error: unknown) => void;

interface PendingWork {
  /** Completes the message "the function has returned …". */
  description: string;
  remedy: string;
  /** Handles the failures of work that has started. Its caller never gets it, and so cannot. */
  catchFailures?(onFailure: OnFailure): void;
}

const READ_IT = 'Read it inside the function, or hold the lock with acquire() while it is read';

function hasMethod(value: unknown, name: PropertyKey): boolean {
  return typeof (value as Record<PropertyKey, unknown> | null | undefined)?.[name] === 'function';
}

function tagOf(value: object): unknown {
  return (value as { [Symbol.toStringTag]?: unknown })[Symbol.toStringTag];
}

/** Cursors and the iterators of collections have no method `throw`. */
function isGenerator(value: object): boolean {
  if (!hasMethod(value, 'next') || !hasMethod(value, 'throw')) return false;
  return hasMethod(value, Symbol.iterator) || hasMethod(value, Symbol.asyncIterator);
}

/** The result of an iterator's `map`, `filter` and so on. */
function isIteratorHelper(value: object): boolean {
  const tag = tagOf(value);
  return tag === 'Iterator Helper' || tag === 'Async Iterator Helper';
}

function isReadOnlyNodeStream(value: object): value is Readable {
  if (!hasMethod(value, 'read') || !hasMethod(value, 'pipe')) return false;
  const isCursor = hasMethod(value, 'next'); // Those of Mongoose are streams too.
  return !isCursor && !hasMethod(value, 'write');
}

/** Whether a stream is known to have been read to its end, or destroyed. */
function hasEnded(stream: object): boolean {
  return isReadable(stream as Readable) === false;
}

/** Also searches nested arrays. */
function thenablesIn(outermost: unknown[]): unknown[] {
  const thenables: unknown[] = [];
  const arrays = new Set([outermost]);
  for (const array of arrays) {
    // Unlike a loop over the indices, this is also quick for a sparse array.
    for (const element of Object.values(array)) {
      if (Array.isArray(element)) {
        arrays.add(element);
      } else if (hasMethod(element, 'then')) {
        thenables.push(element);
      }
    }
  }
  return thenables;
}

/** A query builder starts its work in its own `then`, so that method must not be called. */
function catchRejections(thenables: unknown[], onFailure: OnFailure): void {
  for (const promise of thenables.filter(isPromise)) {
    void Promise.prototype.then.call(promise, undefined, onFailure);
  }
}

function pendingWorkOfArray(array: unknown[]): PendingWork | undefined {
  const thenables = thenablesIn(array);
  if (thenables.length === 0) return undefined;
  return {
    description: 'an array of promises',
    remedy: 'Pass the array to Promise.all, and return that result',
    catchFailures: (onFailure) => catchRejections(thenables, onFailure),
  };
}

function pendingWorkOf(result: object): PendingWork | undefined {
  if (Array.isArray(result)) return pendingWorkOfArray(result);
  if (isGenerator(result)) return { description: 'a generator', remedy: READ_IT };
  if (isIteratorHelper(result)) return { description: 'a lazy iterator', remedy: READ_IT };
  if (tagOf(result) === 'ReadableStream' && !hasEnded(result)) {
    return { description: 'a ReadableStream', remedy: READ_IT };
  }
  if (isReadOnlyNodeStream(result) && !hasEnded(result)) {
    return {
      description: 'a readable stream',
      remedy: READ_IT,
      catchFailures: (onFailure) => result.on('error', onFailure),
    };
  }
}

function findPendingWork(result: unknown): PendingWork | undefined {
  if (typeof result !== 'object' || result === null) return undefined;
  try {
    return pendingWorkOf(result);
  } catch {
    return undefined; // A strict proxy throws when it is asked for a key that it lacks.
  }
}

/** Throws a TypeError if `result` is pending work. `onFailure` gets that work's later errors. */
export function refusePendingWork(result: unknown, onFailure: OnFailure): void {
  const work = findPendingWork(result);
  if (!work) return;
  work.catchFailures?.(onFailure);
  throw new TypeError(
    `the function has returned ${work.description}, whose work would run without the lock. ` +
      `${work.remedy}. If that work needs no lock, return it inside an object`,
  );
}
