/** A node has priority 0 while its state machine is loading. */
import { expect, it } from 'vitest';
import { LoadingPriority } from '../../../adapters/node/replica/duties/loading-priority.js';
import type { Action, Priority } from '../../../lib/index.js';
import { clusterOf, emptyEntries } from '../../../lib/index.js';

const entriesUpTo = (index: number) => emptyEntries({ term: 1, index });

const persistSnapshot = (index: number): Action => ({
  type: 'persist',
  sequence: 1,
  hardState: null,
  entries: null,
  snapshot: { position: { term: 1, index }, config: clusterOf(['a']), data: null },
});

/** The log ends at index 5. `seen` has the first priority, and each change. */
function start(commitIndex: number, priority: Priority = 2) {
  const hardState = { generation: 1, currentTerm: 1, votedFor: null };
  const recovered = { ...hardState, snapshot: null, entries: entriesUpTo(5), commitIndex };
  const seen: Priority[] = [];
  const loading = new LoadingPriority(priority, recovered, (next) => seen.push(next));
  seen.push(loading.current);
  return { loading, seen };
}

it('waits for the stored log, and for the entries that are committed meanwhile', () => {
  const { loading, seen } = start(4);
  loading.onAction({ type: 'apply', entries: entriesUpTo(9) });
  loading.onApplied(8);
  expect(seen).toEqual([0]);
  loading.onApplied(9);
  loading.onAction({ type: 'apply', entries: entriesUpTo(10) });
  expect([seen, loading.current]).toEqual([[0, 2], 2]);
});

it('does not wait for committed entries that the log lacks', () => {
  const { loading, seen } = start(7);
  loading.onApplied(5);
  expect(seen).toEqual([0, 2]);
});

it('waits for a snapshot of the leader, but not for its own', () => {
  const { loading, seen } = start(0);
  loading.onApplied(5);
  loading.onAction(persistSnapshot(5));
  expect(seen).toEqual([2]);
  loading.onAction(persistSnapshot(20));
  expect(seen).toEqual([2, 0]);
  loading.onApplied(20);
  expect(seen).toEqual([2, 0, 2]);
});

it('does not let a node lead that must never lead', () => {
  const { loading, seen } = start(4, 'never');
  loading.onApplied(4);
  expect(seen).toEqual(['never']);
});
