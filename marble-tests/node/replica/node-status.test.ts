/** The status of a node: the leader, the current configuration, and whether it was removed (§6). */
import { describe, expect, it } from 'vitest';
import { codecsOf } from '../../../adapters/node/reducer/codecs.js';
import { ReducerMachine } from '../../../adapters/node/reducer/machine.js';
import { ReplicaNode } from '../../../adapters/node/replica/replica-node.js';
import { StatusTracker } from '../../../adapters/node/replica/status.js';
import type { Message } from '../../../lib/message.js';
import { clusterOf, noCluster } from '../../../lib/cluster-config.js';
import type { ClusterConfig, NetworkInput } from '../../../lib/index.js';

const config = (tracker: StatusTracker, members: ClusterConfig, index: number): void =>
  tracker.onAction({ type: 'configChanged', config: members, index });
const committed = (tracker: StatusTracker, commitIndex: number): void =>
  tracker.onAction({ type: 'committed', commitIndex });
const role = (tracker: StatusTracker, name: 'leader' | 'follower'): void =>
  tracker.onAction({ type: 'roleChanged', role: name, currentTerm: 1, leaderId: 'n1' });
const isRemoved = (tracker: StatusTracker): boolean => tracker.status$.value.isRemoved;
const notice = (index: number): NetworkInput => ({
  type: 'received',
  message: { type: 'removalNotice', from: 'n2', term: 1, position: { term: 1, index } },
});
const call = (commitIndex: number): NetworkInput => ({
  type: 'received',
  message: { type: 'appendEntriesCall', from: 'n2', term: 1, commitIndex } as Message,
});

it('can be read after an error has ended the node', async () => {
  const node = new ReplicaNode({
    id: 'n1',
    initialVoters: ['n1'],
    machine: new ReducerMachine(
      { initialState: 0, reducer: (state) => ({ state, result: 0 }) },
      codecsOf(),
    ),
  });
  const ended = node.start(() => Promise.reject(new Error('the disk is broken')));
  await expect(ended).rejects.toThrow('the disk is broken');
  expect(node.status()).toMatchObject({ id: 'n1', role: 'follower', term: 0 });
});

it('keeps the role of a node that stops, for its dashboard', () => {
  const all = new StatusTracker('n1');
  role(all, 'leader');
  all.retire();
  expect([all.current.role, all.status$.value.role]).toEqual(['leader', 'follower']);
});

it('shows the last commits of a stopping leader, but not its role', () => {
  const all = new StatusTracker('n1');
  role(all, 'leader');
  all.retire();
  committed(all, 5);
  all.onApplied(4, 2);
  expect(all.status$.value).toEqual({ ...all.current, role: 'follower', leaderId: null });
  expect(all.current).toMatchObject({ commitIndex: 5, appliedIndex: 4, version: 2 });
});

describe('the current configuration', () => {
  it('is the latest in the log, with whether it is committed', () => {
    const all = new StatusTracker('n1');
    config(all, clusterOf(['n1']), 3);
    expect(all.config$.value).toMatchObject({ index: 3, isCommitted: false });
    committed(all, 2);
    expect(all.config$.value.isCommitted).toBe(false);
    committed(all, 3);
    expect(all.config$.value.isCommitted).toBe(true);
  });
});

describe('a node', () => {
  it('that leads is removed when its removal is committed (D8)', () => {
    const all = new StatusTracker('n1');
    role(all, 'leader');
    config(all, clusterOf(['n2', 'n3']), 5);
    expect(isRemoved(all)).toBe(false);
    committed(all, 5);
    expect(isRemoved(all)).toBe(true);
  });

  it('that waits to be added is not removed by old configurations', () => {
    const all = new StatusTracker('n1');
    config(all, noCluster, 0);
    role(all, 'follower');
    config(all, clusterOf(['n2', 'n3']), 1);
    committed(all, 1);
    expect(isRemoved(all)).toBe(false);
  });

  it('that follows is removed after a removal notice', () => {
    const all = new StatusTracker('n1');
    config(all, clusterOf(['n1', 'n2']), 4);
    all.onInput(notice(3));
    all.onInput(notice(4));
    expect(isRemoved(all)).toBe(false);
    all.onInput(notice(5));
    expect(isRemoved(all)).toBe(true);
  });

  it('that has its removal in the log is removed after a removal notice', () => {
    const all = new StatusTracker('n1');
    config(all, clusterOf(['n2', 'n3']), 5);
    all.onInput(notice(5));
    expect(isRemoved(all)).toBe(true);
  });

  it.each<[string, NetworkInput[], boolean]>([
    ['stays removed after a delayed call', [notice(5), call(4)], true],
    ['is not removed once a leader calls it again', [notice(5), call(5)], false],
    ['ignores a notice that arrives after such a call', [call(5), notice(5)], false],
    ['can be removed a second time', [notice(5), call(6), notice(7)], true],
  ])('%s', (_, inputs, expected) => {
    const all = new StatusTracker('n1');
    config(all, clusterOf(['n1', 'n2']), 3);
    for (const input of inputs) all.onInput(input);
    config(all, clusterOf(['n1', 'n2', 'n3']), 4);
    expect(isRemoved(all)).toBe(expected);
  });

  it('without a cluster is not removed', () => {
    const all = new StatusTracker('n1');
    all.onInput(notice(5));
    expect(isRemoved(all)).toBe(false);
  });
});

it('knows the higher of its own commit index and that of the leader', () => {
  const tracker = new StatusTracker('a');
  tracker.onAction({ type: 'committed', commitIndex: 5 });
  expect(tracker.knownCommitIndex).toBe(5);
  tracker.onInput(call(9));
  expect(tracker.knownCommitIndex).toBe(9);
});
