/** Commands are read back from the segments of an open store. */
import { open, rm } from 'node:fs/promises';
import { afterEach, expect, it, vi } from 'vitest';
import type { DiskStoreOptions } from '../../../adapters/storage/disk/disk-store.js';
import { diskStore } from '../../../adapters/storage/disk/disk-store.js';
import { segmentPath, segmentsIn } from '../../../adapters/storage/disk/folder.js';
import { SegmentReader } from '../../../adapters/storage/disk/log-record.js';
import type { Bytes, StoreContent, Write } from '../../../adapters/tools/testing/storage-model.js';
import {
  applyWrite,
  nothing,
  randomOf,
  randomWrite,
} from '../../../adapters/tools/testing/storage-model.js';
import { Run } from '../../../adapters/tools/testing/storage-run.js';
import { clusterOf } from '../../../lib/cluster-config.js';
import { entriesOf } from '../../../lib/entries.js';
import { origin } from '../../../lib/position.js';
import { withByteSnapshots } from './byte-snapshots.js';
import { command, newFolder, optionsAt } from './history.js';

afterEach(() => vi.restoreAllMocks());

async function start(folder = newFolder(), options: Partial<DiskStoreOptions<Bytes>> = {}) {
  const store = await diskStore(optionsAt(folder, { segmentBytes: 1, ...options }));
  const run = new Run(await withByteSnapshots(store));
  const write = (...writes: Write[]): Promise<void> => {
    for (const each of writes) run.persist(each);
    return run.settled();
  };
  return { folder, reader: store.reader, write, close: () => run.close() };
}

const hardState = { currentTerm: 2, votedFor: null };
const first = entriesOf(origin, [{ type: 'term', term: 1 }, command(2), command(3)]);
const second = entriesOf({ term: 1, index: 3 }, [command(4)]);
const snapshotAt = (term: number, index: number): Write => ({
  snapshot: { position: { term, index }, config: clusterOf(['a']), data: Uint8Array.of(1) },
});

it.each([1, 700, 1 << 20])(
  'finds all commands after random writes and restarts, with segments of %i bytes',
  async (segmentBytes) => {
    const [folder, random] = [newFolder(), randomOf(segmentBytes)];
    let content: StoreContent = nothing;
    let found = 0;
    for (let runs = 0; runs < 5; runs += 1) {
      const { reader, write, close } = await start(folder, { segmentBytes });
      for (let writes = 0; writes < 30; writes += 1) {
        const { base, log } = content;
        const entries = log.map(({ entry }) => entry);
        const stored = await reader.read(entriesOf(base, entries));
        for (const { position, entry } of log) {
          if (entry.type !== 'command') continue;
          expect(stored.get(position.index)).toEqual(entry.command);
          found += 1;
        }
        const next = randomWrite(random, content);
        content = applyWrite(content, next);
        await write(next);
      }
      await close();
    }
    expect(found).toBeGreaterThan(100);
  },
);

it('reads only the needed record of a large write, and only once', async () => {
  const large = (byte: number) => ({ ...command(), command: new Uint8Array(1 << 20).fill(byte) });
  const entries = entriesOf({ term: 1, index: 3 }, [4, 5, 6, 7].map(large));
  const before = await start();
  await before.write({ hardState, entries: first }, { entries });
  const recordAt = vi.spyOn(SegmentReader.prototype, 'recordAt');
  const check = async ({ reader, close }: typeof before): Promise<void> => {
    recordAt.mockClear();
    const read = () => reader.read(entriesOf({ term: 1, index: 5 }, [command()]));
    const stored = await read().then(read);
    expect([stored.get(6)?.[0], recordAt.mock.calls.length]).toEqual([6, 1]);
    await close();
  };
  await check(before);
  await check(await start(before.folder));
});

it('finds a record that was written during an earlier read', async () => {
  const { reader, write, close } = await start(newFolder(), { segmentBytes: 1 << 20 });
  await write({ hardState, entries: first });
  const recordAt = vi.spyOn(SegmentReader.prototype, 'recordAt');
  recordAt.mockImplementationOnce(async function (this: SegmentReader, position) {
    await write({ entries: second });
    return this.recordAt(position);
  });
  await reader.read(first);
  expect((await reader.read(second)).get(4)).toEqual(Uint8Array.of(4));
  await close();
});

it('never returns the command of another term at the same index', async () => {
  const { reader, write, close } = await start();
  const next = entriesOf({ term: 1, index: 1 }, [{ type: 'term', term: 2 }, command(9)]);
  await write({ hardState, entries: first });
  expect((await reader.read(next)).get(3)).toBeUndefined();
  await write({ entries: next });
  expect((await reader.read(first)).get(3)).toEqual(Uint8Array.of(3));
  expect((await reader.read(next)).get(3)).toEqual(Uint8Array.of(9));
  await close();
});

it.each([
  ['its own', snapshotAt(1, 4)],
  ['a leader’s', snapshotAt(2, 9)],
])('keeps entries that %s snapshot covers until they are released', async (_, snapshot) => {
  const { folder, reader, write, close } = await start();
  reader.retainAfter(2);
  for (const each of [{ hardState, entries: first }, { entries: second }, snapshot]) {
    await write(each);
  }
  await expect.poll(() => segmentsIn(folder)).toEqual([2, 3, 4]);
  expect([...(await reader.read(first)).keys()]).toEqual([2, 3]);
  reader.retainAfter(3);
  expect((await reader.read(first)).size).toBe(0);
  await expect.poll(() => segmentsIn(folder)).toEqual([3, 4]);
  await close();
  expect(await segmentsIn(folder)).toEqual([4]);
});

it('keeps entries that no snapshot covers, whatever `retainAfter` says', async () => {
  const { reader, write, close } = await start();
  for (const each of [{ hardState, entries: first }, { entries: second }]) await write(each);
  reader.retainAfter(9);
  expect((await reader.read(first)).size).toBe(2);
  await close();
});

it('leaves out a segment that is deleted during the read', async () => {
  const { reader, write, close } = await start();
  reader.retainAfter(0);
  for (const each of [{ hardState, entries: first }, snapshotAt(1, 3)]) await write(each);
  vi.spyOn(SegmentReader.prototype, 'recordAt').mockResolvedValue(null);
  const reading = reader.read(first);
  reader.retainAfter(3);
  expect((await reading).size).toBe(0);
  await close();
});

it('names a segment that is damaged or missing', async () => {
  const { folder, reader, write, close } = await start();
  await write({ hardState, entries: first });
  const path = segmentPath(folder, 2);
  const file = await open(path, 'r+');
  await file.write('x', 40).finally(() => file.close());
  const damaged = { reason: 'damaged', location: `${path}, offset 0` };
  await expect(reader.read(first)).rejects.toMatchObject(damaged);
  await rm(path);
  await expect(reader.read(first)).rejects.toMatchObject({ name: 'StoreError' });
  await close();
});
