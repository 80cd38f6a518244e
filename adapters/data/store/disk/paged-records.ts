/**
 * Records in the pages of a file, as a B+ tree whose links have checksums and counts. Each page of
 * about 4 kB is a row of SQLite.
 *
 * With a row of SQLite for each record, a checksum could show neither a missing row nor an old
 * block, and counting would read the whole range. Here a count reads two paths.
 *
 * A snapshot reads a copy-on-write view (views.ts). Reads are synchronous, so on a slow disk each
 * step of a snapshot, checksum, export, migration or new index also ends by time (`beginStep`).
 */
import { Pace } from '../../../node/replica/internal.js';
import { stepBytes } from '../frozen-range.js';
import type { Key, Range } from '../keys.js';
import { allKeys, keyAfter } from '../keys.js';
import type { Fields, StoredRecord } from '../record.js';
import { briefCopyOf, fieldsOf, headBytes, placeIn, sizeOf, valueOf } from '../record.js';
import type { Frozen, Heads, Listener, Records } from '../records.js';
import { bytesPerKey } from '../records.js';
import { isOverfull, isSparse, linkTo, shrink, split } from './balance.js';
import type { Block, Link } from './block.js';
import { blockBytes, itemOf, linkItem } from './block.js';
import { fetchingKeys, fetchRange } from './fetch-ahead.js';
import { scanFrozen } from './frozen-scan.js';
import type { Pages } from './pages.js';

/** A longer value has its own page, so that neither deleting it nor its neighbours read it. */
const maxInlineBytes = blockBytes / 2;

export interface SavedTree {
  readonly root: Link;
  readonly bytes: number;
}

/** The place of an item. */
interface Step {
  block: Block;
  readonly place: number;
  /** False: the key is missing, and belongs at this place. */
  readonly exists: boolean;
}

interface LeafChange {
  readonly added: number;
  readonly bytesBefore: number;
  readonly isAppended: boolean;
}

/** `once`: whole records, which the cache does not keep. */
type Reading = 'whole' | 'heads' | 'once';

/** All methods may throw a FileFault. */
export class PagedRecords implements Records {
  readonly listeners = new Set<Listener>();
  readonly heads: Heads = {
    get: (key) => this.find(key, 'heads'),
    scan: (range, isReversed = false) => this.walk(this.root, range, isReversed, 'heads'),
    fetchAhead: (items, keyOfItem) =>
      fetchingKeys(this.pages, () => this.root, items, keyOfItem, false),
  };
  bytes: number;
  private root: Link;
  /** Of the long records that listeners have got without their values. */
  private readonly linksOfHeads = new WeakMap<StoredRecord, Link>();

  constructor(
    private readonly pages: Pages,
    saved?: SavedTree,
  ) {
    this.root = saved?.root ?? linkTo(pages.create(false, []));
    this.bytes = saved?.bytes ?? 0;
  }

  get size(): number {
    return this.root.amount;
  }

  /** Call it before each commit of the pages. */
  seal(): SavedTree {
    this.root = this.pages.seal(this.root);
    return { root: this.root, bytes: this.bytes };
  }

  get(key: Key): StoredRecord | null {
    return this.find(key, 'whole');
  }

  set(fields: Fields): number {
    return this.put(fields, fields.value.length > maxInlineBytes ? this.apart(fields) : null);
  }

  append(records: readonly StoredRecord[]): void {
    for (let at = 0; at < records.length;) {
      const path = this.pathTo(allKeys.end);
      for (const step of path) step.block = this.pages.change(step.block);
      const { block: leaf } = path.pop() as Step;
      const [first, bytesBefore] = [at, leaf.usedBytes];
      // The record that overfills the leaf begins the next one.
      do {
        const record = records[at++] as StoredRecord;
        if (record.length > maxInlineBytes && valueOf(record).length > maxInlineBytes) {
          leaf.splice(leaf.count, 0, this.apart(fieldsOf(record)));
        } else leaf.push(record);
        this.bytes += record.length - headBytes + bytesPerKey;
      } while (at < records.length && !isOverfull(leaf));
      this.relink(path, leaf, { added: at - first, bytesBefore, isAppended: true });
    }
  }

  putBack(old: StoredRecord): void {
    const [fields, link] = [fieldsOf(old), this.linksOfHeads.get(old)];
    if (link === undefined) return void this.set(fields);
    this.pages.reuse(link.id);
    this.put(fields, linkItem(fields.key, link, fields.revision, fields.expiry), link.amount);
  }

  delete(key: Key): boolean {
    const path = this.pathTo(key);
    const { block, place, exists } = path.at(-1) as Step;
    if (!exists) return false;
    this.announce(key, block, place, null);
    this.release(block, place);
    this.splice(path, true);
    return true;
  }

  scan(range: Range, isReversed = false): Generator<StoredRecord, void> {
    return this.walk(this.root, range, isReversed, 'whole');
  }

  fetchAhead<T>(items: Iterable<T>, keyOfItem: (item: T) => Key | null): Iterable<T> {
    return fetchingKeys(this.pages, () => this.root, items, keyOfItem, true);
  }

  /** Reads two leaves at most. */
  count({ start, end }: Range): number {
    const before = (key: Key): number =>
      this.pathTo(key).reduce((sum, { block, place }) => sum + block.recordsBefore(place), 0);
    return start < end ? before(end) - before(start) : 0;
  }

  freeze(): Frozen {
    const { root } = this.seal();
    const records = scanFrozen(this.pages, root);
    let left = root.amount;
    const frozen = {
      isRead: false,
      release: this.pages.freeze(records),
      next: (maxCount: number): StoredRecord[] => {
        const step: StoredRecord[] = [];
        const isLate = this.beginStep();
        for (let bytes = 0; left > 0 && step.length < maxCount && bytes < stepBytes; left -= 1) {
          if (step.length > 0 && isLate()) break;
          const record = records.next().value as StoredRecord;
          step.push(record);
          bytes += record.length;
        }
        frozen.isRead = left === 0;
        return step;
      },
    };
    return frozen;
  }

  beginStep(maxMs?: number): () => boolean {
    const pace = new Pace(maxMs);
    return () => this.pages.isSlow && pace.isDue;
  }

  /** `link`: the item for a long record. */
  private put(fields: Fields, link: Uint8Array | null, recordBytes = sizeOf(fields)): number {
    const { key, value } = fields;
    const path = this.pathTo(key);
    const { block, place, exists } = path.at(-1) as Step;
    const expiry = exists ? block.expiry(place) : 0;
    this.announce(key, exists ? block : null, place, value);
    if (exists && link === null && block.canOverwrite(place, fields)) {
      this.overwrite(path, fields);
      return expiry;
    }
    if (exists) this.release(block, place);
    this.bytes += recordBytes - headBytes + bytesPerKey;
    this.splice(path, exists, link ?? itemOf(fields));
    return expiry;
  }

  private find(key: Key, reading: Reading): StoredRecord | null {
    let block = this.pages.read(this.root);
    while (block.isInner) block = this.pages.read(block.link(block.wayTo(key)));
    const place = block.find(key);
    return place < 0 ? null : this.recordAt(block, place, reading);
  }

  /** From the root to a leaf. */
  private pathTo(key: Key): Step[] {
    const path: Step[] = [];
    let block = this.pages.read(this.root);
    while (block.isInner) {
      const place = block.wayTo(key);
      path.push({ block, place, exists: true });
      block = this.pages.read(block.link(place));
    }
    const found = block.find(key);
    path.push({ block, place: placeIn(found), exists: found >= 0 });
    return path;
  }

  private *walk(
    root: Link,
    { start, end }: Range,
    isReversed: boolean,
    reading: 'whole' | 'heads',
  ): Generator<StoredRecord, void> {
    const enter = (link: Link): { block: Block; low: number; high: number } => {
      const block = this.pages.read(link);
      const low = block.isInner ? block.wayTo(start) : block.placeOf(start);
      return { block, low, high: block.placeOf(end, Number(block.isInner)) };
    };
    const stack = [enter(root)];
    let { waits } = this.pages;
    let passed = 0;
    for (let top = stack[0]; top !== undefined; top = stack.at(-1)) {
      if (top.low >= top.high) {
        stack.pop();
        continue;
      }
      const place = isReversed ? --top.high : top.low++;
      if (top.block.isInner) {
        stack.push(enter(top.block.link(place)));
        continue;
      }
      const record = this.recordAt(top.block, place, reading);
      const hasWaited = this.pages.waits !== waits;
      yield record;
      passed += 1;
      if (hasWaited) {
        const key = top.block.key(place);
        const range = isReversed ? { start, end: key } : { start: keyAfter(key), end };
        const needsValues = reading === 'whole';
        fetchRange(this.pages, this.root, { range, isReversed, needsValues, passed });
      }
      ({ waits } = this.pages);
    }
  }

  private recordAt(leaf: Block, place: number, reading: Reading): StoredRecord {
    if (reading === 'heads' || !leaf.isLink(place)) return leaf.record(place);
    return this.pages.read(leaf.link(place), reading === 'whole').record(0);
  }

  /** Calls the listeners. Without a leaf, the key is new. */
  private announce(key: Key, leaf: Block | null, place: number, value: Uint8Array | null): void {
    if (this.listeners.size === 0) return;
    let reading: Reading = 'heads';
    for (const { needsValue } of this.listeners) if (needsValue?.(key) ?? true) reading = 'once';
    const old = leaf && briefCopyOf(this.recordAt(leaf, place, reading));
    if (old && reading === 'heads' && leaf.isLink(place)) {
      this.linksOfHeads.set(old, leaf.link(place));
    }
    for (const listener of this.listeners) listener(key, old, value);
  }

  /** Stores a record in its own page, and returns the item for its leaf. */
  private apart(fields: Fields): Uint8Array {
    const { id } = this.pages.create(false, [itemOf(fields)]);
    const link = this.pages.seal({ id, checksum: 0, amount: sizeOf(fields) });
    return linkItem(fields.key, link, fields.revision, fields.expiry);
  }

  /** Before a record is replaced or removed. */
  private release(leaf: Block, place: number): void {
    const link = leaf.isLink(place) ? leaf.link(place) : null;
    this.bytes -= (link?.amount ?? leaf.record(place).length) - headBytes + bytesPerKey;
    if (link !== null) this.pages.free(link.id);
  }

  /** Like `splice`, for a record that keeps its size. */
  private overwrite(path: Step[], fields: Fields): void {
    for (const step of path) step.block = this.pages.change(step.block);
    const { block: leaf, place } = path.pop() as Step;
    leaf.overwrite(place, fields);
    this.relink(path, leaf, { added: 0, bytesBefore: leaf.usedBytes, isAppended: false });
  }

  /** Changes the item at the end of the path, and then each link to it. */
  private splice(path: Step[], exists: boolean, item?: Uint8Array): void {
    const { pages } = this;
    for (const step of path) step.block = pages.change(step.block);
    const { block: leaf, place: at } = path.pop() as Step;
    const added = Number(item !== undefined) - Number(exists);
    const change = { added, bytesBefore: leaf.usedBytes, isAppended: at === leaf.count };
    leaf.splice(at, Number(exists), item);
    this.relink(path, leaf, change);
  }

  /** Updates the links to a changed leaf, and splits or joins the blocks on its path. */
  private relink(path: Step[], leaf: Block, { added, bytesBefore, isAppended }: LeafChange): void {
    const { pages } = this;
    let child = leaf;
    for (const { block, place } of path.reverse()) {
      const hasShrunk = child.usedBytes < bytesBefore;
      const { id, amount } = block.link(place);
      bytesBefore = block.usedBytes;
      isAppended &&= !child.isInner;
      if (added !== 0 || id !== child.id) {
        block.setLink(place, { id: child.id, checksum: 0, amount: amount + added });
      }
      if (isOverfull(child)) split(pages, block, place, isAppended);
      else if (hasShrunk && isSparse(child)) shrink(pages, block, place);
      child = block;
    }
    this.setRoot(child, this.size + added);
  }

  private setRoot(block: Block, amount: number): void {
    const { pages } = this;
    this.root = { id: block.id, checksum: 0, amount };
    if (isOverfull(block)) {
      const parent = pages.create(true, [linkItem('', this.root)]);
      split(pages, parent, 0);
      return this.setRoot(parent, amount);
    }
    for (let top = block; top.isInner && top.count === 1; top = pages.read(this.root)) {
      this.root = top.link(0);
      pages.free(top.id);
    }
  }
}
