/**
 * Reads 04/03/2030 and 1,234 as other values of the file prove: 25/03/2030 in the same column, or
 * 12,5 in any column. A value that nothing settles is refused.
 */
import { InputError } from '../input.js';
import { lookAheadText } from './look-ahead.js';
import type { Position } from './position.js';
import { describeLine } from './position.js';
import type { RowFlags } from './row-flags.js';
import type { DecimalMark } from './scalars.js';
import { markHint, quoted, refuse, withPoint } from './scalars.js';
import type { Shape } from './shape.js';
import { readingsOf } from './written-dates.js';

/** `point-by-default`: 1.234 has a decimal point, but is ambiguous beside decimal commas. */
export type CellMark = DecimalMark | 'unknown' | 'point-by-default';

/** What a text means in each of two spellings. Undefined: it is invalid in that one. */
type Readings = readonly [string | undefined, string | undefined];
type Side = 0 | 1;

/** What is known of the choice between two spellings. */
interface Evidence {
  readonly remedy: string;
  /** Describes the first value that is valid only in this spelling. */
  readonly proofs: [string?, string?];
  /** The spelling in which an ambiguous value was read. */
  used?: Side;
}

const orderHint = 'give --dates day-first or --dates month-first';

export class Ambiguity extends InputError {}

export class Spellings {
  /** Whether `learn` has met an ambiguous value. */
  hasDoubts = false;
  private isLearning = false;
  private readonly mark: Evidence = { remedy: markHint, proofs: [] };
  /** By column and separator, since 25.03.2030 proves nothing about 04/03/2030. */
  private readonly orders = new Map<Shape, Record<string, Evidence>>();

  constructor(
    private readonly position: Position,
    private readonly order: RowFlags['dates'],
  ) {}

  /** While `read` runs, an ambiguous value gets any of its readings. */
  learn<Result>(read: () => Result): Result {
    this.isLearning = true;
    try {
      return read();
    } finally {
      this.isLearning = false;
    }
  }

  /** Writes the number of a CSV cell as JSON does. Any other text stays as it is. */
  withPoint(cell: string, mark: CellMark | undefined): string {
    if (mark === undefined || /^-?\d+$/.test(cell)) return cell;
    const { proofs } = this.mark;
    if (proofs[0] && !proofs[1] && /^-?\d+\.\d\d?$/.test(cell)) return cell;
    const text = cell.replace(/[−－-．０-９]/g, (sign) =>
      sign === '−' ? '-' : sign.normalize('NFKC'),
    );
    if (mark === '.' || mark === ',') {
      if (!/[.,]/.test(text)) return withPoint(text, mark) ?? cell;
      return withPoint(text, mark) ?? refuse(cell, `is not a number with --decimal ${mark}`);
    }
    const readings = [withPoint(text, '.'), withPoint(text, ',')] as const;
    const fallback = mark === 'point-by-default' && !text.includes(',') ? 0 : undefined;
    return this.choose(cell, readings, this.mark, fallback) ?? cell;
  }

  /** Writes a date in ISO 8601. Any other text stays as it is. */
  isoOf(text: string, column: Shape): string {
    const readings = readingsOf(text);
    if (readings[0] === readings[1]) return readings[0] ?? text;
    if (this.order !== undefined) {
      const iso = readings[this.order === 'day-first' ? 0 : 1];
      return iso ?? refuse(text, `is not a date with --dates ${this.order}`);
    }
    const bySeparator = this.orders.get(column) ?? {};
    this.orders.set(column, bySeparator);
    const separator = /\D/.exec(text)?.[0] ?? '';
    const evidence = (bySeparator[separator] ??= { remedy: orderHint, proofs: [] });
    return this.choose(text, readings, evidence) ?? text;
  }

  private choose(
    text: string,
    readings: Readings,
    evidence: Evidence,
    fallback?: Side,
  ): string | undefined {
    const [first, second] = readings;
    if (first === second) return first;
    if (first === undefined || second === undefined) {
      this.prove(text, first === undefined ? 1 : 0, evidence);
      return first ?? second;
    }
    if (this.isLearning) {
      this.hasDoubts = true;
      return first;
    }
    const { proofs, remedy } = evidence;
    const ambiguous = `${quoted(text)} may be ${first} or ${second}`;
    if (proofs[0] && proofs[1]) {
      const cause = `the file has both ${proofs[0]} and ${proofs[1]}`;
      throw new Ambiguity(`${ambiguous}, since ${cause}: write them in one way`);
    }
    const side = proofs[0] ? 0 : proofs[1] ? 1 : fallback;
    if (side === undefined || side !== (fallback ?? side)) {
      throw new Ambiguity(`${ambiguous}, and no value in ${lookAheadText} settles it: ${remedy}`);
    }
    evidence.used = side;
    return readings[side];
  }

  private prove(text: string, side: Side, { proofs, used = side }: Evidence): void {
    if (used !== side) {
      const earlier = proofs[used] ?? 'earlier values';
      const remedy = 'write them in one way, and import the whole file again';
      refuse(text, `is spelt unlike ${earlier}, so earlier rows may be misread: ${remedy}`);
    }
    proofs[side] ??= `${quoted(text)} in ${describeLine(this.position.line, this.position.row)}`;
  }
}
