/** What the commands read of the store of a past moment. */
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { plainValues } from '../../../adapters/data/app/model/users.js';
import { withReader } from '../../../adapters/tools/cli/past/readers.js';
import { PastRecords } from '../../../adapters/tools/cli/past/records.js';
import { DeletedShapes } from '../../../adapters/tools/cli/past/shapes.js';
import * as flags from '../../../adapters/tools/cli/past/flags.js';
import type { Past } from '../../../adapters/data/archive/internal.js';
import { numberKey, Store, toBytes } from '../../../adapters/data/store/internal.js';

const { signal } = new AbortController();
let store: Store;

beforeEach(() => void (store = new Store({ hasTransactions: true })));
afterEach(() => void vi.restoreAllMocks());

function put(key: string, value: unknown = 1, expiry = 0): void {
  store.keyspace.put({ key, value: plainValues.encode(value), revision: 5, expiry });
}

it('finds tables whose names begin alike, and no keys of rxraft', async () => {
  for (const key of ['$chain', '$requests/1', 'a/', 'a/1/2', 'a.b/1', 'a0/1']) put(key);
  const tables = await new PastRecords(store.keys, 9, signal).tables();
  const counts = Object.fromEntries(tables.map(({ name, count }) => [name, count]));
  expect(counts).toEqual({ a: 2, 'a.b': 1, a0: 1, $timers: 0 });
});

it('exports each record once, in pages, and without timers', async () => {
  const keys = Array.from({ length: 1100 }, (_, at) => String(at)).sort();
  for (const key of keys) put(`a/${key}`);
  put('$timers/refund/1');
  const pages: string[][] = [];
  for await (const { rows } of new PastRecords(store.keys, 9, signal).export('')) {
    pages.push(rows.map(({ key }) => key));
  }
  expect(pages).toEqual([keys.slice(0, 500), keys.slice(500, 1000), keys.slice(1000), []]);
});

it.each([
  ['', 1],
  ['users/a', 1],
  ['user/', 0],
])('for the prefix %j, warns %i times of the migration of users', async (prefix, count) => {
  for (const key of ['user/a', 'users/a']) put(key);
  put('$migrations/user', { names: ['trim'], next: null });
  put('$migrations/users', { names: ['trim', 'split'], next: 'b' });
  const write = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  const records = new PastRecords(store.keys, 9, signal);
  await records.list(prefix, {});
  await records.list(prefix, { after: 'users/a' });
  const warning: unknown = expect.stringMatching(/users was in the middle of the migration split/);
  expect(write.mock.calls).toEqual(Array.from({ length: count }, () => [warning]));
});

it('in the middle of a migration, refuses only the deleted records that it has not reached', () => {
  put('$migrations/users', { names: ['split'], next: 'b' });
  const shapes = new DeletedShapes();
  shapes.begin(store.keys);
  shapes.add({ table: 'users', key: 'a' }, 6);
  shapes.requireCurrent(store.keys);
  shapes.add({ table: 'users', key: 'b' }, 7);
  expect(() => shapes.requireCurrent(store.keys)).toThrow(/users\/b .* migration split/);
});

it("takes a login's tables as secret if the data has no list of secret tables", async () => {
  const value = toBytes(numberKey(1) + numberKey(1));
  store.keyspace.put({ key: '$chain', value, revision: 5, expiry: 0 });
  for (const key of ['auth.session/1', 'keys/1']) put(key);
  const secretTables = () => new PastRecords(store.keys, 9, signal).secretTables();
  expect(await secretTables()).toEqual(['auth.session', '$timers']);
  put('$secrets', ['keys']);
  expect(await secretTables()).toEqual(['keys', '$timers']);
});

it.each([
  [{ revision: 9 }, ['200', '300']],
  [{ time: 250 }, ['300']],
])(
  'leaves out the keys that had expired: at %j, with the last write at 150, it has %j',
  async (at, expected) => {
    for (const expiry of [100, 200, 300]) put(String(expiry), 1, expiry);
    const past = {
      store,
      position: { term: 1, index: 1 },
      point: { revision: 9, time: 150 },
    } as Past;
    vi.spyOn(flags, 'withPastOf').mockImplementation((_from, _at, use) => use(past, signal));
    const { entries } = await withReader(
      { nodes: [], timeout: 1, from: 'archive', at },
      { app: () => expect.unreachable(), store: (keys) => keys.list() },
    );
    expect(entries.map(({ key }) => key)).toEqual(expected);
  },
);
