/**
 * After a read has waited for the disk, loads the pages of the next records together, level by
 * level of the tree. That only fills the cache, so it changes no result. It looks about twice as
 * far ahead as the reader has come, so a reader that stops early wastes few reads.
 */
import type { Key, Range } from '../keys.js';
import type { Block, Link } from './block.js';
import { blockBytes } from './block.js';
import type { Pages } from './pages.js';
import { pageLimits } from './pages.js';

/** Of one level. */
const maxPages = 256;

/** A page to load. */
interface Wanted {
  readonly link: Link;
  readonly bytes: number;
}

interface Search extends Wanted {
  readonly key: Key;
}

/** What a scan has still to read. */
export interface Rest {
  readonly range: Range;
  readonly isReversed: boolean;
  readonly needsValues: boolean;
  /** The number of records that it has read. */
  readonly passed: number;
}

/** See `Records.fetchAhead`. */
export function* fetchingKeys<T>(
  pages: Pages,
  root: () => Link,
  items: Iterable<T>,
  keyOf: (item: T) => Key | null,
  needsValues: boolean,
): Generator<T, void> {
  const source = items[Symbol.iterator]();
  const ahead: T[] = [];
  const pull = (): boolean => {
    const next = source.next();
    return next.done !== true && ahead.push(next.value) > 0;
  };
  for (let passed = 1; ahead.length > 0 || pull(); passed += 1) {
    const { waits } = pages;
    yield ahead.shift() as T;
    if (pages.waits === waits) continue;
    while (ahead.length < Math.min(2 * passed, maxPages)) if (!pull()) break;
    const keys = ahead.map(keyOf).filter((key) => key !== null);
    fetchKeys(pages, root(), keys, needsValues);
  }
}

function fetchKeys(pages: Pages, root: Link, keys: readonly Key[], needsValues: boolean): void {
  let level: Search[] = keys.map((key) => ({ key, link: root, bytes: blockBytes }));
  while (level.length > 0) {
    level = fetchFirst(pages, level).flatMap(({ key, link }) => {
      const block = pages.read(link);
      const place = block.isInner ? block.wayTo(key) : block.placeOf(key);
      const leadsOn =
        block.isInner || (needsValues && block.has(place, key) && block.isLink(place));
      return leadsOn ? { key, ...wantedAt(block, place) } : [];
    });
  }
}

export function fetchRange(pages: Pages, root: Link, rest: Rest): void {
  let level: Wanted[] = [{ link: root, bytes: blockBytes }];
  while (level.length > 0) level = fetchFirst(pages, levelBelow(pages, level, rest));
}

/** In the order of the scan. */
function* levelBelow(pages: Pages, level: readonly Wanted[], rest: Rest): Generator<Wanted, void> {
  const { range, isReversed, needsValues, passed } = rest;
  let records = 0;
  for (const { link } of level) {
    const block = pages.read(link);
    if (!block.isInner && !needsValues) return;
    let low = block.isInner ? block.wayTo(range.start) : block.placeOf(range.start);
    let high = block.placeOf(range.end, Number(block.isInner));
    while (low < high) {
      const place = isReversed ? --high : low++;
      if (block.isLink(place)) yield wantedAt(block, place);
      // The scan may have passed all other records below the first link.
      records += block.isInner && records > 0 ? block.link(place).amount : 1;
      if (records >= 2 * passed) return;
    }
  }
}

function wantedAt(block: Block, place: number): Wanted {
  const link = block.link(place);
  return { link, bytes: block.isInner ? blockBytes : Math.max(link.amount, blockBytes) };
}

/** Loads no more than the cache keeps until they are read, and returns those. */
function fetchFirst<T extends Wanted>(pages: Pages, level: Iterable<T>): T[] {
  const first: T[] = [];
  let bytes = 0;
  for (const wanted of level) {
    bytes += wanted.bytes;
    if (bytes > pageLimits.cacheBytes / 4 || first.push(wanted) === maxPages) break;
  }
  pages.fetch(first.map(({ link }) => link));
  return first;
}
