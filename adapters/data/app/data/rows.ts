/** Records as the code of an app gets them. */
import { isRecord } from '../../../codec/internal.js';
import type { StoredRecord } from '../../store/internal.js';
import { plainValues } from '../model/users.js';
import type { TableLayout } from './layout.js';

export type Fields = Record<string, unknown>;

export function hasFields(value: unknown): value is Fields {
  return typeof value === 'object' && value !== null && isRecord(value);
}

/** Ends with the record that reaches a limit. On disk, a scan reads each record as a whole. */
export function* firstRecords(
  records: Iterable<StoredRecord>,
  maxCount: number,
  maxBytes: number,
  isLate?: () => boolean,
): Generator<StoredRecord, void> {
  let [count, bytes] = [0, 0];
  for (const record of records) {
    yield record;
    count += 1;
    bytes += record.length;
    if (count >= maxCount || bytes >= maxBytes || isLate?.()) return;
  }
}

/** With the defaults of the table. Undefined: there is no record. */
export function decodeRow(table: TableLayout, value: Uint8Array | null): unknown {
  return value === null ? undefined : withDefaults(table, plainValues.decode(value));
}

/** Does not change the record. */
export function withDefaults({ defaults }: TableLayout, record: unknown): unknown {
  if (defaults.length === 0 || !hasFields(record)) return record;
  let row = record;
  for (const [field, value] of defaults) {
    if (fieldOf(row, field) === undefined) row = { ...row, [field]: copyOf(value) };
  }
  return row;
}

/** Ignores inherited fields, such as `constructor`. */
export function fieldOf(value: unknown, field: string): unknown {
  const isOwn = typeof value === 'object' && value !== null && Object.hasOwn(value, field);
  return isOwn ? (value as Fields)[field] : undefined;
}

/** A deep copy of a decoded value. */
export function copyOf(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) return value.map(copyOf);
  if (value instanceof Date) return new Date(value);
  if (value instanceof Uint8Array) return new Uint8Array(value);
  const copy: Fields = { ...value };
  for (const field in copy) {
    if (typeof copy[field] === 'object') copy[field] = copyOf(copy[field]);
  }
  return copy;
}

/** Compares decoded values. The order of fields does not count, nor does an undefined field. */
export function isSameRow(a: unknown, b: unknown): boolean {
  if (typeof a !== 'object' || typeof b !== 'object' || !a || !b) return Object.is(a, b);
  if (a instanceof Date) return b instanceof Date && Object.is(a.getTime(), b.getTime());
  if (a instanceof Uint8Array) {
    return b instanceof Uint8Array && a.length === b.length && a.every((x, at) => x === b[at]);
  }
  if (Array.isArray(a)) {
    return Array.isArray(b) && a.length === b.length && a.every((x, at) => isSameRow(x, b[at]));
  }
  if (!hasFields(a) || !hasFields(b)) return false;
  return (
    Object.keys(a).every((field) => isSameRow(a[field], fieldOf(b, field))) &&
    Object.keys(b).every((field) => b[field] === undefined || Object.hasOwn(a, field))
  );
}

/** Whether the values are equal, except for fields at any depth that only `whole` has. */
export function isPartOf(part: unknown, whole: unknown): boolean {
  if (Array.isArray(part) && Array.isArray(whole)) {
    return part.length === whole.length && part.every((item, at) => isPartOf(item, whole[at]));
  }
  if (!hasFields(part) || !hasFields(whole)) return isSameRow(part, whole);
  return Object.keys(part).every((field) => isPartOf(part[field], fieldOf(whole, field)));
}

/** Lists the fields at all depths. The items of a list share their path, such as `tags[].name`. */
export function* nestedFields(
  value: unknown,
  path = '',
): Generator<[path: string, field: string, value: unknown], void> {
  if (Array.isArray(value)) for (const item of value) yield* nestedFields(item, `${path}[]`);
  if (!hasFields(value)) return;
  for (const [field, part] of Object.entries(value)) {
    const below = path === '' ? field : `${path}.${field}`;
    if (part !== undefined) yield [below, field, part];
    yield* nestedFields(part, below);
  }
}

/** Counts how often each path of `nestedFields` occurs. */
export function countPaths(value: unknown): ReadonlyMap<string, number> {
  const counts = new Map<string, number>();
  for (const [path] of nestedFields(value)) counts.set(path, (counts.get(path) ?? 0) + 1);
  return counts;
}
