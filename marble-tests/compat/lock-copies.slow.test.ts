/** The deprecated lock counts its subscribers across copies of the package. */
import { expect, it, onTestFinished, vi } from 'vitest';
import * as own from '../../adapters/compat/paths/recipes/locks.js';
import { ReplicaCluster } from '../../adapters/testing/replica-cluster.js';
import { secondCopy } from '../copies/second-copy.js';
import { pass, settle } from '../stepped-time.js';

const other = secondCopy("export * from './adapters/compat/paths/recipes/locks.ts';") as typeof own;

it.each([
  ['the same copy', own],
  ['another copy', other],
])('a subscriber of %s keeps a shared lock when the first one leaves', async (_, copy) => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const cluster = new ReplicaCluster({ ...own.locks, ids: ['a'] });
  onTestFinished(() => settle(cluster.stop()));
  const node = cluster.node('a');
  const first = own.lock(node, 'l').subscribe();
  copy.lock(node, 'l').subscribe();
  await pass(2000);
  first.unsubscribe();
  await pass(200);
  expect(Object.keys(node.state)).toEqual(['l']);
});
