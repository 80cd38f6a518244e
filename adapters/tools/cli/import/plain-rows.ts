/** Makes records of the rows that another system has written. */
import type { Fields, JsonSchema } from '../../../data/app/internal.js';
import { fieldOf } from '../../../data/app/internal.js';
import { errorMessage } from '../../../errors.js';
import { InputError } from '../shell/input.js';
import type { Cell, Cells } from './csv-rows.js';
import { csvRows, dialectOf } from './csv-rows.js';
import { openUtf8 } from './encoding.js';
import type { FileRow, KeyedRecord } from './file-row.js';
import { jsonRows } from './json-rows.js';
import { CaseMatch, optionColumns } from './letter-case.js';
import { lookAheadText, withLookAhead } from './look-ahead.js';
import type { Position } from './position.js';
import type { RowFlags } from './row-flags.js';
import { beyondIntegers, quoted, refuse, shortestOf } from './scalars.js';
import { Shape } from './shape.js';
import { Ambiguity, Spellings } from './spellings.js';
import { SumRows } from './sum-rows.js';
import { timeRemedyOf } from './time-remedy.js';
import { emptyQuotes, isJsonNumber, Values } from './values.js';

type Row<Value> = readonly (readonly [name: string, cell: Value])[];
type Convert<Value> = (cell: Value, shape: Shape) => unknown;

/** A record that is not compared with those before it yet. */
interface Draft extends KeyedRecord {
  readonly record: Fields;
  readonly cells: Row<unknown>;
}

interface DraftRow {
  /** Throws if the row is invalid. It may be called several times. */
  readonly draft: () => Draft;
  readonly bytes: () => Uint8Array;
}

/** The memory for finding repeated keys. It holds about 5 million UUIDs. */
const seenKeys = { maxBytes: 512 << 20, bytesEach: 64 };

const textShape = new Shape({ type: 'string' });
const noKey = 'each row needs a text or a number here, as its key. Delete a row of sums or units';
/** Excel saves 123456789012 as it shows it, as 1.23457E+11. */
const rounded = /^ *-?\d([.,]\d+)?E\+\d+ *$/;
const quotesRemedy = `If ${emptyQuotes} means no value, give --null '${emptyQuotes}'`;

export class PlainRows {
  private readonly shape: Shape;
  private keyShape = new Shape({});
  private readonly values: Values;
  private readonly spellings: Spellings;
  private readonly sums = new SumRows();
  private readonly typed = new Map<string, Shape>();
  private ignored = new Set<string>();
  /** The columns that an option names, and that no row has had so far. */
  private unseen = new Set<string>();
  private readonly lineOfKey = new Map<string, number>();
  private keyBytes = 0;
  private isCsv = false;
  private header: Uint8Array = new Uint8Array();

  /** `storedOf`: the record that the table has under a key. */
  constructor(
    schema: JsonSchema,
    private flags: RowFlags,
    private readonly position: Position,
    private readonly storedOf: (key: string) => Promise<unknown> = () => Promise.resolve(null),
  ) {
    this.shape = new Shape(schema);
    this.spellings = new Spellings(position, flags);
    this.values = new Values(flags, flags.keepUnknown ?? this.shape.isLoose, this.spellings);
    this.useColumns(flags);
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
    const { head, chunks } = await openUtf8(input, this.flags.encoding);
    this.isCsv = !/^\s*[[{]/.test(head);
    const rows = this.isCsv ? this.ofCsv(head, chunks) : this.ofJson(chunks);
    for await (const { draft, bytes } of rows) yield { read: () => this.admit(draft()), bytes };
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
    const { key, types = [], rename, ignore, keepUnknown, allowAbsent } = (this.flags = flags);
    this.typed.clear();
    for (const [name, type] of types) this.typed.set(name, this.shapeOf(name).withType(type));
    this.ignored = new Set(ignore);
    this.unseen = new Set(allowAbsent ? [] : optionColumns(flags, this.shape));
    const isKept = rename?.has(key) || (this.typed.has(key) && (keepUnknown || this.shape.isLoose));
    if (this.shape.field(key).isUndeclared && !isKept) this.ignored.add(key);
    // An ignored column is not the field of the same name.
    const isTyped = this.typed.has(key) || !this.ignored.has(key);
    this.keyShape = isTyped ? this.shapeOf(key) : new Shape({});
  }

  private ofJson(chunks: AsyncIterable<Buffer>): AsyncGenerator<DraftRow> {
    return withLookAhead(this.jsonDrafts(chunks), this.position, (head) => {
      this.learnSpellings(head);
      // The first row stands for the file. If it is invalid, its own error is more to the point.
      const [first] = head;
      if (this.unseen.size > 0 && first?.draft()) this.requireColumns(lookAheadText);
    });
  }

  private async *jsonDrafts(chunks: AsyncIterable<Buffer>): AsyncGenerator<DraftRow> {
    const { flags, values } = this;
    const unread = new Set(flags.ignore?.filter((name) => name !== flags.key));
    const convert: Convert<unknown> = (json, shape) => values.ofColumn(json, shape);
    for await (const { fields, bytes } of jsonRows(chunks, this.position)) {
      const draft = (): Draft => {
        values.beginRow();
        const cells = Object.entries(fields(values.room, unread));
        if (this.unseen.size > 0) for (const [name] of cells) this.unseen.delete(name);
        return this.draftOf(cells, convert);
      };
      yield { draft, bytes };
    }
  }

  private ofCsv(head: string, chunks: AsyncIterable<Buffer>): AsyncGenerator<DraftRow> {
    let unusedMatch: CaseMatch | undefined;
    const keyOf = (names: readonly string[]): string => {
      // Without a list of the fields, the records would get the spelling of the file.
      if (this.shape.names.size > 0) {
        const match = new CaseMatch(names, this.flags, this.shape);
        if (match.isNeeded) this.useColumns(match.flags());
        else unusedMatch = match;
      }
      for (const name of names) this.unseen.delete(name);
      if (names.includes(this.flags.key)) this.requireColumns('the header');
      return this.flags.key;
    };
    return withLookAhead(this.csvDrafts(head, chunks, keyOf), this.position, async (rows) => {
      if (unusedMatch && (await this.refusesValueOf(unusedMatch.unknownColumns, rows))) {
        this.useColumns(unusedMatch.flags());
      }
      this.learnSpellings(rows);
    });
  }

  private async *csvDrafts(
    head: string,
    chunks: AsyncIterable<Buffer>,
    keyOf: (names: readonly string[]) => string,
  ): AsyncGenerator<DraftRow> {
    const { flags, values } = this;
    const dialect = dialectOf(head, flags);
    // Where the decimal mark is a comma, most spreadsheets use another delimiter.
    const mark = flags.decimal ?? (dialect.delimiter === ',' ? 'point-by-default' : 'unknown');
    const convert: Convert<Cell> = (cell, shape) => values.ofCell(cell, shape, mark);
    for await (const { cells, bytes, header } of csvRows(chunks, dialect, this.position, keyOf)) {
      this.header = header;
      const draft = (): Draft => {
        values.beginRow();
        const row = cells();
        if (row.padded.length > 0 && flags.spaces === undefined) this.checkSpaces(row);
        if (row.mayQuoteNoValue && flags.null === undefined) this.checkEmptyTexts(row);
        return this.draftOf(row.named, convert);
      };
      yield { draft, bytes };
    }
  }

  private requireColumns(place: string): void {
    for (const name of this.unseen) {
      refuse(name, `is no column in ${place}: correct the option, or give --allow-absent`);
    }
  }

  /** Throws for the first value that the rows leave ambiguous. */
  private learnSpellings(head: Iterable<DraftRow>): void {
    for (const row of head) this.spellings.learn(() => draftIfValid(row));
    if (this.spellings.hasDoubts) for (const row of head) draftIfValid(row);
  }

  /** Whether the rows have a value that the table refuses as one of these fields. */
  private async refusesValueOf(
    fields: readonly string[],
    head: Iterable<DraftRow>,
  ): Promise<boolean> {
    if (fields.length === 0 || this.flags.keepUnknown || this.shape.isLoose) return false;
    for (const row of head) {
      const { key = '', record } = this.spellings.learn(() => draftIfValid(row)) ?? {};
      const field = fields.find((each) => fieldOf(record, each) !== undefined);
      // A record may keep an unknown field that it has already.
      if (field !== undefined) return fieldOf(await this.storedOf(key), field) === undefined;
    }
    return false;
  }

  /** Postgres writes the text " a" without quotes, and people type a space after a delimiter. */
  private checkSpaces({ named, padded }: Cells): void {
    for (const [name, cell] of named) {
      const isKey = name === this.flags.key;
      const isDoubtful = isKey || (cell?.startsWith(' ') && !this.ignored.has(name));
      const { allowsText } = isKey ? this.keyShape : this.shapeOf(name);
      if (!cell || !isDoubtful || !allowsText || !padded.includes(name)) continue;
      const where = cell.startsWith(' ') ? 'begins' : 'ends';
      const cause = `${quoted(cell)} ${where} with a space that may be no part of the text`;
      throw new InputError(`${quoted(name)}: ${cause}: give --spaces trim or --spaces keep`);
    }
  }

  private checkEmptyTexts({ named }: Cells): void {
    for (const [name, cell] of named) {
      if (cell !== '' || this.ignored.has(name) || !this.mayLackText(name)) continue;
      const cause = `${emptyQuotes} is ambiguous in a file that quotes each text`;
      const remedy = `${quotesRemedy}, and if it is the empty text, --null ''`;
      throw new InputError(`${quoted(name)}: ${cause}. ${remedy}`);
    }
  }

  /** Whether the field takes both a text and no value. */
  private mayLackText(column: string): boolean {
    const { allowsText, allowsNull, isRequired } = this.shapeOf(column);
    return allowsText && (allowsNull || !isRequired);
  }

  private draftOf<Value>(row: Row<Value>, convert: Convert<Value>): Draft {
    const record: Fields = {};
    let key: string | undefined;
    for (const [name, cell] of row) {
      try {
        if (name === this.flags.key) key = this.newKey(cell, convert);
        if (this.ignored.has(name)) continue;
        const field = this.fieldOf(name);
        if (field === '__proto__' || Object.hasOwn(record, field)) {
          refuse(field, 'is taken as the name of a field: use --rename or --ignore');
        }
        const value = convert(cell, this.shapeOf(name));
        if (value === undefined) continue;
        if (typeof cell === 'string' && rounded.test(cell)) this.checkRounded(name, cell);
        record[field] = value;
      } catch (cause) {
        if (name === this.flags.key && !this.flags.keepSums) this.sums.checkKeyless(row, cell);
        const path = quoted([name, ...this.values.path].join('.'));
        throw new InputError(`${path}: ${errorMessage(cause)}`, { cause });
      }
    }
    if (key !== undefined) return { key, record, cells: row };
    const names = row.slice(0, 20).map(([name]) => quoted(name));
    return refuse(this.flags.key, `is not among the fields [${names.join(', ')}]: correct --key`);
  }

  /** A field with fractions may hold a measurement, which is written in the same way. */
  private checkRounded(column: string, cell: string): void {
    const { types, isInteger, allowsText } = this.shapeOf(column);
    const type = allowsText ? 'text' : types.join();
    const isDoubtful = isInteger || (this.isCsv && type !== 'number');
    if (!isDoubtful || this.typed.has(column)) return;
    const remedy = `save it with all its digits, or if it is exact, give --types ${column}=${type}`;
    refuse(cell, `may be a number that a spreadsheet has rounded: ${remedy}`);
  }

  private newKey<Value>(cell: Value, convert: Convert<Value>): string {
    const text = convert(cell, textShape);
    if (typeof text !== 'string' || text.trim() === '') throw new InputError(noKey);
    if (rounded.test(text) && !this.typed.has(this.flags.key)) {
      refuse(text, 'may be an id that a spreadsheet has rounded: if not, give --types COLUMN=text');
    }
    return this.keyOf(text, cell, convert);
  }

  /** A key that comes from a number is the text of that number. Any other stays as it is. */
  private keyOf<Value>(text: string, cell: Value, convert: Convert<Value>): string {
    const type = this.keyShape.types.join();
    if (type === 'number' || type === 'bigint') {
      const value = convert(cell, this.keyShape);
      if (typeof value !== 'number' && typeof value !== 'bigint') throw new InputError(noKey);
      const isLong = typeof value === 'number' && Math.abs(value) > Number.MAX_SAFE_INTEGER;
      const key = String(value);
      return isLong && key !== shortestOf(text.trim()) ? refuse(text, beyondIntegers) : key;
    }
    if (type !== 'text' && isJsonNumber(cell)) return shortestOf(text);
    // pandas writes the ids of a column as 8.0 once that column has had a gap.
    const { key: column } = this.flags;
    if (
      /^-?\d+[.,]0+$/.test(text) &&
      !this.typed.has(column) &&
      (this.isCsv || isJsonNumber(cell))
    ) {
      const asNumber = type === 'text' ? 'remove the fraction' : `give --types ${column}=number`;
      refuse(text, `may be a whole number: ${asNumber}, or keep it with --types ${column}=text`);
    }
    return text;
  }

  /** Compares a row with those before it. Only a valid row takes its key. */
  private admit({ key, record, cells }: Draft): KeyedRecord {
    const { key: column, keepSums } = this.flags;
    const line = this.lineOfKey.get(key);
    if (line !== undefined) {
      const cause = `${quoted(column)}: ${quoted(key)} is also a key in line ${line}`;
      throw new InputError(`${cause}: delete one row, or give another --key`);
    }
    if (!keepSums) this.sums.add(cells, column, key, (name) => record[this.fieldOf(name)]);
    this.keyBytes += key.length + seenKeys.bytesEach;
    if (this.keyBytes > seenKeys.maxBytes) {
      throw new InputError('there are too many keys to find repeated ones: split the file');
    }
    this.lineOfKey.set(key, this.position.line);
    return { key, record };
  }

  private fieldOf(column: string): string {
    return this.flags.rename?.get(column) ?? column;
  }

  private shapeOf(column: string): Shape {
    return this.typed.get(column) ?? this.shape.field(this.fieldOf(column));
  }
}

/** The import reports an invalid row in its turn, but an ambiguous column before any row. */
function draftIfValid({ draft }: DraftRow): Draft | undefined {
  try {
    return draft();
  } catch (error) {
    if ((error as Error).cause instanceof Ambiguity) throw error;
    return undefined;
  }
}
