/** Writes records as rows. A column is added when its field first appears. */
import type { DatabaseSync, StatementSync } from 'node:sqlite';
import { recordText } from '../../../data/app/admin/internal.js';
import type { Cell } from './database.js';

/** SQLite allows 2,000 columns, but each one costs a byte and time in every row. */
const maxFields = 500;
const maxNameLength = 200;

/** Columns that are no fields. */
const wholeRecord = { name: 'value', about: 'each record that is no object' };
const otherFields = {
  name: 'other_fields',
  about: `each field after the first ${maxFields}, or with a very long name,`,
};

type Column = string | typeof wholeRecord;

/** Gets a sentence for everything that is not under its own name. */
type Note = (text: string) => void;

export class Tables {
  private readonly tables = new Map<string, Table>();
  private readonly names = new Names();

  constructor(
    private readonly database: DatabaseSync,
    private readonly note: Note,
  ) {}

  /** Creates the table at its first use. */
  table(name: string): Table {
    let table = this.tables.get(name);
    if (table === undefined) {
      // SQLite reserves the prefix sqlite_, which a number would also give to the name sqlite.
      const own = this.names.take(name.replace(/^sqlite(_|$)/i, '_$&'));
      if (own !== name) this.note(`The table ${recordText(name)} is named ${recordText(own)}.`);
      table = new Table(this.database, own, this.note);
      this.tables.set(name, table);
    }
    return table;
  }
}

class Table {
  private readonly names = new Names();
  /** The place of each column in a row. The key is at 0. */
  private readonly places = new Map<Column, number>();
  private statement: StatementSync | null = null;

  constructor(
    private readonly database: DatabaseSync,
    private readonly name: string,
    private readonly note: Note,
  ) {
    this.names.take('key');
    // SQLite refuses to add a column named oid or rowid to a table that has row ids.
    database.exec(`create table ${quoted(name)} (key text primary key) without rowid`);
  }

  insert(key: string, record: unknown): void {
    const row: Cell[] = [key, ...new Array<null>(this.places.size).fill(null)];
    const others: [string, unknown][] = [];
    if (hasFields(record)) {
      for (const [field, value] of Object.entries(record)) {
        const fits = this.places.size < maxFields && field.length <= maxNameLength;
        if (fits || this.places.has(field)) row[this.placeOf(field)] = cellOf(value);
        else others.push([field, value]);
      }
    } else row[this.placeOf(wholeRecord)] = cellOf(record);
    if (others.length > 0) row[this.placeOf(otherFields)] = cellOf(Object.fromEntries(others));
    this.statement ??= this.database.prepare(
      `insert into ${quoted(this.name)} values (${row.map(() => '?').join()})`,
    );
    this.statement.run(...row);
  }

  private placeOf(column: Column): number {
    return this.places.get(column) ?? this.add(column);
  }

  private add(column: Column): number {
    const { name, about } =
      typeof column === 'string'
        ? { name: column, about: `the field ${recordText(column)}` }
        : column;
    const own = this.names.take(name);
    if (own !== column) {
      this.note(`In ${recordText(this.name)}, ${about} is in the column ${recordText(own)}.`);
    }
    // A column with a type would convert values, such as the text 007 to the number 7.
    this.database.exec(`alter table ${quoted(this.name)} add column ${quoted(own)}`);
    this.statement = null;
    this.places.set(column, this.places.size + 1);
    return this.places.size;
  }
}

/** Gives out names that differ for SQLite, which ignores the case of ASCII letters. */
class Names {
  private readonly taken = new Set<string>();

  take(wanted: string): string {
    const base = wanted.replace(/\p{Cc}/gu, '_') || '_';
    for (let count = 1; ; count += 1) {
      const name = count === 1 ? base : `${base}_${count}`;
      const folded = name.replace(/[A-Z]/g, (letter) => letter.toLowerCase());
      if (this.taken.has(folded)) continue;
      this.taken.add(folded);
      return name;
    }
  }
}

function quoted(name: string): string {
  return `"${name.replaceAll('"', '""')}"`;
}

function hasFields(record: unknown): record is object {
  return record instanceof Object && Object.getPrototypeOf(record) === Object.prototype;
}

/** Node binds an array without memory as NULL. */
const emptyBlob = new Uint8Array(1).subarray(0, 0);

export function cellOf(value: unknown): Cell {
  if (value === null || value === undefined) return null;
  if (typeof value === 'string') return value;
  // Node binds each number as a REAL.
  if (typeof value === 'boolean' || Number.isSafeInteger(value)) return BigInt(Number(value));
  // SQLite stores NaN as NULL.
  if (typeof value === 'number') return Number.isNaN(value) ? 'NaN' : value;
  if (typeof value === 'bigint') return BigInt.asIntN(64, value) === value ? value : String(value);
  if (value instanceof Date) return value.toISOString();
  if (value instanceof Uint8Array) return value.length === 0 ? emptyBlob : value;
  return recordText(value);
}
