/** What stores keep for the start rules. */
import { readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { diskStore } from '../../adapters/storage/disk/disk-store.js';
import { history, newFolder, optionsAt, written } from './disk/history.js';
import { MemoryBackend, openAt } from './memory-backend.js';

async function reopen(folder: string) {
  const store = await diskStore(optionsAt(folder));
  await store.close();
  return store;
}

it.each([0, 10, 19, 25, 30])(
  'a flipped bit at byte %i of the last record marks the folder',
  async (offset) => {
    const folder = await written(newFolder(), history.slice(0, 4), { segmentBytes: 1 << 16 });
    const path = join(folder, 'log-0000000001');
    const bytes = await readFile(path);
    const at = bytes.lastIndexOf('rxl') + offset;
    bytes.writeUInt8(bytes.readUInt8(at) ^ 1, at);
    await writeFile(path, bytes);
    // After a crash, this file does not know the last record.
    await rm(join(folder, 'acknowledged'));
    expect((await reopen(folder)).voteMarks.isCut).toBe(true);

    const store = await diskStore(optionsAt(folder));
    expect(store.voteMarks.isCut).toBe(true);
    const last = { term: 8, index: 90 };
    await store.voteMarks.setTailBound({ term: 9, last });
    await store.close();
    expect(await reopen(folder)).toMatchObject({
      voteMarks: { isCut: false },
      recovered: { currentTerm: 9, votedFor: null, lostPosition: last },
    });
  },
);

it('a whole log has no cut tail, and keeps its incarnation', async () => {
  const folder = await written(newFolder());
  const store = await diskStore(optionsAt(folder));
  await store.voteMarks.setIncarnation(7);
  await store.close();
  expect((await reopen(folder)).voteMarks).toMatchObject({ isCut: false, incarnation: 7 });
});

it('a database keeps its lostMark', async () => {
  const backend = new MemoryBackend();
  const { lostMark } = await openAt(backend);
  expect(lostMark?.saved).toBeNull();
  await lostMark?.save({ term: 2, index: 9 });
  expect((await openAt(backend)).lostMark?.saved).toEqual({ term: 2, index: 9 });
});
