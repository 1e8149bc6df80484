// Checks the types of arguments, and converts them for the addon. The library checks the bounds.
import { InvalidArgumentError } from './errors';

export function demand(condition: unknown, message: string): asserts condition {
  if (!condition) throw new InvalidArgumentError(message);
}

type Kind = [expected: string, convert: (value: unknown) => number | false];
const OVERLAPS: unknown[] = ['skip', 'queue', 'allow'];
const toMs = (ms: unknown) => typeof ms === 'number' && ms >= 0 && ms < 2 ** 42 && Math.ceil(ms);
const TIME: Kind = ['a number of milliseconds, from 0 to a year', toMs];
const FLAG: Kind = ['true or false', (value) => typeof value === 'boolean' && Number(value)];
const FUNCTION: Kind = ['a function', (value) => typeof value === 'function' && 0];
// The first eleven are the fields of holdfast_options, in their order.
const KINDS: Record<string, Kind> = {
  ttl: TIME,
  wait: [TIME[0], (value) => (value === Infinity ? Infinity : toMs(value))],
  autoExtend: FLAG,
  maxHold: [TIME[0], (value) => (value === Infinity ? 0 : toMs(value))],
  fair: FLAG,
  shared: FLAG,
  maxHolders: ['a whole number from 1 to 1,000', (n) => (Number.isInteger(n) && toMs(n)) || false],
  at: ['a Date, or milliseconds since 1970', (at) => toMs(at instanceof Date ? +at : at)],
  per: TIME,
  overlap: ["'skip', 'queue' or 'allow'", (v) => OVERLAPS.includes(v) && OVERLAPS.indexOf(v)],
  unknown: ["'skip' or 'run'", (v) => (v === 'skip' || v === 'run') && Number(v === 'run')],
  signal: ['an AbortSignal', (value) => value instanceof AbortSignal && 0],
  detached: FLAG,
  releaseInBackground: FLAG,
  log: FUNCTION,
  password: FUNCTION,
  listener: FUNCTION,
  metricLabel: FUNCTION,
};
const KEYS = Object.keys(KINDS),
  fields = new Float64Array(KEYS.length);

export function toField(key: string, value: unknown) {
  const field = KINDS[key][1](value);
  if (field === false) throw new InvalidArgumentError(`${key} must be ${KINDS[key][0]}`);
  return field;
}

/** The result is valid until the next call. */
export function toFields(options: unknown, known: string[]) {
  demand(options && typeof options === 'object', 'the options must be an object');
  fields.fill(-1); // HOLDFAST_DEFAULT
  for (const key in options) {
    const value = options[key as keyof object];
    if (!known.includes(key)) demand(false, `unknown option ${key}; use ${known.join(', ')}`);
    if (value !== undefined) fields[KEYS.indexOf(key)] = toField(key, value);
  }
  return fields;
}

export function toNames(names: unknown): string[] {
  const list = Array.isArray(names) ? [...names] : [names];
  // UTF-8 has no lone surrogates, so different names would become the same.
  demand(
    list.every((name) => typeof name === 'string' && !/\p{Surrogate}/u.test(name)),
    'the name of a lock must be a string of well-formed Unicode, or an array of such strings',
  );
  return list;
}

/** Takes a callback, or its result. */
export function noGenerator<T>(value: T) {
  demand(
    !/Generator/.test(Object.prototype.toString.call(value)),
    'a generator would run after the release: call acquire inside it, and release in `finally`',
  );
  return value;
}

export function toCString(text: unknown, what: string): Uint8Array {
  demand(typeof text === 'string' && !text.includes('\0'), `${what} must be text without \\0`);
  return Buffer.from(`${text}\0`);
}

/** JSON.stringify alone would drop or change some values in silence. */
export const toJson = (config: object) =>
  JSON.stringify(config, function (key, value) {
    demand(
      key !== 'password' || typeof value !== 'function',
      'a password function belongs in ' +
        'the second argument, as in open(config, { password }); or use passwordFile',
    );
    const plain = !['function', 'symbol', 'bigint', 'number'].includes(typeof value);
    demand(plain || Number.isFinite(value), `${key} in the configuration must be a JSON value`);
    const result = Buffer.isBuffer(this[key]) ? this[key].toString() : value;
    if (typeof result === 'string') toCString(result, `${key} in the configuration`);
    return result;
  });
