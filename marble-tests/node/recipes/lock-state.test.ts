/** Programs see the held locks, and not the waiters. */
import { firstValueFrom } from 'rxjs';
import { expect, it, onTestFinished, vi } from 'vitest';
import { lock, locks, slice, slices, withEffects } from '../../../adapters/node/recipes/index.js';
import { VersionedState } from '../../../adapters/node/reducer/state/versions.js';
import { ReplicaCluster } from '../../../adapters/tools/testing/replica-cluster.js';
import { pass, settle } from '../../stepped-time.js';

it('waiters are in no state of a node, and still get the lock in their order', async () => {
  vi.useFakeTimers();
  const parts = { locks };
  const cluster = new ReplicaCluster(slices(parts));
  onTestFinished(() => settle(cluster.stop()).then(() => void vi.useRealTimers()));
  const at = (id: string) => slice(cluster.node(id), parts, 'locks');
  const names = new Set<string>();
  const note = (state: object): void => Object.keys(state).forEach((name) => names.add(name));
  cluster.node('a').state$.subscribe((state) => note(state.locks));
  const owners: string[] = [];
  const holdings = [];
  for (const id of ['b', 'c', 'a']) {
    holdings.push(lock(at(id), 'printer').subscribe(() => owners.push(id)));
    await pass(1000);
  }
  note(at('b').state);
  await settle(at('c').read(note));
  note(await firstValueFrom(cluster.node('c').select('locks')));
  for (const holding of holdings) {
    holding.unsubscribe();
    await pass(500);
  }
  expect([[...names], owners]).toEqual([['printer'], ['b', 'c', 'a']]);
});

const held = { owner: 'a', token: 1, renewed: 1, forMs: 1 };
const stored = { l: held, 'rxraft:waiting:l\n"b"': held, old: { ...held, owner: 'rxraft:sweep' } };
const own = (): null => null;

it.each<[string, object, (state: object) => object]>([
  ['locks', locks, (state) => state],
  ['a wrapped reducer', { ...locks, reducer: own }, (state) => state],
  [
    'an own reducer',
    { reducer: own, initialState: { a: locks.initialState } },
    (a) => ({ a, b: 1 }),
  ],
  [
    'nested slices',
    { reducer: slices({ a: slices({ b: locks }) }).reducer },
    (b) => ({ a: { b } }),
  ],
  ['effects', { reducer: withEffects(locks, () => true).reducer }, (state) => ({ state, due: [] })],
])('nodes and observers of %s hide waiters, and store them', (_, options, around) => {
  const versions = new VersionedState(options as typeof locks);
  versions.replace(around(stored), 1);
  expect(versions.migrated()).toEqual(around({ l: held }));
  expect(versions.migrated()).toBe(versions.migrated());
  expect(versions.state).toEqual(around(stored));
});
