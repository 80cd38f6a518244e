/** The list of pending work, and the hold, on snapshots of several pieces. */
import { expect, it } from 'vitest';
import { withHold } from '../../../../adapters/data/app/data/work.js';
import { plainValues } from '../../../../adapters/data/app/model/users.js';
import {
  describeWork,
  pendingWorkIn,
} from '../../../../adapters/tools/cli/restore/pending-work.js';
import type { Pieces } from '../../../../adapters/node/replica/internal.js';
import { packHead } from '../../../../adapters/node/replica/state/snapshot-head.js';
import { allKeys, keyOf, scanSnapshot, Store } from '../../../../adapters/data/store/internal.js';

function snapshotOf(records: (readonly [string, unknown])[]): Uint8Array[] {
  const store = new Store({ hasTransactions: true });
  for (const [key, value] of records) {
    store.keyspace.put({ key, value: plainValues.encode(value), revision: 5, expiry: 0 });
  }
  const head = packHead({ version: 1, sessionPieces: 1, addresses: new Map(), notes: new Map() });
  return [head, Uint8Array.of(99), ...store.snapshot()];
}

async function keysOf(pieces: Pieces): Promise<string[]> {
  const keys: string[] = [];
  for await (const record of scanSnapshot(pieces, allKeys)) keys.push(keyOf(record));
  return keys;
}

async function rowsOf(timers: object[]): Promise<string[]> {
  const pieces = snapshotOf(timers.map((timer, at) => [`$timers/${at}`, timer]));
  const lines = describeWork(await pendingWorkIn(pieces, 1000)).split('\n');
  return lines.slice(3, -1).map((line) => line.trim().replace(/ +/g, ' '));
}

it.each([
  [1, 0],
  [1, 3000],
  [2048, 1],
  [3000, 0],
])('adds and removes the hold between %i and %i keys', async (before, after) => {
  const named = (prefix: string, length: number) =>
    Array.from({ length }, (_, at) => `${prefix}${at}`);
  const keys = [...named('$attempts/', before), ...named('notes/', after)].sort();
  const held = (): Pieces => withHold(snapshotOf(keys.map((key) => [key, 1])), true);
  expect(await keysOf(held())).toEqual([...keys, '$hold'].sort());
  expect(await pendingWorkIn(held(), 0)).toEqual([]);
  expect(await keysOf(withHold(held(), false))).toEqual(keys);
});

it('counts due and later work by name, without the failed', async () => {
  const aborts = Array.from({ length: 3000 }, (_, at) => ({ queue: 'command', name: 'abort', at }));
  const others = ['cron', 'failed'].map((queue) => ({ queue, name: 'sum', at: 2000 }));
  expect(await rowsOf([{ queue: 'task', name: 'far', at: 1e300 }, ...others, ...aborts])).toEqual([
    'timer abort 1,001 1,999 1970-01-01T00:00:00.000Z',
    'cron sum 0 1 1970-01-01T00:00:02.000Z',
    'task far 0 1 out of range',
  ]);
});

it('names 20 kinds of work as plain text, and sums up the rest', async () => {
  const timers = Array.from({ length: 50 }, (_, at) => ({ queue: 'task', name: `\x1b${at}`, at }));
  const rows = await rowsOf(timers);
  expect(rows.slice(20)).toEqual(['30 more 30 0 1970-01-01T00:00:00.020Z']);
  expect(rows.join()).not.toContain('\x1b');
});
