/** Gives the values of a row the types of their fields. */
import { fromTagged, maxDepth, tagExamples } from '../../../data/app/admin/internal.js';
import type { Fields } from '../../../data/app/internal.js';
import { fieldOf } from '../../../data/app/internal.js';
import { InputError } from '../shell/input.js';
import type { Cell } from './csv-rows.js';
import { parseExactly } from './json-rows.js';
import { RecordRoom } from './record-room.js';
import type { RowFlags } from './row-flags.js';
import { columnTypes } from './row-flags.js';
import type { TimeUnit } from './scalars.js';
import { bigintOf, booleanOf, bytesOf, dateOf, numberOf, refuse } from './scalars.js';
import type { Shape } from './shape.js';
import type { CellMark, Spellings } from './spellings.js';

/** As the text of `--null`, it makes an empty cell with quotes the same as one without. */
export const emptyQuotes = '""';

const numberTags = ['$numberInt', '$numberLong', '$numberDouble', '$numberDecimal'];

/** Whether `parseExactly` has made this of a number. */
export function isJsonNumber(json: unknown): boolean {
  if (typeof json !== 'object') return typeof json === 'number';
  return numberTags.some((tag) => fieldOf(json, tag) !== undefined);
}

/**
 * Each method throws an error with a remedy. Undefined as a result leaves the field out.
 * All formats share `noValue` and `ofString`. `ofCell` only decides which of them a cell is.
 */
export class Values {
  /** The place of the current value within its column. It stays when a method throws. */
  readonly path: (string | number)[] = [];
  readonly room = new RecordRoom();

  /** `keepsUnknown`: the record may have fields that the schema does not declare. */
  constructor(
    private readonly flags: Pick<RowFlags, 'zone' | 'null'>,
    private readonly keepsUnknown: boolean,
    private readonly spellings: Spellings,
  ) {}

  beginRow(): void {
    this.path.length = 0;
    this.room.clear();
  }

  ofCell(cell: Cell, shape: Shape, mark?: CellMark): unknown {
    const isEmpty = cell === undefined || (cell === '' && this.flags.null === emptyQuotes);
    const text = isEmpty ? (this.isEmptyCellText(shape) ? '' : null) : cell;
    if (text === null) return shape.isUndeclared ? undefined : noValue(shape);
    if (shape.allowsText) this.room.take(text.length);
    const isText = shape.isUndeclared || (text === '' && shape.allowsText);
    return isText ? text : this.ofString(text, shape, mark);
  }

  /** A field of a JSON row. SQLite writes a column with JSON as a text. */
  ofColumn(json: unknown, shape: Shape): unknown {
    const isParsed = typeof json === 'string' && shape.types.join() === 'json';
    const value = isParsed ? this.ofString(json, shape) : this.ofJson(json, shape);
    const { null: nullText } = this.flags;
    if (nullText === emptyQuotes) return value === '' ? this.ofCell(undefined, shape) : value;
    const isScalar = typeof value === 'string' || typeof value === 'number';
    return nullText && isScalar && String(value) === nullText ? this.ofCell(null, shape) : value;
  }

  private ofJson(json: unknown, shape: Shape): unknown {
    if (json === null) return noValue(shape);
    if (typeof json === 'string') {
      if (shape.isIsoDay) return this.dayOf(json, shape);
      const isText = shape.allowsText || (shape.isGiven && shape.types[0] === 'json');
      return isText ? json : this.ofString(json, shape);
    }
    if (typeof json === 'number') {
      return fits('number', shape) ? json : this.ofText(`${json}`, shape);
    }
    if (typeof json === 'boolean') {
      const isConverted = shape.isGiven || shape.types.join() === 'text';
      return isConverted && !fits('boolean', shape) ? this.ofText(`${json}`, shape) : json;
    }
    if (this.path.length === maxDepth) throw new InputError(`it is nested over ${maxDepth} deep`);
    const fields = Array.isArray(json) ? [] : Object.entries(json as Fields);
    const [tag = '', content] = fields[0] ?? [];
    const tagged = fields.length === 1 ? this.ofTag(tag, content, shape) : null;
    if (tagged !== null) return tagged;
    if (shape.isGiven && !fits('json', shape)) {
      throw new InputError(`a list or an object is no ${shape.types.join()}: correct --types`);
    }
    if (Array.isArray(json)) {
      return json.map((item, at) => this.ofPart(at, item, shape.item(at)) ?? null);
    }
    for (const field of fields) field[1] = this.ofPart(field[0], field[1], shape.field(field[0]));
    return Object.fromEntries(fields.filter(([, part]) => part !== undefined));
  }

  /** Without a text for no value, an empty cell is no value wherever the field can have none. */
  private isEmptyCellText({ allowsText, allowsNull, isRequired, isUndeclared }: Shape): boolean {
    const hasNullText = this.flags.null && this.flags.null !== emptyQuotes;
    if (hasNullText) return isUndeclared ? this.keepsUnknown : allowsText;
    return allowsText && isRequired && !allowsNull;
  }

  /** Where a blank text or that of `--null` can't be a value, it is no value, also in quotes. */
  private ofString(text: string, shape: Shape, mark?: CellMark): unknown {
    if (shape.allowsText) return this.ofText(text, shape);
    if (text.trim() === '') return noValue(shape);
    try {
      return this.ofText(text, shape, mark);
    } catch (error) {
      if (text.trim() === this.flags.null) return noValue(shape);
      throw error;
    }
  }

  private ofPart(name: string | number, json: unknown, shape: Shape): unknown {
    this.path.push(name);
    const value = this.ofJson(json, shape);
    this.path.pop();
    return value;
  }

  /** Reads Mongo's Extended JSON, and the tags of an export. Null: it is an ordinary object. */
  private ofTag(tag: string, content: unknown, shape: Shape): unknown {
    if (typeof content === 'string') {
      if (tag === '$oid' || tag === '$uuid') return this.ofJson(content, shape);
      if (tag === '$bigint' && !fits('bigint', shape) && shape.types.length === 1) {
        return this.ofText(content, shape);
      }
      if (numberTags.includes(tag)) {
        return fits('number', shape) ? numberOf(content) : this.ofText(content, shape);
      }
    }
    if (tag === '$date') {
      const ms = typeof content === 'number' ? content : Number(fieldOf(content, '$numberLong'));
      const date = typeof content === 'string' ? this.dateOf(content, shape) : new Date(ms);
      if (Number.isNaN(date.getTime())) throw new InputError(`write it as ${tagExamples.$date}`);
      return fits('date', shape) ? date : this.ofText(date.toISOString(), shape);
    }
    if (tag === '$binary') {
      const bytes = fromTagged({ $bytes: fieldOf(content, 'base64') }) as Uint8Array;
      const isUuid = Number(fieldOf(content, 'subType')) === 4 && shape.types.includes('text');
      if (!isUuid) return bytes;
      return Buffer.from(bytes)
        .toString('hex')
        .replace(/(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');
    }
    return Object.hasOwn(tagExamples, tag) ? fromTagged({ [tag]: content }) : null;
  }

  private ofText(given: string, shape: Shape, mark?: CellMark): unknown {
    const text = given.trim();
    switch (shape.types.length === 1 ? shape.types[0] : null) {
      case 'text':
        return shape.isIsoDay ? this.dayOf(text, shape) : given;
      case 'number':
        if (/^\d{4}-\d\d-/.test(text)) {
          refuse(text, 'is not a number: --types COLUMN=ms stores milliseconds since 1970');
        }
        return numberOf(this.spellings.bareNumberOf(text, shape, mark));
      case 'bigint':
        return bigintOf(this.spellings.bareNumberOf(text, shape, mark));
      case 'boolean':
        return booleanOf(text);
      case 'date':
        return this.dateOf(text, shape);
      case 'epoch-s':
        return this.dateOf(text, shape, 's');
      case 'epoch-ms':
        return this.dateOf(text, shape, 'ms');
      case 'ms':
        return this.dateOf(text, shape).getTime();
      case 'iso':
        return this.dateOf(text, shape).toISOString();
      case 'bytes':
        return bytesOf(text);
      case 'json':
        return this.ofJson(jsonOf(text, this.room), shape);
      default:
        return refuse(
          text,
          `has no single type in the schema: give --types COLUMN=${columnTypes.join('|')}`,
        );
    }
  }

  private dayOf(text: string, shape: Shape): string {
    return /^\d{4}-\d\d-\d\d/.test(text) ? text : this.spellings.isoOf(text, shape);
  }

  private dateOf(text: string, shape: Shape, unit?: TimeUnit): Date {
    return dateOf(text, this.flags.zone, unit, (other) => this.spellings.isoOf(other, shape));
  }
}

/** A field that is left out gets its default. If it needs a value, the schema refuses it. */
function noValue({ allowsNull }: Shape): null | undefined {
  return allowsNull ? null : undefined;
}

/** Whether a value of this type stays as it is. If it is wrong, the schema refuses it. */
function fits(type: string, { types }: Shape): boolean {
  return types.includes(type) || types.every((each) => each === 'json');
}

function jsonOf(text: string, room: RecordRoom): unknown {
  try {
    return parseExactly(text, room);
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    return refuse(text, 'is not JSON: write it as ["a"] or {"a":1}, in Postgres with to_json()');
  }
}
