/** Refuses the rows in which a spreadsheet sums up the rows above them. */
import { refuse } from './scalars.js';

interface Column {
  readonly name: string;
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

const words =
  '(sub-?)?tota(l[se]?|al)|sum(s|me|ma)?|somme|(ins)?gesamt(summe)?|average|итого|合計|合计';
/** As in "Total", "Fruit total" or "Sum 2030:". */
const label = new RegExp(`(^|\\s)(${words})\\P{L}*$`, 'iu');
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
    const amounts: Amount[] = [];
    const texts: string[] = [];
    const filled: Column[] = [];
    for (const [name, cell] of cells) {
      if (this.rows === 0) this.columns.set(name, { name, sum: 0, addends: 0, filled: 0 });
      const column = this.columns.get(name);
      if (cell === undefined || cell === null || cell === '') continue;
      if (column !== undefined) filled.push(column);
      const amount = amountOf(cell, valueOf(name));
      if (!Number.isFinite(amount)) texts.push(typeof cell === 'string' ? cell : '');
      else if (column !== undefined) amounts.push({ column, amount });
    }

    if (texts.length <= 1 || amounts.some((each) => isSum(each, 1))) {
      const name = [key, texts[0] ?? ''].find(isLabel);
      // The less a row says, the more values its sums need: ids such as 1, 2, 3 add up by chance.
      const sums = amounts.filter((each) => isSum(each, name ? 1 : texts.length > 0 ? 2 : 3));
      const hasSum = sums.some(({ column }) => column.name !== keyColumn);
      const standsOut = (): boolean =>
        texts.length <= 1 && (this.isOddKey(key) || this.hasGap(filled));
      // Without a known label, each number must be a sum, and the key must be no ordinary id.
      const isAllSums = hasSum && sums.length === amounts.length && !/\d/.test(texts.join(''));
      if (name ? hasSum || standsOut() : isAllSums && standsOut()) {
        const remedy = 'delete the row, or give --keep-sums if it is a record';
        refuse(name ?? key, `looks like a row that sums up those above it: ${remedy}`);
      }
    }

    this.rows += 1;
    this.hasDigitKeys &&= /\d/.test(key);
    for (const column of filled) column.filled += 1;
    for (const { column, amount } of amounts) {
      column.sum += amount;
      if (amount !== 0) column.addends += 1;
    }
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

function isLabel(text: string): boolean {
  return text.length <= maxLabelLength && label.test(text);
}

/** NaN: the cell is no number. */
function amountOf(cell: unknown, value: unknown): number {
  if (typeof value === 'number' || typeof value === 'bigint') return Number(value);
  if (typeof value === 'object' || typeof value === 'boolean') return NaN;
  return typeof cell === 'string' || typeof cell === 'number' ? Number(cell) : NaN;
}
