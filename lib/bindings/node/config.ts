// Turns the configuration that `open` gets into text for the native client.
// An object may be the options of ioredis or node-redis, which can contain functions.
import { InvalidArgumentError } from './errors';
import { hasOnlySettings, isMap } from './fake/config';
import { SETTINGS_IN_OTHER_FORMATS } from './fake/table';
import { checkText, demand } from './input';

/** Functions that only tune another library's connections. Holdfast works without them. */
const KNOWN_FUNCTIONS = new Set([
  'retryStrategy',
  'reconnectOnError',
  'reconnectStrategy',
  'reconnectionStrategy',
  'clusterRetryStrategy',
  'clusterNodeRetryStrategy',
  'sentinelRetryStrategy',
  'sentinelReconnectStrategy',
  'topologyRefreshOnReconnectionAttemptStrategy',
  'preferredSlaves',
  'lookup',
  'dnsLookup',
  'resolveSrv',
  'natMap',
  'nodeAddressMap',
]);

/** One of these top-level keys shows that an object was written for another library. */
const FOREIGN_KEYS = [
  'url',
  'socket',
  'rootNodes',
  'sentinelRootNodes',
  'host',
  'port',
  'path',
  'sentinels',
  'options',
  'redlockOptions',
  'connector',
];

/** A function for one of these keys is a mistake. To ignore it would choose other locks. */
const VALUE_KEYS = new Set([
  ...FOREIGN_KEYS,
  'nodes',
  'name',
  'db',
  'database',
  'keyPrefix',
  'redisOptions',
  'defaults',
  'nodeClientOptions',
  'sentinelClientOptions',
  'sentinelUsername',
  'tls',
  'sentinelTLS',
  'ca',
  'cert',
  'key',
  'servername',
  ...SETTINGS_IN_OTHER_FORMATS,
]);

/** The keys that name servers. */
const SERVER_KEYS = [...FOREIGN_KEYS, 'nodes', 'cluster', 'clusters', 'sentinel'];

/** Objects with code for another library's commands and replies. */
const IGNORED_CODE = new Set(['scripts', 'modules', 'functions', 'typeMapping', 'onread']);

/** These times may be Infinity, which JSON lacks. */
const ENDLESS_TIMES = new Set(['wait', 'maxHold']);

const USE_PASSWORD_OPTION =
  'a password function belongs in the second argument, as in open(config, { password }); ' +
  'or use passwordFile';

/** Why these functions are refused. To ignore them would weaken security, or fail obscurely. */
const REFUSED_FUNCTIONS = new Map([
  ['password', USE_PASSWORD_OPTION],
  ['credentialsProvider', USE_PASSWORD_OPTION],
  ['log', 'it belongs in the second argument, as in open(config, { log })'],
  ['sentinelPassword', 'give the password as text'],
  ['username', 'give the name as text'],
  [
    'checkServerIdentity',
    "Holdfast checks the server's certificate itself. Remove the function, and set ca and " +
      'servername to say which certificate is valid',
  ],
  ['pskCallback', 'pre-shared keys are not supported. Use certificates: ca, cert and key'],
  ['Connector', 'Holdfast opens its own connections. Name the servers instead'],
  ['redlockFilter', 'to leave out servers of a cluster, list them in `exclude`'],
]);

/** Whether `value` is a function, or an object with a function at any depth. */
function containsFunction(value: unknown, seen = new Set<unknown>()): boolean {
  if (typeof value === 'function') return true;
  if (typeof value !== 'object' || value === null || seen.has(value)) return false;
  seen.add(value);
  return Object.values(value).some((member) => containsFunction(member, seen));
}

type Options = Record<string, unknown>;

/** Whether `key` of `owner` is code that Holdfast can do without. */
function isIgnored(owner: Options, key: string, isForeign: boolean): boolean {
  const value = owner[key];
  if (IGNORED_CODE.has(key)) return containsFunction(value);
  // node-redis wraps a plain password in a provider, and keeps both in a client's options.
  if (key === 'credentialsProvider' && typeof owner.password === 'string') {
    return containsFunction(value);
  }
  if (typeof value !== 'function') return false;
  if (KNOWN_FUNCTIONS.has(key)) return true;
  const needsValue = VALUE_KEYS.has(key) || REFUSED_FUNCTIONS.has(key) || Array.isArray(owner);
  return isForeign && !needsValue;
}

/** The clients of ioredis and node-redis have this method. */
function isRedisClient(value: unknown): boolean {
  return typeof (value as Options | null | undefined)?.sendCommand === 'function';
}

/** Refuses a value that JSON.stringify would drop or change in silence. */
function checkJsonValue(key: string, value: unknown): void {
  demand(
    !isRedisClient(value),
    'the configuration cannot be or contain a client of another library, because Holdfast opens ' +
      "its own connections: pass the server's URL, such as redis://HOST:PORT/DB",
  );
  const advice = REFUSED_FUNCTIONS.get(key);
  if (advice && containsFunction(value)) {
    throw new InvalidArgumentError(`${key} in the configuration cannot be a function: ${advice}`);
  }
  const isForeignType = ['function', 'symbol', 'bigint'].includes(typeof value);
  const isForeignNumber = typeof value === 'number' && !Number.isFinite(value);
  demand(!isForeignType && !isForeignNumber, `${key} in the configuration must be a JSON value`);
  if (typeof value === 'string') checkText(value, `${key} in the configuration`);
}

export interface ConfigText {
  /** Is undefined if the environment variables apply. */
  text: string | undefined;
  /** Whether the text was made of an object. Only then are plain numbers milliseconds. */
  isObject?: boolean;
  /** Names the keys that were left out, if any. */
  warning?: string;
}

/**
 * A text without a key for servers takes them from the environment. That must not happen only
 * because JSON has dropped the key, as for `{ nodes: undefined }`, a getter or a promise.
 */
function checkThatNoServersAreLost(config: object, text: string | undefined): void {
  const kept: unknown = JSON.parse(text ?? 'null');
  if (!isMap(kept) || !hasOnlySettings(kept)) return;
  const lostKey = SERVER_KEYS.find((key) => key in config);
  demand(
    lostKey === undefined,
    `no servers given: '${lostKey}' in the configuration is undefined, or not its own property`,
  );
  // In Jest, plain objects have another Object.prototype than this module's.
  const prototype: unknown = Object.getPrototypeOf(config);
  demand(
    prototype === null || Object.getPrototypeOf(prototype) === null || Object.keys(kept).length > 0,
    'no servers given: the configuration is no plain object, and has no properties of its own',
  );
}

function objectToJson(config: object): ConfigText {
  const ignoredKeys = new Set<string>();
  const isForeign = FOREIGN_KEYS.some((key) => key in config);
  const text = JSON.stringify(config, function (this: Options, key, converted) {
    // A Buffer, such as a certificate, arrives here after its toJSON() has made it a list of bytes.
    const original = this[key];
    const value = Buffer.isBuffer(original) ? original.toString() : converted;
    if (isIgnored(this, key, isForeign)) {
      ignoredKeys.add(key);
      return undefined;
    }
    if (value === Infinity && ENDLESS_TIMES.has(key)) return 'forever';
    checkJsonValue(key, value);
    return value;
  });
  if (ignoredKeys.size === 0) return { text };
  const verb = ignoredKeys.size === 1 ? 'is' : 'are';
  const warning =
    `${[...ignoredKeys].join(', ')} in the configuration ${verb} ignored: Holdfast has its own ` +
    'connections, which call no JavaScript. Remove such keys to end this warning';
  return { text, warning };
}

export function toConfigText(config: unknown): ConfigText {
  if (config === undefined) return { text: undefined };
  if (config instanceof URL) return { text: config.href };
  if (typeof config === 'object' && config !== null) {
    const converted = objectToJson(config);
    checkThatNoServersAreLost(config, converted.text);
    return { ...converted, isObject: converted.text !== undefined };
  }
  return { text: checkText(config, 'the configuration') };
}
