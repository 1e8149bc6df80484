// Applies the defaults and limits of the native client to the calls of fake clients.
import type { Run } from './jobs';
import { demand } from '../input';
import type { NativeOptions } from '../native';

export const HOUR = 3_600_000;
export const DAY = 24 * HOUR;
export const SHORTEST_TTL = 10;
/** The name under which fake clients hold their locks, unless a call has an `owner`. */
export const DEFAULT_HOLDER = 'fake';
const YEAR = 365 * DAY;
const DEFAULT_TTL = 10_000;
const DEFAULT_JOB_WAIT = 10_000;
const SHORTEST_PERIOD = 2000;
const SHORTEST_WINDOW_FOR_RECOVERY = 100;
const MOST_NAMES = 256;
const MOST_PERMITS = 1000;
const LONGEST_NAME_BYTES = 1024;
const LONGEST_OWNER_BYTES = 256;
const LONGEST_KEEP_FOR = 30 * DAY;
const RELEASE_TOKEN = /^[0-9a-f]{32}(-(\d{1,3}|1000))?$/;

/** What a fake client takes from a configuration: `maxTtl`, `minTtl`, and the section `lock`. */
export interface Settings {
  maxTtl: number;
  minTtl?: number;
  ttl?: number;
  wait?: number;
  maxHold?: number;
}

/** What a call asks for. */
export interface Terms {
  /** They are sorted and distinct. */
  names: readonly string[];
  ttl: number;
  wait: number;
  /** Is undefined if the lock is not extended automatically. */
  maxHold: number | undefined;
  /** Whether the call or the configuration has set `maxHold`, perhaps to no limit. */
  choseMaxHold: boolean;
  shared: boolean;
  /** The number of permits of a semaphore, and otherwise 0. */
  permits: number;
  run: Run | undefined;
  /** Is 0 if the lock is not kept. */
  keepFor: number;
  detachesOnFailure: boolean;
  /** The option `owner`, or its default. */
  holder: string;
}

export function checkRange(what: string, time: number, least: number, most: number): void {
  demand(
    time >= least && time <= most,
    `${what} of ${time} ms is not between ${least} ms and ${most} ms`,
  );
}

export function checkTtlLimits(ttl: number, { maxTtl }: Settings): void {
  demand(
    ttl <= maxTtl,
    `ttl of ${ttl} ms is not between ${SHORTEST_TTL} ms and ${maxTtl} ms: ` +
      'set a shorter ttl, or a larger maxTtl. For a lock that outlives its process, add keepFor',
  );
  checkRange('ttl', ttl, SHORTEST_TTL, maxTtl);
}

export function checkNameLength(name: string): void {
  const bytes = Buffer.byteLength(name);
  demand(bytes > 0, "the lock's name is empty");
  demand(
    bytes <= LONGEST_NAME_BYTES,
    `the lock's name has ${bytes} bytes; at most ${LONGEST_NAME_BYTES} are allowed`,
  );
}

export function checkReleaseToken(token: string): void {
  demand(RELEASE_TOKEN.test(token), 'the release token is malformed: pass the result of detach()');
}

function namesOf(given: readonly string[]): string[] {
  const names = [...new Set(given)].sort();
  demand(
    names.length >= 1 && names.length <= MOST_NAMES,
    `${names.length} names for one lock; give 1 to ${MOST_NAMES}`,
  );
  names.forEach(checkNameLength);
  return names;
}

/** Returns the TTL of a call that sets none. */
export function defaultTtl(settings: Settings, maxHold = Infinity): number {
  const longestHold = Math.min(maxHold, settings.maxHold || Infinity);
  const withinMaxHold = Math.max(longestHold, SHORTEST_TTL);
  return settings.ttl ?? Math.min(DEFAULT_TTL, settings.maxTtl, withinMaxHold);
}

function ttlOf(options: NativeOptions, settings: Settings): number {
  const ttl = options.ttl ?? defaultTtl(settings, options.maxHold || Infinity);
  checkTtlLimits(ttl, settings);
  return ttl;
}

function waitOf({ wait }: NativeOptions, defaultWait: number): number {
  if (wait !== undefined && wait !== Infinity) checkRange('wait', wait, 0, YEAR);
  return wait ?? defaultWait;
}

function maxHoldOf(options: NativeOptions, settings: Settings, ttl: number): number | undefined {
  const { autoExtend = true, maxHold } = options;
  const isUnlimited = maxHold === 0 || maxHold === Infinity;
  if (!autoExtend) {
    demand(
      maxHold === undefined || isUnlimited,
      'maxHold limits automatic extension, which is turned off',
    );
    return undefined;
  }
  if (maxHold === undefined) return Math.max(settings.maxHold || Infinity, ttl);
  if (isUnlimited) return Infinity;
  checkRange('maxHold', maxHold, ttl, YEAR);
  return maxHold;
}

function permitsOf({ maxHolders, shared }: NativeOptions, names: readonly string[]): number {
  if (maxHolders === undefined) return 0;
  demand(!shared, 'shared and maxHolders cannot be used together');
  demand(
    maxHolders <= MOST_PERMITS,
    `maxHolders of ${maxHolders} is not between 1 and ${MOST_PERMITS}`,
  );
  demand(names.length === 1, 'maxHolders cannot be used with more than one lock name');
  return maxHolders;
}

function keepForOf({ keepFor = 0, shared, maxHolders }: NativeOptions): number {
  if (keepFor === 0) return 0;
  demand(!shared && !maxHolders, 'keepFor is for exclusive locks, not for readers or permits');
  checkRange('keepFor', keepFor, SHORTEST_TTL, LONGEST_KEEP_FOR);
  return keepFor;
}

function holderOf({ owner }: NativeOptions): string {
  if (!owner) return DEFAULT_HOLDER;
  const bytes = Buffer.byteLength(owner);
  demand(
    bytes <= LONGEST_OWNER_BYTES,
    `owner of ${bytes} bytes; at most ${LONGEST_OWNER_BYTES} are allowed`,
  );
  const hasControl = [...owner].some((character) => character < ' ' || character === '\x7f');
  demand(!hasControl, `owner ${JSON.stringify(owner)} has a control character`);
  return owner;
}

function checkRecoverable({ at, window, overlap }: Run): void {
  demand(
    overlap !== 'allow',
    '`recoveries` cannot be used if runs may overlap: set `overlap` to skip or queue',
  );
  demand(
    at % 1000 === 0 || window >= SHORTEST_WINDOW_FOR_RECOVERY,
    'with `recoveries`, the scheduled time must be a whole second',
  );
}

/** Returns undefined if the options are not those of a job. */
function runOf(options: NativeOptions, names: readonly string[]): Run | undefined {
  if (options.at === undefined && options.per === undefined) return undefined;
  const { at = Date.now(), per = 0, overlap = 'skip', recoveries = 0 } = options;
  demand(names.length === 1, 'a job has one name, and its lock, too');
  demand(at >= Date.now() - 31 * DAY, "the job's time is more than 31 days ago: check its unit");
  demand(
    options.at !== undefined || per >= SHORTEST_PERIOD,
    "the job's period must be at least 2 s: check its unit",
  );
  checkRange("the job's period", per, 0, 2 * 366 * DAY);
  const run = {
    at,
    window: Math.max(Math.floor(per / 2), 1),
    overlap,
    waitsForServers: options.wait !== undefined || overlap !== 'skip',
    recoveries,
    recovery: 0,
  };
  if (recoveries > 0) checkRecoverable(run);
  return run;
}

/** Throws an InvalidArgumentError for a call that a real client would refuse. */
export function toTerms(
  givenNames: readonly string[],
  options: NativeOptions,
  settings: Settings,
): Terms {
  const names = namesOf(givenNames);
  const ttl = ttlOf(options, settings);
  const maxHold = maxHoldOf(options, settings, ttl);
  const minTtl = maxHold === undefined ? 0 : Math.min(settings.minTtl ?? 0, maxHold);
  const run = runOf(options, names);
  return {
    names,
    ttl: Math.max(ttl, minTtl),
    wait: waitOf(options, run ? DEFAULT_JOB_WAIT : (settings.wait ?? 0)),
    maxHold,
    choseMaxHold: options.maxHold !== undefined || Boolean(settings.maxHold),
    shared: options.shared ?? false,
    permits: permitsOf(options, names),
    run,
    keepFor: keepForOf(options),
    detachesOnFailure: options.detachOnFailure ?? false,
    holder: holderOf(options),
  };
}
