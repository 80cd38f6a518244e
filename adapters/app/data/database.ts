/** The `db` of commands and queries. */
import type { Key } from '../../store/index.js';
import { maxValueBytes } from '../../store/index.js';
import { AppError, codes, Refused } from '../errors.js';
import { parse } from '../schema.js';
import type { TableWriter } from '../table.js';
import { plainValues } from '../users.js';
import type { IndexChange } from './entries.js';
import { collisionsOf, indexChanges, listWeightOf, requireShortLists } from './entries.js';
import type { TableLayout } from './layout.js';
import { keyOfText, loneSurrogate, timersTable } from './layout.js';
import type { Reader } from './reader.js';
import { copyOf, withDefaults } from './rows.js';
import type { Source } from './selection.js';
import { readRow, rowOf, Selected, withValues } from './selection.js';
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
        reader.requireFilled(index);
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
    requireShortLists(table, id, before, record);
    const changes = indexChanges(table, id, before, record);
    // Check first: the command may catch the refusal.
    const checked = table.isMigrating ? indexChanges(table, id, undefined, record) : changes;
    for (const change of checked) this.#requireUnique(change, record);
    reader.countEntries?.(listWeightOf(changes));
    reader.write(key, value && { key, value, revision: 0, expiry: 0 });
    for (const { removed, added } of changes) {
      if (removed !== null) reader.write(removed.key, null);
      if (added !== null) reader.write(added.key, added);
    }
  }

  #requireUnique({ index, added }: IndexChange, record: unknown): void {
    const same = added && collisionsOf(index, added, record);
    if (added === null || same === null) return;
    this.#reader.requireFilled(index);
    const range = this.#layout.isMigrating ? { ...same, end: added.key } : same;
    if (this.#reader.list(range, false, 1).length === 0) return;
    throw new Refused('duplicate', `another record has this ${index.fields.join(' and ')}`);
  }
}
