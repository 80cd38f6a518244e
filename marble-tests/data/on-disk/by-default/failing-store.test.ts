/** A read of a store's file fails. Its clients notice no more than at a failover. */
import { firstValueFrom, shareReplay, timer } from 'rxjs';
import { expect, it } from 'vitest';
import type { Node } from '../../key-value/clocked-cluster.js';
import { ClockedCluster } from '../../key-value/clocked-cluster.js';
import { pass, settle } from '../../../stepped-time.js';
import { failEachReader } from './read-faults.js';

/** The values that a watch has reported. */
function mirrorOf(node: Node): Map<string, unknown> {
  const mirror = new Map<string, unknown>();
  node.watch$({ all: true }, { after: 0 }).subscribe({
    next: (event) => {
      if (event.type === 'current') mirror.clear();
      const pairs = 'values' in event ? event.values : 'changes' in event ? event.changes : [];
      for (const { key, value } of pairs) {
        if (value === undefined) mirror.delete(key);
        else mirror.set(key, value);
      }
    },
    error: (error: unknown) => mirror.set('error', error),
  });
  return mirror;
}

async function workload(ids: string[]): Promise<void> {
  let skippedMs = 0;
  const cluster = new ClockedCluster({ ids, maxBytes: 3000, now: () => Date.now() + skippedMs });
  const node = cluster.node('b');
  const [early, large] = [mirrorOf(node), 'x'.repeat(2000)];
  const lease = await settle(
    firstValueFrom(
      node.lease$({ ttlMs: 600_000 }).pipe(shareReplay({ bufferSize: 1, refCount: false })),
    ),
  );
  await settle(node.put('leased', 'v', { lease }));
  // The second one fits only as an overwrite.
  for (const value of [large, large]) await settle(node.put('large', value));
  const creations = ['a', 'b', 'c'].map((key) =>
    node.compareAndSet(key, undefined, 'old', { ttlMs: 10_000 }),
  );
  expect(await settle(Promise.all(creations))).toEqual(['done', 'done', 'done']);
  expect((await settle(node.list())).entries).toHaveLength(5);
  const stale = await settle(
    node.requests.answer({ type: 'query', query: Buffer.from('a'), stale: true }, false),
  );
  // With this reason, a client asks the next node.
  expect('reason' in stale ? stale.reason : stale.type).toMatch(/^(reply|noLeader)$/);
  const late = mirrorOf(node);
  skippedMs = 20_000;
  const overdue = [node.get('a'), node.compareAndSet('b', 'old', 'new'), node.count()];
  expect(await settle(Promise.all(overdue))).toEqual([undefined, 'conflict', 2]);
  expect(await settle(node.deleteRange({ prefix: 'large' }))).toBe(1);
  await pass(1500);
  for (const mirror of [early, late]) expect([...mirror]).toEqual([['leased', 'v']]);
  // `stop` rejects if an error has ended the node.
  await settle(Promise.all(ids.map((id) => cluster.node(id).stop())));
}

it.each(['b', 'a b c'])('the nodes %s do all work once', async (ids) => {
  const places = await failEachReader(
    () => workload(ids.split(' ')),
    (ms) => firstValueFrom(timer(ms)),
  );
  for (const reader of ['overdue', 'admission', 'watch', 'execution']) {
    expect(places.join()).toContain(reader);
  }
});
