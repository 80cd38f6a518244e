/** Reads numbers, times and the like from text. A refusal is an InputError with a remedy. */
import { toJson } from '../../../codec/internal.js';
import { InputError } from '../shell/input.js';
import { dateInZone, isNamedZone } from './zones.js';

export type DecimalMark = '.' | ',';

export type TimeUnit = 's' | 'ms';

const plainNumber = /^[+-]?(\d+(?:\.\d*)?|\.\d+)(e[+-]?\d+)?$/i;
const grouped = {
  '.': /^[+-]?[1-9]\d{0,2}([,'’\s])\d{3}(\1\d{3})*(\.\d+)?$/,
  ',': /^[+-]?[1-9]\d{0,2}([.'’\s])\d{3}(\1\d{3})*(,\d+)?$/,
};
const isoTime =
  /^(\d{4}-\d\d-(\d\d))(?:[T ](\d\d:\d\d)(?::(\d\d)(?:\.(\d+))?)? ?(Z|UTC|[+-][\d:]+)?)?$/i;
/** Year, month, day, hour and minute, as in 203001310800. */
const compactTime = /^(19|20)\d\d(0[1-9]|1[0-2])(0[1-9]|[12]\d|3[01])([01]\d|2[0-3])[0-5]\d$/;
const year10000Ms = Date.UTC(10_000, 0);

export const markHint = "give the file's decimal mark, as --decimal . or --decimal ,";

export const beyondIntegers =
  'is beyond 2^53, where numbers are rounded: make the field a text or a bigint';

export function quoted(text: string): string {
  return toJson(text.length > 40 ? `${text.slice(0, 40)}…` : text);
}

export function refuse(text: string, rule: string): never {
  throw new InputError(`${quoted(text)} ${rule}`);
}

/**
 * Removes the separators of thousands, and writes the decimal mark as a point. Undefined: with this
 * mark, the text is no number.
 */
export function withPoint(text: string, mark: DecimalMark): string | undefined {
  const isGrouped = grouped[mark].test(text);
  if (!isGrouped && (text.includes(mark === '.' ? ',' : '.') || text.endsWith(','))) return;
  const bare = isGrouped ? text.replace(mark === '.' ? /[,'’\s]/g : /[.'’\s]/g, '') : text;
  const number = bare.replace(',', '.');
  return plainNumber.test(number) ? number : undefined;
}

export function numberOf(text: string): number {
  // A double keeps any 15 digits.
  if (text.length <= 15 && /^(-?\d+(\.\d+)?|NaN|-?Infinity)$/.test(text)) return Number(text);
  const [, mantissa, exponent] = plainNumber.exec(text) ?? [];
  if (mantissa === undefined) {
    refuse(text, 'is not a number: write it as -1234.5');
  }
  const number = Number(text);
  const digits = digitsOf(mantissa);
  if (digits === digitsOf(String(number))) return number;
  if (
    exponent === undefined &&
    !mantissa.includes('.') &&
    Math.abs(number) > Number.MAX_SAFE_INTEGER
  ) {
    return digits === digitsOf(number.toPrecision(100)) ? number : refuse(text, beyondIntegers);
  }
  if (digits === digitsOf(number.toPrecision(Math.min(digits.length, 100)))) return number;
  // From 1e15 on, the cents of an amount are among the digits after the 17th. sqlite3 prints `.0`.
  const mayLoseCents = exponent === undefined && Math.abs(number) >= 1e15 && !text.endsWith('.0');
  if (!mayLoseCents && agreesIn17Digits(number, digits)) return number;
  return refuse(text, 'would be rounded: round it, or make the field a text');
}

/** Some programs print 17 or more digits of a double, and sqlite3 errs in those after the 17th. */
function agreesIn17Digits(number: number, digits: string): boolean {
  const first20 = (all: string): bigint => BigInt(all.slice(0, 20).padEnd(20, '0'));
  const error = first20(digits) - first20(digitsOf(number.toPrecision(20)));
  return -1000n < error && error < 1000n;
}

/** The shortest text of a number, such as 8 for 8.0. It keeps the digits that a double lacks. */
export function shortestOf(text: string): string {
  const [, integer] = /^(-?\d+)(\.0+)?$/.exec(text) ?? [];
  try {
    return integer ?? String(numberOf(text));
  } catch {
    return text;
  }
}

/** The significant digits. */
function digitsOf(text: string): string {
  return /[1-9](\d*[1-9])?/.exec(text.replace(/e.*|\./g, ''))?.[0] ?? '';
}

export function bigintOf(text: string): bigint {
  const [, digits] = /^([+-]?\d{1,2400})(\.0+)?$/.exec(text) ?? [];
  return BigInt(digits ?? refuse(text, 'is not an integer: write only its digits'));
}

export function booleanOf(text: string): boolean {
  if (/^(t|true|y|yes|1|wahr|ja|vrai|oui|verdadero|vero|waar)$/i.test(text)) return true;
  if (/^(f|false|n|no|0|falsch|nein|faux|non|falso|onwaar|nee)$/i.test(text)) return false;
  return refuse(text, 'is neither true nor false: write true, false, yes, no, 1 or 0');
}

export function bytesOf(text: string): Uint8Array {
  const isHex = /^\\x[\da-f]*$/i.test(text) && text.length % 2 === 0;
  return isHex ? Buffer.from(text.slice(2), 'hex') : refuse(text, 'is not bytes, such as \\x00ff');
}

/** How far a zone is ahead of UTC. NaN: it is neither UTC nor an offset. */
export function offsetMsOf(zone: string): number {
  if (/^(Z|UTC)$/i.test(zone)) return 0;
  const [, sign, hours, minutes = 0, seconds = 0] =
    /^([+-])([01]\d)(?::?([0-5]\d)(?::([0-5]\d))?)?$/.exec(zone) ?? [];
  return (sign === '-' ? -1000 : 1000) * (Number(hours) * 3600 + +minutes * 60 + +seconds);
}

/** Without `isMs`, it takes only the numbers that can't well be seconds, or digits of a date. */
function dateOfMs(text: string, isMs: boolean): Date {
  const ms = Number(text);
  if (!isMs && (!/^-?\d{12,13}$/.test(String(ms)) || compactTime.test(text))) {
    const remedy =
      'format the column as dates, such as 2030-01-31, or give --types COLUMN=epoch-s if it is ' +
      'Unix seconds, or --types COLUMN=epoch-ms if it is milliseconds';
    refuse(text, `is not an ISO date, and its unit is unclear: ${remedy}`);
  }
  const date = new Date(ms);
  return date.getTime() === ms ? date : refuse(text, 'is not a date in whole milliseconds');
}

function dateOfSeconds(text: string): Date {
  const [mantissa, exponent = 0] = text.split(/e/i);
  // A multiplication would round: 1.001 * 1000 is less than 1001.
  const ms = Number(`${mantissa}e${Number(exponent) + 3}`);
  if (!(Math.abs(ms) < year10000Ms)) {
    refuse(text, 'is too large for seconds: give --types COLUMN=epoch-ms if it is milliseconds');
  }
  return new Date(Math.floor(ms));
}

/** `unit`: that of each number. `isoOf` rewrites a text that is not in ISO 8601. */
export function dateOf(
  text: string,
  defaultZone: string | undefined,
  unit: TimeUnit | undefined,
  isoOf: (text: string) => string,
): Date {
  if (plainNumber.test(text)) {
    return unit === 's' ? dateOfSeconds(text) : dateOfMs(text, unit === 'ms');
  }
  const [, day, dayOfMonth, time, seconds = '00', fraction = '', zone = defaultZone] =
    isoTime.exec(text) ?? isoTime.exec(isoOf(text)) ?? [];
  if (day === undefined) {
    refuse(text, 'is not a date: write it as 2030-01-31 or 2030-01-31T08:00:00Z');
  }
  if (time !== undefined && zone === undefined) {
    refuse(text, 'has no time zone: add one, or give it as in --zone UTC or --zone Europe/Berlin');
  }
  const ms = fraction.padEnd(3, '0').slice(0, 3);
  const local = new Date(`${day}T${time ?? '00:00'}:${seconds}.${ms}Z`);
  const isValid = local.getUTCDate() === Number(dayOfMonth);
  const date =
    isValid && zone !== undefined && isNamedZone(zone)
      ? dateInZone(local, zone, time === undefined)
      : new Date(local.getTime() - offsetMsOf(zone ?? 'Z'));
  if (typeof date === 'string') refuse(text, date);
  if (!isValid || Number.isNaN(date.getTime())) {
    refuse(text, 'is not a date that exists: correct it');
  }
  return date;
}
