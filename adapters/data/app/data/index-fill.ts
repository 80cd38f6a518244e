/**
 * Builds indexes from stored records: it reads the records, sorts their entries, and writes those
 * in order. In the order of the records, nearly each entry would change another page.
 */
import type { Fields, Key, Records, StoredRecord } from '../../store/internal.js';
import { fieldsOf, keyAfter, keyOf, Sorter, valueOf, withPrefix } from '../../store/internal.js';
import { entriesOf } from './entries.js';
import type { IndexLayout, TableLayout } from './layout.js';
import { indexPrefix } from './layout.js';
import { decodeRow, firstRecords } from './rows.js';

/** A step ends at the first of them. It never splits the entries of a record. */
export const perStep = { records: 64, entries: 128, bytes: 64 << 10 };

/** Sorters keep their runs here. No index has this number, and it is before all that they have. */
export const scratchPrefix: Key = indexPrefix(0);

/** Adds the entries of some records from `start` on. Returns where to go on, or null at the end. */
export function collectSome(
  table: TableLayout,
  start: Key,
  keys: Records,
  sorter: Sorter,
): Key | null {
  const rest = keys.scan({ start, end: withPrefix(table.prefix).end });
  const maxCount = sorter.count + perStep.entries;
  let key: Key | null = null;
  for (const record of firstRecords(rest, perStep.records, perStep.bytes, keys.beginStep?.())) {
    key = keyOf(record);
    const id = key.slice(table.prefix.length);
    const row = decodeRow(table, valueOf(record));
    for (const index of table.indexes) {
      for (const entry of entriesOf(index, id, row)) sorter.add(entry);
    }
    if (sorter.count >= maxCount) break;
  }
  return key === null ? null : keyAfter(key);
}

/** Fills new indexes of a table that is in use. They share one pass over its records. */
export class IndexFill {
  /** Exactly the records before this key have been read. */
  next: Key;
  /** Null while it reads records. */
  entries: { written: number; readonly total: number } | null = null;
  private sorter: Sorter | undefined;
  private sorted: Iterator<StoredRecord[], void> | undefined;

  /** `table` has only the new indexes. */
  constructor(readonly table: TableLayout) {
    this.next = table.prefix;
  }

  /** Of all that it writes. Drop them in this order: the first is named after the second. */
  get prefixes(): Key[] {
    return [this.scratch, ...this.table.indexes.map(({ prefix }) => prefix)];
  }

  /** Does a short step, and returns the entries to write now. Null: the indexes are complete. */
  step(keys: Records, derived: Records): Fields[] | null {
    const sorter = (this.sorter ??= new Sorter(derived, this.scratch));
    if (this.entries === null) {
      const next = collectSome(this.table, this.next, keys, sorter);
      this.next = next ?? withPrefix(this.table.prefix).end;
      if (next !== null) return [];
      this.entries = { written: 0, total: sorter.count };
    }
    const { done, value } = (this.sorted ??= sorter.sorted()).next();
    if (done === true) return null;
    this.entries.written += value.length;
    return value.map(fieldsOf);
  }

  private get scratch(): Key {
    return scratchPrefix + (this.table.indexes[0] as IndexLayout).prefix;
  }
}
