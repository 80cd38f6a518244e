/** The one stream of commits, and what follows it. */
import { expect, it } from 'vitest';
import { encodeCommand } from '../../../adapters/data/store/commands.js';
import type { Commit } from '../../../adapters/data/store/commit.js';
import { decodeCommit } from '../../../adapters/data/store/commit.js';
import { allKeys, toBytes, toKey } from '../../../adapters/data/store/keys.js';
import { keyOf, noValue, valueOf } from '../../../adapters/data/store/record.js';
import type { Derivation, StoreOptions } from '../../../adapters/data/store/store.js';
import { Store } from '../../../adapters/data/store/store.js';
import { encodeTransaction } from '../../../adapters/data/store/transactions/encoding.js';
import type { Operation } from '../../../adapters/data/store/transactions/transaction.js';

const put = (key: string, value: string, lease = 0): Operation => ({
  type: 'put',
  key,
  value: toBytes(value),
  ttlMs: 0,
  lease,
});
const all = (...operations: Operation[]) => encodeTransaction({ checks: [], operations }, 1);
const one = (type: 'put' | 'delete', key: string) =>
  encodeCommand({ type, key: toBytes(key), value: toBytes('2'), condition: null });
const text = (bytes: Uint8Array | null): string => (bytes === null ? '-' : toKey(bytes));

/** An index of the values. */
const derivation: Derivation = {
  follow: ({ old, value }, derived) => {
    if (old) derived.delete(`#${toKey(valueOf(old))}`);
    if (value) derived.set({ key: `#${toKey(value)}`, value: noValue, revision: 0, expiry: 0 });
  },
  clear: () => undefined,
  *load(keys, derived) {
    for (const record of keys.scan(allKeys)) {
      yield this.follow({ key: keyOf(record), old: null, value: valueOf(record) }, derived);
    }
  },
};

/** A store in which `a` is 1. */
function followed(options: StoreOptions = {}) {
  const store = new Store({ ...options, hasTransactions: true });
  store.apply(all(put('a', '1')), { term: 1, index: 0, offset: 1 });
  const commits: Commit[] = [];
  store.commit$.subscribe((commit) => commits.push(commit));
  const lines = () =>
    commits.map(({ revision, changes }) =>
      [
        revision,
        ...changes.map(
          ({ key, old, value }) => `${key}:${text(old && valueOf(old))}>${text(value)}`,
        ),
      ].join(' '),
    );
  return { store, commits, lines };
}

const next = { term: 1, index: 0, offset: 7 };

it.each([
  ['a put', one('put', 'a'), ['7 a:1>2']],
  ['a delete', one('delete', 'a'), ['7 a:1>-']],
  ['a delete of nothing', one('delete', 'b'), []],
  ['two writes of a key', all(put('a', '2'), put('a', '3')), ['7 a:1>2 a:2>3']],
  ['a range', all(put('b', '2'), { type: 'deleteRange', range: allKeys }), ['7 b:->2 a:1>- b:2>-']],
  ['a transaction that is undone', all(put('a', '2'), put('b', '2', 5)), []],
])('subscribers and watches get the same commit for %s', (_, command, expected) => {
  const { store, commits, lines } = followed();
  const { isChanged, effect = command } = store.apply(command, next);
  const watched = isChanged ? decodeCommit(new Uint8Array(effect)) : [];
  expect(lines()).toEqual(expected);
  expect(watched.map(({ key, value }) => [toKey(key), text(value)])).toEqual(
    commits.flatMap(({ changes }) => changes.map(({ key, value }) => [key, text(value)])),
  );
});

it('has the changes of derived records, which watches do not get', () => {
  const { store, lines } = followed({ derivation });
  const { effect } = store.apply(all({ type: 'delete', key: 'a' }, put('b', '2')), next);
  expect(lines()).toEqual(['7 a:1>- b:->2 #1:>- #2:->']);
  expect(decodeCommit(new Uint8Array(effect ?? []))).toHaveLength(2);
});

it('derives the records again from a snapshot, without a commit', async () => {
  const { store, lines } = followed({ derivation });
  const pieces = [...store.snapshot()];
  store.apply(one('put', 'a'), next);
  (await store.restore(pieces))();
  expect(Array.from(store.derived.scan(allKeys), keyOf)).toEqual(['#1']);
  expect(lines()).toHaveLength(1);
});
