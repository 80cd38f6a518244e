/** Reads tables and indexes as ranges of keys. */
import type { Key, Range, StoredRecord } from '../../store/internal.js';
import {
  allKeys,
  contains,
  intersect,
  keyAfter,
  keyOf,
  onlyKey,
  revisionOf,
  valueOf,
  withPrefix,
} from '../../store/internal.js';
import { firstIssues, synchronous } from '../model/schema.js';
import type { Bounds, Selection } from '../model/table.js';
import type { TriggerState } from '../model/trigger-state.js';
import { readTrigger } from '../model/trigger-state.js';
import type { Trigger } from '../model/trigger.js';
import type { Page, PageRequest } from '../wire/page.js';
import { entriesOf } from './entries.js';
import type { IndexLayout, TableLayout } from './layout.js';
import { keyOfText, keyOfValue, missingValue, startOfText, textOfKey } from './layout.js';
import { missingFieldError, missingFields } from './missing-fields.js';
import { pageOf } from './pages.js';
import type { EntryFilter, Reader } from './reader.js';
import { decodeRow, fieldOf, withDefaults } from './rows.js';

export interface Source {
  readonly reader: Reader;
  readonly table: TableLayout;
  readonly index: IndexLayout | null;
  /** With the values that the first fields of the index must have. */
  readonly prefix: Key;
  /** Those that follow the prefix, before the key of the record. */
  readonly fields: readonly string[];
  /** The records that this run has read from the table, if it can write them back. */
  readonly read: StoredRecord[];
  /** The next use must first check that the table is not being migrated. */
  checksMigration: boolean;
}

/** Throws an AppError if the code of the app has to wait for a migration of the table. */
export function requireUsable(source: Source): void {
  if (source.checksMigration) source.reader.requireUsable(source.table);
  source.checksMigration = false;
}

interface Window {
  readonly range: Range;
  readonly isReversed: boolean;
  readonly limit: number;
  /** The entries of a record, in their order. */
  readonly after: readonly Key[];
  /** The `prefix` of the range. Unlike the other bounds, it selects a list of its own. */
  readonly textPrefix: string;
}

const everything: Window = {
  range: allKeys,
  isReversed: false,
  limit: Infinity,
  after: [],
  textPrefix: '',
};

/** The private members have a `#`, because the names of indexes become members, too. */
export class Selected implements Selection<unknown, unknown> {
  readonly #source: Source;
  readonly #window: Window;

  constructor(source: Source, window = everything) {
    this.#source = source;
    this.#window = window;
  }

  range({ all, ...bounds }: Bounds<unknown>): Selected {
    if (all !== true) Object.entries(bounds).forEach(requireBound);
    const given = Object.entries(bounds).filter(([, value]) => value !== undefined);
    const ranges = given.map(([name, value]) => rangeOf(this.#source, name, value));
    return this.#with({
      range: ranges.reduce(intersect, this.#window.range),
      textPrefix: this.#window.textPrefix + (bounds.prefix ?? ''),
    });
  }

  reverse(): Selected {
    return this.#with({ isReversed: !this.#window.isReversed });
  }

  after(key: string, record?: object): Selected {
    requireUsable(this.#source);
    const { index, prefix, fields, reader } = this.#source;
    if (index === null || fields.length === 0)
      return this.#with({ after: [prefix + keyOfText(key)] });
    if (record === undefined) throw new TypeError(`after(key, record): ${index.name} needs both`);
    const row = withDefaults(this.#source.table, record) as object;
    const valueAt = (field: string): unknown => Reflect.get(row, field);
    const fixed = index.fields.slice(0, -fields.length).map(valueAt);
    const isWhole = index.list === undefined && !fixed.includes(undefined);
    const start = isWhole ? withValues(reader, index.prefix, fixed) : prefix;
    const lacking = fields.find(
      (field) => valueAt(field) === undefined && !mayLack(this.#source, key, row, field),
    );
    if (lacking !== undefined)
      throw new TypeError(`after(key, record): the record needs ${lacking}`);
    const list = this.#openList();
    const elements =
      list === undefined
        ? []
        : [valueAt(list)].flat().filter((each) => keyOfValue(each) !== missingValue);
    if (list !== undefined && elements.length === 0)
      throw new TypeError(`after(key, record): the record needs ${list}`);
    const entryWith = (element?: unknown): Key => {
      const values = fields.map((field) => (field === list ? element : valueAt(field)));
      return withValues(reader, start, values) + keyOfText(key);
    };
    return this.#with({
      after: list === undefined ? [entryWith()] : elements.map(entryWith).sort(),
    });
  }

  take(count: number): Selected {
    if (!(count >= 0)) throw new TypeError('take needs a number from 0');
    const limit = Math.min(Math.floor(count), this.#window.limit);
    return new Selected(this.#source, { ...this.#window, limit });
  }

  keys(): string[] {
    return this.#found().map((found) => textOfKey(this.#idOf(found)));
  }

  values(): unknown[] {
    return this.#readEach(this.#found(), (found) => this.#recordOf(found));
  }

  entries(): [string, unknown][] {
    return this.#readEach(this.#found(), (found) => this.#entryOf(found));
  }

  page(request: PageRequest): Page<[string, unknown]> {
    const { prefix, table, index, fields } = this.#source;
    const reader = this.#distinct();
    const { isReversed, limit, textPrefix } = this.#window;
    if (limit < Infinity) throw new TypeError('call page instead of take');
    const order = [table.name, ...fields].join();
    const values = prefix.slice((index ?? table).prefix.length);
    const identity = keyOfText(JSON.stringify([index?.fields, textPrefix])) + values;
    const range = this.#range();
    const cipher = this.#source.reader.state.cursors.cipherOf(this.#source.reader);
    const page = pageOf({ reader, cipher, prefix, order, identity, isReversed, range }, request);
    return { ...page, items: this.#readEach(page.items, (found) => this.#entryOf(found)) };
  }

  first(): unknown {
    return this.take(1).values()[0];
  }

  count(): number {
    if (this.#openList() !== undefined) return this.#found().length;
    return Math.min(this.#source.reader.count(this.#range()), this.#window.limit);
  }

  [readTrigger](trigger: Trigger | string): TriggerState {
    const { reader } = this.#source;
    return reader.state.triggers.stateIn(reader, trigger);
  }

  #with(changed: Partial<Window>): Selected {
    if (this.#window.limit < Infinity)
      throw new TypeError('call take after range, reverse and after');
    return new Selected(this.#source, { ...this.#window, ...changed });
  }

  #range(): Range {
    const { reader, table, index } = this.#source;
    requireUsable(this.#source);
    if (index !== null && table.schema !== null) reader.guard?.onIndex(table, index);
    const { range, after: entries, isReversed } = this.#window;
    const own = intersect(range, withPrefix(this.#source.prefix));
    const after = entries.find((entry) => contains(own, entry)) ?? entries[0];
    if (after === undefined) return own;
    return intersect(own, isReversed ? { ...own, end: after } : { ...own, start: keyAfter(after) });
  }

  /** The list of the index, unless the selection has only one of its elements. */
  #openList(): string | undefined {
    const { index, fields } = this.#source;
    return fields.find((field) => field === index?.list);
  }

  /** Lists a record only at its lowest entry in the whole selection, so one page has it. */
  #distinct(): Pick<Reader, 'list'> {
    const { reader, table, index, prefix } = this.#source;
    if (index === null || this.#openList() === undefined) return reader;
    const whole = intersect(this.#window.range, withPrefix(prefix));
    const lowest = new Map<Key, Key | undefined>();
    const isLowest = (found: StoredRecord): boolean => {
      const id = this.#idOf(found);
      if (!lowest.has(id)) {
        const row = rowOf(table, reader.get(table.prefix + id));
        const keys = entriesOf(index, id, row).map(({ key }) => key);
        lowest.set(id, keys.filter((key) => contains(whole, key)).sort()[0]);
      }
      return lowest.get(id) === keyOf(found);
    };
    const filter: EntryFilter = {
      recordKeyOf: (found) => this.#recordKeyOf(found),
      isWanted: isLowest,
    };
    return { list: (range, isReversed, limit) => reader.list(range, isReversed, limit, filter) };
  }

  #found(): StoredRecord[] {
    return this.#distinct().list(this.#range(), this.#window.isReversed, this.#window.limit);
  }

  #readEach<T>(all: readonly StoredRecord[], read: (found: StoredRecord) => T): T[] {
    const { index, reader } = this.#source;
    if (index === null || all.length < 3) return all.map(read);
    const results: T[] = [];
    for (const found of reader.fetchAhead(all, (each) => this.#recordKeyOf(each))) {
      results.push(read(found));
    }
    return results;
  }

  #recordKeyOf(found: StoredRecord): Key {
    return this.#source.table.prefix + this.#idOf(found);
  }

  #entryOf(found: StoredRecord): [string, unknown] {
    const id = this.#idOf(found);
    return [textOfKey(id), this.#recordOf(found, id)];
  }

  #idOf(found: StoredRecord): Key {
    const { index, table } = this.#source;
    return keyOf(found).slice(index === null ? table.prefix.length : revisionOf(found));
  }

  #recordOf(found: StoredRecord, id?: Key): unknown {
    const { index, reader, table } = this.#source;
    // The entry and its record count as one.
    if (index !== null) reader.cost -= 1;
    const record = index === null ? found : reader.get(table.prefix + (id ?? this.#idOf(found)));
    return guarded(this.#source, readRow(this.#source, record), record);
  }
}

export function readRow({ reader, table, read }: Source, record: StoredRecord | null): unknown {
  if (record !== null && reader.canWrite) read.push(record);
  const row = rowOf(table, record);
  const path = missingFields(table, row)[0];
  if (record === null || path === undefined) return row;
  throw missingFieldError(table, textOfKey(keyOf(record).slice(table.prefix.length)), path);
}

/** For a row that goes to the app's code. */
export function guarded(
  { reader, table }: Source,
  row: unknown,
  record: StoredRecord | null,
): unknown {
  if (record !== null && table.schema !== null) reader.guard?.onRow(table, row, record);
  return row;
}

export function rowOf(table: TableLayout, record: StoredRecord | null): unknown {
  return decodeRow(table, record && valueOf(record));
}

/** False: the stored record has the field, and the schema requires it. */
function mayLack({ table, reader }: Source, key: string, row: object, field: string): boolean {
  const stored = rowOf(table, reader.peek(table.prefix + keyOfText(key)));
  if (table.schema === null || fieldOf(stored, field) === undefined) return true;
  const whole = { ...(stored as object), ...row, [field]: undefined };
  try {
    const { issues = [] } = synchronous(table.schema['~standard'].validate(whole), 'a schema');
    return !firstIssues(issues).some(({ path }) => path[0] === field);
  } catch {
    // An exception does not say which field is required.
    return true;
  }
}

const dateInJson = /^\d{4}-\d\d-\d\dT[\d:]{8}\.\d{3}Z$/;

/** A page returns a date as text. Where the index has dates, such a text stands for its date. */
export function withValues(reader: Reader, start: Key, values: readonly unknown[]): Key {
  return values.reduce((prefix: Key, value) => {
    const isDate = typeof value === 'string' && dateInJson.test(value);
    if (!isDate || Number.isNaN(Date.parse(value))) return prefix + keyOfArgument(value);
    const dates = { start: prefix + keyOfValue(-Infinity), end: prefix + keyOfValue(Infinity) };
    return (
      prefix + keyOfArgument(reader.list(dates, false, 1).length > 0 ? new Date(value) : value)
    );
  }, start);
}

/** Throws a TypeError for a value that would select the records that lack the field. */
function keyOfArgument(value: unknown): Key {
  const key = keyOfValue(value);
  if (key !== missingValue || value === null || value === undefined) return key;
  const kind = typeof value === 'number' ? 'NaN' : typeof value;
  throw new TypeError(`an index has no ${kind}: give a string, number, boolean, Date or null`);
}

/** An unset variable must not select other records. `gt: ''` begins a walk through the keys. */
function requireBound([name, value]: [string, unknown]): void {
  const isEmpty = value === '' && (name === 'prefix' || name === 'gte');
  if (!isEmpty && value !== undefined && value !== null) return;
  const fault = isEmpty ? 'empty' : String(value);
  throw new TypeError(`range: ${name} is ${fault}: give a value, or add all: true to allow that`);
}

/** A record that lacks the field is within no bounds. */
function rangeOf({ reader, prefix, fields }: Source, bound: string, value: unknown): Range {
  const hasField = fields.length > 0;
  const lowest = hasField ? withPrefix(prefix + missingValue).end : prefix;
  const equal = hasField
    ? withPrefix(withValues(reader, prefix, [value]))
    : onlyKey(prefix + keyOfText(value));
  switch (bound) {
    case 'gt':
    case 'gte':
      return { start: bound === 'gt' ? equal.end : equal.start, end: allKeys.end };
    case 'lt':
    case 'lte':
      return { start: lowest, end: bound === 'lt' ? equal.start : equal.end };
    case 'prefix':
      return withPrefix(prefix + (hasField ? startOfText : keyOfText)(value as string));
    default:
      throw new TypeError(`a range has no ${bound}: use gt, gte, lt, lte or prefix`);
  }
}
