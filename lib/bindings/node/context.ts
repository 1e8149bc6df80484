// Async contexts, in which loggers and tracers keep the present request with AsyncLocalStorage.
// Events from the native client would otherwise run in the context that has opened the client.
import { AsyncResource } from 'node:async_hooks';

export type Context = AsyncResource;

export function currentContext(): Context {
  return new AsyncResource('holdfast');
}

/** The symbols under which Node keeps the stores. The second is for --no-async-context-frame. */
const STORE_KEYS = new Set<unknown>(['context_frame', 'kAsyncLocalStorageContext']);

/**
 * Node has no call that makes an empty context, and even this module may be loaded by a request.
 * So this drops the stores from the present context.
 */
function emptyContext(): Context {
  const context = currentContext();
  for (const key of Object.getOwnPropertySymbols(context)) {
    if (STORE_KEYS.has(key.description)) Reflect.deleteProperty(context, key);
  }
  return context;
}

/** The context of events that belong to no caller. */
export const NO_CONTEXT = emptyContext();
