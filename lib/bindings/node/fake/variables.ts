// Refuses variables that seem to say where a lock lives or how long it lasts, but do not.
import { type Config, isMap } from './config';
import { type Settings, defaultTtl } from './terms';
import { parseTime } from './times';
import { demand } from '../input';

const DATABASE_IN_URL = /(?:\/\/[^/?]*\/|[?&]db=)(\d+)/g;

export function textOfVariable(name: string): string {
  return (process.env[name] ?? '').replace(/[\r\n]+$/, '');
}

function databasesOf(config: Config, urls: string[]): string[] {
  const inUrls = urls.flatMap((url) => [...url.matchAll(DATABASE_IN_URL)]);
  const maps = [config, config.nodes].flat().filter(isMap);
  const named = [
    ...inUrls.map(([, number]) => number),
    ...maps.filter((map) => 'database' in map).map((map) => String(map.database)),
  ];
  return named.length > 0 ? named : ['0'];
}

/** A plain number may be meant as seconds or as milliseconds. */
function spellsTime(text: string, time: number): boolean {
  const meanings = ['', 's', 'ms'].map((unit) => parseTime(text + unit));
  if (text === 'forever' || meanings.includes(0)) return time === Infinity;
  return meanings.includes(time);
}

function checkVariables(names: string[], agrees: (text: string) => boolean, advice: string): void {
  for (const name of names) {
    const text = textOfVariable(name);
    demand(
      text === '' || agrees(text),
      `Holdfast has no variable ${name}: unset it, and ${advice}`,
    );
  }
}

/** A variable that agrees with the configuration is accepted. */
export function checkGuessedVariables(config: Config, urls: string[], settings: Settings): void {
  checkVariables(
    ['HOLDFAST_KEY_PREFIX'],
    (text) => text === String(config.keyPrefix ?? 'lock:'),
    'set keyPrefix in the configuration',
  );
  checkVariables(
    ['HOLDFAST_DB', 'HOLDFAST_DATABASE'],
    (text) => databasesOf(config, urls).includes(text),
    'put the database into the URL',
  );
  checkVariables(
    ['HOLDFAST_TTL', 'HOLDFAST_LOCK_TTL'],
    (text) => spellsTime(text, defaultTtl(settings)),
    'set lock.ttl in the configuration',
  );
  checkVariables(
    ['HOLDFAST_MAX_HOLD', 'HOLDFAST_LOCK_MAX_HOLD'],
    (text) => spellsTime(text, settings.maxHold || Infinity),
    'set lock.maxHold in the configuration',
  );
}
