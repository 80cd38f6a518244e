/** Each shipped store keeps the `clusterId` of the newest `hardState`. */
import { existsSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { from, lastValueFrom } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { setDataAside } from '../../adapters/tools/cli/restore/resync.js';
import type { HardState } from '../../lib/index.js';
import type { Open } from '../clusters/compose/parts.js';
import { composable } from '../clusters/compose/parts.js';

const { stores, newPlace } = await composable();

const vote = { currentTerm: 2, votedFor: 'a' };
const highest = 2 ** 52 - 1;

async function save(open: Open, ...hardStates: (HardState | null)[]): Promise<void> {
  const store = await open();
  const empty = { type: 'persist', snapshot: null, entries: null } as const;
  const actions = hardStates.map((hardState, at) => ({ ...empty, sequence: at + 1, hardState }));
  await lastValueFrom(from(actions).pipe(store.storage));
  await store.close();
}

async function recoveredBy(open: Open) {
  const store = await open();
  await store.close();
  return store.recovered;
}

describe.each(['memoryStore', 'diskStore', 'indexedDbStore'] as const)('%s', (name) => {
  it.each<[string, (number | undefined | null)[], number | undefined]>([
    ['recovers an id', [highest], highest],
    ['recovers the id 0', [0], 0],
    ['keeps the id at a write without a hardState', [7, null], 7],
    ['replaces the id', [7, 8, 9], 9],
    ['removes the id at a hardState without one', [7, undefined], undefined],
  ])('%s', async (_, ids, expected) => {
    const hardStates = ids.map((id) =>
      id === null ? null : { ...vote, ...(id !== undefined && { clusterId: id }) },
    );
    const [inOneRun, inSeveral] = [stores[name](), stores[name]()];
    await save(inOneRun, ...hardStates);
    for (const each of hardStates) await save(inSeveral, each);
    for (const open of [inOneRun, inSeveral, inSeveral]) {
      expect((await recoveredBy(open)).clusterId).toBe(expected);
    }
  });

  it('does not recover the isCopy of a hardState', async () => {
    const open = stores[name]();
    await save(open, { ...vote, isCopy: true });
    expect(await recoveredBy(open)).not.toHaveProperty('isCopy');
  });
});

it.each(['memoryStore', 'indexedDbStore'] as const)('erase of %s replaces the id', async (name) => {
  const open = stores[name]();
  await save(open, { ...vote, clusterId: 7 });
  for (const id of [{ clusterId: 7 }, { clusterId: 8 }, {}]) {
    const store = await open();
    await store.erase?.({ ...vote, ...id, isCopy: true });
    await store.close();
    const { clusterId, isCopy } = await recoveredBy(open);
    expect({ clusterId, isCopy }).toEqual(id);
  }
});

describe('a folder', () => {
  async function newFolder(): Promise<[string, Open]> {
    const folder = newPlace();
    const open = stores.diskStore(folder);
    await save(open, { ...vote, clusterId: 7 });
    return [folder, open];
  }

  it('has no id if a crash has left two, until the next hardState', async () => {
    const [folder, open] = await newFolder();
    writeFileSync(join(folder, 'clusterid-8'), '');
    expect(await recoveredBy(open)).not.toHaveProperty('clusterId');
    await save(open, { ...vote, clusterId: 7 });
    expect((await recoveredBy(open)).clusterId).toBe(7);
  });

  it('has no id if a crash has prevented the first write', async () => {
    const [folder, open] = await newFolder();
    for (const name of ['log-0000000001', 'acknowledged']) rmSync(join(folder, name));
    expect(await recoveredBy(open)).not.toHaveProperty('clusterId');
    await save(open, vote);
    expect(await recoveredBy(open)).not.toHaveProperty('clusterId');
  });

  it('loses its id and its identity at a resync, and the old files keep the id', async () => {
    const [folder, open] = await newFolder();
    await recoveredBy(open);
    const { copy } = await setDataAside(folder);
    expect(readdirSync(folder).filter((name) => /^(clusterid|identity)/.test(name))).toEqual([]);
    expect(existsSync(join(copy, 'clusterid-7'))).toBe(true);
  });
});
