/** Makes records of the rows that another system has written. */
import type { JsonSchema } from '../../app/model/json-schema.js';
import type { Fields } from '../../app/data/rows.js';
import { errorMessage } from '../../errors.js';
import { InputError } from '../input.js';
import { csvRows, delimiterOf } from './csv-rows.js';
import { openUtf8 } from './encoding.js';
import type { FileRow, KeyedRecord } from './file-row.js';
import { jsonRows } from './json-rows.js';
import type { Position } from './position.js';
import type { RowFlags } from './row-flags.js';
import { quoted, refuse } from './scalars.js';
import { Shape } from './shape.js';
import { Values } from './values.js';

type Row<Cell> = readonly (readonly [name: string, cell: Cell])[];
type Convert<Cell> = (cell: Cell, shape: Shape) => unknown;

/** The memory for finding repeated keys. It holds about 5 million UUIDs. */
const seenKeys = { maxBytes: 512 << 20, bytesEach: 64 };

const keyShape = new Shape({ type: 'string' });

export class PlainRows {
  private readonly shape: Shape;
  private readonly values: Values;
  private readonly typed = new Map<string, Shape>();
  private readonly ignored: Set<string>;
  /** The columns that an option names, and that no row has had so far. */
  private readonly unseen: Set<string>;
  private readonly lineOfKey = new Map<string, number>();
  private keyBytes = 0;
  private isRead = false;
  private header: Uint8Array = new Uint8Array();

  constructor(
    schema: JsonSchema,
    private readonly flags: RowFlags,
    private readonly position: Position,
  ) {
    const { key, types = [], rename, ignore, zone } = flags;
    this.shape = new Shape(schema);
    this.values = new Values(zone);
    for (const [name, type] of types) this.typed.set(name, this.shapeOf(name).withType(type));
    this.ignored = new Set(ignore);
    this.unseen = new Set([...this.ignored, ...this.typed.keys(), ...(rename?.keys() ?? [])]);
    if (this.shapeOf(key).isUndeclared && !rename?.has(key)) this.ignored.add(key);
  }

  /** What the operator should know after the import. */
  get warnings(): string[] {
    const unseen = this.isRead ? [...this.unseen] : [];
    const texts = unseen.map((name) => `No row has the column ${quoted(name)}.`);
    if (this.values.hasCutTimes) texts.push('Times were cut to whole milliseconds.');
    return texts;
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
    const { flags, values, position } = this;
    const { head, chunks } = await openUtf8(input, flags.encoding);
    if (/^\s*[[{]/.test(head)) {
      const convert: Convert<unknown> = (json, shape) => values.ofJson(json, shape);
      for await (const { fields, bytes } of jsonRows(chunks, position)) {
        yield { read: () => this.recordOf(Object.entries(fields()), convert), bytes };
      }
      this.isRead = true;
      return;
    }
    const delimiter = delimiterOf(head, flags.key);
    // Where the decimal mark is a comma, spreadsheets use another delimiter.
    const mark = flags.decimal ?? (delimiter === ',' ? undefined : 'unknown');
    const dialect = { delimiter, key: flags.key, nullText: flags.null };
    const convert: Convert<string | null> = (cell, shape) => values.ofCell(cell, shape, mark);
    for await (const { cells, bytes, header } of csvRows(chunks, dialect, position)) {
      this.header = header;
      yield { read: () => this.recordOf(cells(), convert), bytes };
    }
    this.isRead = true;
  }

  private recordOf<Cell>(row: Row<Cell>, convert: Convert<Cell>): KeyedRecord {
    const record: Fields = {};
    let key: string | undefined;
    for (const [name, cell] of row) {
      try {
        this.unseen.delete(name);
        if (name === this.flags.key) key = this.newKey(convert(cell, keyShape));
        if (this.ignored.has(name)) continue;
        const field = this.fieldOf(name);
        if (field === '__proto__' || Object.hasOwn(record, field)) {
          refuse(field, 'is taken as the name of a field: use --rename or --ignore');
        }
        const value = convert(cell, this.shapeOf(name));
        if (value !== undefined) record[field] = value;
      } catch (cause) {
        const path = quoted([name, ...this.values.path.splice(0)].join('.'));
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

  private newKey(key: unknown): string {
    if (typeof key !== 'string' || key.trim() === '') {
      throw new InputError('each row needs a text or a number here, as its key');
    }
    if (/^\d[.,]\d+E\+\d+$/.test(key) && !this.typed.has(this.flags.key)) {
      refuse(key, 'may be an id that a spreadsheet has rounded: if not, give --types COLUMN=text');
    }
    const line = this.lineOfKey.get(key);
    if (line !== undefined) {
      refuse(key, `is also a key in line ${line}: delete one row, or give another --key`);
    }
    return key;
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
