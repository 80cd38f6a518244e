/**
 * Reads 04/03/2030 and 1,234 as other values of the file prove: 25/03/2030 in the same column, or
 * 12,5 in any column. A value that nothing settles is refused.
 */
import { InputError } from '../shell/input.js';
import { splitAmount, withLeadingMinus } from './currencies.js';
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

/** What is known of the dates that a column writes with one separator. */
interface DateEvidence extends Evidence {
  /** Some value can only end with its year of two digits, as 11/25/26 and 25-11-85 do. */
  hasYearLast?: true;
}

/** Unlike 1.234, these have one reading. */
const plainFraction = { '.': /^-?\d+\.(\d\d?|\d{4,})$/, ',': /^-?\d+,(\d\d?|\d{4,})$/ };
const orderHint = 'give --dates day-first or --dates month-first';
const centuryHint = 'give the first of its 100 years, as in --years-from 1950 for 1950 to 2049';
const monthBeforeYear = /^((0?[1-9]|1[0-2]) \d+|\d+ (0?[1-9]|1[0-2]|[a-z]+)) \d\d$/i;
const yearMonthDay = /^\d\d (0?[1-9]|1[0-2]|[a-z]+) (0?[1-9]|[12]\d|3[01])$/i;

export class Ambiguity extends InputError {}

export class Spellings {
  /** Whether `learn` has met an ambiguous value. */
  hasDoubts = false;
  private isLearning = false;
  private readonly mark: Evidence = { remedy: markHint, proofs: [] };
  /** By column and separator, since 25.03.2030 proves nothing about 04/03/2030. */
  private readonly orders = new Map<Shape, Record<string, DateEvidence>>();
  /** By column: the first currency, and a description of its value. */
  private readonly currencies = new Map<Shape, { currency: string; proof: string }>();

  constructor(
    private readonly position: Position,
    private readonly flags: Pick<RowFlags, 'dates' | 'decimal' | 'yearsFrom'>,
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
    const known = mark && this.knownMark;
    if (known && plainFraction[known].test(cell)) return cell.replace(',', '.');
    if (/\d\s?%$/.test(cell)) {
      refuse(cell, 'is a percentage, and 19% may be stored as 19 or 0.19: write it without %');
    }
    const signed = withLeadingMinus(cell);
    const amount = splitAmount(signed);
    if (amount === undefined) return mark === undefined ? cell : this.withPoint(cell, signed, mark);
    this.checkCurrency(cell, amount.currency, column);
    // An amount is formatted for people, so 1.234 € may be 1234 also in a file with commas.
    return this.withPoint(cell, amount.number, this.flags.decimal ?? 'unknown');
  }

  /** Undefined: the file has shown no decimal mark so far, or both. */
  private get knownMark(): DecimalMark | undefined {
    const [point, comma] = this.mark.proofs;
    if (point === undefined && comma === undefined) return this.flags.decimal;
    return comma === undefined ? '.' : point === undefined ? ',' : undefined;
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
    const readings = readingsOf(text, (day) => this.addCentury(text, day, column));
    if (readings[0] === readings[1]) return readings[0] ?? text;
    const { dates } = this.flags;
    if (dates === 'day-first' || dates === 'month-first') {
      const iso = readings[dates === 'day-first' ? 0 : 1];
      return iso ?? refuse(text, `is not a date with --dates ${dates}`);
    }
    return this.choose(text, readings, this.orderOf(text, column)) ?? text;
  }

  /** Only `--dates` puts the year first, or the typo 31-11-26 would prove that for its column. */
  private addCentury(text: string, day: string, column: Shape): string {
    const { dates, yearsFrom } = this.flags;
    const mayBeFirst = dates === undefined && yearMonthDay.test(day);
    const evidence = this.orderOf(text, column);
    if (!mayBeFirst && monthBeforeYear.test(day)) evidence.hasYearLast = true;
    const isDoubtful = mayBeFirst && !evidence.hasYearLast;
    if (yearsFrom === undefined || isDoubtful) {
      if (!this.isLearning) throw this.shortYearError(text, isDoubtful);
      this.hasDoubts = true;
    }
    const from = yearsFrom ?? 2000;
    return day.replace(dates === 'year-first' ? /^\d\d(?= )/ : /\d\d$/, (digits) =>
      String(from + ((Number(digits) + 100 - (from % 100)) % 100)),
    );
  }

  private shortYearError(text: string, isDoubtful: boolean): Ambiguity {
    const causes = [
      isDoubtful && 'may begin with its year: give --dates year-first, day-first or month-first',
      this.flags.yearsFrom === undefined && `does not tell its century: ${centuryHint}`,
    ];
    return new Ambiguity(`${quoted(text)} ${causes.filter(Boolean).join('. It also ')}`);
  }

  private orderOf(text: string, column: Shape): DateEvidence {
    const bySeparator = this.orders.get(column) ?? {};
    this.orders.set(column, bySeparator);
    const separator = /\D/.exec(text)?.[0] ?? '';
    return (bySeparator[separator] ??= { remedy: orderHint, proofs: [] });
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
