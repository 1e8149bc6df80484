// Checks the types of arguments. The native client checks their bounds.
import { InvalidArgumentError } from './errors';
import type { NativeOptions } from './native';
import { isSignal } from './signals';

export function demand(condition: unknown, message: string): asserts condition {
  if (!condition) throw new InvalidArgumentError(message);
}

/** Returns a text that C can take, where a null byte would end it. `what` is for the error. */
export function checkText(text: unknown, what: string): string {
  demand(typeof text === 'string' && !text.includes('\0'), `${what} must be text without \\0`);
  return text;
}

/** UTF-8 has no lone surrogates, so names that differ only in those would become the same. */
function isWellFormedString(name: unknown): name is string {
  return typeof name === 'string' && name.isWellFormed();
}

/** Returns a new array with the one name, or the several names, of a lock. */
export function checkNames(names: unknown): string[] {
  const list: unknown[] = Array.isArray(names) ? [...names] : [names];
  demand(
    list.every(isWellFormedString),
    'the name of a lock must be a string of well-formed Unicode, or an array of such strings',
  );
  return list;
}

/** Checks the callback of a block. */
export function checkBody(body: unknown): void {
  demand(
    !Object.prototype.toString.call(body).endsWith('GeneratorFunction]'),
    'a generator would run after the release: call acquire inside it, and release in `finally`',
  );
  demand(typeof body === 'function', 'the last argument must be a function');
}

/** The values that an option accepts. */
interface OptionType {
  /** Completes the message "ttl must be …". */
  description: string;
  /** Returns the value in the form that the native client takes, or undefined if it is invalid. */
  parse(value: unknown): unknown;
}

/** About the year 2109, if it is counted from 1970. */
const TIME_LIMIT = 2 ** 42;

function parseMilliseconds(value: unknown): number | undefined {
  const valid = typeof value === 'number' && value >= 0 && value < TIME_LIMIT;
  return valid ? Math.ceil(value) : undefined;
}

/** Returns the type of the values that pass the test `accepts`, and need no conversion. */
function typeOf(description: string, accepts: (value: unknown) => boolean): OptionType {
  return { description, parse: (value) => (accepts(value) ? value : undefined) };
}

const DURATION: OptionType = {
  description: 'a number of milliseconds, from 0 to a year',
  parse: parseMilliseconds,
};
const DURATION_OR_INFINITY: OptionType = {
  description: DURATION.description,
  parse: (value) => (value === Infinity ? value : parseMilliseconds(value)),
};
const POINT_IN_TIME: OptionType = {
  description: 'a Date, or milliseconds since 1970',
  parse: (value) => parseMilliseconds(value instanceof Date ? value.getTime() : value),
};
const COUNT = typeOf(
  'a whole number from 1 to 1,000',
  (value) => Number.isInteger(value) && Number(value) >= 1 && Number(value) < 2 ** 31,
);
const RECOVERIES = typeOf(
  'a whole number from 0 to 10',
  (value) => Number.isInteger(value) && Number(value) >= 0 && Number(value) <= 10,
);
const KEPT_TIME: OptionType = {
  description: 'a number of milliseconds, from 10 to 30 days',
  parse: parseMilliseconds,
};
const TEXT = typeOf(
  'text without \\0',
  (value) => typeof value === 'string' && !value.includes('\0'),
);
const FLAG = typeOf('true or false', (value) => typeof value === 'boolean');
const FUNCTION = typeOf('a function', (value) => typeof value === 'function');

const NATIVE_OPTION_TYPES: Record<keyof NativeOptions, OptionType> = {
  ttl: DURATION,
  wait: DURATION_OR_INFINITY,
  autoExtend: FLAG,
  maxHold: DURATION_OR_INFINITY,
  fair: FLAG,
  shared: FLAG,
  maxHolders: COUNT,
  at: POINT_IN_TIME,
  per: DURATION,
  overlap: typeOf(
    "'skip', 'queue' or 'allow'",
    (value) => value === 'skip' || value === 'queue' || value === 'allow',
  ),
  unknown: typeOf("'skip' or 'run'", (value) => value === 'skip' || value === 'run'),
  recoveries: RECOVERIES,
  keepFor: KEPT_TIME,
  owner: TEXT,
  detachOnFailure: FLAG,
};
const OPTION_TYPES = {
  ...NATIVE_OPTION_TYPES,
  signal: typeOf('an AbortSignal', isSignal),
  timeout: DURATION_OR_INFINITY,
  detached: FLAG,
  releaseInBackground: FLAG,
  log: FUNCTION,
  password: FUNCTION,
  listener: FUNCTION,
  metricLabel: FUNCTION,
};
export type OptionName = keyof typeof OPTION_TYPES;

function checkOption(name: OptionName, value: unknown): unknown {
  const type = OPTION_TYPES[name];
  const parsed = type.parse(value);
  if (parsed === undefined) throw new InvalidArgumentError(`${name} must be ${type.description}`);
  return parsed;
}

/** Returns the ttl in whole milliseconds. */
export function checkTtl(ttl: unknown): number {
  return checkOption('ttl', ttl) as number;
}

/** Checks all options, which must be among `allowed`. Returns those for the native client. */
export function checkOptions(options: unknown, allowed: readonly OptionName[]): NativeOptions {
  demand(options && typeof options === 'object', 'the options must be an object');
  const nativeOptions: Record<string, unknown> = {};
  for (const key in options) {
    const name = key as OptionName;
    if (!allowed.includes(name)) {
      throw new InvalidArgumentError(`unknown option ${name}; use ${allowed.join(', ')}`);
    }
    const value = (options as Record<OptionName, unknown>)[name];
    if (value === undefined) continue;
    const parsed = checkOption(name, value);
    if (name in NATIVE_OPTION_TYPES) nativeOptions[name] = parsed;
  }
  return nativeOptions;
}
