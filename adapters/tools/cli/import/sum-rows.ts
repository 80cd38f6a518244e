/** Refuses the rows in which a spreadsheet sums up other rows, and the footers below its rows. */
import { refuse } from './scalars.js';
import { isCharge, isCompoundLabel, isLabel, mayBeLabel, mayBeName } from './sum-labels.js';

type Cells = readonly (readonly [name: string, cell: unknown])[];

interface Column {
  sum: number;
  /** The number of its values that are not 0. */
  addends: number;
  /** The number of its cells that are not blank. */
  filled: number;
}

interface Amount {
  readonly column: Column;
  readonly amount: number;
}

interface Row {
  readonly key: string;
  /** The numbers and the other cells, both without the key and the blank ones. */
  readonly amounts: Amount[];
  readonly texts: string[];
  readonly filled: Column[];
}

const sumsUp = 'looks like a row that sums up others';
const isFooter = 'looks like a footer, such as a line of tax or shipping';
const remedy = 'delete the row, or give --keep-sums if each row of the file is a record';
/** As in "Source: ERP" or "* without tax". */
const noteMarks = /:(\s|$)|^[*©]/;

export class SumRows {
  /** Those of the first row. */
  private readonly columns = new Map<string, Column>();
  private rows = 0;
  /** NaN: some key is no number. */
  private keySum = 0;
  private hasDigitKeys = true;
  private hasSpacedKey = false;
  private hasMarkedKey = false;
  /** Whether a row has had nothing but its key. */
  private hasBareRow = false;
  private hasRefusedSums = false;

  /** Throws an InputError for sums or a footer. `valueOf`: what the record has for a column. */
  add(cells: Cells, keyColumn: string, key: string, valueOf: (name: string) => unknown): void {
    const row: Row = { key, amounts: [], texts: [], filled: [] };
    const { amounts, texts, filled } = row;
    let isBare = true;
    for (const [name, cell] of cells) {
      if (name === keyColumn) continue;
      if (this.rows === 0) this.columns.set(name, { sum: 0, addends: 0, filled: 0 });
      const column = this.columns.get(name);
      if (isBlank(cell)) continue;
      isBare = false;
      if (column !== undefined) filled.push(column);
      const amount = amountOf(cell, valueOf(name));
      if (!Number.isFinite(amount)) texts.push(typeof cell === 'string' ? cell : '');
      else if (column !== undefined) amounts.push({ column, amount });
    }

    const label = this.findLabel(row);
    if (label !== undefined) {
      this.hasRefusedSums = true;
      refuse(label, `${sumsUp}: ${remedy}`);
    }
    if (isBare && this.isNote(key)) refuse(key, `looks like a note below the rows: ${remedy}`);
    if (this.isFooter(row)) refuse(key, `${isFooter}: ${remedy}`);

    this.rows += 1;
    this.keySum += Number(key);
    this.hasDigitKeys &&= /\d/.test(key);
    this.hasSpacedKey ||= key.includes(' ');
    this.hasMarkedKey ||= noteMarks.test(key);
    this.hasBareRow ||= isBare;
    for (const column of filled) column.filled += 1;
    for (const { column, amount } of amounts) {
      column.sum += amount;
      if (amount !== 0) column.addends += 1;
    }
  }

  /** For a row whose key is invalid. Throws if a label stands in for the key. */
  checkKeyless(cells: Cells, keyCell: unknown): void {
    for (const cell of isBlank(keyCell) ? cells.map(([, each]) => each) : [keyCell]) {
      if (typeof cell !== 'string') continue;
      if (isLabel(cell)) {
        this.hasRefusedSums = true;
        refuse(cell, `${sumsUp}: delete the row`);
      }
      if (isCharge(cell) && !mayBeName(cell)) refuse(cell, `${isFooter}: delete the row`);
    }
  }

  /** The text that names a row of sums. Undefined: it is a record. */
  private findLabel(row: Row): string | undefined {
    if (mayBeLabel(row.key) && this.isLabelledByKey(row)) return row.key;
    const mayStandOut = row.filled.length < this.columns.size || this.isOddKey(row.key);
    const isSuspect = row.texts.length === 1 && (mayStandOut || this.hasRefusedSums);
    if (!isSuspect && !hasSum(row, 1)) return undefined;
    const label = row.texts.find((text) => mayBeLabel(text) && this.isLabelledBy(text, row));
    return label ?? (this.isUnlabelledSum(row) ? row.key : undefined);
  }

  /** The numbers of "Total" need not add up: they may be stale, an average, or in the first row. */
  private isLabelledByKey(row: Row): boolean {
    const { key, amounts, texts } = row;
    const hasNoName = texts.every(isLabel);
    if (hasNoName && this.standsOut(row)) return true;
    if (!isLabel(key)) return hasSum(row, 2) || hasOnlySums(row, 1);
    return hasSum(row, 1) || this.isOddKey(key) || (hasNoName && amounts.length > 0);
  }

  /** The row has a key of its own, so a number that only repeats the one above proves nothing. */
  private isLabelledBy(text: string, row: Row): boolean {
    if (!isLabel(text)) return hasOnlySums(row, 2);
    if (hasSum(row, isCompoundLabel(text) ? 1 : 2)) return true;
    return row.texts.length === 1 && (this.hasRefusedSums || this.standsOut(row));
  }

  /** The less a row says, the more values its sums need: 1, 2 and 3 add up by chance. */
  private isUnlabelledSum(row: Row): boolean {
    const { key, texts, filled } = row;
    if (!hasSum(row, 2)) return false;
    if (texts.length === 0 && this.isOddKey(key) && this.hasGap(filled)) return true;
    if (!this.standsOut(row)) return false;
    // The key must be no ordinary id: a word, or the sum of the keys above it.
    if (!/\d/.test(key)) return texts.length === 0 && hasOnlySums(row, 2);
    const isPlain = texts.length <= 1 && !/\d/.test(texts.join(''));
    return isPlain && Number(key) === this.keySum && hasOnlySums(row, texts.length > 0 ? 2 : 3);
  }

  private isNote(key: string): boolean {
    if (this.rows === 0 || this.hasBareRow) return false;
    return this.isUnlikeIds(key) || (!this.hasMarkedKey && noteMarks.test(key));
  }

  /** A row with a name is a record among keys such as "ann1", but not among numbers. */
  private isFooter(row: Row): boolean {
    const { key, amounts, texts, filled } = row;
    if (this.rows === 0) return false;
    if (this.isUnlikeIds(key)) {
      if (isCharge(key) && (!mayBeName(key) || !Number.isNaN(this.keySum))) return true;
      return (!Number.isNaN(this.keySum) || !hasName(texts)) && this.hasGap(filled);
    }
    if (amounts.length === 0 || !isCharge(key)) return false;
    if (this.hasGap(filled)) return true;
    return !hasName(texts) && (!mayBeName(key) || hasSum(row, 2));
  }

  /** Each key above it has a digit. This one has none, or is the first phrase, as "VAT 19%". */
  private isUnlikeIds(key: string): boolean {
    return this.isOddKey(key) || (this.hasDigitKeys && !this.hasSpacedKey && key.includes(' '));
  }

  private standsOut({ key, filled }: Row): boolean {
    return this.isOddKey(key) || this.hasGap(filled);
  }

  /** Whether the row leaves a cell blank that each row above it fills. */
  private hasGap(filled: readonly Column[]): boolean {
    const isFull = (column: Column): boolean => column.filled === this.rows;
    return filled.filter(isFull).length < [...this.columns.values()].filter(isFull).length;
  }

  private isOddKey(key: string): boolean {
    return this.rows > 0 && this.hasDigitKeys && !/\d/.test(key);
  }
}

/** A spreadsheet may round a sum to cents. */
function isSum({ column: { sum, addends }, amount }: Amount, minAddends: number): boolean {
  return addends >= minAddends && Math.abs(sum - amount) < 0.01 + Math.abs(sum) * 1e-12;
}

function hasSum({ amounts }: Row, minAddends: number): boolean {
  return amounts.some((each) => isSum(each, minAddends));
}

function hasOnlySums({ amounts }: Row, minAddends: number): boolean {
  return amounts.length > 0 && amounts.every((each) => isSum(each, minAddends));
}

function hasName(texts: readonly string[]): boolean {
  return texts.some((text) => /\p{L}/u.test(text));
}

function isBlank(cell: unknown): boolean {
  return cell === undefined || cell === null || cell === '';
}

/** NaN: the cell is no number. */
function amountOf(cell: unknown, value: unknown): number {
  if (typeof value === 'number' || typeof value === 'bigint') return Number(value);
  if (typeof value === 'object' || typeof value === 'boolean') return NaN;
  return typeof cell === 'string' || typeof cell === 'number' ? Number(cell) : NaN;
}
