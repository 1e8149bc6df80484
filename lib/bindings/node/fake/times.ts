// Reads numbers and times as the native client does.
import { DAY, HOUR } from './terms';

const UNITS: Record<string, number> = {
  ms: 1,
  s: 1000,
  m: 60_000,
  h: HOUR,
  d: DAY,
  w: 7 * DAY,
};
const DURATION_PART = /(\d+)(ms|[smhdw])/g;

/** A number may also be given as a text. Returns NaN for anything else. */
export function parseNumber(value: unknown): number {
  if (typeof value === 'number') return value;
  const isNumeric = typeof value === 'string' && /^-?\d+(\.\d*)?(e[-+]?\d+)?$/.test(value.trim());
  return isNumeric ? Number(value) : NaN;
}

/** Returns milliseconds, or NaN unless `value` is zero or has a unit. */
export function parseTime(value: unknown): number {
  if (parseNumber(value) === 0) return 0;
  if (typeof value !== 'string' || value === '') return NaN;
  if (value.replace(DURATION_PART, '') !== '') return NaN;
  const parts = [...value.matchAll(DURATION_PART)];
  return parts.reduce((sum, [, number, unit]) => sum + Number(number) * UNITS[unit], 0);
}

export function isForever(value: unknown): boolean {
  return value === 'forever' || value === '.inf' || value === 'Infinity';
}
