// Refuses the keys and values of a configuration that a real client would refuse.
// A fake stands in for any kind of servers, so keys like `seats` or `tls` need not fit `nodes`.
import {
  RULES,
  SETTINGS_IN_OTHER_FORMATS,
  UNCHECKED_KEYS,
  WARNING_NAMES,
  WORDS_OF_OTHER_FORMATS,
} from './table';
import { isForever, parseNumber, parseTime } from './times';
import { demand } from '../input';

export type Config = Record<string, unknown>;

/** The values that a key accepts. */
export interface Rule {
  kind: keyof typeof CHECKS;
  /** The bounds of a number, of a time in milliseconds, or of the length of a text or list. */
  low?: number;
  high?: number;
  /** The values of a choice. */
  values?: unknown[];
  /** Whether a list of such values is accepted too. */
  list?: boolean;
  /** Whether a number must be whole. */
  whole?: boolean;
  /** Whether a time may be endless. */
  forever?: boolean;
  /** Whether a time needs its unit even in a JavaScript object. */
  needsUnit?: boolean;
}

/** These keys of RULES name servers. */
const SERVER_KEYS = ['nodes', 'cache'];
/** With one of these keys, `keyPrefix` is known to be meant for a cache. */
const KEYS_OF_ALOVA_OR_LOOPBACK = ['redlockOptions', 'redlockTTL', 'options', 'connector'];

export function isMap(value: unknown): value is Config {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

function isWithin(number: number, { low = 0, high = Infinity }: Rule): boolean {
  return number >= low && number <= high;
}

function demandOf(name: string, condition: unknown, problem: string): asserts condition {
  demand(condition, `configuration: ${name} ${problem}`);
}

function checkKeys(section: Config, prefix: string): void {
  for (const [key, value] of Object.entries(section)) {
    const name = prefix + key;
    const isChecked = Object.hasOwn(RULES, name);
    const isKnown = isChecked || UNCHECKED_KEYS.includes(name);
    demandOf(name, isKnown && !key.includes('.'), 'is an unknown key');
    if (isChecked) checkValue(name, value, RULES[name]);
  }
}

function checkSection(name: string, value: unknown): void {
  demandOf(name, isMap(value), 'must be a map of keys and values');
  checkKeys(value, `${name}.`);
}

function checkServers(name: string, value: unknown, rule: Rule): void {
  const servers = isMap(value) ? Object.values(value) : value;
  demandOf(
    name,
    Array.isArray(servers) && isWithin(servers.length, rule),
    `must be a list of ${rule.low} to ${rule.high} nodes`,
  );
  for (const server of servers) {
    if (typeof server !== 'string') checkSection(name, server);
  }
}

function checkTime(name: string, value: unknown, rule: Rule): void {
  if (rule.forever && isForever(value)) return;
  const number = parseNumber(value);
  const lacksUnit = Number.isInteger(number) && number > 0;
  demandOf(name, !lacksUnit, `needs a unit: write '${number}s' or '${number}ms'`);
  demandOf(
    name,
    isWithin(parseTime(value), rule),
    `must be a duration from ${rule.low} ms to ${rule.high} ms, such as 10s or 1h30m`,
  );
}

function checkNumber(name: string, value: unknown, rule: Rule): void {
  const number = parseNumber(value);
  demandOf(name, isWithin(number, rule), `must be a number from ${rule.low} to ${rule.high}`);
  if (rule.whole) demandOf(name, Number.isInteger(number), 'must be a whole number');
}

function checkChoice(name: string, value: unknown, { values = [] }: Partial<Rule>): void {
  const choices = values.map((choice) => JSON.stringify(choice));
  demandOf(name, values.includes(value), `must be one of ${choices.join(', ')}`);
}

function checkWarning(name: string, value: unknown): void {
  if (value !== '') checkChoice(name, value, { values: WARNING_NAMES });
}

function checkText(name: string, value: unknown, { high }: Rule): void {
  demandOf(name, typeof value !== 'object', 'must be a text');
  if (high === undefined) return;
  const bytes = Buffer.from(String(value));
  const hasControl = bytes.some((byte) => byte < 0x20 || byte === 0x7f);
  demandOf(
    name,
    bytes.length <= high && !hasControl,
    `must be a text of at most ${high} bytes without control characters`,
  );
}

function checkWord(name: string, value: unknown, rule: Rule): void {
  checkText(name, value, rule);
  demandOf(name, /^[!-~]*$/.test(String(value)), 'must be printable ASCII without spaces');
}

function checkLabels(name: string, value: unknown, rule: Rule): void {
  demandOf(name, isMap(value), 'must be a map from "host:port" to a label');
  for (const label of Object.values(value)) checkText(name, label, rule);
}

const CHECKS = {
  section: checkSection,
  servers: checkServers,
  time: checkTime,
  number: checkNumber,
  choice: checkChoice,
  warning: checkWarning,
  text: checkText,
  word: checkWord,
  labels: checkLabels,
};

/** `name` is a key, such as lock.ttl, or a variable. */
export function checkValue(name: string, value: unknown, rule: Rule): void {
  const values = rule.list && Array.isArray(value) ? value : [value];
  for (const each of values) CHECKS[rule.kind](name, each, rule);
}

function namesNodeRedis(): boolean {
  return process.env.HOLDFAST_CONFIG_FORMAT?.trim().toLowerCase() === 'node-redis';
}

function isOfAlovaOrLoopBack(config: Config): boolean {
  return KEYS_OF_ALOVA_OR_LOOPBACK.some((key) => key in config);
}

/** Returns a copy of a JavaScript object, with the unit ms after each time that is a number. */
export function withUnits(section: Config, prefix = ''): Config {
  const entries = Object.entries(section).map(([key, value]) => {
    const name = prefix + key;
    if (isMap(value)) return [key, withUnits(value, `${name}.`)];
    const takesNumber = RULES[name]?.kind === 'time' && !RULES[name].needsUnit;
    const number = parseNumber(value);
    return [key, takesNumber && Number.isInteger(number) ? `${number}ms` : value];
  });
  return Object.fromEntries(entries);
}

/** Such a configuration is laid over the environment. */
export function hasOnlySettings(config: object): boolean {
  const isSetting = (key: string) => Object.hasOwn(RULES, key) && !SERVER_KEYS.includes(key);
  return Object.keys(config).every(isSetting);
}

export function isInOtherFormat(config: Config): boolean {
  return 'url' in config || isOfAlovaOrLoopBack(config);
}

export function checkOwnFormat(config: Config): void {
  checkKeys(config, '');
}

/** The values of another tool's keys are not checked. */
export function checkOtherFormat(config: Config): void {
  for (const [key, value] of Object.entries(config)) {
    demandOf(key, WORDS_OF_OTHER_FORMATS.includes(key), 'is unknown in the formats of other tools');
    if (SETTINGS_IN_OTHER_FORMATS.includes(key)) checkValue(key, value, RULES[key]);
  }
  if (namesNodeRedis() || isOfAlovaOrLoopBack(config)) return;
  demandOf(
    'keyPrefix',
    (config.keyPrefix ?? 'lock:') === 'lock:',
    'does not apply to locks beside `url`: write { nodes: [URL], keyPrefix: PREFIX }',
  );
}
