/** The `db` of commands and queries: tables and indexes as ranges of keys. */
import type { Key, Range, StoredRecord } from '../../store/index.js';
import {
  allKeys,
  intersect,
  keyAfter,
  keyOf,
  maxValueBytes,
  onlyKey,
  revisionOf,
  valueOf,
  withPrefix,
} from '../../store/index.js';
import { AppError, codes, Refused } from '../errors.js';
import { firstIssues, parse } from '../schema.js';
import type { Bounds, Page, PageRequest, Selection, TableWriter } from '../table.js';
import { plainValues } from '../users.js';
import type { IndexChange, IndexLayout, TableLayout } from './layout.js';
import {
  collisionsOf,
  indexChanges,
  keyOfText,
  keyOfValue,
  loneSurrogate,
  missingValue,
  startOfText,
  textOfKey,
  timersTable,
} from './layout.js';
import { pageOf } from './pages.js';
import type { Reader } from './reader.js';
import { copyOf, decodeRow, fieldOf, withDefaults } from './rows.js';
import { InvalidRecord, UnknownFields } from './unknown-fields.js';

const maxKeyBytes = 2048;
/** A `set` after a `get` of such a record does not find and decode it again. */
const remembered = { records: 8, bytes: 1024 };

/** Throws an AppError for a table that is being migrated, when that is used. */
export function databaseOf(reader: Reader): object {
  const opened: Record<string, Table> = {};
  return new Proxy(opened, {
    get: (_, name: string) => {
      const layout = name === timersTable ? undefined : reader.state.tables.get(name);
      if (layout === undefined || Object.hasOwn(opened, name)) return opened[name];
      reader.requireUsable(layout);
      return (opened[name] = new Table(reader, layout));
    },
  });
}

interface Source {
  readonly reader: Reader;
  readonly table: TableLayout;
  readonly index: IndexLayout | null;
  /** With the values that the first fields of the index must have. */
  readonly prefix: Key;
  /** Those that follow the prefix, before the key of the record. */
  readonly fields: readonly string[];
  /** The records that this run has read from the table. */
  readonly read: StoredRecord[];
}

interface Window {
  readonly range: Range;
  readonly isReversed: boolean;
  readonly limit: number;
  readonly after: Key | null;
}

const everything: Window = { range: allKeys, isReversed: false, limit: Infinity, after: null };

/** The private members have a `#`, because the names of indexes become members, too. */
class Selected implements Selection<unknown, unknown> {
  readonly #source: Source;
  readonly #window: Window;

  constructor(source: Source, window = everything) {
    this.#source = source;
    this.#window = window;
  }

  range(bounds: Bounds<unknown>): Selected {
    const given = Object.entries(bounds).filter(([, value]) => value !== undefined);
    const ranges = given.map(([name, value]) => rangeOf(this.#source, name, value));
    return this.#with({ range: ranges.reduce(intersect, this.#window.range) });
  }

  reverse(): Selected {
    return this.#with({ isReversed: !this.#window.isReversed });
  }

  after(key: string, record?: object): Selected {
    const { index, prefix, fields, reader } = this.#source;
    if (index === null || fields.length === 0)
      return this.#with({ after: prefix + keyOfText(key) });
    if (record === undefined) throw new TypeError(`after(key, record): ${index.name} needs both`);
    const row = withDefaults(this.#source.table, record) as object;
    const valueAt = (field: string): unknown => Reflect.get(row, field);
    const fixed = index.fields.slice(0, -fields.length).map(valueAt);
    const start = fixed.includes(undefined) ? prefix : withValues(reader, index.prefix, fixed);
    const lacking = fields.find(
      (field) => valueAt(field) === undefined && !mayLack(this.#source, key, row, field),
    );
    if (lacking !== undefined)
      throw new TypeError(`after(key, record): the record needs ${lacking}`);
    return this.#with({ after: withValues(reader, start, fields.map(valueAt)) + keyOfText(key) });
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
    return this.#found().map((found) => this.#recordOf(found));
  }

  entries(): [string, unknown][] {
    return this.#found().map((found) => this.#entryOf(found));
  }

  page(request: PageRequest): Page<[string, unknown]> {
    const { reader, prefix, table, fields } = this.#source;
    const { isReversed, limit } = this.#window;
    if (limit < Infinity) throw new TypeError('call page instead of take');
    const order = [table.name, ...fields].join();
    const page = pageOf({ reader, prefix, order, isReversed, range: this.#range() }, request);
    return { ...page, items: page.items.map((found) => this.#entryOf(found)) };
  }

  first(): unknown {
    return this.take(1).values()[0];
  }

  count(): number {
    return Math.min(this.#source.reader.count(this.#range()), this.#window.limit);
  }

  #with(changed: Partial<Window>): Selected {
    if (this.#window.limit < Infinity)
      throw new TypeError('call take after range, reverse and after');
    return new Selected(this.#source, { ...this.#window, ...changed });
  }

  #range(): Range {
    const { range, after, isReversed } = this.#window;
    const own = intersect(range, withPrefix(this.#source.prefix));
    if (after === null) return own;
    return intersect(own, isReversed ? { ...own, end: after } : { ...own, start: keyAfter(after) });
  }

  #found(): StoredRecord[] {
    return this.#source.reader.list(this.#range(), this.#window.isReversed, this.#window.limit);
  }

  #entryOf(found: StoredRecord): [string, unknown] {
    return [textOfKey(this.#idOf(found)), this.#recordOf(found)];
  }

  #idOf(found: StoredRecord): Key {
    const { index, table } = this.#source;
    return keyOf(found).slice(index === null ? table.prefix.length : revisionOf(found));
  }

  #recordOf(found: StoredRecord): unknown {
    const { index, table, reader } = this.#source;
    if (index === null) return readRow(this.#source, found);
    // The entry and its record count as one.
    reader.cost -= 1;
    return readRow(this.#source, reader.get(table.prefix + this.#idOf(found)));
  }
}

function readRow({ table, read }: Source, record: StoredRecord | null): unknown {
  if (record !== null) read.push(record);
  return rowOf(table, record);
}

function rowOf(table: TableLayout, record: StoredRecord | null): unknown {
  return decodeRow(table, record && valueOf(record));
}

/** False: the stored record has the field, and the schema requires it. */
function mayLack({ table, reader }: Source, key: string, row: object, field: string): boolean {
  const stored = rowOf(table, reader.peek(table.prefix + keyOfText(key)));
  if (table.schema === null || fieldOf(stored, field) === undefined) return true;
  const whole = { ...(stored as object), ...row, [field]: undefined };
  const result = table.schema['~standard'].validate(whole);
  const issues = 'issues' in result ? firstIssues(result.issues ?? []) : [];
  return !issues.some(({ path }) => path[0] === field);
}

const dateInJson = /^\d{4}-\d\d-\d\dT[\d:]{8}\.\d{3}Z$/;

/** A page returns a date as text. Where the index has dates, such a text stands for its date. */
function withValues(reader: Reader, start: Key, values: readonly unknown[]): Key {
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

export class Table extends Selected implements TableWriter<unknown> {
  readonly #reader: Reader;
  readonly #layout: TableLayout;
  readonly #source: Source;
  /** Copies, because the code of the app may change what it has read. */
  readonly #rows = new Map<Key, unknown>();
  #unknownFields: UnknownFields | undefined;

  constructor(reader: Reader, table: TableLayout) {
    const source = { reader, table, index: null, prefix: table.prefix, fields: [], read: [] };
    super(source);
    this.#source = source;
    this.#reader = reader;
    this.#layout = table;
    for (const index of table.indexes) {
      Reflect.set(this, index.name, (...values: unknown[]): Selected => {
        if (values.length > index.fields.length) {
          throw new TypeError(`${index.name} has only the fields ${index.fields.join(', ')}`);
        }
        const prefix = withValues(reader, index.prefix, values);
        const fields = index.fields.slice(values.length);
        return new Selected({ ...source, index, prefix, fields });
      });
    }
  }

  get(key: string): unknown {
    const id = keyOfText(key);
    const record = this.#reader.get(this.#layout.prefix + id);
    const row = readRow(this.#source, record);
    const fits = this.#rows.size < remembered.records && (record?.length ?? 0) <= remembered.bytes;
    // A run may have several instances for the timers, which have no schema.
    if (fits && this.#layout.schema !== null) this.#rows.set(id, copyOf(row));
    return row;
  }

  set(key: string, given: unknown): void {
    const table = this.#layout;
    const { schema, name, isMigrating } = table;
    const invalid = (issue: string): Error =>
      new InvalidRecord(`a record of ${name} is invalid: ${issue}`);
    const id = keyOfText(key);
    if (id !== key && loneSurrogate.test(key)) throw invalid('its key has a lone surrogate');
    const before = this.#storedRow(id);
    let record = given;
    if (schema !== null && isMigrating) record = parse(schema, withDefaults(table, given), invalid);
    else if (schema !== null) {
      const { read } = this.#source;
      this.#unknownFields ??= new UnknownFields(schema, () => rowOf(table, read.pop() ?? null));
      record = this.#unknownFields.parse(given, before, invalid);
    }
    if (record === undefined) throw invalid('it is undefined');
    const value = plainValues.encode(record);
    if (id.length > maxKeyBytes || value.length > maxValueBytes) {
      const text = `a key has at most ${maxKeyBytes} bytes, and a record ${maxValueBytes}`;
      throw new AppError(codes.limit, text);
    }
    this.#write(id, before, withDefaults(table, record), value);
  }

  delete(key: string): boolean {
    const id = keyOfText(key);
    const exists = this.#reader.get(this.#layout.prefix + id) !== null;
    const before = exists && this.#layout.indexes.length > 0 ? this.#storedRow(id) : undefined;
    if (exists) this.#write(id, before, undefined, null);
    return exists;
  }

  #storedRow(id: Key): unknown {
    if (this.#rows.has(id)) return this.#rows.get(id);
    return rowOf(this.#layout, this.#reader.peek(this.#layout.prefix + id));
  }

  #write(id: Key, before: unknown, record: unknown, value: Uint8Array | null): void {
    const [reader, table] = [this.#reader, this.#layout];
    const key = table.prefix + id;
    this.#rows.delete(id);
    const changes = indexChanges(table, id, before, record);
    // Check first: the command may catch the refusal.
    const checked = table.isMigrating ? indexChanges(table, id, undefined, record) : changes;
    for (const change of checked) this.#requireUnique(change, record);
    reader.write(key, value && { key, value, revision: 0, expiry: 0 });
    for (const { removed, added } of changes) {
      if (removed !== null) reader.write(removed.key, null);
      if (added !== null) reader.write(added.key, added);
    }
  }

  #requireUnique({ index, added }: IndexChange, record: unknown): void {
    const same = added && collisionsOf(index, added, record);
    if (added === null || same === null) return;
    const range = this.#layout.isMigrating ? { ...same, end: added.key } : same;
    if (this.#reader.list(range, false, 1).length === 0) return;
    throw new Refused('duplicate', `another record has this ${index.fields.join(' and ')}`);
  }
}
