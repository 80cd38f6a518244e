/** What stores keep for the start rules. */
import { readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { diskStore } from '../../adapters/storage/disk/disk-store.js';
import type { LogPosition } from '../../lib/index.js';
import { entriesOf } from '../../lib/entries.js';
import { origin } from '../../lib/position.js';
import { history, newFolder, optionsAt, written } from './disk/history.js';
import {
  golden,
  MemoryBackend,
  openAt,
  sealLost,
  text,
  written as writtenTo,
} from './memory-backend.js';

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

describe('a database with a lost position', () => {
  /** Its log ends at index 9 of term 3, and it has the generation 1. */
  function withLoss(lost: LogPosition): MemoryBackend {
    const backend = new MemoryBackend(golden);
    backend.put(text('lost'), sealLost(lost));
    return backend;
  }

  it('recovers it, with its term and a generation that keeps growing', async () => {
    const lostPosition = { term: 5, index: 20 };
    const backend = withLoss(lostPosition);
    const entries = entriesOf<Uint8Array>({ term: 3, index: 9 }, [{ type: 'term', term: 5 }]);
    await writtenTo([{ entries }], backend);
    const store = await openAt(backend);
    const generation = 20 * 4096 + 3;
    expect(store.recovered).toMatchObject({
      lostPosition,
      currentTerm: 5,
      votedFor: null,
      generation,
    });
    await store.erase?.({ currentTerm: 0, votedFor: null });
    const { recovered } = await openAt(backend);
    expect([recovered.lostPosition, recovered.generation]).toEqual([undefined, generation + 1]);
  });

  it('keeps only the generation if its log has reached it', async () => {
    const { recovered } = await openAt(withLoss({ term: 3, index: 9 }));
    expect([recovered.lostPosition, recovered.generation]).toEqual([undefined, 9 * 4096 + 2]);
  });

  it('that is unknown counts as a copy, until its node has caught up', async () => {
    const backend = withLoss(origin);
    const hardState = { currentTerm: 4, votedFor: null };
    await writtenTo([{ hardState: { ...hardState, isCopy: true } }], backend);
    expect((await openAt(backend)).recovered.isCopy).toBe(true);
    await writtenTo([{ hardState }], backend);
    expect((await openAt(backend)).recovered).not.toHaveProperty('isCopy');
  });
});
