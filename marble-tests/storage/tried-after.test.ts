/** Each shipped store keeps the `triedAfter` of the newest `hardState`, and `raft` finds it. */
import { cpSync, readdirSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { valueCodec } from '../../adapters/codec/values.js';
import { diskStore } from '../../adapters/storage/disk/disk-store.js';
import { applyPersist, seedStore } from '../../adapters/storage/index.js';
import {
  at,
  call,
  entriesAfter,
  logOf,
  received,
  snapshotAt,
} from '../../adapters/tools/testing/alphabet.js';
import { Run } from '../../adapters/tools/testing/storage-run.js';
import type { StorageAction } from '../../lib/index.js';
import { Node } from '../../lib/node.js';
import type { Open } from '../clusters/compose/parts.js';
import { composable } from '../clusters/compose/parts.js';

const { stores, newPlace } = await composable();

type Write = Partial<StorageAction<string, string>>;

const vote = { currentTerm: 9, votedFor: 'a' };
const tried = (triedAfter: number): Write => ({ hardState: { ...vote, triedAfter } });

async function running(open: Open, writes: readonly Write[]): Promise<Run> {
  const run = new Run((await open()) as never);
  for (const write of writes) {
    run.persist(write as never);
    await run.settled();
  }
  return run;
}

async function save(open: Open, ...writes: Write[]): Promise<void> {
  await (await running(open, writes)).close();
}

async function triedAfterIn(open: Open): Promise<number> {
  const store = await open();
  await store.close();
  return new Node({ id: 'a', ...store.recovered }).triedAfter;
}

const names = ['memoryStore', 'diskStore', 'indexedDbStore', "the guide's store"] as const;

describe.each(names)('%s', (name) => {
  it.each<[string, Write[], number]>([
    ['recovers the value 0', [tried(0)], 0],
    ['replaces the value in the same term', [tried(1), tried(9)], 9],
    ['removes it at a hardState without one', [tried(1), { hardState: vote }], Infinity],
    [
      'keeps it at entries and at a snapshot',
      [tried(1), { entries: logOf(1, 2, 2) }, { snapshot: snapshotAt(at(2, 2)) }],
      1,
    ],
  ])('%s', async (_, writes, expected) => {
    const [inOneRun, inSeveral] = [stores[name](), stores[name]()];
    await save(inOneRun, ...writes);
    for (const write of writes) await save(inSeveral, write);
    for (const open of [inOneRun, inSeveral, inSeveral]) {
      expect(await triedAfterIn(open)).toBe(expected);
    }
  });

  it('has no value after it was seeded from a store with one', async () => {
    const [source, seeded] = [stores[name](), stores[name]()];
    await save(source, { ...tried(0), entries: logOf(1, 1) });
    const survivor = await source();
    await seedStore(await seeded(), survivor, ['n']);
    await survivor.close();
    expect(await triedAfterIn(seeded)).toBe(Infinity);
  });
});

it.each(['memoryStore', 'indexedDbStore'] as const)('erase of %s removes it', async (name) => {
  const open = stores[name]();
  await save(open, tried(1));
  const store = await open();
  await store.erase?.(vote);
  await store.close();
  expect(await triedAfterIn(open)).toBe(Infinity);
});

it('a folder keeps it without its first segments, and without a close', async () => {
  const codecs = { commands: valueCodec<never>(), snapshots: valueCodec<never>() };
  const opening = (folder: string) => () =>
    diskStore({ ...codecs, cluster: 'c', node: 'n', folder, segmentBytes: 256 });
  const [folder, killed] = [newPlace(), newPlace()];
  const appends = [2, 3, 4, 5, 6, 7].map((index) => ({ entries: entriesAfter(at(2, index), [2]) }));
  const snapshot = snapshotAt(at(2, 7));
  await save(opening(folder), { ...tried(1), entries: logOf(1, 2) }, ...appends, { snapshot });
  expect(readdirSync(folder)).not.toContain('log-0000000001');
  const run = await running(opening(folder), [{ entries: entriesAfter(at(2, 8), [2]) }]);
  cpSync(folder, killed, { recursive: true, filter: (path) => !/lock[^/]*$/.test(path) });
  await run.close();
  expect(await triedAfterIn(opening(killed))).toBe(1);
});

it('a store that merges each hardState loses it under a leader without one', () => {
  const saved = { ...vote, entries: logOf(1, 9), triedAfter: 1 };
  const node = new Node({ id: 'a', ...saved });
  node.handle(received(call('b', 9, { prev: at(9, 2), terms: [9] })));
  for (const each of node.take()) if (each.type === 'persist') Object.assign(saved, each.hardState);
  expect(new Node({ id: 'a', ...saved }).triedAfter).toBe(Infinity);
});

it('applyPersist takes over the value that another store has recovered', () => {
  const saved = applyPersist({ ...vote, triedAfter: 3 }, []);
  expect(saved).not.toHaveProperty('triedAfter');
  expect(new Node({ id: 'a', ...saved }).triedAfter).toBe(3);
});
