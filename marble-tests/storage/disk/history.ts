/** A history of writes, and helpers to write it to a folder and to read it again. */
import { randomUUID } from 'node:crypto';
import { rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { byteCodec } from '../../../adapters/codec/values.js';
import type { DiskStoreOptions } from '../../../adapters/storage/disk/disk-store.js';
import { diskStore } from '../../../adapters/storage/disk/disk-store.js';
import type { StoreError } from '../../../adapters/storage/store.js';
import { Run } from '../../../adapters/tools/testing/storage-run.js';
import type { Bytes, StoreContent, Write } from '../../../adapters/tools/testing/storage-model.js';
import {
  recoveredContent,
  nothing,
  applyWrite,
} from '../../../adapters/tools/testing/storage-model.js';
import { clusterOf } from '../../../lib/cluster-config.js';
import { emptyEntries, entriesOf } from '../../../lib/entries.js';
import { origin } from '../../../lib/position.js';
import { withByteSnapshots } from './byte-snapshots.js';
import { sized } from '../../search.js';

/** Deleted after the test. */
export function newFolder(): string {
  const folder = join(tmpdir(), `rxraft-disk-${randomUUID()}`);
  onTestFinished(() => rm(folder, { recursive: true, force: true }));
  return folder;
}

/** Every seventh place for damage or a power loss is tested. The campaign tests each. */
export const step = sized({ gate: 7, campaign: 1 });

/** Small segments, so that the history fills several. */
export const smallSegments = 700;

export const optionsAt = (
  folder: string,
  options: Partial<DiskStoreOptions<Bytes>> = {},
): DiskStoreOptions<Bytes> => ({
  folder,
  cluster: 'acceptance',
  node: 'a',
  commands: byteCodec,
  segmentBytes: smallSegments,
  ...options,
});

export const openAt = async (folder: string, options: Partial<DiskStoreOptions<Bytes>> = {}) =>
  withByteSnapshots(await diskStore(optionsAt(folder, options)));

export const command = (...bytes: number[]) => ({
  type: 'command' as const,
  command: Uint8Array.from(bytes),
});

const long = command(...Array.from({ length: 1500 }, (_, at) => (at * 7) & 255));

const snapshotAt = (term: number, index: number, length: number) => ({
  snapshot: {
    position: { term, index },
    config: clusterOf(['a', 'b']),
    data: new Uint8Array(length).fill(index),
  },
});

/** Terms, votes, appends, truncations, configurations and snapshots. */
export const history: Write[] = [
  { hardState: { currentTerm: 1, votedFor: 'a' } },
  { entries: entriesOf(origin, [{ type: 'term', term: 1 }, command(1)]) },
  { entries: entriesOf({ term: 1, index: 2 }, [command(2), long]) },
  { entries: entriesOf({ term: 1, index: 4 }, [command(4), command(5), command(6)]) },
  snapshotAt(1, 5, 900),
  {
    hardState: { currentTerm: 3, votedFor: null },
    entries: entriesOf({ term: 1, index: 6 }, [{ type: 'term', term: 3 }, command(8)]),
  },
  { entries: emptyEntries({ term: 3, index: 8 }) },
  { entries: entriesOf({ term: 3, index: 8 }, [long, command(9)]) },
  snapshotAt(3, 9, 2000),
  {
    entries: entriesOf({ term: 3, index: 10 }, [
      { type: 'config', config: clusterOf(['a', 'b', 'c']) },
    ]),
  },
  { hardState: { currentTerm: 4, votedFor: 'b' } },
];

/** The content before the first write, and after each. */
export const memories: readonly StoreContent[] = history.reduce(
  (all, write) => [...all, applyWrite(all.at(-1) ?? nothing, write)],
  [nothing],
);
export const whole = memories.at(-1) ?? nothing;

/** Writes each of them in a batch of its own. */
export async function written(
  folder: string,
  writes = history,
  options: Partial<DiskStoreOptions<Bytes>> = {},
): Promise<string> {
  const run = new Run(await openAt(folder, options));
  for (const write of writes) {
    run.persist(write);
    await run.settled();
  }
  await run.close();
  return folder;
}

/** The recovered content, or the StoreError. */
export async function opened(folder: string): Promise<StoreError | StoreContent> {
  try {
    const store = await openAt(folder);
    await store.close();
    return recoveredContent(store.recovered);
  } catch (error) {
    expect(error).toMatchObject({ name: 'StoreError' });
    return error as StoreError;
  }
}
