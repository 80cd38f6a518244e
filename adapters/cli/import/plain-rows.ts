/** Makes records of the rows that another system has written. */
import { Readable } from 'node:stream';
import type { JsonSchema } from '../../app/model/json-schema.js';
import type { Fields } from '../../app/data/rows.js';
import { fieldOf } from '../../app/data/rows.js';
import { errorMessage } from '../../errors.js';
import { InputError } from '../input.js';
import type { Cell, Cells } from './csv-rows.js';
import { csvRows, dialectOf } from './csv-rows.js';
import type { Utf8File } from './encoding.js';
import { openUtf8 } from './encoding.js';
import type { FileRow, KeyedRecord } from './file-row.js';
import { jsonRows } from './json-rows.js';
import { CaseMatch } from './letter-case.js';
import type { Position } from './position.js';
import { firstPosition } from './position.js';
import type { RowFlags } from './row-flags.js';
import { beyondIntegers, quoted, refuse, shortestOf } from './scalars.js';
import { Shape } from './shape.js';
import { timeRemedyOf } from './time-remedy.js';
import { emptyQuotes, isJsonNumber, Values } from './values.js';

type Row<Value> = readonly (readonly [name: string, cell: Value])[];
type Convert<Value> = (cell: Value, shape: Shape) => unknown;

/** The memory for finding repeated keys. It holds about 5 million UUIDs. */
const seenKeys = { maxBytes: 512 << 20, bytesEach: 64 };

const textShape = new Shape({ type: 'string' });
const noKey = 'each row needs a text or a number here, as its key';
const quotesRemedy = `If ${emptyQuotes} means no value, give --null '${emptyQuotes}'`;

export class PlainRows {
  private readonly shape: Shape;
  private keyShape = new Shape({});
  private readonly values: Values;
  private readonly typed = new Map<string, Shape>();
  private ignored = new Set<string>();
  /** The columns that an option names, and that no row has had so far. */
  private unseen = new Set<string>();
  private readonly lineOfKey = new Map<string, number>();
  private readonly notes = new Map<string, string>();
  private keyBytes = 0;
  private isRead = false;
  private isCsv = false;
  private header: Uint8Array = new Uint8Array();

  /** `storedOf`: the record that the table has under a key. */
  constructor(
    private readonly schema: JsonSchema,
    private flags: RowFlags,
    private readonly position: Position,
    private readonly storedOf: (key: string) => Promise<unknown> = () => Promise.resolve(null),
  ) {
    this.shape = new Shape(schema);
    this.values = new Values(flags, flags.keepUnknown ?? this.shape.isLoose);
    this.useColumns(flags);
  }

  /** What the operator should know after the import. */
  get warnings(): string[] {
    const unseen = this.isRead ? [...this.unseen] : [];
    const texts = unseen.map((name) => `No row has the column ${quoted(name)}.`);
    if (this.values.hasCutTimes) texts.push('Times were cut to whole milliseconds.');
    return [...texts, ...this.notes.values()];
  }

  /**
   * What a file with the `bytes()` of rows must begin with, so that the same options read it in the
   * same way. It is known after the first row. A byte order mark overrides `--encoding`.
   */
  get preamble(): Uint8Array {
    const mark = this.flags.encoding === undefined ? '' : '\ufeff';
    return Buffer.concat([Buffer.from(mark), this.header]);
  }

  /** The position is that of the last row that it has yielded, or of the fault that it throws. */
  async *read(input: AsyncIterable<Buffer>): AsyncGenerator<FileRow> {
    const file = await openUtf8(input, this.flags.encoding);
    const { head, chunks } = file;
    this.isCsv = !/^\s*[[{]/.test(head);
    yield* this.isCsv
      ? this.ofCsv(head, chunks, (names) => this.matchCase(names, file))
      : this.ofJson(chunks);
    this.isRead = true;
  }

  /** Names the flag that may help if the schema has refused a field. The value has tags. */
  remedyOf(field: string, value: unknown): string | undefined {
    const { rename = [], types } = this.flags;
    const [column = field] = [...rename].find(([, each]) => each === field) ?? [];
    if (value !== '')
      return timeRemedyOf(column, value, this.shape.field(field), types?.get(column));
    return this.isCsv && !this.flags.null && this.mayLackText(column) ? quotesRemedy : undefined;
  }

  private useColumns(flags: RowFlags): void {
    const { key, types = [], rename, ignore, keepUnknown } = (this.flags = flags);
    this.typed.clear();
    for (const [name, type] of types) this.typed.set(name, this.shapeOf(name).withType(type));
    this.ignored = new Set(ignore);
    this.unseen = new Set([...this.ignored, ...this.typed.keys(), ...(rename?.keys() ?? [])]);
    const isKept = rename?.has(key) || (this.typed.has(key) && (keepUnknown || this.shape.isLoose));
    if (this.shape.field(key).isUndeclared && !isKept) this.ignored.add(key);
    // An ignored column is not the field of the same name.
    const isTyped = this.typed.has(key) || !this.ignored.has(key);
    this.keyShape = isTyped ? this.shapeOf(key) : new Shape({});
  }

  /** Resolves with the column of the key. The result holds for all rows of the file. */
  private async matchCase(names: readonly string[], file: Utf8File): Promise<string> {
    // Without a list of the fields, the records would get the spelling of the file.
    if (this.shape.names.size === 0) return this.flags.key;
    const match = new CaseMatch(names, this.flags, this.shape);
    if (match.isNeeded || (await this.refusesValueOf(match.unknownColumns, file))) {
      this.useColumns(match.flags());
      for (const name of names) this.unseen.delete(name);
    }
    return this.flags.key;
  }

  /** Whether the head of the file has a value that the table refuses as one of these fields. */
  private async refusesValueOf(fields: readonly string[], file: Utf8File): Promise<boolean> {
    const { schema, flags, shape } = this;
    if (fields.length === 0 || flags.keepUnknown || shape.isLoose) return false;
    const asWritten = new PlainRows(schema, flags, firstPosition());
    for await (const { key, record } of asWritten.recordsOfHead(file)) {
      const field = fields.find((each) => fieldOf(record, each) !== undefined);
      // A record may keep an unknown field that it has already.
      if (field !== undefined) return fieldOf(await this.storedOf(key), field) === undefined;
    }
    return false;
  }

  /** Skips invalid rows, which the import itself reports. */
  private async *recordsOfHead({ head, isCut }: Utf8File): AsyncGenerator<KeyedRecord> {
    const end = isCut ? Math.max(head.lastIndexOf('\n'), head.lastIndexOf('\r'), 0) : Infinity;
    const chunks = Readable.from([Buffer.from(head.slice(0, end))]);
    try {
      for await (const row of this.ofCsv(head, chunks, () => Promise.resolve(this.flags.key))) {
        try {
          yield row.read();
        } catch (error) {
          if (!(error instanceof InputError)) throw error;
        }
      }
    } catch (error) {
      if (!(error instanceof InputError)) throw error;
    }
  }

  private async *ofJson(chunks: AsyncIterable<Buffer>): AsyncGenerator<FileRow> {
    const { flags, values } = this;
    const unread = new Set(flags.ignore?.filter((name) => name !== flags.key));
    const nullText = flags.null === emptyQuotes ? '' : flags.null;
    const convert: Convert<unknown> = (json, shape) => {
      const value = values.ofJson(json, shape);
      if (flags.null && /^(string|number)$/.test(typeof value) && String(value) === nullText) {
        this.note('null', `${quoted(nullText)} was kept: in JSON, write null for no value.`);
      }
      return value;
    };
    for await (const { fields, bytes } of jsonRows(chunks, this.position)) {
      const read = (): KeyedRecord => {
        values.beginRow();
        return this.recordOf(Object.entries(fields(values.room, unread)), convert);
      };
      yield { read, bytes };
    }
  }

  private async *ofCsv(
    head: string,
    chunks: AsyncIterable<Buffer>,
    keyOf: (names: readonly string[]) => Promise<string>,
  ): AsyncGenerator<FileRow> {
    const { flags, values } = this;
    const dialect = dialectOf(head, flags.key, flags.null);
    // Where the decimal mark is a comma, spreadsheets use another delimiter.
    const mark = flags.decimal ?? (dialect.delimiter === ',' ? undefined : 'unknown');
    const convert: Convert<Cell> = (cell, shape) => values.ofCell(cell, shape, mark);
    for await (const { cells, bytes, header } of csvRows(chunks, dialect, this.position, keyOf)) {
      this.header = header;
      const read = (): KeyedRecord => {
        values.beginRow();
        const row = cells();
        if (row.indented.length > 0) this.checkSpaces(row, dialect.isSpaced);
        if (row.isAllQuoted && flags.null !== emptyQuotes) this.checkEmptyTexts(row);
        return this.recordOf(row.named, convert);
      };
      yield { read, bytes };
    }
  }

  /** Postgres writes " a" without quotes, but never a space before a number or a date. */
  private checkSpaces({ named, indented }: Cells, isSpaced: boolean): void {
    const names = new Set(
      indented.filter((name) => name === this.flags.key || !this.ignored.has(name)),
    );
    const cells = named.filter(([name]) => names.has(name));
    const hasTypedCell = cells.some(
      ([name, cell]) => !this.shapeOf(name).allowsText && cell?.trim(),
    );
    const remedy = 'space the header like the rows, or put the text in quotes';
    for (const [name, cell] of cells.filter(([each]) => this.shapeOf(each).allowsText)) {
      if (cell?.trim() && (isSpaced || hasTypedCell || name === this.flags.key)) {
        refuse(name, `begins with a space that may belong to the delimiter: ${remedy}`);
      }
      this.note('space', `${quoted(name)} keeps its leading space. If that is wrong, ${remedy}.`);
    }
  }

  private checkEmptyTexts({ named }: Cells): void {
    for (const [name, cell] of named) {
      if (cell !== '' || this.ignored.has(name) || !this.mayLackText(name)) continue;
      const remedy = this.flags.null ? 'For no value, write the text of --null' : quotesRemedy;
      this.note('quotes', `${quoted(name)} is the empty text. ${remedy}.`);
    }
  }

  /** Whether the field takes both a text and no value. */
  private mayLackText(column: string): boolean {
    const { allowsText, allowsNull, isRequired } = this.shapeOf(column);
    return allowsText && (allowsNull || !isRequired);
  }

  private recordOf<Value>(row: Row<Value>, convert: Convert<Value>): KeyedRecord {
    const record: Fields = {};
    let key: string | undefined;
    for (const [name, cell] of row) {
      try {
        this.unseen.delete(name);
        if (name === this.flags.key) key = this.newKey(cell, convert);
        if (this.ignored.has(name)) continue;
        const field = this.fieldOf(name);
        if (field === '__proto__' || Object.hasOwn(record, field)) {
          refuse(field, 'is taken as the name of a field: use --rename or --ignore');
        }
        const value = convert(cell, this.shapeOf(name));
        if (value !== undefined) record[field] = value;
      } catch (cause) {
        const path = quoted([name, ...this.values.path].join('.'));
        throw new InputError(`${path}: ${errorMessage(cause)}`, { cause });
      }
    }
    if (key !== undefined) {
      this.keep(key);
      return { key, record };
    }
    const names = row.slice(0, 20).map(([name]) => quoted(name));
    return refuse(this.flags.key, `is not among the fields [${names.join(', ')}]: correct --key`);
  }

  private newKey<Value>(cell: Value, convert: Convert<Value>): string {
    const text = convert(cell, textShape);
    if (typeof text !== 'string' || text.trim() === '') throw new InputError(noKey);
    if (/^ *\d[.,]\d+E\+\d+$/.test(text) && !this.typed.has(this.flags.key)) {
      refuse(text, 'may be an id that a spreadsheet has rounded: if not, give --types COLUMN=text');
    }
    const key = this.keyOf(text, cell, convert);
    const line = this.lineOfKey.get(key);
    if (line !== undefined) {
      refuse(key, `is also a key in line ${line}: delete one row, or give another --key`);
    }
    return key;
  }

  /** A key that comes from a number is the text of that number. Any other stays as it is. */
  private keyOf<Value>(text: string, cell: Value, convert: Convert<Value>): string {
    const type = this.keyShape.types.join();
    if (type === 'text') return text;
    if (type === 'number' || type === 'bigint') {
      const value = convert(cell, this.keyShape);
      if (typeof value !== 'number' && typeof value !== 'bigint') throw new InputError(noKey);
      const isLong = typeof value === 'number' && Math.abs(value) > Number.MAX_SAFE_INTEGER;
      const key = String(value);
      return isLong && key !== shortestOf(text.trim()) ? refuse(text, beyondIntegers) : key;
    }
    if (isJsonNumber(cell)) return shortestOf(text);
    if (/^-?\d+\.0$/.test(text)) {
      this.note(
        'key',
        `The key ${quoted(text)} stays a text. For numbers, give --types COLUMN=number.`,
      );
    }
    return text;
  }

  /** Keeps the first warning of each kind. */
  private note(kind: 'null' | 'space' | 'quotes' | 'key', text: string): void {
    if (!this.notes.has(kind)) this.notes.set(kind, `In line ${this.position.line}: ${text}`);
  }

  /** Only a valid row takes its key. */
  private keep(key: string): void {
    this.keyBytes += key.length + seenKeys.bytesEach;
    if (this.keyBytes > seenKeys.maxBytes) {
      throw new InputError('there are too many keys to find repeated ones: split the file');
    }
    this.lineOfKey.set(key, this.position.line);
  }

  private fieldOf(column: string): string {
    return this.flags.rename?.get(column) ?? column;
  }

  private shapeOf(column: string): Shape {
    return this.typed.get(column) ?? this.shape.field(this.fieldOf(column));
  }
}
