/**
 * Reads the objects of JSON Lines or of a JSON array one by one, also if they are indented. A
 * streaming parser would refuse a comma after the last object, and could not go on after an invalid
 * one, as `--missing` does.
 */
import { requireRoom } from '../../../data/app/admin/internal.js';
import type { Fields } from '../../../data/app/internal.js';
import { maxJsonBytes } from '../../../data/key-value/server/internal.js';
import { maxValueBytes } from '../../../data/store/internal.js';
import { InputError } from '../shell/input.js';
import { utf8Text } from './encoding.js';
import type { Position } from './position.js';
import type { RecordRoom } from './record-room.js';
import { quoted, refuse } from './scalars.js';

const [quote, backslash, colon, comma, open, close, openList, closeList, cr, lf, space] =
  Buffer.from('"\\:,{}[]\r\n ');
const form = 'write one object for each row, on lines of their own or in one array';
const noEnd = 'the row does not end: a brace or quote is missing';
const tokens = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.e+-]*/gi;
const marks = new Set('[]{},:');
const mayBeInexact = /(?:^|[:,[])\s*-?(?:\d{16}|\d+[.e][\d.e+-]*\s*(?:[,}\]]|$))/i;

/** A row shrinks when it loses Mongo's tags. */
const maxRowBytes = 4 * maxValueBytes;

export interface JsonRow {
  /** Throws if the row is invalid. The `unread` fields may come as null. */
  readonly fields: (room: RecordRoom, unread: ReadonlySet<string>) => Fields;
  /** With a line break at its end. */
  readonly bytes: () => Uint8Array;
}

/** The input is UTF-8. */
export async function* jsonRows(
  input: AsyncIterable<Buffer>,
  position: Position,
): AsyncGenerator<JsonRow> {
  const splitter = new Splitter(position);
  for await (const chunk of input) {
    for (const row of splitter.rowsOf(chunk)) yield row;
  }
  yield* splitter.end();
}

/** A number that `JSON.parse` might change, such as a long id or 1.50, becomes a Mongo decimal. */
export function parseExactly(text: string, room: RecordRoom): unknown {
  requireRoom(text, 'a row', maxRowBytes);
  // Each value, name and escaped character follows one of these marks, and needs a byte.
  forEachMark(text, (mark, at) => {
    if (mark !== ']' && mark !== '}' && text[at + 1] !== ']' && text[at + 1] !== '}') room.take(1);
  });
  if (!mayBeInexact.test(text)) return JSON.parse(text);
  // An error must quote the text of the file.
  JSON.parse(text);
  const exact = text.replace(tokens, (token) => {
    const isSafe = !/^[-\d]/.test(token) || (token.length < 16 && `${Number(token)}` === token);
    return isSafe ? token : `{"$numberDecimal":"${token}"}`;
  });
  return JSON.parse(exact);
}

/** Visits the brackets, braces, commas and colons outside of strings, and the escapes within. */
function forEachMark(text: string, visit: (mark: string, at: number) => void): void {
  let isInString = false;
  for (let at = 0; at < text.length; at += 1) {
    const character = text[at] as string;
    if (character === '"') isInString = !isInString;
    else if (isInString ? character === '\\' : marks.has(character)) {
      visit(character, at);
      if (isInString) at += 1;
    }
  }
}

/** Visits the fields of a row, each with the place of its value. */
function forEachField(text: string, visit: (name: string, from: number, to: number) => void): void {
  let [depth, nameAt, valueAt] = [0, 1, 0];
  forEachMark(text, (mark, at) => {
    if (depth === 1 && mark === ':') valueAt = at + 1;
    if (depth === 1 && (mark === ',' || mark === '}') && valueAt > nameAt) {
      visit(JSON.parse(text.slice(nameAt, valueAt - 1)) as string, valueAt, at);
      nameAt = at + 1;
    }
    if (mark === '{' || mark === '[') depth += 1;
    if (mark === '}' || mark === ']') depth -= 1;
  });
}

/**
 * Finds the end of each object by its braces. `JSON.parse` checks what is between them. Outside of
 * an array, a broken row ends where a line begins with a brace that can't be a part of it.
 * A streaming parser would end at the first invalid row, but `--missing` must go on after it.
 */
class Splitter {
  private line = 1;
  private previous = 0;
  private depth = 0;
  private openLists = 0;
  private fieldCount = 0;
  private isInArray = false;
  private isInString = false;
  private isEscaped = false;
  /** Outside of strings, and without white space. */
  private lastMark = 0;
  /** Why the current row is no object. */
  private fault: string | null = null;
  /** A line within the current row begins with a brace, and so may be another row. */
  private mayHaveRows = false;
  /** The parts of the current row from earlier chunks. */
  private readonly pieces: Buffer[] = [];
  private length = 0;

  constructor(private readonly position: Position) {}

  *rowsOf(chunk: Buffer): Generator<JsonRow> {
    let start = 0;
    for (let at = 0; at < chunk.length; at += 1) {
      const byte = chunk[at] as number;
      if (byte === open && this.depth > 0 && (this.previous === lf || this.previous === cr)) {
        this.mayHaveRows = true;
        if (!this.isInArray && !this.takesObject()) yield this.brokenRow(chunk.subarray(start, at));
      }
      if (byte === cr || (byte === lf && this.previous !== cr)) this.line += 1;
      this.previous = byte;
      if (this.depth === 0) {
        this.between(String.fromCharCode(byte));
        start = at;
      } else if (this.isInString) {
        this.isInString = this.isEscaped || byte !== quote;
        this.isEscaped = !this.isEscaped && byte === backslash;
      } else if (this.fault === null && byte > (space as number)) {
        this.lastMark = byte;
        if (byte === quote) this.isInString = true;
        else if (byte === colon && this.depth === 1) this.fieldCount += 1;
        else if (byte === openList) this.openLists += 1;
        else if (byte === closeList) this.openLists -= 1;
        else if (byte === open) this.depth += 1;
        else if (byte === close && --this.depth === 0)
          yield this.row(chunk.subarray(start, at + 1));
      }
    }
    if (this.depth > 0) this.keep(chunk.subarray(start));
  }

  *end(): Generator<JsonRow> {
    if (this.depth > 0 && (this.isInArray || this.mayHaveRows)) throw new InputError(noEnd);
    if (this.isInArray) throw new InputError('the array does not end: export the whole file again');
    if (this.depth > 0) yield this.brokenRow(Buffer.alloc(0));
  }

  private takesObject(): boolean {
    const { lastMark } = this;
    return (
      lastMark === colon || lastMark === openList || (lastMark === comma && this.openLists > 0)
    );
  }

  private between(character: string): void {
    if (' \t\r\n,'.includes(character)) return;
    this.position.line = this.line;
    if (character === (this.isInArray ? ']' : '[')) {
      this.isInArray = !this.isInArray;
      return;
    }
    this.position.row = this.isInArray ? this.position.row + 1 : 0;
    this.fault =
      character === '{' ? null : `${quoted(character)} does not begin an object: ${form}`;
    if (this.fault !== null && this.isInArray) throw new InputError(this.fault);
    this.lastMark = this.openLists = 0;
    this.mayHaveRows = false;
    this.depth = 1;
    this.fieldCount = 0;
    this.length = 0;
  }

  private keep(piece: Buffer): void {
    this.pieces.push(piece);
    this.length += piece.length;
    if (this.length > maxJsonBytes)
      throw new InputError(`it has over ${maxJsonBytes} bytes: ${form}`);
  }

  private brokenRow(last: Buffer): JsonRow {
    this.keep(last);
    this.position.lastLine = Math.max(this.position.line, this.line - 1);
    const bytes = Buffer.concat(this.pieces.splice(0));
    const fault = this.fault ?? noEnd;
    this.depth = 0;
    this.isInString = this.isEscaped = false;
    return {
      fields: () => {
        throw new InputError(fault);
      },
      bytes: () => (bytes.at(-1) === lf ? bytes : Buffer.concat([bytes, Buffer.from('\n')])),
    };
  }

  private row(last: Buffer): JsonRow {
    this.keep(last);
    this.position.lastLine = this.line;
    const pieces = this.pieces.splice(0);
    const bytes = pieces.length === 1 ? last : Buffer.concat(pieces);
    const { fieldCount } = this;
    return {
      fields: (room, unread) => fieldsOf(without(unread, utf8Text(bytes)), fieldCount, room),
      bytes: () => Buffer.concat([bytes, Buffer.from('\n')]),
    };
  }
}

function fieldsOf(text: string, fieldCount: number, room: RecordRoom): Fields {
  const row = parseExactly(text, room) as Fields;
  if (Object.keys(row).length === fieldCount) return row;
  // `row_to_json` repeats names after a join, and `JSON.parse` keeps only the last value.
  const names = new Set<string>();
  forEachField(text, (name) => {
    if (names.has(name)) refuse(name, 'is the name of two fields: rename one');
    names.add(name);
  });
  return row;
}

/** Puts null in the place of these fields of a long row, so that they need no room. */
function without(unread: ReadonlySet<string>, text: string): string {
  if (unread.size === 0 || text.length <= maxValueBytes) return text;
  let [kept, end] = ['', 0];
  const left = new Set(unread);
  forEachField(text, (name, from, to) => {
    if (left.delete(name)) [kept, end] = [`${kept}${text.slice(end, from)}null`, to];
  });
  return kept + text.slice(end);
}
