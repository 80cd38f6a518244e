/** Recipes under contention, and through crashes and deploys. */
import { map, merge, NEVER, of, repeat, timer } from 'rxjs';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import {
  jobs,
  lock,
  locks,
  rateLease,
  rates,
  runOnce,
  slice,
  slices,
  whileLocked,
} from '../../../adapters/node/recipes/index.js';
import { ReplicaCluster } from '../replica/replica-cluster.js';
import { outcomeOf } from '../../stepped-time.js';

const parts = { locks, jobs, rates };
const start = () => new ReplicaCluster({ ...slices(parts) });
let cluster: ReturnType<typeof start>;

beforeEach(async () => {
  vi.useFakeTimers();
  cluster = start();
  await cluster.leader();
});
afterEach(async () => {
  await cluster.stop();
  vi.useRealTimers();
});

const at = <N extends keyof typeof parts>(id: string, name: N) =>
  slice(cluster.node(id), parts, name);
const advance = (ms: number) => vi.advanceTimersByTimeAsync(ms);

it.each([false, true])('nodes get a lock in turn, with named owners: %s', async (isNamed) => {
  let order = '';
  const work = (owner: string) =>
    whileLocked(
      at(owner, 'locks'),
      'l',
      () => timer(50).pipe(map(() => owner)),
      isNamed ? { owner } : {},
    ).pipe(repeat(4));
  merge(...cluster.ids.map(work)).subscribe((id) => (order += id));
  await advance(1500);
  expect(order).toMatch(/^(...)\1{3}$/);
  expect(at('a', 'locks').state).toEqual({});
});

it('a lock passes over a dead waiter', async () => {
  const [dead, live] = await cluster.followers();
  const holder = lock(at((await cluster.leader()).id, 'locks'), 'l').subscribe();
  const held: string[] = [];
  for (const { id } of [dead, live]) {
    await advance(200);
    lock(at(id, 'locks'), 'l', { leaseMs: 60_000 }).subscribe(() => held.push(id));
  }
  cluster.cut$.next([dead.id]);
  holder.unsubscribe();
  await advance(2500);
  expect(held).toEqual([live.id]);
});

it('only expired locks leave the state', async () => {
  const node = at('a', 'locks');
  for (const [name, forMs] of Object.entries({ short: 1000, long: 600_000 }))
    await outcomeOf(node.dispatch({ type: 'acquire', name, owner: 'dead', forMs }));
  lock(node, 'live').subscribe();
  await advance(65_000);
  expect(Object.keys(node.state).sort()).toEqual(['live', 'long']);
});

it.each([false, true])(
  'a new schedule has no missed runs, at least once: %s',
  async (atLeastOnce) => {
    const node = at((await cluster.leader()).id, 'jobs');
    const runs: number[] = [];
    for (const firing of [20_000, 480_010, 480_012, 20_005]) {
      runOnce(node, 'j', merge(of(firing), NEVER), (n) => of(n), { atLeastOnce }).subscribe((n) =>
        runs.push(n),
      );
      await advance(200);
    }
    expect(runs).toEqual([20_000, 480_010, 480_011, 480_012, 20_005]);
  },
);

it('a window ends on time for a node that starts during it', async () => {
  const options = { key: 'k', limit: 1, windowMs: 4000 };
  await outcomeOf(rateLease(at('a', 'rates'), options)());
  await advance(3500);
  const isAllowed = rateLease(at('b', 'rates'), options);
  expect(await outcomeOf(isAllowed())).toBe(false);
  await advance(700);
  expect(at('b', 'rates').state['k']?.window).toBe(1);
  expect(await outcomeOf(isAllowed())).toBe(true);
});
