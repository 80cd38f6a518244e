/** Slices that a later version of the program adds or drops. */
import { filter, firstValueFrom } from 'rxjs';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { locks } from '../../../adapters/node/recipes/locks.js';
import { liveSettings, settings } from '../../../adapters/node/recipes/settings.js';
import { slice, slices } from '../../../adapters/node/recipes/slices.js';
import { ReplicaCluster } from '../replica/replica-cluster.js';
import { outcomeOf } from '../../stepped-time.js';

const orders = {
  initialState: [] as readonly string[],
  reducer: (state: readonly string[], order: string) => ({
    state: [...state, order],
    result: state.length + 1,
  }),
};
const before = { orders, locks };
const after = { orders, settings };
type Program = ConstructorParameters<typeof ReplicaCluster<never, never, unknown>>[0];

let cluster: ReplicaCluster<never, never, unknown>;

beforeEach(() => {
  vi.useFakeTimers();
  const options = { ...slices(before), snapshotEvery: { entries: 4 } };
  cluster = new ReplicaCluster(options as unknown as Program);
});
afterEach(async () => {
  await cluster.stop();
  vi.useRealTimers();
});

async function restartAll(program: object): Promise<void> {
  await cluster.stop();
  for (const id of cluster.ids) cluster.start(id, program);
}

it.each([
  ['a new version', { ...slices(after), version: 2, previous: slices(before) }],
  ['the same version', slices(after)],
])('a slice that is new in %s has its initial state', async (_, program) => {
  const old = slice(cluster.node('a') as never, before, 'orders');
  for (let i = 1; i < 10; i += 1) expect(await outcomeOf(old.dispatch('tea'))).toBe(i);
  await restartAll(program);
  const node = cluster.node('b') as never;
  const live = liveSettings(slice(node, after, 'settings'), { limit: 10 });
  expect(await outcomeOf(firstValueFrom(live.value$('limit')))).toBe(10);
  await vi.advanceTimersByTimeAsync(2000);
  await outcomeOf(live.set('limit', 20));
  await outcomeOf(firstValueFrom(live.value$('limit').pipe(filter((limit) => limit === 20))));
  const tenth = firstValueFrom(slice(node, after, 'orders').select(9).pipe(filter(Boolean)));
  expect(await outcomeOf(slice(node, after, 'orders').dispatch('tea'))).toBe(10);
  expect(await outcomeOf(tenth)).toBe('tea');
});

it('a slice that is gone in a new version leaves the state', async () => {
  await restartAll({ ...slices(after), version: 2, previous: slices(before) });
  await vi.advanceTimersByTimeAsync(2000);
  expect(Object.keys(cluster.node('a').state)).toEqual(['orders', 'settings']);
});
