/** Which voters a node reports as behind or unreachable. */
import { expect, it } from 'vitest';
import {
  HealthTracker,
  maxLagHeartbeats,
  maxRefusals,
} from '../../../adapters/node/replica/health.js';
import type { Role } from '../../../lib/action.js';
import { clusterOf, toJointConsensus } from '../../../lib/cluster-config.js';
import type { AppendEntriesReply } from '../../../lib/message.js';

const config = clusterOf(['a', 'b']);

function tracker(role: Role): HealthTracker {
  const health = new HealthTracker('a', 1);
  health.onAction({ type: 'configChanged', config, index: 1 });
  health.onAction({ type: 'roleChanged', role, currentTerm: 2, leaderId: null });
  return health;
}

const reply = (index: number, refused = false): AppendEntriesReply => ({
  type: 'appendEntriesReply',
  from: 'b',
  term: 2,
  round: 1,
  generation: 1,
  priority: 1,
  refused,
  lastPosition: { term: 2, index },
});

it.each<[string, number, (commit: number) => AppendEntriesReply | null, string]>([
  ['is idle', 0, (commit) => reply(commit), ''],
  ['always lacks the newest 5,000 entries', 1000, (commit) => reply(commit - 5000), ''],
  ['is too slow for the load', 1000, (commit) => reply(commit / 4), 'b'],
  ['is stuck before the last entry', 0, (commit) => reply(commit - 1), 'b'],
  ['refuses all calls', 0, (commit) => reply(commit, true), 'b'],
  ['replies in an older term', 0, (commit) => ({ ...reply(commit), term: 1 }), 'b'],
  ['is silent', 0, () => null, 'b'],
])('a leader has a steady view of a follower that %s', (_, rate, replyTo, behind) => {
  const health = tracker('leader');
  health.onReply(reply(1));
  const views = Array.from({ length: 5 * maxLagHeartbeats }, (__, heartbeat) => {
    const commitIndex = 10 + heartbeat * rate;
    health.onAction({ type: 'setElectionTimeout', role: 'leader' });
    health.onAction({ type: 'committed', commitIndex });
    const message = replyTo(commitIndex);
    if (message !== null) health.onReply(message);
    return health.report(false).behind?.join();
  });
  expect(new Set(views.slice(2 * maxLagHeartbeats))).toEqual(new Set([behind]));
});

it.each([
  ['patience', maxLagHeartbeats, { patience: 2 }],
  ['a longer election timeout', 2 * maxLagHeartbeats, {}],
])('with %s, a follower is behind only later', (_, maxLag, fields) => {
  const health = new HealthTracker('a', 1, maxLag);
  health.onAction({ type: 'configChanged', config, index: 1 });
  health.onAction({ type: 'roleChanged', role: 'leader', currentTerm: 2, leaderId: 'a' });
  health.onReply(reply(1));
  const views = Array.from({ length: 3 * maxLagHeartbeats }, () => {
    health.onAction({ type: 'setElectionTimeout', role: 'leader', ...fields });
    return health.report(false).behind?.join();
  });
  expect(views.indexOf('b')).toBe(2 * maxLagHeartbeats);
});

it('a follower counts from its first acknowledgement until it needs a snapshot', () => {
  const health = tracker('leader');
  expect(health.report(false).behind).toEqual(['b']);
  health.onReply(reply(1));
  expect(health.report(false).behind).toEqual([]);
  const snapshot = { position: { term: 2, index: 9 }, config, data: null };
  health.onAction({ type: 'installSnapshot', to: 'b', term: 2, snapshot });
  expect(health.report(false).behind).toEqual(['b']);
});

it('a follower names itself while it keeps refusing calls', () => {
  const health = tracker('follower');
  const send = (refused: boolean): unknown => {
    health.onAction({ type: 'sendMessage', to: 'b', message: reply(1, refused) });
    return health.report(false).behind;
  };
  for (let count = 1; count < maxRefusals; count += 1) expect(send(true)).toEqual([]);
  expect([send(true), send(false)]).toEqual([['a'], []]);
});

it('names a voter until it is connected again', () => {
  const health = tracker('follower');
  for (const to of ['b', 'x'])
    health.onNetworkEvent({ type: 'disconnected', to, address: '', cause: '' });
  expect(health.report(false).unreachable).toEqual(['b']);
  health.onNetworkEvent({ type: 'connected', to: 'b', address: '' });
  expect(health.report(false).unreachable).toEqual([]);
});

it('has both groups of a joint configuration', () => {
  const health = tracker('leader');
  health.onAction({ type: 'configChanged', config: toJointConsensus(config, [], ['b']), index: 2 });
  expect(health.report(false).joint).toEqual([['a', 'b'], ['a']]);
});
