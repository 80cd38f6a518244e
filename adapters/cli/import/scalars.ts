/** Reads numbers, times and the like from text. A refusal is an InputError with a remedy. */
import { toJson } from '../../codec/text.js';
import { InputError } from '../input.js';

/** `unknown`: a point, unless it could separate thousands. */
export type DecimalMark = '.' | ',' | 'unknown';

const plainNumber = /^[+-]?(\d+(?:\.\d*)?|\.\d+)(e[+-]?\d+)?$/i;
const grouped = {
  '.': /^[+-]?[1-9]\d{0,2}([,'’\s]\d{3})+(\.\d+)?$/,
  ',': /^[+-]?[1-9]\d{0,2}([.'’\s]\d{3})+(,\d+)?$/,
};
const isoTime =
  /^(\d{4}-\d\d-(\d\d))(?:[T ](\d\d:\d\d)(?::(\d\d)(?:\.(\d+))?)? ?(Z|UTC|[+-][\d:]+)?)?$/i;
const markHint = "give the file's decimal mark, as --decimal . or --decimal ,";

export function quoted(text: string): string {
  return toJson(text.length > 40 ? `${text.slice(0, 40)}…` : text);
}

export function refuse(text: string, rule: string): never {
  throw new InputError(`${quoted(text)} ${rule}`);
}

/** Removes the separators of thousands, and writes the decimal mark as a point. */
export function withPoint(text: string, mark: DecimalMark | undefined): string {
  if (mark === undefined) return text;
  if (mark === 'unknown') {
    return /^[+-]?[1-9]\d{0,2}\.\d{3}$/.test(text)
      ? refuse(text, `is ambiguous: ${markHint}`)
      : text;
  }
  const isGrouped = grouped[mark].test(text);
  if (!isGrouped && text.includes(mark === '.' ? ',' : '.')) {
    refuse(text, `is not a number with --decimal ${mark}`);
  }
  const bare = isGrouped ? text.replace(mark === '.' ? /[,'’\s]/g : /[.'’\s]/g, '') : text;
  return bare.replace(',', '.');
}

export function numberOf(text: string): number {
  if (/^(-?\d{1,15}|NaN|-?Infinity)$/.test(text)) return Number(text);
  const [, mantissa, exponent] = plainNumber.exec(text) ?? [];
  if (mantissa === undefined) {
    const hasMarks = /^[+-]?\d[\d.,'’\s]*$/.test(text);
    refuse(text, hasMarks ? `is ambiguous: ${markHint}` : 'is not a number: write it as -1234.5');
  }
  const number = Number(text);
  if (exponent === undefined && Math.abs(number) > Number.MAX_SAFE_INTEGER) {
    refuse(text, 'is beyond 2^53, where numbers are rounded: make the field a text or a bigint');
  }
  const digits = digitsOf(mantissa);
  // Some programs print 17 digits of a double, instead of the fewest that identify it.
  const isExact =
    digits === digitsOf(String(number)) ||
    digits === digitsOf(number.toPrecision(Math.min(digits.length || 1, 100)));
  return isExact ? number : refuse(text, 'would be rounded: round it, or make the field a text');
}

/** The significant digits. */
function digitsOf(text: string): string {
  return /[1-9](\d*[1-9])?/.exec(text.replace(/e.*|\./g, ''))?.[0] ?? '';
}

export function bigintOf(text: string): bigint {
  if (/^[+-]?\d{1,2400}$/.test(text)) return BigInt(text);
  return refuse(text, 'is not an integer: write only its digits');
}

export function booleanOf(text: string): boolean {
  if (/^(t|true|y|yes|1)$/i.test(text)) return true;
  return /^(f|false|n|no|0)$/i.test(text) ? false : refuse(text, 'is neither true nor false');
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

/** `isCut`: the text has digits beyond the millisecond. */
export function dateOf(text: string, defaultZone?: string): { date: Date; isCut: boolean } {
  const [, day, dayOfMonth, time, seconds = '00', fraction = '', zone = defaultZone] =
    isoTime.exec(text) ?? [];
  if (day === undefined) {
    refuse(text, 'is not an ISO date: write it as 2030-01-31 or 2030-01-31T08:00:00Z');
  }
  if (time !== undefined && zone === undefined) {
    refuse(text, 'has no time zone: add one, or give it as in --zone UTC or --zone +01:00');
  }
  const ms = fraction.padEnd(3, '0').slice(0, 3);
  const local = new Date(`${day}T${time ?? '00:00'}:${seconds}.${ms}Z`);
  const date = new Date(local.getTime() - offsetMsOf(zone ?? 'Z'));
  if (Number.isNaN(date.getTime()) || local.getUTCDate() !== Number(dayOfMonth)) {
    refuse(text, 'is not a date that exists: correct it');
  }
  return { date, isCut: /[1-9]/.test(fraction.slice(3)) };
}
