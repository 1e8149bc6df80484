// The server fake://, with which an application starts without Redis or the addon.
import { isMainThread } from 'node:worker_threads';
import { FakeClient } from './client';
import { FakeStore } from './store';
import { DAY, HOUR, SHORTEST_TTL, type Settings, YEAR, checkRange, checkTtlLimits } from './terms';
import { demand } from '../input';
import type { NativeClient, NativeEvents } from '../native';

type Config = Record<string, unknown>;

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
/** A configuration with only these keys is laid over the environment. */
const SETTING_KEYS = new Set([
  'atomize',
  'program',
  'lock',
  'tls',
  'zones',
  'seats',
  'groups',
  'exclude',
  'passwordFile',
  'maxTtl',
  'minTtl',
  'membership',
  'pauseForPollers',
  'newInstallation',
  'keyPrefix',
  'owner',
  'label',
  'acknowledgedWarnings',
  'clientName',
  'connectTimeout',
  'commandTimeout',
  'clusterNodeTimeout',
  'driftFactor',
  'tolerateForgetful',
  'fencing',
  'trustPersistence',
  'trustFailover',
  'busyPoll',
]);
const UNITS: Record<string, number> = {
  ms: 1,
  s: 1000,
  m: 60_000,
  h: HOUR,
  d: DAY,
  w: 7 * DAY,
};
const DURATION_PART = /(\d+(?:\.\d+)?)(ms|[smhdw])/g;

/**
 * Bundlers and development servers load this module several times, so the store is kept on
 * globalThis. A version of the package whose FakeStore has other methods needs another key.
 */
const STORE_KEY = Symbol.for('holdfast.FakeStore.3');
const globals = globalThis as { [STORE_KEY]?: FakeStore };

export function isMap(value: unknown): value is Config {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

function toDuration(key: string, value: unknown): number | undefined {
  if (value === undefined || value === null) return undefined;
  const text = String(value).trim();
  if (/^\d+(\.\d+)?$/.test(text)) return Number(text);
  demand(
    text !== '' && text.replace(DURATION_PART, '') === '',
    `${key} must be a number of milliseconds, or a text such as 500ms, 10s or 1h30m`,
  );
  const parts = [...text.matchAll(DURATION_PART)];
  return parts.reduce((sum, [, number, unit]) => sum + Number(number) * UNITS[unit], 0);
}

function toDurationOrForever(key: string, value: unknown): number | undefined {
  if (value === 'forever' || value === '.inf' || value === 'Infinity') return Infinity;
  const duration = toDuration(key, value);
  checkRange(key, duration ?? 0, 0, YEAR);
  return duration;
}

function toMinTtl(value: unknown): number {
  demand(!/^\d+$/.test(String(value)), 'minTtl needs a unit, such as 30s or 5m');
  return toDuration('minTtl', value) ?? 0;
}

function toSettings(config: Config): Settings {
  const lock = config.lock ?? {};
  demand(isMap(lock), "lock in the configuration must be an object, such as { wait: '5s' }");
  demand(
    String(lock.autoExtend) !== 'false',
    "'autoExtend: false' would end locks during their work; remove it, and turn extension off in " +
      'the calls that need it',
  );
  const settings = {
    maxTtl: toDuration('maxTtl', config.maxTtl) ?? DEFAULT_MAX_TTL,
    minTtl: Math.max(toMinTtl(config.minTtl), toMinTtl(process.env.HOLDFAST_MIN_TTL || undefined)),
    ttl: toDuration('ttl', lock.ttl),
    wait: toDurationOrForever('wait', lock.wait),
    maxHold: toDurationOrForever('maxHold', lock.maxHold),
  };
  checkRange('maxTtl', settings.maxTtl, SHORTEST_TTL, DAY);
  checkRange('minTtl', settings.minTtl, 0, settings.maxTtl);
  if (settings.ttl !== undefined) checkTtlLimits(settings.ttl, settings);
  demand(
    !settings.maxHold || settings.maxHold >= (settings.ttl ?? SHORTEST_TTL),
    'maxHold in the configuration is shorter than the ttl',
  );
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

function isFakeUrl(server: unknown): boolean {
  return typeof server === 'string' && server.startsWith(SCHEME);
}

export function hasOnlySettings(config: object): boolean {
  return Object.keys(config).every((key) => SETTING_KEYS.has(key));
}

function configOfEnvironment(): Config {
  const { HOLDFAST_NODES, HOLDFAST_MAX_TTL, HOLDFAST_CONFIG } = process.env;
  const maxTtlOfFile = HOLDFAST_CONFIG ? DAY : undefined; // The file may allow any ttl.
  return { nodes: HOLDFAST_NODES, maxTtl: HOLDFAST_MAX_TTL || maxTtlOfFile };
}

function configOfText(text: string): Config | undefined {
  if (isFakeUrl(text.trim())) return { nodes: text };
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
  text: string | undefined,
  events: NativeEvents,
): NativeClient | undefined {
  const given = text === undefined ? {} : configOfText(text);
  if (given === undefined) return undefined;
  const usesEnvironment = hasOnlySettings(given);
  const config = usesEnvironment ? { ...configOfEnvironment(), ...given } : given;
  const servers = toServers([config.nodes, config.url]);
  if (!servers.some(isFakeUrl)) return undefined;
  demand(
    servers.every(isFakeUrl) && !OTHER_SERVER_KEYS.some((key) => config[key]),
    'fake:// stands beside a real server, but its locks hold only within this process: ' +
      'remove one of them',
  );
  const settings = toSettings(config);
  if (!globals[STORE_KEY]) {
    globals[STORE_KEY] = new FakeStore();
    events.onNotice(warningOfFake({ usesEnvironment }));
  }
  return new FakeClient(globals[STORE_KEY], settings, events, { keepsNodeAlive: true });
}
