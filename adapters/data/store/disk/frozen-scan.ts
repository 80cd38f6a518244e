/**
 * Reads all records of a frozen tree, for a snapshot or a checksum. After a read has waited for the
 * disk, it reads the next pages of the same parent together. It holds those pages itself, because
 * they would displace the cache, and frozen pages never change.
 */
import type { StoredRecord } from '../record.js';
import type { Block, Link } from './block.js';
import { blockBytes } from './block.js';
import type { Pages } from './pages.js';

/** For each level of the tree. The event loop waits while they are read. */
const maxAheadBytes = 16 * blockBytes;

export function* scanFrozen(pages: Pages, root: Link): Generator<StoredRecord, void> {
  for (const leaf of leavesOf(pages, pages.read(root, false))) {
    const longRecords = childrenOf(pages, leaf);
    for (let place = 0; place < leaf.count; place += 1) {
      yield leaf.isLink(place) ? (longRecords.next().value as Block).record(0) : leaf.record(place);
    }
  }
}

function* leavesOf(pages: Pages, block: Block): Generator<Block, void> {
  if (!block.isInner) yield block;
  else for (const child of childrenOf(pages, block)) yield* leavesOf(pages, child);
}

function* childrenOf(pages: Pages, parent: Block): Generator<Block, void> {
  let ahead: ReadonlyMap<number, Block> | undefined;
  for (let place = 0; place < parent.count; place += 1) {
    if (!parent.isLink(place)) continue;
    const link = parent.link(place);
    const { waits } = pages;
    pages.requireIntact();
    const child = ahead?.get(link.id) ?? pages.read(link, false);
    if (pages.waits !== waits) ahead = pages.loadTogether(linksFrom(parent, place + 1));
    yield child;
  }
}

function linksFrom(parent: Block, first: number): Link[] {
  const links: Link[] = [];
  for (let place = first, bytes = 0; place < parent.count; place += 1) {
    if (!parent.isLink(place)) continue;
    const link = parent.link(place);
    bytes += parent.isInner ? blockBytes : Math.max(link.amount, blockBytes);
    if (bytes > maxAheadBytes) break;
    links.push(link);
  }
  return links;
}
