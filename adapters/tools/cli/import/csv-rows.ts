/** Reads the rows of a CSV file that has a header with the names of its columns. */
import type { Info, Options } from 'csv-parse';
import { Parser } from 'csv-parse';
import { parse } from 'csv-parse/sync';
import { maxJsonBytes } from '../../../data/key-value/server/internal.js';
import { InputError } from '../shell/input.js';
import { utf8Text } from './encoding.js';
import { foldCase } from './letter-case.js';
import type { Position } from './position.js';
import type { RowFlags } from './row-flags.js';
import { quoted, refuse } from './scalars.js';

/** Null is the text of `--null`, and undefined an empty cell. Both have no quotes. */
export type Cell = string | null | undefined;

export interface Dialect extends Pick<RowFlags, 'null' | 'spaces'> {
  readonly delimiter: string;
  /** The header has a space after each delimiter. Such a space is no part of a cell. */
  readonly isSpaced: boolean;
  /** The number of rows above the header that are not empty. */
  readonly titleRows: number;
}

export interface Cells {
  readonly named: readonly (readonly [name: string, cell: Cell])[];
  /** The columns whose cells have no quotes, and a space at their start or end. */
  readonly padded: readonly string[];
  /** Some programs quote every cell or every text, and so write no value as the empty text. */
  readonly mayQuoteNoValue: boolean;
}

export interface CsvRow {
  /** Throws if the row is invalid. */
  readonly cells: () => Cells;
  /** With a line break at its end. */
  readonly bytes: () => Uint8Array;
  /** The line with the names of the columns. */
  readonly header: Uint8Array;
}

/** Each character is one byte, so that invalid UTF-8 is found in its own row. */
interface RawRow {
  readonly record: string[];
  /** As in the file, without the line break at its end. */
  readonly raw: string;
}

interface Header {
  readonly names: readonly string[];
  readonly bytes: Uint8Array;
  readonly isQuoted: boolean;
}

/** The header must be among so many rows. */
const maxFirstRows = 100;

/** The parser takes the rest of a longer row as one cell, so that it can't fill the heap. */
const maxCells = 1 << 16;

const common: Options = {
  record_delimiter: ['\r\n', '\n', '\r'],
  relax_column_count: true,
  ignore_last_delimiters: maxCells + 1,
};
const blank = /^[ \t]*$/;
const lastBreak = /(\r\n?|\n)$/;
const quoteRule =
  'put the whole cell in quotes, with no space around them, and double each quote within it';
const tooManyCells = `it has over ${maxCells} cells: look for a missing line break`;

/** Excel reads the delimiter from such a first line. */
const sepLine = /^sep=[,;\t|]([\r\n]|$)/;

/**
 * The header is the first row that has the key's column with some delimiter, at best in the same
 * case. The parser's `delimiter_auto` counts characters instead, and splits ids at each 0.
 */
export function dialectOf(head: string, flags: RowFlags): Dialect {
  const text = head.replace(sepLine, '');
  // Most files begin with their header, and trying 100 rows with each delimiter takes 20 ms.
  const found = findDialect(text, flags, 1) ?? findDialect(text, flags, maxFirstRows);
  if (found !== undefined) return found;
  return { ...flags, delimiter: /[,;\t|]/.exec(head)?.[0] ?? ',', isSpaced: false, titleRows: 0 };
}

function findDialect(text: string, flags: RowFlags, rowCount: number): Dialect | undefined {
  const trials = [',', ';', '\t', '|'].map((delimiter) => ({
    delimiter,
    rows: firstRows(text, [`${delimiter} `, delimiter], rowCount),
  }));
  for (let at = 0; at < rowCount; at += 1) {
    for (const spell of [String, foldCase]) {
      for (const { delimiter, rows } of trials) {
        const names = rows[at] ?? [];
        if (!names.some((name) => spell(name.trim()) === spell(flags.key))) continue;
        const spaced = firstRows(text, [`${delimiter} `], at + 1)[at];
        const isSpaced = names.length > 1 && spaced?.length === names.length;
        const titleRows = countTitles(rows.slice(0, at), names.length);
        return { ...flags, delimiter, isSpaced, titleRows };
      }
    }
  }
  return undefined;
}

/** The cells that are not blank, of each row before the first invalid one. */
function firstRows(text: string, delimiter: string[], count: number): string[][] {
  const rows: string[][] = [];
  const keep = (record: string[]): string[] => {
    rows.push(record.filter((cell) => !blank.test(cell)));
    return record;
  };
  try {
    parse(text, { ...common, delimiter, to: count, on_record: keep });
  } catch {
    // With the right delimiter, `csvRows` reports the fault.
  }
  return rows;
}

/**
 * A title fills at most half of the columns, or two cells if an empty row sets it apart. If a row
 * is fuller, it may be a record: none is skipped then, so that the first is refused as a header.
 */
function countTitles(above: readonly string[][], columns: number): number {
  const gap = above.findLastIndex(({ length }) => length === 0);
  const half = Math.min(Math.ceil(columns / 2), columns - 1);
  const areTitles = above.every(({ length }, at) => length <= Math.max(half, at < gap ? 2 : 0));
  return areTitles ? above.filter(({ length }) => length > 0).length : 0;
}

/**
 * The input is UTF-8. Skips titles, empty rows, and empty columns that have no name. `keyOf` gets
 * the header, and returns the name of a column that it must have.
 */
export async function* csvRows(
  input: AsyncIterable<Buffer>,
  dialect: Dialect,
  position: Position,
  keyOf: (names: readonly string[]) => string,
): AsyncGenerator<CsvRow> {
  let first: Header | undefined;
  let { titleRows } = dialect;
  for await (const rows of rawRows(input, dialect)) {
    for (const row of rows) {
      position.lastLine = position.line + countOf(/\r\n?|\n/g, row.raw);
      const isEmpty = row.record.every((cell) => blank.test(cell));
      if (!isEmpty && !(position.line === 1 && sepLine.test(row.raw))) {
        const bytes = (): Uint8Array => Buffer.from(`${row.raw}\n`, 'latin1');
        if (titleRows > 0) titleRows -= 1;
        else if (first === undefined) {
          first = { names: namesOf(row), bytes: bytes(), isQuoted: isNeedlesslyQuoted(row) };
          checkHeader(first.names, keyOf(first.names));
        } else {
          const header = first;
          yield { cells: () => cellsOf(row, header, dialect), bytes, header: header.bytes };
        }
      }
      position.line = position.lastLine + 1;
    }
  }
}

/** Yields all rows before an invalid one, which the parser's own iterator would drop. */
async function* rawRows(
  input: AsyncIterable<Buffer>,
  { delimiter, isSpaced }: Dialect,
): AsyncGenerator<RawRow[]> {
  const rows: RawRow[] = [];
  // The parser's option `raw` would leave out the space of a delimiter.
  let [unread, offset] = ['', 0];
  const keep = (record: string[], { bytes }: Info): undefined => {
    rows.push({ record, raw: unread.slice(0, bytes - offset).replace(lastBreak, '') });
    [unread, offset] = [unread.slice(bytes - offset), bytes];
  };
  const parser = new Parser({
    ...common,
    delimiter: isSpaced ? [`${delimiter} `, delimiter] : delimiter,
    encoding: 'latin1',
    on_record: keep,
  });
  // The callbacks get the same error.
  parser.on('error', () => undefined).resume();
  let cause: unknown;
  for await (const chunk of input) {
    unread += chunk.toString('latin1');
    cause = await new Promise((resolve) => parser.write(chunk, resolve));
    if (cause) break;
    yield rows.splice(0);
    if (unread.length > maxJsonBytes) {
      throw new InputError(
        `it has over ${maxJsonBytes} bytes: look for a quote that is not closed`,
      );
    }
  }
  cause ??= await new Promise((resolve) => parser.end((error?: Error) => resolve(error)));
  yield rows;
  if (!cause) return;
  if ((cause as { index?: number }).index === maxCells)
    throw new InputError(tooManyCells, { cause });
  throw new InputError(`a quote is misplaced or not closed: ${quoteRule}`, { cause });
}

function namesOf({ record }: RawRow): string[] {
  if (record.length > maxCells) throw new InputError(tooManyCells);
  return record.map((name) => decoded(name).trim());
}

function isNeedlesslyQuoted({ raw }: RawRow): boolean {
  return /(^|[,;\t|] ?)"\w+"/.test(raw);
}

function checkHeader(names: readonly string[], key: string): void {
  if (!names.includes(key)) {
    const found = names.slice(0, 20).map(quoted).join(', ');
    refuse(
      key,
      `is not among ${found}: begin the file with its header or its JSON, or correct --key`,
    );
  }
  const seen = new Set<string>();
  for (const name of names) {
    if (name !== '' && seen.has(name)) refuse(name, 'is the name of two columns: rename one');
    seen.add(name);
  }
}

/** Finds the quotes in the raw text: with the parser's `cast`, that takes 8 times as long. */
function cellsOf({ record, raw }: RawRow, header: Header, dialect: Dialect): Cells {
  const { names } = header;
  if (record.length > maxCells) throw new InputError(tooManyCells);
  if (record.length !== names.length) {
    const counts = `the header has ${names.length} cells, and this row ${record.length}`;
    throw new InputError(`${counts}: put cells with a delimiter in quotes, or delete a note`);
  }
  const { null: nullText, spaces, isSpaced } = dialect;
  const padded: string[] = [];
  let [start, isAllQuoted] = [0, true];
  const cells = record.map((bytes, at) => {
    if (at > 0 && isSpaced && raw[start] === ' ') start += 1;
    const isQuoted = raw[start] === '"';
    start += bytes.length + (isQuoted ? countOf(/"/g, bytes) + 3 : 1);
    const given = decoded(bytes);
    if (isQuoted) return given;
    isAllQuoted = false;
    const cell = spaces === 'trim' ? given.trim() : given;
    if (cell.startsWith(' ') || cell.endsWith(' ')) padded.push(names[at] ?? '');
    if (nullText === undefined && (cell === 'NULL' || cell === '\\N')) {
      const remedy = `give --null '${cell}' if it means no value, or --null '' if it is a text`;
      throw new InputError(`${quoted(names[at] ?? '')}: ${cell} is ambiguous: ${remedy}`);
    }
    return cell === '' ? undefined : cell === nullText ? null : cell;
  });
  const mayQuoteNoValue = isAllQuoted || (header.isQuoted && !cells.includes(undefined));
  return { named: namedCells(names, cells), padded, mayQuoteNoValue };
}

function namedCells(names: readonly string[], cells: readonly Cell[]): [string, Cell][] {
  if (names.every((name, at) => name === (cells[at]?.trim() ?? ''))) {
    throw new InputError('it repeats the header: delete it');
  }
  const named: [string, Cell][] = [];
  names.forEach((name, at) => {
    if (name !== '') named.push([name, cells[at]]);
    else if (cells[at]) throw new InputError(`column ${at + 1} has no name: add one to the header`);
  });
  return named;
}

/** Keeps no list of the matches, of which a long cell may have millions. */
function countOf(globalPattern: RegExp, text: string): number {
  let count = 0;
  while (globalPattern.test(text)) count += 1;
  return count;
}

function decoded(bytes: string): string {
  return /[\x80-\xff]/.test(bytes) ? utf8Text(Buffer.from(bytes, 'latin1')) : bytes;
}
