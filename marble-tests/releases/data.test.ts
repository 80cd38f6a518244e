/** What the release has written still opens. `formats/` has recorded samples, too. */
import 'fake-indexeddb/auto';
import { ignoreElements, lastValueFrom, of, pipe, tap } from 'rxjs';
import { expect, it, vi } from 'vitest';
import { byteCodec } from '../../adapters/codec/values.js';
import { fakeLocks } from '../storage/fake-locks.js';
import { current, releases, type Version } from './versions.js';

/** A node with recipes, as in a page. */
async function startOnIndexedDb(version: Version, database: string) {
  const { indexedDbStore } = await version.import<typeof import('rxraft/storage/indexed-db')>(
    'rxraft/storage/indexed-db',
  );
  const { customReplica } =
    await version.import<typeof import('rxraft/replica/custom')>('rxraft/replica/custom');
  const { effects, locks, slice, slices, whileLocked, withEffects } =
    await version.import<typeof import('rxraft/recipes')>('rxraft/recipes');
  const reducer = (sum: number, by: number) => ({ state: sum + by, result: sum + by });
  const parts = { locks, sum: withEffects({ reducer, initialState: 0 }, () => true) };
  const codecs = { commands: byteCodec, snapshots: byteCodec };
  const node = customReplica({
    ...slices(parts),
    id: 'a',
    initialVoters: ['a'],
    snapshotEvery: { entries: 5 },
    network: ignoreElements(),
    store: indexedDbStore({ database, cluster: 'tabs', node: 'a', ...codecs }),
  });
  const sum = slice(node, parts, 'sum');
  return {
    add: (command: number) =>
      sum.dispatch({ type: 'do', command }, { requestId: `add ${command}` }),
    token: () =>
      lastValueFrom(
        whileLocked(slice(node, parts, 'locks'), 'lock', ({ token }) => of(token), {
          leaseMs: 3000,
        }),
      ),
    firstEffect: () =>
      new Promise((resolve) => effects(sum, pipe(tap(resolve), ignoreElements())).subscribe()),
    stop: () => node.stop(),
  };
}

it.each(releases)(
  'a database of $number in IndexedDB keeps its state, answers, due effects and lock tokens',
  async (release) => {
    vi.stubGlobal('navigator', { locks: fakeLocks() });
    const old = await startOnIndexedDb(release, release.number);
    const token = await old.token();
    for (let by = 1; by <= 12; by += 1) await old.add(by);
    const effect = await old.firstEffect();
    await old.stop();

    const now = await startOnIndexedDb(current, release.number);
    expect([await now.add(2), await now.add(100)]).toEqual([3, 178]);
    expect(await now.firstEffect()).toMatchObject(effect as object);
    expect(await now.token()).toBeGreaterThan(token);
    await now.stop();
  },
);
