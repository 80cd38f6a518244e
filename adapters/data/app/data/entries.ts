/** The entries that a record has in an index. Stored records may be of an earlier shape. */
import type { Fields, Key, Range } from '../../store/internal.js';
import { noValue, withPrefix } from '../../store/internal.js';
import { AppError, codes } from '../wire/errors.js';
import type { IndexLayout, TableLayout } from './layout.js';
import { hasMissingValue, keyOfValue, missingValue } from './layout.js';

export interface IndexChange {
  readonly index: IndexLayout;
  readonly removed: Fields | null;
  readonly added: Fields | null;
}

/** Of one record in an index on a list. */
const maxEntries = 1000;
/** A longer entry counts once for each of these. */
const entryBytes = 256;

function valueAt(record: unknown, field: string): unknown {
  return (record as Record<string, unknown> | null)?.[field];
}

/** In no order. The revision of an entry is where the key of the record begins. */
export function entriesOf(index: IndexLayout, id: Key, record: unknown): Fields[] {
  if (record === undefined) return [];
  if (index.list === undefined) {
    let start = index.prefix;
    for (const field of index.fields) start += keyOfValue(valueAt(record, field));
    return [entryOf(start, id)];
  }
  let starts = [index.prefix];
  for (const field of index.fields) {
    const value = valueAt(record, field);
    const [first = ''] = starts;
    const key = keyOfValue(value);
    starts =
      field === index.list
        ? elementsOf(value).map((element) => first + element)
        : starts.map((start) => start + key);
  }
  return starts.map((start) => entryOf(start, id));
}

function entryOf(start: Key, id: Key): Fields {
  return { key: start + id, value: noValue, revision: start.length, expiry: 0 };
}

export function elementsOf(list: unknown): Key[] {
  const keys = new Set(Array.isArray(list) ? list.map(keyOfValue) : []);
  keys.delete(missingValue);
  return [...keys];
}

/** The entries that collide with this one. Null: none can. */
export function collisionsOf(index: IndexLayout, { key, revision }: Fields): Range | null {
  if (!index.isUnique || hasMissingValue(key.slice(index.prefix.length, revision))) return null;
  return withPrefix(key.slice(0, revision));
}

/** Undefined: there is no record. */
export function indexChanges(
  table: TableLayout,
  id: Key,
  before: unknown,
  after: unknown,
): IndexChange[] {
  const changes: IndexChange[] = [];
  for (const index of table.indexes) {
    const old = entriesOf(index, id, before);
    const next = entriesOf(index, id, after);
    const removed = without(old, next);
    const added = without(next, old);
    for (let at = 0; at < Math.max(removed.length, added.length); at += 1) {
      changes.push({ index, removed: removed[at] ?? null, added: added[at] ?? null });
    }
  }
  return changes;
}

function without(entries: readonly Fields[], others: readonly Fields[]): readonly Fields[] {
  if (entries.length === 0 || others.length === 0) return entries;
  if (others.length === 1) return entries.filter(({ key }) => key !== others[0]?.key);
  const keys = new Set(others.map(({ key }) => key));
  return entries.filter(({ key }) => !keys.has(key));
}

function weightOf(entries: readonly (Fields | null)[]): number {
  return entries.reduce((sum, entry) => sum + Math.ceil((entry?.key.length ?? 0) / entryBytes), 0);
}

/** Throws an AppError. A list that was too long before it had the index may stay so. */
export function requireShortLists(
  table: TableLayout,
  id: Key,
  before: unknown,
  after: unknown,
): void {
  for (const index of table.indexes) {
    if (index.list === undefined) continue;
    const weight = weightOf(entriesOf(index, id, after));
    if (weight <= maxEntries || weight <= weightOf(entriesOf(index, id, before))) continue;
    const text =
      `a record has at most ${maxEntries} entries of ${entryBytes} bytes in the index ` +
      `${table.name}.${index.name}: shorten the list ${index.list}`;
    throw new AppError(codes.limit, text);
  }
}

/** What the changes of one record count in indexes on lists. */
export function listWeightOf(changes: readonly IndexChange[]): number {
  let weight = 0;
  for (const { index, removed, added } of changes) {
    if (index.list !== undefined) weight += weightOf([removed, added]);
  }
  return weight;
}
