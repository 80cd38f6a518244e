/** Bad input, the limits of transactions, and the budget. */
import type { Observable } from 'rxjs';
import { delay, firstValueFrom } from 'rxjs';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { NotApplied, StateFull } from '../../../adapters/data/key-value/client.js';
import { fakeTime, pass, settle } from '../../stepped-time.js';
import type { Node } from './clocked-cluster.js';
import { checksumOf, ClockedCluster } from './clocked-cluster.js';

const alone = (maxBytes = Infinity): Node => new ClockedCluster({ ids: ['a'], maxBytes }).node('a');
const text = (length: number): string => 'x'.repeat(length);
const times = <T>(length: number, step: T): T[] => Array<T>(length).fill(step);
const steps = (...operations: unknown[]) => [{ operations }];
const check = (each: unknown) => [{ checks: [each], operations: [] }];

function fill({ application }: Node, count: number, length = 0, prefix = 'k', expiry = 0): void {
  const value = new Uint8Array(length);
  for (let at = 0; at < count; at += 1)
    application.keyspace.put({ key: `${prefix}${at}`, value, revision: 1, expiry });
}

it.each<[keyof Node, string, unknown[]]>([
  ['put', 'no field "ttl"', ['k', 'v', { ttl: 5 }]],
  ['put', 'the value is undefined', ['k', undefined]],
  ['put', 'no field "value"', ['k', 'v', { value: 'w' }]],
  ['put', '{ ttlMs', ['k', 'v', true]],
  ['get', 'no field "revision"', ['k', { revision: 1 }]],
  ['get$', '{ consistency }', ['k', 'stale']],
  ['getEntry', 'consistency must', ['k', { consistency: 'weak' }]],
  ['delete$', 'no further options', ['k', { if: 'v' }]],
  ['list$', 'no further options', [{}, { limit: 1 }]],
  ['count', 'no further options', [{}, { prefix: 'k' }]],
  ['deleteRange', 'no further options', [{ prefix: 'k' }, { limit: 1 }]],
  ['deleteRange', 'all must be true', [{ all: false }]],
  ['transaction', 'no further options', [{ operations: [] }, { checks: [] }]],
  ['compareAndSet$', 'no field "ttl"', ['k', 'v', 'w', { ttl: 5 }]],
  ['compareAndSet', 'a deletion', ['k', 'v', undefined, { ttlMs: 5 }]],
  ['lease$', 'no field "id"', [{ ttlMs: 5000, id: 1 }]],
  ['watch$', 'no field "after"', [{ prefix: 'k', after: 0 }]],
  ['watch$', 'no field "revision"', [{ key: 'k' }, { revision: 1 }]],
  ['watch$', '{ prefix }', [{ key: 'k', prefix: 'k' }]],
  ['watch$', 'no field "end"', [{ prefix: 'k' }, { end: 'k5' }]],
  ['watch$', 'history must', [{ key: 'k' }, { history: 1 }]],
  ['put', '{ ttlMs', ['k', 'v', 5000]],
  ...[0, -1, NaN, Infinity, '5', null].map((ttlMs): [keyof Node, string, unknown[]] => [
    'put',
    'ttlMs must be',
    ['k', 'v', { ttlMs }],
  ]),
  ['put', 'the time to live has', ['k', 'v', { ttlMs: 1e14 }]],
  ['put', 'not both', ['k', 'v', { ttlMs: 1, lease: { id: 1 } }]],
  ['put', 'id of the lease', ['k', 'v', { lease: null }]],
  ['put', 'key of a lease has 4097', [text(4097), 'v', { lease: { id: 1 } }]],
  ['put', 'the value has', ['k', text(2 ** 20 + 1), { ttlMs: 1 }]],
  ['getEntry', 'the key has', [text(65_537)]],
  ['getEntry', "can't be encoded", [1]],
  ['list', 'is an object', ['prefix']],
  ['list', 'the limit must', [{ limit: 0 }]],
  ['list', 'the page has', [{ limit: 10_001 }]],
  ['list', 'cursor is invalid', [{ cursor: 'ka' }]],
  ['list', 'reverse must', [{ reverse: 'false' }]],
  ['count', 'no field "limit"', [{ limit: 1 }]],
  ['deleteRange', 'give the prefix', [{}]],
  ['deleteRange', 'give the prefix', [{ start: 'a', end: undefined }]],
  ['deleteRange', 'the prefix is empty', [{ prefix: '' }]],
  ['deleteRange', 'is an object', []],
  ['list', 'the prefix is empty', [{ prefix: '' }]],
  ['list', 'the prefix is undefined', [{ prefix: undefined }]],
  ['list', 'the start is empty', [{ start: '', end: 'm' }]],
  ['list', 'all must be true', [{ prefix: '', all: 'false' }]],
  ['count', 'the end is undefined', [{ prefix: 'a', end: undefined }]],
  ['transaction', 'the prefix is empty', steps({ list: { prefix: '' } })],
  ['transaction', 'is an object', [null]],
  ['transaction', 'must be arrays', [{}]],
  ['transaction', 'no field "check"', [{ check: [], operations: [] }]],
  ['transaction', 'a check has a key', check({ key: 'k' })],
  ['transaction', 'a check has a key', check({ key: 'k', absent: false })],
  ['transaction', 'the revision must', check({ key: 'k', revision: 0 })],
  ['transaction', 'has one of', steps(null)],
  ['transaction', 'has one of', [{ operations: Array(1) }]],
  ['transaction', 'no field "delete"', steps({ get: 'k', delete: 'k' })],
  ['transaction', '1025 checks and operations', steps(...times(1025, { delete: 'k' }))],
  ['transaction', '17 ranges', steps(...times(17, { count: {} }))],
  ['transaction', 'split it', steps(...times(3, { put: 'k', value: text(1 << 20) }))],
  ['count', 'split it', [{ start: text(3 << 20) }]],
  ['lease$', 'ttlMs must be', []],
  ['lease$', 'at most', [{ ttlMs: 2 ** 31 }]],
  ['watch$', '{ prefix }', ['k']],
  ['watch$', 'give either', [{ key: 'k' }, { after: -1 }]],
  ['watch$', 'give either', [{ key: 'k' }, { after: 1, from: 1 }]],
  ['watch$', 'log index', [{ key: 'k' }, { from: 1.5 }]],
])('%s refuses: %s', async (method, message, input) => {
  const result = (alone()[method] as (...input: unknown[]) => unknown)(...input);
  const promise = result instanceof Promise ? result : firstValueFrom(result as never);
  await expect(settle(promise)).rejects.toThrow(message);
  await expect(promise).rejects.toThrow(NotApplied);
});

it.each<[keyof Node, string[], unknown[]]>([
  ['watch$', ['limit', 'reverse'], [{ prefix: 'k', limit: 1, reverse: true }]],
  ['watch$', ['label'], [{ key: 'k', label: 'jobs' }]],
  ['watch$', ['revision'], [{ key: 'k' }, { after: 0, revision: 0 }]],
  ['watch$', ['prefix', 'after'], times(2, { prefix: 'k', after: 0 })],
  ['get$', ['limit'], ['k', { consistency: 'linearizable', limit: 1 }]],
  ['getEntry$', ['stale'], ['k', { stale: true }]],
  ['count$', ['consistency'], [{}, { consistency: 'stale' }]],
  ['delete$', ['consistency'], ['k', { consistency: 'linearizable' }]],
  ['lease$', ['name'], [{ ttlMs: 5000, name: 'ann' }]],
])('%s ignores the harmless options %j, and warns once', async (method, names, input) => {
  const warn = vi.spyOn(console, 'warn').mockReturnValue();
  onTestFinished(() => warn.mockRestore());
  const result$ = (alone()[method] as (...input: unknown[]) => Observable<unknown>)(...input);
  await settle(Promise.all([firstValueFrom(result$), firstValueFrom(result$)]));
  expect(warn.mock.calls.map(([line]) => /"(.*)"/.exec(String(line))?.[1])).toEqual(names);
});

it('compareAndSet takes a lock that expires', async () => {
  const { compareAndSet } = alone();
  const lock = () => settle(compareAndSet('lock', undefined, 'ann', { ttlMs: 5000 }));
  expect([await lock(), await lock()]).toEqual(['done', 'conflict']);
  await pass(6000);
  expect(await lock()).toBe('done');
});

it('reads all keys without a bound, or with all: true beside an empty one', async () => {
  const { put, count, watch$ } = alone();
  await settle(Promise.all(['a', 'b'].map((key) => put(key, ''))));
  const ranges = [{}, { all: true }, { prefix: '', start: undefined, all: true }] as const;
  for (const range of ranges) expect(await settle(count(range))).toBe(2);
  expect(await settle(count({ prefix: 'a', start: '', all: true }))).toBe(1);
  expect(await settle(count({ end: '' }))).toBe(0);
  await expect(firstValueFrom(watch$({ prefix: '' }))).rejects.toThrow('the prefix is empty');
});

it('a watch keeps to its range', async () => {
  const { put, watch$ } = alone();
  const putAll = () => settle(Promise.all(['a', 'b', 'c'].map((key) => put(key, ''))));
  const pairs: unknown[] = [];
  await putAll();
  watch$({ all: true, start: 'b', end: 'c' }, { after: 0 }).subscribe((event) => {
    if (event.type === 'current') pairs.push(...event.values);
    if (event.type === 'changes') pairs.push(...event.changes);
  });
  await pass(200);
  await putAll();
  await pass(200);
  expect(pairs).toEqual(times(2, { key: 'b', value: '' }));
});

it('takes an entry for what is watched, and one stale step among others', async () => {
  const { watch$, transaction } = alone();
  const entry = { key: 'k', value: 'v', revision: 1 };
  const range = { prefix: 'k', consistency: 'stale' };
  const done = transaction({ operations: [{ put: 'k', value: 'v' }, { count: range }] });
  expect(await settle(done)).toMatchObject({ results: { 1: 1 } });
  expect(await settle(firstValueFrom(watch$(entry)))).toMatchObject({ type: 'watching' });
});

it('methods work as callbacks of map', async () => {
  const store = alone();
  const asked = [store.get, store.delete].flatMap((method) =>
    ['a', 'b'].map(method as (key: string) => Promise<unknown>),
  );
  expect(await settle(Promise.all(asked))).toEqual([undefined, undefined, 'missing', 'missing']);
});

describe('at a limit', () => {
  it.each([
    ['deletes at most 10000', 10_001, 0, 'k', { deleteRange: { prefix: 'k' } }],
    ['bytes together', 40, 0, text(60_000), { deleteRange: { prefix: 'x' } }],
    ['that writes reads at most', 1, 65_536, 'k', { get: 'k0' }],
    ['holds at most 1000', 1000, 0, 'k', { put: 'k', value: '', lease: { id: 7 } }],
  ])('a transaction changes nothing: %s', async (message, count, length, prefix, last) => {
    const store = alone();
    for (const key of ['a', 'b', 'c']) await settle(store.put(key, 'old', { ttlMs: 1e6 }));
    store.application.keyspace.hold(7, 1e6, Date.now());
    fill(store, count, length, prefix, 'lease' in last ? -7 : 0);
    const before = [checksumOf(store), store.application.bytes];
    const puts = ['new', 'longer', 'longer', ''].flatMap((value) =>
      ['a', 'd'].map((put) => ({ put, value })),
    );
    const operations = [{ delete: 'b' }, { put: 'c', value: '', ttlMs: 5 }, ...puts, last];
    await expect(settle(store.transaction({ operations }))).rejects.toThrow(message);
    expect([checksumOf(store), store.application.bytes]).toEqual(before);
  });

  it('a page ends at 10,000 keys or 2 MiB, and deleteRange takes a longer range', async () => {
    const store = alone();
    const operations = times(1024, { put: 'a', value: '' });
    expect((await settle(store.transaction({ operations }))).outcome).toBe('done');
    fill(store, 10_001);
    fill(store, 3, 1_000_000, 'l');
    for (const [prefix, length] of [
      ['k', 10_000],
      ['l', 2],
    ] as const) {
      const { entries, cursor } = await settle(store.list({ prefix, limit: 10_000 }));
      const rest = await settle(store.list({ prefix, cursor }));
      expect([entries.length, rest.entries.length, rest.cursor]).toEqual([length, 1, null]);
    }
    expect(await settle(store.deleteRange({ start: 'k' }))).toBe(10_004);
  });

  it.each([
    [2500, 1],
    [80, 60_000],
  ])('%i keys of %i bytes expire in batches of at most 1,000 keys', async (count, length) => {
    const store = alone();
    await pass(1000);
    fill(store, count, 0, text(length), Date.now() + 500);
    await settle(store.delete('none'));
    const before = store.requests.appliedIndex;
    await pass(1000);
    expect([store.application.bytes, store.requests.appliedIndex - before]).toEqual([0, 3]);
  });
});

describe('the budget', () => {
  it.each([
    [{}, 100],
    [{ ttlMs: 1e6 }, 143],
  ])('counts pending puts with %j', async (options, bytes) => {
    const store = alone(5 * bytes);
    await pass(1000);
    for (let round = 0; round < 2; round += 1) {
      const puts = times(9, text(67)).map((value, key) =>
        store.put(`${key}`, value, options).catch((error: unknown) => error),
      );
      const errors = await settle(Promise.all(puts));
      expect(errors.filter((error) => error instanceof StateFull)).toHaveLength(4);
      expect(store.application.bytes).toBe(5 * bytes);
      await expect(settle(firstValueFrom(store.lease$({ ttlMs: 1000 })))).rejects.toThrow(
        StateFull,
      );
      expect(await settle(store.deleteRange({ all: true }))).toBe(5);
      expect(await settle(store.compareAndSet('k', 'other', text(400)))).toBe('conflict');
    }
  });

  /** Returns when b leads, and has logged three of five possible keys, but applied none. */
  async function afterFailover(): Promise<ClockedCluster> {
    const cluster = new ClockedCluster({ maxBytes: 500, link: () => delay(10) });
    const [a, b] = [cluster.node('a'), cluster.node('b')];
    await pass(2000);
    void Promise.allSettled(['0', '1', '2'].map((key) => a.put(key, text(67))));
    await pass(5);
    cluster.cut$.next(['a']);
    await fakeTime(1).until(() => b.requests.tracker.current.role === 'leader');
    expect(b.application.bytes).toBe(0);
    return cluster;
  }

  it('counts the puts that an earlier leader has logged', async () => {
    const b = (await afterFailover()).node('b');
    const puts = ['3', '4', '5'].map((key) => b.put(key, text(67)));
    expect(await settle(Promise.allSettled(puts))).toMatchObject([
      { status: 'fulfilled' },
      { status: 'fulfilled' },
      { reason: { name: 'StateFull' } },
    ]);
    expect(b.application.bytes).toBe(500);
  });

  it.each(['is cut off', 'stops'])('refuses waiting puts if the new leader %s', async (fault) => {
    const cluster = await afterFailover();
    const b = cluster.node('b');
    cluster.cut$.next(['b']);
    const put = b.put('3', '');
    if (fault === 'stops') void b.stop();
    await expect(settle(put)).rejects.toMatchObject({ outcome: 'notApplied' });
  });

  it('allows each kind of deletion in a store beyond it', async () => {
    const store = alone(1);
    await pass(1000);
    fill(store, 4);
    await settle(store.delete('k0'));
    await settle(store.compareAndSet('k1', '', undefined));
    await settle(store.transaction({ operations: [{ get: 'k2' }, { delete: 'k2' }] }));
    expect(await settle(store.deleteRange({ prefix: 'k' }))).toBe(1);
  });
});
