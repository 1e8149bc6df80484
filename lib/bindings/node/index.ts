import { Channel, type Log } from './channel';
import { Client } from './client';
import { toCString, toFields, toJson } from './input';

export * from './alova';
export * from './errors';
export type * from './client';
export type * from './lock';
/** `log` receives notices, such as why a call waits. By default they go to stderr. */
export interface ClientOptions { log?: Log }

function logOf(options: ClientOptions): Log {
  toFields(options, ['log']);
  return options.log ?? ((message) => console.warn('holdfast: %s', message));
}

/** `config` is an object, or YAML or JSON text. Without it, HOLDFAST_NODES and so on apply. */
export function open(config?: object | string, options: ClientOptions = {}) {
  const text = config && typeof config === 'object' ? toJson(config) : config;
  const bytes = text === undefined ? undefined : toCString(text, 'the configuration');
  return new Client(new Channel(bytes, undefined, logOf(options)));
}

/** Reads the configuration from a YAML or JSON file. */
export function openFile(path: string, options: ClientOptions = {}) {
  return new Client(new Channel(undefined, toCString(path, 'the path'), logOf(options)));
}
