/** The recipes of both versions on one log. */
import { defer, finalize, merge, of, repeat, timer } from 'rxjs';
import { afterEach, expect, it, vi } from 'vitest';
import * as recipes from '../../adapters/recipes/index.js';
import { ReplicaCluster } from '../replica/replica-cluster.js';
import { release } from './versions.js';

afterEach(() => vi.useRealTimers());

it('both versions apply all commands alike, and never hold a lock together', async () => {
  const old = await release.import<typeof recipes>('rxraft/recipes');
  const partsOf = ({ locks, jobs, rates }: typeof recipes) => ({ locks, jobs, rates });
  const parts = partsOf(recipes);
  const whole = recipes.slices(parts);
  const reducer = vi.fn(whole.reducer);
  vi.useFakeTimers();
  const cluster = new ReplicaCluster({
    initialState: whole.initialState,
    reducer: (...input: Parameters<typeof whole.reducer>) => reducer(...input),
  });
  await cluster.leader();
  let holders = 0;
  const counts: number[] = [];
  const work$ = defer(() => {
    counts.push((holders += 1));
    return timer(50).pipe(finalize(() => (holders -= 1)));
  });
  for (const node of cluster.all) {
    const { slice, whileLocked, rateLease, runOnce } = node.id === 'b' ? old : recipes;
    merge(
      whileLocked(slice(node, parts, 'locks'), 'l', () => work$).pipe(repeat(4)),
      rateLease(slice(node, parts, 'rates'), { key: 'k', limit: 2, windowMs: 2000 })(),
      runOnce(slice(node, parts, 'jobs'), 'j', of(1, 3), () => of(null)),
    ).subscribe();
  }
  await vi.advanceTimersByTimeAsync(20_000);
  await cluster.stop();
  expect(counts).toEqual(Array.from({ length: 12 }, () => 1));
  const before = old.slices(partsOf(old));
  for (const input of reducer.mock.calls)
    expect(whole.reducer(...input)).toEqual(before.reducer(...input));
});
