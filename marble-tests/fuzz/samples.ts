/** Valid messages, which the fuzzer mutates. */
import { keyValueMachine } from '../../adapters/data/key-value/machine.js';
import { Store } from '../../adapters/data/store/store.js';
import { encodeTransaction } from '../../adapters/data/store/transactions/encoding.js';
import type { Operation } from '../../adapters/data/store/transactions/transaction.js';
import { inlineSnapshots, writeSnapshot } from '../../adapters/codec/snapshot-store.js';
import { ReplicatedState } from '../../adapters/node/replica/state/replicated-state.js';
import type { Message } from '../../lib/message.js';
import type { Snapshot } from '../../lib/snapshot.js';
import type { Bytes } from './core.js';
import { entries } from './core.js';

const store = new Store();
store.change({
  type: 'put',
  key: Buffer.from('k'),
  value: Uint8Array.of(118, 118),
  condition: null,
});

const range = { start: 'a', end: 'z' };
const value = Uint8Array.of(118);
const reads: readonly Operation[] = [
  { type: 'get', key: 'k' },
  { type: 'list', range, limit: 1, isReversed: true },
  { type: 'count', range },
];
const transactionOf = (...operations: Operation[]): Bytes =>
  encodeTransaction({ checks: [{ key: 'none', expected: null }], operations }, 1000);

export const transactions = {
  read: transactionOf(...reads),
  write: transactionOf(
    { type: 'grant', lease: 7, ttlMs: 5 },
    { type: 'put', key: 'k', value, ttlMs: 0, lease: 7 },
    { type: 'put', key: 'l', value, ttlMs: 5, lease: 0 },
    { type: 'renew', lease: 7 },
    ...reads,
  ),
  remove: transactionOf(
    { type: 'expire' },
    { type: 'revoke', lease: 7 },
    { type: 'deleteRange', range },
  ),
};

export function upgradedStore(): Store {
  const application = new Store({ hasTransactions: true });
  application.apply(transactions.write, { term: 1, index: 1, offset: 0 });
  return application;
}

const at = (term: number, index: number) => ({ term, index });
const calls = [
  { ...entries, length: 0, terms: [], configs: [], commands: null, prevPosition: at(3, 7) },
  {
    prevPosition: at(3, 7),
    length: 2,
    terms: [{ index: 8, term: 4 }],
    configs: [],
    commands: [undefined, Uint8Array.of(9)],
  },
  {
    prevPosition: at(2, 4),
    length: 4,
    terms: [{ index: 5, term: 4 }],
    configs: [{ index: 6, config: { voters: ['a', 'b'], newVoters: ['a', 'd'], nonVoters: [] } }],
    commands: [undefined, undefined, Uint8Array.of(1), Uint8Array.of(2)],
  },
  entries,
];

export const messages: readonly Message<Bytes>[] = [
  { type: 'requestVoteCall', from: 'b', term: 6, isTransfer: false, lastPosition: at(4, 9) },
  { type: 'requestVoteReply', from: 'b', term: 5, voteGranted: true },
  ...calls.map((each, i) => ({
    type: 'appendEntriesCall' as const,
    from: 'b',
    term: 4 + (i % 3),
    round: 2 + i,
    commitIndex: 6,
    entries: each,
  })),
  {
    type: 'appendEntriesReply',
    from: 'b',
    term: 5,
    round: 1,
    generation: 1,
    priority: 1,
    refused: false,
    lastPosition: at(5, 8),
  },
  {
    type: 'appendEntriesReply',
    from: 'c',
    term: 5,
    round: 2,
    generation: 1,
    priority: 1,
    refused: true,
    lastPosition: at(2, 4),
  },
  { type: 'removalNotice', from: 'b', term: 5, position: at(4, 9) },
  { type: 'preVoteCall', from: 'b', term: 5, round: 1, lastPosition: at(5, 8) },
  { type: 'preVoteReply', from: 'b', term: 5, round: 1 },
  { type: 'timeoutNow', from: 'b', term: 5 },
  { type: 'preVoteCall', from: 'b', term: 5, clusterId: 7, round: 1, lastPosition: at(5, 8) },
  { type: 'preVoteReply', from: 'b', term: 5, round: 1, isCopy: true },
  { type: 'requestVoteReply', from: 'b', term: 5, voteGranted: true, isCopy: true },
  ...(['emptied', 'otherCluster'] as const).map((reason) => ({
    type: 'exclusionNotice' as const,
    from: 'b',
    term: 5,
    clusterId: 7,
    reason,
    voters: ['b', 'c'],
    lastPosition: at(5, 8),
  })),
];

/** All pieces of a snapshot as one value. */
export const inlined = (pieces: Iterable<Bytes>): Promise<Bytes> =>
  writeSnapshot(pieces, inlineSnapshots);

export const snapshots: readonly Snapshot<Bytes>[] = [
  {
    position: at(4, 20),
    config: { voters: ['a', 'b', 'c'], newVoters: [], nonVoters: ['d'] },
    data: await inlined(new ReplicatedState(keyValueMachine(store)).snapshot()),
  },
];
