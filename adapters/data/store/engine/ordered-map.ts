/**
 * Records in the order of their keys: a tree of pages. With a node of the tree for each record, a
 * small one would take twice the memory, all of it within the limit of the heap.
 */
import type { Key, Range } from '../keys.js';
import { allKeys, keyAfter } from '../keys.js';
import type { Heads, Listener, Records } from '../records.js';
import { bytesPerKey } from '../records.js';
import { fitsInPage, Page, slotBytes, totalBytes } from './page.js';
import type { Fields, StoredRecord } from '../record.js';
import { briefCopyOf, expiryOf, headBytes, keyOf, placeIn, sizeOf, toRecord } from '../record.js';
import { newTree } from './tree.js';

export class OrderedMap implements Records {
  size = 0;
  readonly listeners = new Set<Listener>();
  private recordBytes = 0;
  private readonly pages = newTree<Page>();

  constructor() {
    this.pack('', []);
  }

  get bytes(): number {
    return this.recordBytes + this.size * (bytesPerKey - headBytes);
  }

  get heads(): Heads {
    return this;
  }

  get(key: Key): StoredRecord | null {
    const page = this.pageOf(key);
    const place = page.find(key);
    return place < 0 ? null : page.record(place);
  }

  set(fields: Fields): number {
    const { key } = fields;
    const page = this.pageOf(key);
    const found = page.find(key);
    const place = placeIn(found);
    const old = found < 0 ? null : page.record(place);
    const growth = sizeOf(fields) - (old?.length ?? 0);
    if (this.listeners.size > 0) {
      // Only a value of the same length overwrites the bytes of a record.
      const kept = old !== null && growth === 0 ? briefCopyOf(old) : old;
      for (const listener of this.listeners) listener(key, kept, fields.value);
    }
    const expiry = old === null ? 0 : expiryOf(old);
    if (growth === 0) {
      page.overwrite(place, fields);
      return expiry;
    }
    this.recordBytes += growth;
    if (old === null) this.size += 1;
    else page.remove(place);
    if (!page.insert(place, fields)) this.grow(page, place, toRecord(fields));
    else if (growth < 0 && page.isSparse) this.shrink(page);
    return expiry;
  }

  append(records: readonly StoredRecord[]): void {
    if (records.length === 0) return;
    const last = this.pageOf(allKeys.end);
    let { start, usedBytes } = last;
    let held = last.records();
    for (const record of records) {
      if (!fitsInPage(held.length + 1, usedBytes + record.length)) {
        this.pack(start, held);
        [start, held, usedBytes] = [keyOf(record), [], 0];
      }
      held.push(record);
      usedBytes += record.length;
    }
    this.pack(start, held);
    this.size += records.length;
    this.recordBytes += totalBytes(records);
  }

  delete(key: Key): boolean {
    const page = this.pageOf(key);
    const place = page.find(key);
    if (place < 0) return false;
    const old = page.record(place);
    for (const listener of this.listeners) listener(key, old, null);
    this.size -= 1;
    this.recordBytes -= old.length;
    page.remove(place);
    if (page.count === 0 && page.start !== '') this.drop(page);
    else if (page.isSparse) this.shrink(page);
    return true;
  }

  *scan(range: Range, isReversed = false): Generator<StoredRecord, void> {
    for (const page of this.pagesOf(range, isReversed)) {
      const [low, high] = [page.placeOf(range.start), page.placeOf(range.end)];
      for (let step = 0; step < high - low; step += 1) {
        yield page.record(isReversed ? high - 1 - step : low + step);
      }
    }
  }

  /** Reads the records of two pages at most. */
  count(range: Range): number {
    if (range.start >= range.end) return 0;
    const [first, last] = [this.pageOf(range.start), this.pageOf(range.end)];
    let count = last.placeOf(range.end) - first.placeOf(range.start);
    this.pages.forRange(first.start, last.start, false, (_, page) => void (count += page.count));
    return count;
  }

  private pageOf(key: Key): Page {
    return this.pages.getPairOrNextLower(key)?.[1] as Page;
  }

  private *pagesOf({ start, end }: Range, isReversed: boolean): Generator<Page, void> {
    const first = this.pageOf(start).start;
    const { pages } = this;
    for (const [at, page] of isReversed ? pages.entriesReversed(end) : pages.entries(first)) {
      if (at < first || at > end) return;
      yield page;
    }
  }

  private grow(page: Page, place: number, record: StoredRecord): void {
    // Keys often arrive in order, so a full page stays full.
    if (place === page.count && !fitsInPage(place + 1, page.usedBytes + record.length)) {
      const start = keyAfter(keyOf(page.record(place - 1)));
      const isFilling = place > 1 && page.start === this.pages.maxKey();
      const expectedBytes = isFilling ? page.usedBytes + slotBytes * place : 0;
      return void this.pages.set(start, new Page(start, [record], expectedBytes));
    }
    const records = page.records();
    records.splice(place, 0, record);
    this.pack(page.start, records);
  }

  private drop({ start }: Page): void {
    this.pages.delete(start);
    const previous = this.pageOf(start);
    if (previous.count > 0) this.join(previous, this.pages.nextHigherPair(start)?.[1]);
  }

  private shrink(page: Page): void {
    const isJoined =
      this.join(this.pages.nextLowerPair(page.start)?.[1], page) ||
      this.join(page, this.pages.nextHigherPair(page.start)?.[1]);
    if (!isJoined) this.pack(page.start, page.records());
  }

  /** False: they do not fit into one page. */
  private join(low: Page | undefined, high: Page | undefined): boolean {
    if (low === undefined || high === undefined) return false;
    if (!fitsInPage(low.count + high.count, low.usedBytes + high.usedBytes)) return false;
    this.pages.delete(high.start);
    this.pack(low.start, [...low.records(), ...high.records()]);
    return true;
  }

  private pack(start: Key, records: readonly StoredRecord[]): void {
    if (fitsInPage(records.length, totalBytes(records))) {
      return void this.pages.set(start, new Page(start, records));
    }
    const half = records.length >> 1;
    this.pack(start, records.slice(0, half));
    this.pack(keyOf(records[half] as StoredRecord), records.slice(half));
  }
}
