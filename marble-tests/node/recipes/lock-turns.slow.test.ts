/** Callers of one lock on one node, without an owner. */
import type { Observable } from 'rxjs';
import { lastValueFrom, map, merge, mergeMap, NEVER, of, range, timer, toArray } from 'rxjs';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { lock, locks, whileLocked } from '../../../adapters/node/recipes/locks.js';
import { slice, slices } from '../../../adapters/node/recipes/slices.js';
import { ReplicaCluster } from '../replica/replica-cluster.js';

const parts = { locks, others: locks };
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

const at = (id: string, name: keyof typeof parts = 'locks') => slice(cluster.node(id), parts, name);

async function valuesOf<T>(...sources: Observable<T>[]): Promise<T[]> {
  const values: T[] = [];
  const subscription = merge(...sources).subscribe((value) => values.push(value));
  await vi.advanceTimersByTimeAsync(30_000);
  subscription.unsubscribe();
  return values;
}

it('work one after the other, each with a higher token', async () => {
  let balance = 0;
  const payIn = (id: string): Observable<number> =>
    whileLocked(at(id), 'account', ({ token }) => {
      const read = balance;
      return timer(100).pipe(
        map(() => {
          balance = read + 1;
          return token;
        }),
      );
    });
  const tokens = await valuesOf(...['a', 'a', 'a', 'b', 'b'].map(payIn));
  expect(balance).toBe(5);
  expect(tokens).toEqual([...new Set(tokens)].sort((a, b) => a - b));
  expect(at('a').state).toEqual({});
});

it('keep their order when one stops waiting', async () => {
  const held: number[] = [];
  const [first, second] = [1, 2, 3, 4].map((n) => lock(at('a'), 'l').subscribe(() => held.push(n)));
  second?.unsubscribe();
  await vi.advanceTimersByTimeAsync(1000);
  expect(held).toEqual([1]);
  first?.unsubscribe();
  await vi.advanceTimersByTimeAsync(1000);
  expect(held).toEqual([1, 3]);
});

it('get a new token after a release has failed', async () => {
  const node = at('a');
  const release = vi.fn(node.dispatch).mockRejectedValueOnce(new Error('no leader'));
  const dispatch: typeof node.dispatch = (command) =>
    command.type === 'release' ? release(command) : node.dispatch(command);
  const token$ = whileLocked({ ...node, dispatch }, 'l', ({ token }) => of(token));
  expect(new Set(await valuesOf(token$, token$)).size).toBe(2);
});

it('get a new token after the lock was lost', async () => {
  const tokens = new Set<number>();
  const token$ = whileLocked(at('a'), 'l', ({ token }) => merge(of(token), NEVER));
  merge(token$, token$).subscribe((token) => tokens.add(token));
  for (const cut of [[], ['a'], []]) {
    cluster.cut$.next(cut);
    await vi.advanceTimersByTimeAsync(40_000);
  }
  expect(tokens.size).toBe(2);
});

it('do not wait for a lock of the same name in another slice', async () => {
  expect(await valuesOf(lock(at('a'), 'l'), lock(at('a', 'others'), 'l'))).toHaveLength(2);
});

it('complete with the node, however many wait', async () => {
  const held$ = lock(at('a'), 'l');
  const tokens = lastValueFrom(
    range(3000).pipe(
      mergeMap(() => held$),
      toArray(),
    ),
  );
  await vi.advanceTimersByTimeAsync(1000);
  await cluster.stop();
  expect(await tokens).toHaveLength(1);
});
