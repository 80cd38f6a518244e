/** Refuses the rows in which a spreadsheet sums up the rows above them. */
import { refuse } from './scalars.js';

interface Column {
  sum: number;
  /** The number of its values that are not 0. */
  addends: number;
  /** The number of its cells that are not blank. */
  filled: number;
}

/** A word such as "Total", "Fruit total" or "Sum 2030:". */
const label =
  /(^|\s)((sub-?)?tota(l[se]?|al)|sum(s|me|ma)?|somme|(ins)?gesamt(summe)?|average|итого|合計|合计)\P{L}*$/iu;
const maxLabelLength = 60;

export class SumRows {
  /** Those of the first row. */
  private readonly columns = new Map<string, Column>();
  private rows = 0;
  private hasDigitKeys = true;

  /** Throws an InputError for a row of sums. `valueOf`: what the record has for a column. */
  add(
    cells: readonly (readonly [name: string, cell: unknown])[],
    keyColumn: string,
    key: string,
    valueOf: (name: string) => unknown,
  ): void {
    const amounts: [name: string, amount: number][] = [];
    const texts: string[] = [];
    const filled: Column[] = [];
    for (const [name, cell] of cells) {
      if (this.rows === 0) this.columns.set(name, { sum: 0, addends: 0, filled: 0 });
      const column = this.columns.get(name);
      if (cell === undefined || cell === null || cell === '') continue;
      if (column !== undefined) filled.push(column);
      const amount = amountOf(cell, valueOf(name));
      if (Number.isFinite(amount)) amounts.push([name, amount]);
      else texts.push(typeof cell === 'string' ? cell : '');
    }

    const name = [key, texts[0] ?? ''].find(isLabel);
    if (name !== undefined || texts.length <= 1) {
      const sums = amounts.filter((amount) => this.isSum(amount, name ? 1 : texts.length ? 2 : 3));
      const hasSum = sums.some(([column]) => column !== keyColumn);
      const standsOut = texts.length <= 1 && (this.hasGap(filled) || this.isOddKey(key));
      // Without a known label, each number must be a sum, and the key must be no ordinary id.
      const isAllSums = hasSum && sums.length === amounts.length && !/\d/.test(texts.join(''));
      if (name ? hasSum || standsOut : standsOut && isAllSums) {
        const remedy = 'delete the row, or give --keep-sums if it is a record';
        refuse(name ?? key, `looks like a row that sums up those above it: ${remedy}`);
      }
    }

    this.rows += 1;
    this.hasDigitKeys &&= /\d/.test(key);
    for (const column of filled) column.filled += 1;
    for (const [each, amount] of amounts) {
      const column = this.columns.get(each);
      if (column === undefined || amount === 0) continue;
      column.sum += amount;
      column.addends += 1;
    }
  }

  /** A spreadsheet rounds a sum of fractions, at least to cents. */
  private isSum([name, amount]: readonly [string, number], minAddends: number): boolean {
    const { sum = 0, addends = 0 } = this.columns.get(name) ?? {};
    return addends >= minAddends && Math.abs(sum - amount) < 0.01 + Math.abs(sum) * 1e-12;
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

function isLabel(text: string): boolean {
  return text.length <= maxLabelLength && label.test(text);
}

/** NaN: the cell is no number. */
function amountOf(cell: unknown, value: unknown): number {
  if (typeof value === 'number' || typeof value === 'bigint') return Number(value);
  return typeof cell === 'string' || typeof cell === 'number' ? Number(cell) : NaN;
}
