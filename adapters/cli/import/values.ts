/** Gives the values of a row the types of their fields. */
import { fromTagged, maxDepth, tagExamples } from '../../app/admin/record-text.js';
import type { Fields } from '../../app/data/rows.js';
import { fieldOf } from '../../app/data/rows.js';
import { InputError } from '../input.js';
import { parseExactly } from './json-rows.js';
import type { DecimalMark } from './scalars.js';
import { bigintOf, booleanOf, bytesOf, dateOf, numberOf, refuse, withPoint } from './scalars.js';
import type { Shape } from './shape.js';

export const columnTypes = 'text number bigint boolean date ms iso bytes json'.split(' ');

const numberTags = ['$numberInt', '$numberLong', '$numberDouble', '$numberDecimal'];

/** Each method throws an error with a remedy. Undefined as a result leaves the field out. */
export class Values {
  /** The place of the current value within its column. It stays when a method throws. */
  readonly path: (string | number)[] = [];
  /** Whether a time has lost digits beyond the millisecond. */
  hasCutTimes = false;

  constructor(private readonly zone: string | undefined) {}

  /** Null is an empty cell without quotes. */
  ofCell(cell: string | null, shape: Shape, mark: DecimalMark | undefined): unknown {
    const { types, allowsNull, isRequired, isUndeclared } = shape;
    if (isUndeclared) return cell ?? undefined;
    const mayBeText = types.includes('text') || types.length === 0;
    if (cell && (mayBeText || cell.trim() !== '')) return this.ofText(cell, shape, mark);
    if (mayBeText && (cell === '' || (isRequired && !allowsNull))) return '';
    return allowsNull ? null : undefined;
  }

  ofJson(json: unknown, shape: Shape): unknown {
    if (json === null) return shape.allowsNull ? null : undefined;
    if (typeof json === 'number')
      return fits('number', shape) ? json : this.ofText(`${json}`, shape);
    if (typeof json === 'string') return fits('text', shape) ? json : this.ofText(json, shape);
    if (typeof json !== 'object') return json;
    if (this.path.length === maxDepth) throw new InputError(`it is nested over ${maxDepth} deep`);
    if (Array.isArray(json))
      return json.map((item, at) => this.ofPart(at, item, shape.item(at)) ?? null);
    const fields = Object.entries(json as Fields);
    const [tag = '', content] = fields[0] ?? [];
    const tagged = fields.length === 1 ? this.ofTag(tag, content, shape) : null;
    if (tagged !== null) return tagged;
    const parts = fields.map(([name, part]) => [name, this.ofPart(name, part, shape.field(name))]);
    return Object.fromEntries(parts.filter(([, part]) => part !== undefined));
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
      if (tag === '$oid' || tag === '$uuid') return content;
      if (numberTags.includes(tag)) {
        return fits('number', shape) ? numberOf(content) : this.ofText(content, shape);
      }
    }
    if (tag === '$date') {
      const ms = typeof content === 'number' ? content : Number(fieldOf(content, '$numberLong'));
      const date = typeof content === 'string' ? this.dateOf(content) : new Date(ms);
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

  private ofText(given: string, shape: Shape, mark?: DecimalMark): unknown {
    const text = given.trim();
    switch (shape.types.length === 1 ? shape.types[0] : null) {
      case 'text':
        return given;
      case 'number':
        if (!/^\d{4}-\d\d-/.test(text)) return numberOf(withPoint(text, mark));
        return refuse(text, 'is not a number: --types COLUMN=ms stores milliseconds since 1970');
      case 'bigint':
        return bigintOf(withPoint(text, mark));
      case 'boolean':
        return booleanOf(text);
      case 'date':
        return this.dateOf(text);
      case 'ms':
        return this.dateOf(text).getTime();
      case 'iso':
        return this.dateOf(text).toISOString();
      case 'bytes':
        return bytesOf(text);
      case 'json':
        return this.ofJson(jsonOf(text), shape);
      default:
        return refuse(
          text,
          `has no single type in the schema: give --types COLUMN=${columnTypes.join('|')}`,
        );
    }
  }

  private dateOf(text: string): Date {
    const { date, isCut } = dateOf(text, this.zone);
    this.hasCutTimes ||= isCut;
    return date;
  }
}

/** Whether a value of this type stays as it is. If it is wrong, the schema refuses it. */
function fits(type: string, { types }: Shape): boolean {
  return types.includes(type) || types.every((each) => each === 'json');
}

function jsonOf(text: string): unknown {
  try {
    return parseExactly(text);
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    return refuse(text, 'is not JSON: write it as ["a"] or {"a":1}, in Postgres with to_json()');
  }
}
