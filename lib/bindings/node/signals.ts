// Waits for the abort of a caller's signal. Many calls may share one, such as that of a shutdown,
// and Node warns of a leak if it gets more than ten listeners. So each signal gets only one.

/** The signals of polyfills and of other realms, as in Jest, are no instances of AbortSignal. */
export function isSignal(value: unknown): value is AbortSignal {
  const signal = value as Partial<AbortSignal> | null | undefined;
  return (
    typeof signal?.aborted === 'boolean' &&
    typeof signal.addEventListener === 'function' &&
    typeof signal.removeEventListener === 'function'
  );
}

/** A polyfill's signal may have no reason. */
export function reasonOf(signal: AbortSignal): unknown {
  if (signal.reason !== undefined) return signal.reason;
  return Object.assign(new Error('the wait for the lock was aborted'), { name: 'AbortError' });
}

interface Watch {
  actions: Set<() => void>;
  listener: () => void;
}

const watches = new WeakMap<AbortSignal, Watch>();

function startWatching(signal: AbortSignal): Watch {
  const actions = new Set<() => void>();
  const watch = { actions, listener: () => actions.forEach((action) => action()) };
  signal.addEventListener('abort', watch.listener);
  watches.set(signal, watch);
  return watch;
}

/** Calls `action` when `signal` aborts. Returns a function that ends this. */
export function onAbort(signal: AbortSignal, action: () => void): () => void {
  const { actions, listener } = watches.get(signal) ?? startWatching(signal);
  actions.add(action);
  return () => {
    actions.delete(action);
    if (actions.size > 0) return;
    signal.removeEventListener('abort', listener);
    watches.delete(signal);
  };
}
