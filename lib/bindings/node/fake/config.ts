// Refuses the keys and values of a configuration that a real client would refuse.
// A fake stands in for any kind of servers, so settings such as `seats` need not fit its `nodes`.
import { RULES, SETTINGS_IN_OTHER_FORMATS, WARNING_NAMES, WORDS_OF_OTHER_FORMATS } from './table';
import { isForever, parseNumber, parseTime } from './times';
import { demand } from '../input';

export type Config = Record<string, unknown>;

/** The values that a key accepts. */
export interface Rule {
  kind: string;
  low?: number;
  high?: number;
  words?: string[];
}

type Check = (name: string, value: unknown, rule: Rule) => void;

/** The keys of Holdfast's own format that name servers. */
const SERVER_KEYS = ['nodes', 'cluster', 'clusters', 'sentinel', 'cache'];
/** With one of these keys, `keyPrefix` is known to be meant for a cache. */
const KEYS_OF_ALOVA_OR_LOOPBACK = ['redlockOptions', 'redlockTTL', 'options', 'connector'];

export function isMap(value: unknown): value is Config {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

function toList(value: unknown): unknown[] {
  return Array.isArray(value) ? value : [value];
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
    demandOf(name, !key.includes('.') && Object.hasOwn(RULES, name), 'is an unknown key');
    checkValue(name, value, RULES[name]);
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
  const number = parseNumber(value);
  const lacksUnit = Number.isInteger(number) && number > 0;
  demandOf(name, !lacksUnit, `needs a unit: write '${number}s' or '${number}ms'`);
  demandOf(
    name,
    isWithin(parseTime(value), rule),
    `must be a duration from ${rule.low} ms to ${rule.high} ms, such as 10s or 1h30m`,
  );
}

function checkTimeOrForever(name: string, value: unknown, rule: Rule): void {
  if (!isForever(value)) checkTime(name, value, rule);
}

function checkCount(name: string, value: unknown, rule: Rule): void {
  const number = parseNumber(value);
  const isValid = Number.isInteger(number) && isWithin(number, rule);
  demandOf(name, isValid, `must be a whole number from ${rule.low} to ${rule.high}`);
}

function checkShare(name: string, value: unknown): void {
  const number = parseNumber(value);
  demandOf(name, number >= 0 && number <= 0.5, 'must be a number from 0 to 0.5');
}

function checkFlag(name: string, value: unknown): void {
  demandOf(name, typeof value === 'boolean', 'must be true or false');
}

function checkSwitch(name: string, value: unknown): void {
  if (![0, 1, '0', '1'].some((digit) => digit === value)) checkFlag(name, value);
}

function checkChoice(name: string, value: unknown, { words = [] }: Partial<Rule>): void {
  const isValid = typeof value === 'string' && words.includes(value);
  demandOf(name, isValid, `must be one of ${words.join(', ')}`);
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

function checkTexts(name: string, value: unknown, rule: Rule): void {
  for (const text of toList(value)) checkText(name, text, rule);
}

function checkLabels(name: string, value: unknown, rule: Rule): void {
  demandOf(name, isMap(value), 'must be a map from "host:port" to a label');
  checkTexts(name, Object.values(value), rule);
}

function checkWarnings(name: string, value: unknown): void {
  for (const warning of toList(value)) {
    if (warning !== '') checkChoice(name, warning, { words: WARNING_NAMES });
  }
}

const CHECKS: Record<string, Check> = {
  section: checkSection,
  servers: checkServers,
  time: checkTime,
  'time with unit': checkTime,
  'time or forever': checkTimeOrForever,
  count: checkCount,
  share: checkShare,
  flag: checkFlag,
  switch: checkSwitch,
  choice: checkChoice,
  text: checkText,
  word: checkWord,
  texts: checkTexts,
  labels: checkLabels,
  warnings: checkWarnings,
  unchecked: () => {},
};

/** `name` is a key, such as lock.ttl, or a variable. */
export function checkValue(name: string, value: unknown, rule: Rule): void {
  CHECKS[rule.kind](name, value, rule);
}

function namesOtherFormat(): boolean {
  const name = (process.env.HOLDFAST_CONFIG_FORMAT ?? '').trim().toLowerCase();
  return name === 'node-redis' || name === 'loopback';
}

function isOfAlovaOrLoopBack(config: Config): boolean {
  return KEYS_OF_ALOVA_OR_LOOPBACK.some((key) => key in config);
}

/** Returns a copy of a JavaScript object, with the unit ms after each time that is a number. */
export function withUnits(section: Config, prefix = ''): Config {
  const entries = Object.entries(section).map(([key, value]) => {
    const name = prefix + key;
    if (isMap(value)) return [key, withUnits(value, `${name}.`)];
    const takesNumber = ['time', 'time or forever'].includes(RULES[name]?.kind);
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
  if (namesOtherFormat() || isOfAlovaOrLoopBack(config)) return;
  demandOf(
    'keyPrefix',
    (config.keyPrefix ?? 'lock:') === 'lock:',
    'does not apply to locks beside `url`: write { nodes: [URL], keyPrefix: PREFIX }',
  );
}
