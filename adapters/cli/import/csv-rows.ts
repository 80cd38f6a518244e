/** Reads the rows of a CSV file that begins with the names of its columns. */
import type { Options } from 'csv-parse';
import { Parser } from 'csv-parse';
import { parse } from 'csv-parse/sync';
import { maxJsonBytes } from '../../key-value/json-text.js';
import { InputError } from '../input.js';
import { utf8Text } from './encoding.js';
import type { Position } from './position.js';
import { quoted, refuse } from './scalars.js';

/** Null stands for SQL's NULL. */
type Cell = string | null;

export interface Dialect {
  readonly delimiter: string;
  /** The name of a column that the header must have. */
  readonly key: string;
  /** The text that stands for NULL, beside the empty one. */
  readonly nullText: string | undefined;
}

export interface CsvRow {
  /** Throws if the row is invalid. */
  readonly cells: () => [name: string, cell: Cell][];
  /** With a line break at its end. */
  readonly bytes: () => Uint8Array;
  /** The line with the names of the columns. */
  readonly header: Uint8Array;
}

/** Each character is one byte, so that invalid UTF-8 is found in its own row. */
interface RawRow {
  readonly record: string[];
  readonly raw: string;
}

const common: Options = { record_delimiter: ['\r\n', '\n', '\r'], relax_column_count: true };
const lastBreak = /(\r\n?|\n)$/;
const quoteRule = 'put the whole cell in quotes, and double each quote within it';

/** Excel reads the delimiter from such a first line. */
const sepLine = /^sep=[,;\t|][\r\n]/;

/** Chooses the delimiter with which the header has the key's column. */
export function delimiterOf(head: string, key: string): string {
  const text = head.replace(sepLine, '');
  const hasKey = (delimiter: string): boolean => {
    try {
      const options = { ...common, delimiter, to: 1, skip_records_with_empty_values: true };
      return (parse(text, options)[0] ?? []).some((name) => name.trim() === key);
    } catch {
      return false;
    }
  };
  return [',', ';', '\t', '|'].find(hasKey) ?? /[,;\t|]/.exec(head)?.[0] ?? ',';
}

/** The input is UTF-8. Skips empty rows, and empty columns that have no name. */
export async function* csvRows(
  input: AsyncIterable<Buffer>,
  dialect: Dialect,
  position: Position,
): AsyncGenerator<CsvRow> {
  let rowOf: ((row: RawRow) => CsvRow) | undefined;
  for await (const rows of rawRows(input, dialect.delimiter)) {
    for (const row of rows) {
      const breaks = row.raw.replace(lastBreak, '').match(/\r\n?|\n/g)?.length ?? 0;
      position.lastLine = position.line + breaks;
      const isEmpty = row.record.every((cell) => /^[ \t]*$/.test(cell));
      if (!isEmpty && !(position.line === 1 && sepLine.test(row.raw))) {
        if (rowOf === undefined) rowOf = readerOf(row, dialect);
        else yield rowOf(row);
      }
      position.line = position.lastLine + 1;
    }
  }
}

/** Reads the header, and returns the reader of the rows below it. */
function readerOf(first: RawRow, dialect: Dialect): (row: RawRow) => CsvRow {
  const names = namesOf(first, dialect);
  const header = lineOf(first);
  return (row) => ({
    cells: () => namedCells(names, cellsOf(row, names, dialect)),
    bytes: () => lineOf(row),
    header,
  });
}

function lineOf({ raw }: RawRow): Uint8Array {
  return Buffer.from(`${raw.replace(lastBreak, '')}\n`, 'latin1');
}

/** Yields all rows before an invalid one, which the parser's own iterator would drop. */
async function* rawRows(input: AsyncIterable<Buffer>, delimiter: string): AsyncGenerator<RawRow[]> {
  const rows: RawRow[] = [];
  const keep = (row: unknown): undefined => void rows.push(row as RawRow);
  const parser = new Parser({
    ...common,
    delimiter,
    encoding: 'latin1',
    raw: true,
    on_record: keep,
  });
  // The callbacks get the same error.
  parser.on('error', () => undefined).resume();
  let cause: unknown;
  let length = 0;
  for await (const chunk of input) {
    cause = await new Promise((resolve) => parser.write(chunk, resolve));
    if (cause) break;
    length = rows.length === 0 ? length + chunk.length : 0;
    if (length > maxJsonBytes) {
      throw new InputError(
        `it has over ${maxJsonBytes} bytes: look for a quote that is not closed`,
      );
    }
    yield rows.splice(0);
  }
  cause ??= await new Promise((resolve) => parser.end((error?: Error) => resolve(error)));
  yield rows;
  if (cause) throw new InputError(`a quote is misplaced or not closed: ${quoteRule}`, { cause });
}

function namesOf({ record }: RawRow, { key }: Dialect): string[] {
  const names = record.map((name) => decoded(name).trim());
  if (!names.includes(key)) {
    const found = names.slice(0, 20).map(quoted).join(', ');
    refuse(key, `is not among ${found}: begin the file with its header, or correct --key`);
  }
  const seen = new Set<string>();
  for (const name of names) {
    if (name !== '' && seen.has(name)) refuse(name, 'is the name of two columns: rename one');
    seen.add(name);
  }
  return names;
}

/** Finds the quotes in the raw text: the parser's `cast` tells them, too, but is much slower. */
function cellsOf({ record, raw }: RawRow, names: readonly string[], { nullText }: Dialect): Cell[] {
  if (record.length !== names.length) {
    const counts = `the header has ${names.length} cells, and this row ${record.length}`;
    throw new InputError(`${counts}: correct it, and put cells with a delimiter in quotes`);
  }
  let start = 0;
  return record.map((bytes, at) => {
    const isQuoted = raw[start] === '"';
    start += bytes.length + (isQuoted ? bytes.split('"').length + 2 : 1);
    const cell = decoded(bytes);
    if (isQuoted) return cell;
    if (nullText === undefined && (cell === 'NULL' || cell === '\\N')) {
      const remedy = `give --null '${cell}' if it means no value, or --null '' if it is a text`;
      throw new InputError(`${quoted(names[at] ?? '')}: ${cell} is ambiguous: ${remedy}`);
    }
    return cell === '' || cell === nullText ? null : cell;
  });
}

function namedCells(names: readonly string[], cells: readonly Cell[]): [string, Cell][] {
  if (names.every((name, at) => name === (cells[at]?.trim() ?? ''))) {
    throw new InputError('it repeats the header: delete it');
  }
  const named: [string, Cell][] = [];
  names.forEach((name, at) => {
    if (name !== '') named.push([name, cells[at] ?? null]);
    else if (cells[at]) throw new InputError(`column ${at + 1} has no name: add one to the header`);
  });
  return named;
}

function decoded(bytes: string): string {
  return /[\x80-\xff]/.test(bytes) ? utf8Text(Buffer.from(bytes, 'latin1')) : bytes;
}
