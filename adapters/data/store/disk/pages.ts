/** The pages of one file: verifies and caches what it reads, and collects changes into commits. */
import { crc32 } from '../../../codec/internal.js';
import { FileFault } from '../../../node/replica/internal.js';
import type { PageBatch, PageFile } from '../../../storage/internal.js';
import { StoreError } from '../../../storage/index.js';
import type { Link } from './block.js';
import { Block } from './block.js';
import { Views } from './views.js';

/**
 * `commitBytes`: this many changed bytes start a commit. Two commits may be under way. Writes that
 * are scattered over far more change a block for each record, and SQLite writes each block twice.
 */
export const pageLimits = { cacheBytes: 32 << 20, commitBytes: 16 << 20 };

/** The page that links to all others. */
export const headId = 0;

/** A commit deletes at most this many of the pages that snapshots have left. */
const maxFreed = 4096;

/** A read from the system's cache is faster than this. */
const slowReadMs = 0.04;
/** A read counts at most this long, because a busy processor also delays a few. */
const maxReadMs = 1;
/**
 * Other threads are worth their cost if this `share` of the recent reads has taken longer than
 * `ms`, plus the time to copy the bytes. A local SSD is faster.
 */
export const longRead = { ms: 0.2, bytesPerMs: 200_000, share: 0.1 };

/** A full cache shrinks to this share of its limit. */
const keptShare = 15 / 16;

interface Cached {
  readonly block: Block;
  readonly bytes: number;
  /** It was used since it moved to the end of the cache. */
  isUsed: boolean;
}

export class Pages {
  /** Counts the reads that have waited for a disk on which `fetch` saves time. */
  waits = 0;
  /** The blocks that the next commit writes. */
  private readonly changed = new Map<number, Block>();
  changedBytes = 0;
  /** The blocks of the commits that are under way, with the newest commit of each. */
  private readonly writing = new Map<number, { block: Block; batch: PageBatch }>();
  private written: Promise<void> = Promise.resolve();
  /** The oldest block is first. A changed block is either missing here, or the same object. */
  private readonly cache = new Map<number, Cached>();
  private cachedBytes = 0;
  private readonly unused = new Set<number>();
  private readonly retired: number[] = [];
  private readonly freed: number[] = [];
  private readonly views: Views;
  /** The moving average of the time of a read. */
  private readMs: number;
  private longShare = 0;
  private isEnded = false;

  /** `onFault` is called once. From then on, each use throws a FileFault. */
  constructor(
    private readonly file: PageFile,
    private readonly onFault: (error: unknown) => void,
    public nextId = headId + 1,
  ) {
    this.views = new Views([...file.retired]);
    this.readMs = nextId > headId + 1 ? 4 * slowReadMs : 0;
  }

  get isChanged(): boolean {
    this.views.dropReleased();
    return this.changed.size + this.views.unused.length > 0;
  }

  get isSlow(): boolean {
    return this.readMs > slowReadMs;
  }

  requireIntact(): void {
    if (this.isEnded) throw new FileFault();
  }

  /** `isKept`: false for a reader of all pages, which would displace those that others use. */
  read(link: Link, isKept = true): Block {
    this.requireIntact();
    const { id } = link;
    const cached = this.cache.get(id);
    if (cached !== undefined) {
      cached.isUsed ||= isKept;
      return cached.block;
    }
    const block = this.changed.get(id) ?? this.writing.get(id)?.block ?? this.load(link);
    if (isKept) this.keep(block);
    return block;
  }

  /** Brings pages into the cache, and reads the missing ones at the same time. */
  fetch(links: readonly Link[]): void {
    this.requireIntact();
    // The read keeps a cached page from being displaced by the missing ones.
    for (const link of links) if (this.has(link.id)) this.read(link);
    for (const block of this.loadTogether(links).values()) this.keep(block);
  }

  /** Reads the pages that the cache lacks, if there are several. The cache does not keep them. */
  loadTogether(links: readonly Link[]): Map<number, Block> {
    const missing = new Map<number, Link>();
    for (const link of links) if (!this.has(link.id)) missing.set(link.id, link);
    if (missing.size < 2) return new Map();
    try {
      const fetched = this.file.readTogether?.([...missing.keys()]);
      return new Map(Array.from(missing, ([id, link]) => [id, this.load(link, fetched?.get(id))]));
    } catch (error) {
      return this.failToRead(error);
    }
  }

  create(isInner: boolean, items: readonly Uint8Array[]): Block {
    return this.change(Block.of(this.nextId++, isInner, items));
  }

  /** Returns the block to change instead. It is a copy with a new id if a view reads this one. */
  change(block: Block): Block {
    if (this.views.needs(block.id)) {
      this.free(block.id);
      return this.change(new Block(this.nextId++, block.page.slice()));
    }
    if (!this.changed.has(block.id)) {
      this.changed.set(block.id, block);
      this.changedBytes += block.page.length;
      this.keep(block);
    }
    block.checksum = null;
    return block;
  }

  /** It takes effect with the next commit or view. */
  free(id: number): void {
    this.unused.add(id);
  }

  /** Undoes `free`. */
  reuse(id: number): void {
    this.unused.delete(id);
  }

  /** Renews the checksums in and below a link. */
  seal(link: Link): Link {
    const block = this.changed.get(link.id);
    if (block?.checksum !== null) return link;
    for (let place = 0; block.isInner && place < block.count; place += 1) {
      const child = block.link(place);
      const sealed = this.seal(child);
      if (sealed !== child) block.setLink(place, sealed);
    }
    block.checksum = crc32(block.page);
    return { id: link.id, checksum: block.checksum, amount: link.amount };
  }

  /** Keeps all pages as they are for a reader, until the returned function is called. */
  freeze(reader: object): () => void {
    this.dropUnused();
    return this.views.add(reader, this.nextId);
  }

  /** Writes the sealed changes as they are now, with the head if there is one. Never rejects. */
  commit(head: (() => Promise<Uint8Array>) | null): Promise<void> {
    this.dropUnused();
    const blocks = [...this.changed.values()].sort((a, b) => a.id - b.id);
    const pages = copiesOf(blocks);
    const freed = [...this.freed.splice(0), ...this.views.unused.splice(-maxFreed)];
    const batch = { pages, retired: this.retired.splice(0), freed };
    for (const block of blocks) this.writing.set(block.id, { block, batch });
    this.changed.clear();
    this.changedBytes = 0;
    const write = async (): Promise<void> => {
      if (head !== null) pages.set(headId, await head());
      if (this.isEnded) return;
      await this.file.write(batch);
      for (const block of blocks) {
        if (this.writing.get(block.id)?.batch !== batch) continue;
        this.writing.delete(block.id);
        this.keep(block);
      }
    };
    this.written = this.written.then(write).catch((error: unknown) => this.fail(error));
    return this.written;
  }

  /** Resolves when all commits so far have ended. */
  settled(): Promise<void> {
    return this.written;
  }

  /** Drops the changes that are not being written. */
  async close(): Promise<void> {
    this.isEnded = true;
    await this.written;
    for (const blocks of [this.changed, this.writing, this.cache]) blocks.clear();
    await this.file.close();
  }

  private has(id: number): boolean {
    return this.cache.has(id) || this.changed.has(id) || this.writing.has(id);
  }

  private dropUnused(): void {
    for (const id of this.unused) {
      if (this.views.needs(id)) {
        this.views.retire(id);
        this.retired.push(id);
      } else {
        this.changed.delete(id);
        this.freed.push(id);
      }
    }
    this.unused.clear();
  }

  private load({ id, checksum }: Link, fetched?: Uint8Array): Block {
    try {
      const page = fetched ?? this.timedRead(id);
      if (page !== null && crc32(page) === checksum) return new Block(id, page);
      throw new StoreError('damaged', `page ${id}`, page ? 'wrong checksum' : 'it is missing');
    } catch (error) {
      return this.failToRead(error);
    }
  }

  private timedRead(id: number): Uint8Array | null {
    const begin = performance.now();
    const page = this.file.read(id);
    const ms = performance.now() - begin;
    const isLong = ms > longRead.ms + (page?.length ?? 0) / longRead.bytesPerMs;
    this.readMs += (Math.min(ms, maxReadMs) - this.readMs) / 128;
    this.longShare += (Number(isLong) - this.longShare) / 128;
    if (isLong && this.longShare > longRead.share && this.file.readTogether) this.waits += 1;
    return page;
  }

  private failToRead(error: unknown): never {
    // The code of an app may have used up the stack.
    if (error instanceof RangeError) throw error;
    this.fail(error);
    throw new FileFault();
  }

  /** A full cache drops its oldest blocks, and moves the used ones among them to its end. */
  private keep(block: Block): void {
    const { cache } = this;
    const bytes = block.page.length;
    this.cachedBytes += bytes - (cache.get(block.id)?.bytes ?? 0);
    cache.set(block.id, { block, bytes, isUsed: true });
    if (this.cachedBytes <= pageLimits.cacheBytes) return;
    for (const [id, cached] of cache) {
      if (this.cachedBytes <= keptShare * pageLimits.cacheBytes) return;
      cache.delete(id);
      if (cached.isUsed) cache.set(id, cached);
      else this.cachedBytes -= cached.bytes;
      cached.isUsed = false;
    }
  }

  private fail(error: unknown): void {
    if (this.isEnded) return;
    this.isEnded = true;
    this.onFault(error);
  }
}

/** They share one buffer, which is cheap to pass to another thread. */
function copiesOf(blocks: readonly Block[]): Map<number, Uint8Array> {
  const buffer = new Uint8Array(blocks.reduce((sum, { page }) => sum + page.length, 0));
  const copies = new Map<number, Uint8Array>();
  let at = 0;
  for (const { id, page } of blocks) {
    buffer.set(page, at);
    copies.set(id, buffer.subarray(at, (at += page.length)));
  }
  return copies;
}
