/** The `db` of commands and queries. */
import type { Key } from '../../store/internal.js';
import { maxValueBytes, valueOf } from '../../store/internal.js';
import { AppError, codes, WriteRefused } from '../wire/errors.js';
import type { Schema } from '../model/schema.js';
import type { TableWriter } from '../model/table.js';
import { readTriggerOfDb } from '../model/trigger-state.js';
import { plainValues } from '../model/users.js';
import type { IndexChange } from './entries.js';
import { collisionsOf, indexChanges, listWeightOf, requireShortLists } from './entries.js';
import type { TableLayout } from './layout.js';
import { keyOfText, loneSurrogate, timersTable } from './layout.js';
import { missingFieldError, missingFields } from './missing-fields.js';
import type { Reader } from './reader.js';
import { copyOf, fieldOf, hasFields, isPartOf, withDefaults } from './rows.js';
import type { Source } from './selection.js';
import { guarded, readRow, requireUsable, rowOf, Selected, withValues } from './selection.js';
import { InvalidRecord, UnknownFields, withoutDropped } from './unknown-fields.js';

const maxKeyBytes = 2048;
/** A `set` after a `get` of such a record does not find and decode it again. */
const remembered = { records: 8, bytes: 1024 };

/** A login can't read the private fields of a table that another copy of the package has made. */
const sourceKey: unique symbol = Symbol.for('rxraft.tableSource');

const unopened = Symbol('table');
const unopenedTables = new WeakMap<object, object>();

/**
 * Makes the `db` of one run, which behaves like a plain object of tables. A table is opened at its
 * first access. If it is being migrated, reading or writing its records throws an AppError.
 */
export function databaseOf(reader: Reader): object {
  const { tables } = reader.state;
  if (!unopenedTables.has(tables)) {
    const names = [...tables.keys()].filter((name) => name !== timersTable);
    unopenedTables.set(tables, Object.fromEntries(names.map((name) => [name, unopened])));
  }
  const open = (db: Record<string, unknown>, name: string): unknown => {
    if (db[name] !== unopened) return db[name];
    const layout = tables.get(name) as TableLayout;
    return (db[name] = new Table(reader, layout, proxy));
  };
  const db: Record<string, unknown> = { ...unopenedTables.get(tables) };
  const proxy: object = new Proxy(db, {
    get: (_, name) =>
      name === readTriggerOfDb
        ? (trigger: string) => reader.state.triggers.stateIn(reader, trigger)
        : open(db, name as string),
    getOwnPropertyDescriptor: (_, name: string) => {
      open(db, name);
      return Reflect.getOwnPropertyDescriptor(db, name);
    },
  });
  return proxy;
}

/** Every write of a record passes this class, which runs the triggers (leader/triggers/). */
export class Table extends Selected implements TableWriter<unknown> {
  readonly #reader: Reader;
  readonly #layout: TableLayout;
  readonly #source: Source;
  readonly #db: object | undefined;
  /** Copies, because the code of the app may change what it has read. */
  readonly #rows = new Map<Key, unknown>();
  #generation = 0;
  /** The record that the current write replaces, until `#unknownFields` takes it. */
  #replaced: unknown[] = [];
  #unknownFields: UnknownFields | undefined;

  /** A migration blocks the table only if the table belongs to a `db`. */
  constructor(reader: Reader, table: TableLayout, db?: object) {
    const source = {
      reader,
      table,
      index: null,
      prefix: table.prefix,
      fields: [],
      read: [],
      checksMigration: db !== undefined,
    };
    super(source);
    this.#source = source;
    this.#db = db;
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

  /** Takes a record that was just read from the table, and returns it as it is stored. */
  static withoutDefaults<Row>(table: object, key: string, row: Row): Row {
    const source = (table as Partial<Table>)[sourceKey]?.();
    if (source === undefined || source.table.defaults.length === 0) return row;
    const stored = source.reader.peek(source.table.prefix + keyOfText(key));
    return stored === null ? row : (plainValues.decode(valueOf(stored)) as Row);
  }

  /** Takes a table of a `db`. */
  static readerOf(table: object): Reader {
    return (table as Table)[sourceKey]().reader;
  }

  [sourceKey](): Source {
    return this.#source;
  }

  get(key: string): unknown {
    const id = this.#open(key);
    const record = this.#reader.get(this.#layout.prefix + id);
    const row = readRow(this.#source, record);
    const rows = this.#currentRows();
    const fits = rows.size < remembered.records && (record?.length ?? 0) <= remembered.bytes;
    // A run may have several instances for the timers, which have no schema.
    if (fits && this.#layout.schema !== null) rows.set(id, copyOf(row));
    return guarded(this.#source, row, record);
  }

  set(key: string, given: unknown): void {
    const { schema } = this.#layout;
    const id = this.#open(key);
    if (id !== key && loneSurrogate.test(key)) throw this.#invalid('its key has a lone surrogate');
    const before = this.#storedRow(id);
    let record = given;
    if (schema !== null) {
      const fields = this.#unknownFieldsFor(schema, before);
      record = fields.restore(given, fields.parse(given));
    }
    this.#store(id, before, record);
  }

  patch(key: string, changes: unknown): void {
    const table = this.#layout;
    const id = this.#open(key);
    const stored = this.#reader.peek(table.prefix + id);
    if (stored === null) throw new WriteRefused('missing', 'there is no such record');
    const record = plainValues.decode(valueOf(stored));
    const isObject = Object.prototype.toString.call(changes) === '[object Object]';
    if (!hasFields(record) || !isObject || table.schema === null) {
      throw new TypeError(`to patch ${table.name}, record and changes must be objects: use set`);
    }
    const before = withDefaults(table, record);
    const given = { ...(changes as object) };
    // The schema gets copies, because it may change its input in place.
    const fields = this.#unknownFieldsFor(table.schema, copyOf(before));
    const whole = withFields(copyOf(before) as object, Object.entries(given));
    let parsed: unknown;
    try {
      parsed = fields.parse(whole);
    } catch (error) {
      const path = missingFields(table, whole).find(([field = '']) => !Object.hasOwn(given, field));
      throw path && error instanceof InvalidRecord ? missingFieldError(table, key, path) : error;
    }
    // The schema may fill in other fields, or compute them from the changed ones.
    const computed = Object.keys(hasFields(parsed) ? parsed : {}).filter(
      (field) =>
        !Object.hasOwn(given, field) && !isPartOf(fieldOf(parsed, field), fieldOf(before, field)),
    );
    const sources = Object.fromEntries(computed.map((field) => [field, fieldOf(before, field)]));
    const output = fields.restore({ ...sources, ...given }, parsed);
    const changed = Object.entries(given).map(([field, value]): [string, unknown] => {
      const isDropped = value !== undefined && !Object.hasOwn(output ?? {}, field);
      if (!isDropped) return [field, fieldOf(output, field)];
      throw this.#invalid(`the schema would drop the field ${field}: leave it out, or use set`);
    });
    const added = computed.map((field): [string, unknown] => [field, fieldOf(output, field)]);
    const kept = withoutDropped(table.schema, record, before, parsed);
    // A read tells the `undefined` of a transform from a missing field by its key.
    const emptied = changed.filter(
      ([field, part]) => part === undefined && fieldOf(given, field) !== undefined,
    );
    this.#store(id, before, {
      ...withFields(kept, [...added, ...changed]),
      ...Object.fromEntries(emptied),
    });
  }

  delete(key: string): boolean {
    const id = this.#open(key);
    const [reader, table] = [this.#reader, this.#layout];
    if (reader.get(table.prefix + id) === null) return false;
    // A trigger may throw after the hook has deleted other records.
    reader.atomically(() => {
      if (table.beforeDelete?.(reader, this.#db ?? databaseOf(reader), key) === false) return;
      this.#write(id, table.indexes.length > 0 ? this.#storedRow(id) : undefined, undefined, null);
    });
    return true;
  }

  /** Returns the key as it is stored. Throws if a migration blocks this record. */
  #open(key: string): Key {
    const id = keyOfText(key);
    const { migratedKey } = this.#reader;
    if (migratedKey === null || migratedKey !== this.#layout.prefix + id)
      requireUsable(this.#source);
    return id;
  }

  #currentRows(): Map<Key, unknown> {
    const { generation } = this.#reader;
    if (this.#generation !== generation && this.#rows.size > 0) this.#rows.clear();
    this.#generation = generation;
    return this.#rows;
  }

  #invalid(issue: string): InvalidRecord {
    return new InvalidRecord(`a record of ${this.#layout.name} is invalid: ${issue}`);
  }

  #unknownFieldsFor(schema: Schema, before: unknown): UnknownFields {
    this.#replaced = [before];
    return (this.#unknownFields ??= new UnknownFields(
      schema,
      () => this.#replaced.pop() ?? rowOf(this.#layout, this.#source.read.pop() ?? null),
      (issue) => this.#invalid(issue),
    ));
  }

  #store(id: Key, before: unknown, record: unknown): void {
    if (record === undefined) throw this.#invalid('it is undefined');
    const value = plainValues.encode(record);
    if (id.length > maxKeyBytes || value.length > maxValueBytes) {
      const text = `a key has at most ${maxKeyBytes} bytes, and a record ${maxValueBytes}`;
      throw new AppError(codes.limit, text);
    }
    this.#write(id, before, withDefaults(this.#layout, record), value);
  }

  #storedRow(id: Key): unknown {
    if (this.#currentRows().has(id)) return this.#rows.get(id);
    return rowOf(this.#layout, this.#reader.peek(this.#layout.prefix + id));
  }

  #write(id: Key, before: unknown, record: unknown, value: Uint8Array | null): void {
    const [reader, table] = [this.#reader, this.#layout];
    if (reader.withTriggers && reader.state.triggers.watches(table.name) && !table.skipsTriggers) {
      reader.withTriggers(table, id, value, () =>
        this.#writeWithEntries(id, before, record, value),
      );
    } else {
      this.#writeWithEntries(id, before, record, value);
    }
  }

  #writeWithEntries(id: Key, before: unknown, record: unknown, value: Uint8Array | null): void {
    const [reader, table] = [this.#reader, this.#layout];
    const key = table.prefix + id;
    this.#rows.delete(id);
    requireShortLists(table, id, before, record);
    const changes = indexChanges(table, id, before, record);
    // Check first: the command may catch the refusal.
    const checked = table.isMigrating ? indexChanges(table, id, undefined, record) : changes;
    for (const change of checked) this.#requireUnique(change);
    reader.countEntries?.(listWeightOf(changes));
    reader.write(key, value && { key, value, revision: 0, expiry: 0 });
    for (const { removed, added } of changes) {
      if (removed !== null) reader.write(removed.key, null);
      if (added !== null) reader.write(added.key, added);
    }
  }

  #requireUnique({ index, added }: IndexChange): void {
    const same = added && collisionsOf(index, added);
    if (added === null || same === null) return;
    this.#reader.requireFilled(index);
    const range = this.#layout.isMigrating ? { ...same, end: added.key } : same;
    if (this.#reader.list(range, false, 1).length === 0) return;
    throw new WriteRefused('duplicate', `another record has this ${index.fields.join(' and ')}`);
  }
}

/** Copies the record with these fields. `undefined` removes a field. */
function withFields(record: object, fields: readonly [string, unknown][]): object {
  const copy = { ...record, ...Object.fromEntries(fields) };
  for (const [field, value] of fields) if (value === undefined) Reflect.deleteProperty(copy, field);
  return copy;
}
