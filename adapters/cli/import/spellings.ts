/**
 * Reads 04/03/2030 and 1,234 as other values of the file prove: 25/03/2030 in the same column, or
 * 12,5 in any column. A value that nothing settles is refused.
 */
import { InputError } from '../input.js';
import { splitAmount } from './currencies.js';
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
  /** By column: the first currency, and a description of its value. */
  private readonly currencies = new Map<Shape, { currency: string; proof: string }>();

  constructor(
    private readonly position: Position,
    private readonly flags: Pick<RowFlags, 'dates' | 'decimal'>,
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

  /** Writes an amount, or the number of a CSV cell, as JSON does. Any other text stays as it is. */
  bareNumberOf(cell: string, column: Shape, mark: CellMark | undefined): string {
    if (/^-?\d+$/.test(cell)) return cell;
    const { proofs } = this.mark;
    if (proofs[0] && !proofs[1] && /^-?\d+\.\d\d?$/.test(cell)) return cell;
    if (/\d\s?%$/.test(cell)) {
      refuse(cell, 'is a percentage, and 19% may be stored as 19 or 0.19: write it without %');
    }
    const amount = splitAmount(cell);
    if (amount === undefined) return mark === undefined ? cell : this.withPoint(cell, cell, mark);
    this.checkCurrency(cell, amount.currency, column);
    // An amount is formatted for people, so 1.234 € may be 1234 also in a file with commas.
    return this.withPoint(cell, amount.number, this.flags.decimal ?? 'unknown');
  }

  private checkCurrency(cell: string, currency: string, column: Shape): void {
    const type = column.types.join();
    if ((column.isInteger || type === 'bigint') && !column.isGiven) {
      const cause = `${quoted(cell)} has a currency, but a field of integers may count cents`;
      const remedy = `write cents, or if it counts whole ${currency}, give --types COLUMN=${type}`;
      throw new Ambiguity(`${cause}: ${remedy}`);
    }
    const first = this.currencies.get(column) ?? { currency, proof: this.describe(cell) };
    this.currencies.set(column, first);
    if (first.currency === currency) return;
    const cause = `${quoted(cell)} names its currency unlike ${first.proof}`;
    throw new Ambiguity(`${cause}: write the column in one currency, with one sign or code`);
  }

  private withPoint(cell: string, number: string, mark: CellMark): string {
    const text = number.replace(/[−－-．０-９]/g, (sign) =>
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
    const { dates } = this.flags;
    if (dates !== undefined) {
      const iso = readings[dates === 'day-first' ? 0 : 1];
      return iso ?? refuse(text, `is not a date with --dates ${dates}`);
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
    proofs[side] ??= this.describe(text);
  }

  private describe(text: string): string {
    return `${quoted(text)} in ${describeLine(this.position.line, this.position.row)}`;
  }
}
