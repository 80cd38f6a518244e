/**
 * Records as JSON, without loss. A value that JSON lacks is an object with one field, such as
 * `{"$date":"2030-01-31T08:00:00.000Z"}`. An object that looks like that gets one more `$`.
 */
import { stripControlCharsInLines, validateValue } from '../../../codec/internal.js';
import { errorMessage } from '../../../errors.js';
import { maxValueBytes } from '../../store/internal.js';
import type { Fields } from '../data/rows.js';
import { AppError, codes } from '../wire/errors.js';
import { textOfPath } from '../wire/json.js';

type Path = (string | number)[];

export const tagExamples = {
  $date: '{"$date":"2030-01-31T08:00:00Z"}',
  $bytes: '{"$bytes":"aGk="}, in base64',
  $bigint: '{"$bigint":"12"}',
  $number: '{"$number":"NaN"}, or with Infinity or -Infinity',
  $undefined: '{"$undefined":true}',
};

const tagLike = /^\$+(date|bytes|bigint|number|undefined)$/;
const isoDate = /^((?:[+-]\d\d)?\d{4}-\d\d-\d\d)([T ][\d:.]+(Z|[+-]\d\d:?\d\d))?$/;

/** That of `plainValues`. */
export const maxDepth = 64;

/** It has no character that controls a terminal. Without `indent`, it is one line. */
export function recordText(record: unknown, indent = 0): string {
  return stripControlCharsInLines(JSON.stringify(toTagged(record), null, indent));
}

/** Throws an AppError. */
export function parseRecord(text: string): unknown {
  try {
    const json: unknown = JSON.parse(text);
    requireExactIntegers(text);
    return fromTagged(json);
  } catch (error) {
    throw error instanceof AppError ? error : invalid([], `it is not JSON: ${errorMessage(error)}`);
  }
}

/**
 * Throws an AppError if the value of a text can't fit this many bytes, without parsing it.
 * It counts a byte for each value and each character in quotes, so every value that fits passes.
 */
export function requireRoom(text: string, name: string, maxBytes: number = maxValueBytes): void {
  if (text.length <= maxBytes) return;
  const tag =
    /\{\s*"\$(?:(?:bytes|bigint)"\s*:\s*"([^"]*)"|(?:date|number|undefined)"[^{},[]{1,60})\s*\}/y;
  const empty = /\s*[\]}]/y;
  let bytes = 0;
  let isInString = false;
  for (let at = 0; at < text.length && bytes <= maxBytes; at += 1) {
    const character = text[at];
    if (character === '"') isInString = !isInString;
    else if (isInString) {
      // A `$` may be the escape of a tag.
      if (character !== '$' || text[at - 1] !== '"') bytes += 1;
      if (character === '\\') at += text[at + 1] === 'u' ? 5 : 1;
    } else if (character === ',' || character === ':') bytes += 1;
    else if (character === '[' || character === '{') {
      tag.lastIndex = at;
      const [whole = '', digits = ''] = tag.exec(text) ?? [];
      empty.lastIndex = at + 1;
      if (whole !== '') at += whole.length - 1;
      else if (!empty.test(text)) bytes += 1;
      bytes += digits.length / 3;
    }
  }
  if (bytes <= maxBytes) return;
  throw new AppError(codes.limit, `${name} has at most ${maxBytes} bytes: split it`);
}

/** `JSON.parse` would round a long id. The text must be valid JSON. Throws an AppError. */
export function requireExactIntegers(text: string): void {
  if (!/\d{16}/.test(text)) return;
  for (const [token] of text.replace(/\\./g, '').matchAll(/"[^"]*"|\d[\d.e+-]*/gi)) {
    if (!/^\d{16,}$/.test(token) || String(Number(token)) === token) continue;
    const remedy = `put it in quotes, or write it as ${tagExamples.$bigint}`;
    throw invalid([], `the number ${token.slice(0, 40)} would be rounded: ${remedy}`);
  }
}

/** The JSON for a record. */
export function toTagged(value: unknown): unknown {
  if (value === undefined) return { $undefined: true };
  if (typeof value === 'bigint') return { $bigint: String(value) };
  if (typeof value === 'number' && !Number.isFinite(value)) return { $number: String(value) };
  if (typeof value !== 'object' || value === null) return value;
  if (value instanceof Date) return { $date: value.toISOString() };
  if (value instanceof Uint8Array) return { $bytes: Buffer.from(value).toString('base64') };
  if (Array.isArray(value)) return value.map(toTagged);
  const names = Object.keys(value);
  const fields: Fields = { ...value };
  const tag = tagOf(names);
  if (tag !== null) return { [`$${tag}`]: toTagged(fields[tag]) };
  for (const name of names) fields[name] = toTagged(fields[name]);
  return fields;
}

/** The record for parsed JSON. Throws an AppError that names the field. */
export function fromTagged(json: unknown, path: Path = []): unknown {
  if (json === Infinity || json === -Infinity) throw invalid(path, 'the number is too large');
  if (typeof json !== 'object' || json === null) return storable(json, path);
  const fields = json as Fields;
  const names = Array.isArray(json) ? [] : Object.keys(json);
  const tag = tagOf(names);
  if (tag !== null && tag in tagExamples) {
    return storable(valueOfTag(tag as keyof typeof tagExamples, fields[tag], path), path);
  }
  if (path.length === maxDepth) throw invalid([], `it is nested over ${maxDepth} deep`);
  if (Array.isArray(json)) return json.map((item, at) => partOf(item, path, at));
  if (Object.hasOwn(json, '__proto__')) throw invalid(path, "a field can't be named __proto__");
  if (tag !== null) return { [tag.slice(1)]: partOf(fields[tag], path, tag) };
  const record = { ...fields };
  for (const name of names) record[storable(name, path)] = partOf(fields[name], path, name);
  return record;
}

function partOf(json: unknown, path: Path, name: string | number): unknown {
  path.push(name);
  const part = fromTagged(json, path);
  path.pop();
  return part;
}

function tagOf(names: readonly string[]): string | null {
  const name = names[0] ?? '';
  return names.length === 1 && tagLike.test(name) ? name : null;
}

function valueOfTag(tag: keyof typeof tagExamples, text: unknown, path: Path): unknown {
  if (tag === '$undefined' && text === true) return undefined;
  if (typeof text === 'string') {
    if (tag === '$bigint' && /^-?\d{1,2500}$/.test(text)) return BigInt(text);
    if (tag === '$number' && /^(NaN|-?Infinity)$/.test(text)) return Number(text);
    if (tag === '$date' && isDate(text)) return new Date(text.replace(' ', 'T'));
    const bytes = tag === '$bytes' ? Buffer.from(text, 'base64') : null;
    if (bytes?.toString('base64') === text) return new Uint8Array(bytes);
  }
  throw invalid(path, `the ${tag} is invalid: write it as ${tagExamples[tag]}`);
}

/** `Date` alone takes the 30th of February, and reads a time without a zone as a local one. */
function isDate(text: string): boolean {
  const [, day] = isoDate.exec(text) ?? [];
  return day !== undefined && new Date(day).getUTCDate() === Number(day.slice(-2));
}

function storable<T>(value: T, path: Path): T {
  const fault = validateValue(value, 0);
  if (fault === null) return value;
  throw invalid(path, `${fault} can't be stored`);
}

function invalid(path: Path, text: string): AppError {
  return new AppError(codes.invalid, path.length === 0 ? text : `${textOfPath(path)}: ${text}`);
}
