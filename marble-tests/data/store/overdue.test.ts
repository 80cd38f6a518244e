/** Requests that arrive after a deadline, but before the leader has logged the expiry. */
import { delay } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { askStore } from '../../../adapters/data/key-value/ask.js';
import type { Operation } from '../../../adapters/data/store/transactions/transaction.js';
import type { Node } from '../key-value/clocked-cluster.js';
import { checksumOf, ClockedCluster } from '../key-value/clocked-cluster.js';
import { pass, settle } from '../../stepped-time.js';

const lease = { id: 7 };
const renewal = { type: 'renew', lease: lease.id } as const;
const hourMs = 3_600_000;

async function run({ requests }: Node, ...operations: Operation[]): Promise<string> {
  const { type } = await askStore(
    { ask: (request) => requests.answer(request, false), hasTransactions: true },
    { type: 'transaction', transaction: { checks: [], operations }, stale: false },
  );
  return type;
}

/** `ttl` and `leased` end after an hour, and the keys under `old/` before them. */
async function filled(oldKeys: number) {
  const clock = { aheadMs: 0 };
  const cluster = new ClockedCluster({
    now: () => Date.now() + clock.aheadMs,
    link: () => delay(5),
  });
  const store = cluster.node('a');
  for (let first = 0; first < oldKeys; first += 100) {
    const operations = Array.from({ length: 100 }, (_, at) => ({
      put: `old/${first + at}`,
      value: '',
      ttlMs: hourMs / 2,
    }));
    await settle(store.transaction({ operations }));
  }
  await settle(run(store, { type: 'grant', lease: lease.id, ttlMs: hourMs }));
  await settle(store.put('leased', 'v', { lease }));
  await settle(store.put('ttl', 'v', { ttlMs: hourMs }));
  await settle(store.put('without', 'v'));
  return { cluster, clock, store };
}

const failure = (error: unknown): string => (error as Error).name;
const keysOf = (page: { entries: readonly { key: string }[] }): string[] =>
  page.entries.map(({ key }) => key);

describe.each([
  ['just after the deadline', 0],
  ['after downtime, behind other expired keys', 1100],
])('%s', (_, oldKeys) => {
  it.each<[string, (store: Node) => Promise<unknown>, unknown]>([
    ['a renewal fails', (store) => run(store, renewal), 'leaseEnded'],
    ['a put on the lease fails', ({ put }) => put('k', '', { lease }).catch(failure), 'LeaseEnded'],
    ['a key is absent', ({ get }) => get('ttl'), undefined],
    ['a leased key is absent', ({ get }) => get('leased'), undefined],
    ['the old value does not match', (store) => store.compareAndSet('ttl', 'v', 'w'), 'conflict'],
    ['the key can be created', (store) => store.compareAndSet('leased', undefined, 'w'), 'done'],
    ['a deletion finds nothing', (store) => store.delete('ttl'), 'missing'],
    ['a page skips the keys', ({ list }) => list({ limit: 1 }).then(keysOf), ['without']],
    ['a count skips the keys', ({ count }) => count(), 1],
    ['a deleted range does not count them', (store) => store.deleteRange({ start: 'a' }), 1],
  ])('%s', async (__, ask, expected) => {
    const { cluster, clock } = await filled(oldKeys);
    const down = oldKeys > 0 ? cluster.ids : [];
    for (const id of down) await settle(cluster.node(id).stop());
    clock.aheadMs = hourMs;
    for (const id of down) cluster.start(id);
    expect(await settle(ask(cluster.node('a')))).toEqual(expected);
    await pass(2000);
    expect(new Set(cluster.ids.map((id) => checksumOf(cluster.node(id)))).size).toBe(1);
  });
});

it('a renewal that arrived in time counts, although it commits after the deadline', async () => {
  const { clock, store } = await filled(0);
  clock.aheadMs = hourMs - 1000;
  const renewed = run(store, renewal);
  await pass(1);
  clock.aheadMs = hourMs;
  const outcomes = Promise.all([renewed, run(store, renewal), store.get('leased')]);
  expect(await settle(outcomes)).toEqual(['committed', 'committed', 'v']);
});

it('a watch that continues a list does not see the removals again', async () => {
  const { clock, store } = await filled(0);
  clock.aheadMs = hourMs;
  const { revision } = await settle(store.list());
  const types: string[] = [];
  store.watch$({ all: true }, { after: revision }).subscribe(({ type }) => types.push(type));
  await pass(2000);
  expect(types).toEqual(['watching']);
});

it('a new value of an expired key stays', async () => {
  const { clock, store } = await filled(0);
  clock.aheadMs = hourMs;
  const writes = Promise.all([store.put('ttl', 'new'), store.compareAndSet('ttl', 'new', 'newer')]);
  await settle(writes);
  expect(await settle(store.get('ttl'))).toBe('newer');
});

it('a key that was read as absent does not return with a clock that is behind', async () => {
  const { cluster, clock, store } = await filled(0);
  clock.aheadMs = hourMs;
  expect(await settle(store.get('leased'))).toBeUndefined();
  clock.aheadMs = 0;
  cluster.cut$.next(['a']);
  expect(await settle(cluster.node('b').get('leased'))).toBeUndefined();
});

it('a request for one key does not wait for the expiry of the others', async () => {
  const { clock, store } = await filled(5000);
  clock.aheadMs = hourMs;
  expect(await settle(store.get('ttl'))).toBeUndefined();
  expect(store.application.size).toBeGreaterThan(1000);
});

it('writes keep their order behind one that waits, but leases go first', async () => {
  const { clock, store } = await filled(100);
  clock.aheadMs = hourMs / 2;
  const order: string[] = [];
  const writes = [
    store.deleteRange({ prefix: 'old/' }).then(() => order.push('delete')),
    store.put('old/new', 'v').then(() => order.push('put')),
    run(store, renewal).then(() => order.push('renew')),
  ];
  await settle(Promise.all(writes));
  expect(order[0]).toBe('renew');
  expect(keysOf(await settle(store.list({ prefix: 'old/' })))).toEqual(['old/new']);
});

it('requests that wait go on at the next leader', async () => {
  const { cluster, clock, store } = await filled(100);
  clock.aheadMs = hourMs;
  const outcomes = Promise.all([store.deleteRange({ prefix: 'old/' }), store.count()]);
  await pass(12);
  cluster.cut$.next(['a']);
  await pass(2000);
  cluster.cut$.next([]);
  expect(await settle(outcomes)).toEqual([0, 1]);
});
