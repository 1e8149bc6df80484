// The server fake://, with which an application starts without Redis or the addon.
import { isMainThread } from 'node:worker_threads';
import { FakeClient } from './client';
import {
  type Config,
  checkOtherFormat,
  checkOwnFormat,
  checkValue,
  hasOnlySettings,
  isInOtherFormat,
  isMap,
  withUnits,
} from './config';
import { FakeStore } from './store';
import { RULES } from './table';
import { DAY, SHORTEST_TTL, type Settings, checkRange, checkTtlLimits } from './terms';
import { isForever, parseTime } from './times';
import { checkGuessedVariables, textOfVariable } from './variables';
import type { ConfigSource } from '../addon';
import { demand } from '../input';
import type { NativeClient, NativeEvents } from '../native';

const SCHEME = 'fake://';
const DEFAULT_MAX_TTL = 30_000;
/** Besides `nodes` and `url`, these keys of a configuration name servers. */
const OTHER_SERVER_KEYS = [
  'cluster',
  'clusters',
  'sentinel',
  'sentinels',
  'rootNodes',
  'host',
  'path',
];

/**
 * Bundlers and development servers load this module several times, so the store is kept on
 * globalThis. A version of the package whose FakeStore has other methods needs another key.
 */
const STORE_KEY = Symbol.for('holdfast.FakeStore.3');
const globals = globalThis as { [STORE_KEY]?: FakeStore };

function toTime(value: unknown): number | undefined {
  if (value === undefined) return undefined;
  return isForever(value) ? Infinity : parseTime(value);
}

function timeOfVariable(variable: string, key: string): number | undefined {
  const text = textOfVariable(variable);
  if (!text) return undefined;
  checkValue(variable, text, RULES[key]);
  return parseTime(text);
}

function maxTtlOfEnvironment(): number {
  const hasFile = process.env.HOLDFAST_CONFIG; // It may allow any ttl.
  return timeOfVariable('HOLDFAST_MAX_TTL', 'maxTtl') ?? (hasFile ? DAY : DEFAULT_MAX_TTL);
}

function checkTimesFit(section: Config, settings: Settings): void {
  const ttl = toTime(section.ttl) ?? SHORTEST_TTL;
  checkTtlLimits(ttl, settings);
  demand(
    (toTime(section.maxHold) || Infinity) >= ttl,
    'maxHold in the configuration is shorter than the ttl',
  );
}

/** Checks that the settings fit each other. Each of them is known to be valid. */
function toSettings(config: Config, usesEnvironment: boolean): Settings {
  const lock = isMap(config.lock) ? config.lock : {};
  demand(
    lock.autoExtend !== false,
    "'autoExtend: false' would end locks during their work; remove it, and turn extension off in " +
      'the calls that need it',
  );
  const defaultMaxTtl = usesEnvironment ? maxTtlOfEnvironment() : DEFAULT_MAX_TTL;
  const settings = {
    maxTtl: toTime(config.maxTtl) ?? defaultMaxTtl,
    minTtl: Math.max(toTime(config.minTtl) ?? 0, timeOfVariable('HOLDFAST_MIN_TTL', 'minTtl') ?? 0),
    ttl: toTime(lock.ttl),
    wait: toTime(lock.wait),
    maxHold: toTime(lock.maxHold),
  };
  checkRange('minTtl', settings.minTtl, 0, settings.maxTtl);
  for (const section of [config.lock, config.atomize, config.program].filter(isMap)) {
    checkTimesFit(section, settings);
  }
  return settings;
}

/** Returns the URLs in a text or an array. A server that is given in another form stays as is. */
function toServers(value: unknown): unknown[] {
  if (typeof value === 'string') {
    const urls = value.split(',').map((url) => url.trim());
    return urls.filter((url) => url !== '');
  }
  if (Array.isArray(value)) return value.flatMap(toServers);
  if (isMap(value) && 'url' in value) return toServers(value.url);
  return value === undefined || value === null ? [] : [value];
}

function isFakeUrl(server: unknown): server is string {
  return typeof server === 'string' && server.startsWith(SCHEME);
}

function configOfText(text: string): Config | undefined {
  if (text.trim().startsWith(SCHEME)) return { nodes: toServers(text) };
  try {
    const parsed: unknown = JSON.parse(text);
    return isMap(parsed) ? parsed : undefined;
  } catch {
    return undefined; // The native client reads the text, and refuses a fake:// in it.
  }
}

function warningOfFake({ usesEnvironment }: { usesEnvironment: boolean }): string {
  const scope = isMainThread ? `this process (${process.pid})` : 'this worker thread';
  const warning =
    `the server is fake://, so locks hold only within ${scope}. ` +
    'Name a real server wherever several processes or worker threads run';
  const ignoresFile = usesEnvironment && process.env.HOLDFAST_CONFIG;
  return ignoresFile ? `${warning}. The file in HOLDFAST_CONFIG is not read` : warning;
}

/** Returns undefined unless `text`, or else the environment, names the server fake://. */
export function connectIfFake(
  { config: text, isObject }: ConfigSource,
  events: NativeEvents,
): NativeClient | undefined {
  const parsed = text === undefined ? {} : configOfText(text);
  if (parsed === undefined) return undefined;
  const given = isObject ? withUnits(parsed) : parsed;
  const usesEnvironment = hasOnlySettings(given);
  const servers = toServers(
    usesEnvironment ? process.env.HOLDFAST_NODES : [given.nodes, given.url],
  );
  if (!servers.some(isFakeUrl)) return undefined;
  demand(
    servers.every(isFakeUrl) && !OTHER_SERVER_KEYS.some((key) => given[key]),
    'fake:// stands beside a real server, but its locks hold only within this process: ' +
      'remove one of them',
  );
  if (isInOtherFormat(given)) {
    checkOtherFormat(given);
  } else {
    checkOwnFormat(given);
  }
  const settings = toSettings(given, usesEnvironment);
  // A file is not read, and a variable may agree with what it sets.
  const hasFile = usesEnvironment && process.env.HOLDFAST_CONFIG;
  if (!hasFile) checkGuessedVariables(given, servers, settings);
  if (!globals[STORE_KEY]) {
    globals[STORE_KEY] = new FakeStore();
    events.onNotice(warningOfFake({ usesEnvironment }));
  }
  return new FakeClient(globals[STORE_KEY], settings, events, { keepsNodeAlive: true });
}
