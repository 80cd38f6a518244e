import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { PageFile } from '../../../adapters/storage/page-file.js';
import type { Link } from '../../../adapters/data/store/disk/block.js';
import { Block, blockBytes, linkItem } from '../../../adapters/data/store/disk/block.js';
import { headId, pageLimits, Pages } from '../../../adapters/data/store/disk/pages.js';
import { MemoryFile } from './memory-file.js';
import { withSmallCache } from './records-in-file.js';

it('a link has its id, checksum and amount in 6, 4 and 6 bytes, big-endian', async () => {
  const bits = (count: number) => fc.bigInt(0n, 2n ** BigInt(count) - 1n).map(Number);
  await fc.assert(
    fc.property(bits(48), bits(32), bits(48), (id, checksum, amount) => {
      const expected = Buffer.alloc(16);
      expected.writeUIntBE(id, 0, 6);
      expected.writeUIntBE(checksum, 6, 4);
      expected.writeUIntBE(amount, 10, 6);
      const item = linkItem('key', { id, checksum, amount });
      expect([...item.subarray(-16)]).toEqual([...expected]);
      expect(Block.of(1, true, [item]).link(0)).toEqual({ id, checksum, amount });
    }),
  );
});

it('G18: a commit writes the head and its pages in one atomic write', async () => {
  const writes: number[][] = [];
  const file: PageFile = {
    ...new MemoryFile().connect(),
    write: async ({ pages }) => void writes.push([...pages.keys()]),
  };
  const pages = new Pages(file, () => expect.unreachable());
  const { id } = pages.seal({ id: pages.create(false, []).id, checksum: 0, amount: 0 });
  await pages.commit(async () => Uint8Array.of(1));
  expect(writes).toEqual([[id, headId]]);
});

describe('the cache of pages', () => {
  withSmallCache();

  /** A file of 100 pages, of which the cache holds 16. `misses` counts the reads of the file. */
  async function coldPages() {
    expect(Math.floor(pageLimits.cacheBytes / blockBytes)).toBe(16);
    const file = new MemoryFile();
    const writer = new Pages(file.connect(), () => expect.unreachable());
    const links = Array.from({ length: 100 }, () =>
      writer.seal({ id: writer.create(false, []).id, checksum: 0, amount: 0 }),
    );
    await writer.commit(null);
    const pages = new Pages(file.connect(), () => expect.unreachable(), writer.nextId);
    const misses = (wanted: readonly Link[]): number => {
      const before = file.reads;
      for (const link of wanted) pages.read(link);
      return file.reads - before;
    };
    return { pages, links, first: links[0] as Link, misses };
  }

  it('keeps as many pages as fit, and no more', async () => {
    const { links, misses } = await coldPages();
    misses(links.slice(0, 16));
    expect(misses(links.slice(0, 16))).toBe(0);
    misses(links);
    expect(misses([...links].reverse())).toBeGreaterThanOrEqual(100 - 16);
  });

  it('keeps a page in use while others pass through', async () => {
    const { links, first, misses } = await coldPages();
    misses(links);
    misses([first]);
    expect(misses(links.slice(1, 80).flatMap((link) => [link, first]))).toBeLessThanOrEqual(80);
  });

  it('returns a changed block, even if its page was dropped and read again before', async () => {
    const { pages, links, first, misses } = await coldPages();
    const block = pages.read(first);
    misses(links);
    expect(misses([first])).toBe(1);
    pages.change(block);
    expect(pages.read(first)).toBe(block);
    misses(links);
    expect(pages.read(first)).toBe(block);
  });
});
