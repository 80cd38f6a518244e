/** Election timers and terms (§5.1, §5.2; thesis §4.2.3). */
import { describe, expect, it } from 'vitest';
import { clusterOf, raft } from '../../lib/index.js';
import { marbles } from '../marbles.js';
import type { TestAction } from './alphabet.js';
import {
  at,
  call,
  showing,
  dropped,
  entriesAfter,
  handle,
  leading,
  minimumElapsed,
  only,
  persisted,
  preVoted,
  proposed,
  received,
  rejected,
  reply,
  restarted,
  send,
  sent,
  sentTo,
  settle,
  started,
  timedOut,
  timer,
  vote,
  voteCall,
} from './alphabet.js';
import { ManualCluster } from './manual-cluster.js';

/** The next election is in term 2. */
const one = restarted([1]);

const timers: Record<string, TestAction> = {
  s: timer('follower'),
  S: timer('candidate'),
  T: timer('leader'),
};

describe('the election timer', () => {
  it(
    'becomes the heartbeat interval of a leader (§5.2)',
    marbles((m) => {
      const inputs = { t: timedOut, g: preVoted, p: persisted(1), v: received(vote('b', 2)) };
      const input$ = m.hot('-tgpv-t-t-', inputs);
      const expected = '    ssS-T-T-T-';
      const output$ = input$.pipe(raft(one), showing('setElectionTimeout'));
      m.expect(output$).toBeObservable(expected, timers);
    }),
  );

  it('is ignored if a newer timer is pending (§5.2)', () => {
    const node = started(one);
    const heartbeat = received(call('b', 1, { prev: at(1, 1) }));
    expect(handle(node, heartbeat, timedOut, minimumElapsed)).toEqual([
      { type: 'roleChanged', role: 'follower', currentTerm: 1, leaderId: 'b' },
      timer('follower'),
      send('b', reply('a', 1, { last: at(1, 1) })),
    ]);
    expect(handle(node, received(voteCall('c', 2, at(1, 1))))).toEqual([
      dropped('c', 'leaderAlive'),
    ]);
  });
});

describe('while a leader is alive', () => {
  it('D11: a vote request does not raise the term (thesis §4.2.3)', () => {
    const node = started(one);
    handle(node, received(call('b', 1, { prev: at(1, 1) })));
    handle(node, received(voteCall('c', 7, at(1, 1))));
    expect(node).toMatchObject({ currentTerm: 1, leaderId: 'b' });
    expect(handle(node, received(voteCall('c', 1, at(0, 9))))).toEqual([
      send('c', vote('a', 1, false)),
    ]);
  });

  it("no vote is granted in the leader's term (§5.2)", () => {
    const node = started(restarted([1], { currentTerm: 2 }));
    handle(node, received(call('b', 2, { prev: at(1, 1) })), minimumElapsed);
    expect(handle(node, received(voteCall('c', 2, at(1, 9))))).toEqual([
      send('c', vote('a', 2, false)),
    ]);
    expect(node.votedFor).toBeNull();
  });

  it('S11, D11: vote requests of higher terms do not depose it (thesis §4.2.3)', () => {
    const node = leading(one, 'b');
    settle(node, minimumElapsed);
    expect(handle(node, received(voteCall('c', 7, at(1, 9))))).toEqual([
      dropped('c', 'leaderAlive'),
    ]);
    expect(node).toMatchObject({ role: 'leader', currentTerm: 2 });
  });

  it('F8: it steps down when a follower replies with a higher term (§5.1)', () => {
    const leader = leading(one, 'b');
    const rejoiner = started(restarted([1], { id: 'c', currentTerm: 9 }));
    const heartbeat = sentTo(handle(leader, timedOut), 'c');
    const answers = sentTo(settle(rejoiner, ...heartbeat.map(received)), 'a');
    expect(answers).toEqual([reply('c', 9, { round: 0, refused: true })]);
    settle(leader, ...answers.map(received));
    expect(leader).toMatchObject({ role: 'follower', currentTerm: 9, leaderId: null });
  });

  it('at most 64 stale leaders are answered per turn', () => {
    const node = started(restarted([1], { currentTerm: 5 }));
    const many = Array.from({ length: 70 }, (_, number) => received(call(`n${number}`, 4)));
    expect(sent(handle(node, ...many, received(call('n0', 4, { round: 2 }))))).toHaveLength(64);
  });
});

describe('a higher term', () => {
  it('A8: is adopted from votes, calls and replies of members (§5.1)', () => {
    const follower = started(one);
    handle(follower, received(vote('b', 4, false)));
    expect(follower.currentTerm).toBe(4);
    handle(follower, received(call('c', 6)));
    expect(follower.currentTerm).toBe(6);
    expect(handle(follower, received(vote('z', 8, false)))).toEqual([dropped('z', 'notMember')]);
    expect(handle(follower, received(reply('z', 8)))).toEqual([dropped('z', 'notMember')]);
    expect(follower.currentTerm).toBe(6);
  });

  it.each([vote('z', 2 ** 40, false), reply('z', 2 ** 40)])(
    'is not approached for a reply of a node that is no member: $type',
    (message) => {
      // Otherwise one message keeps an empty node from creating a cluster.
      const empty = started({ id: 'a' });
      expect(handle(empty, received(message))).toEqual([dropped('z', 'notMember')]);
      expect(empty.createCluster(['a'])).toEqual(at(0, 1));
    },
  );

  it('D12: is adopted from a candidate whose configuration has not arrived yet (§6)', () => {
    const node = started(one);
    expect(sent(settle(node, received(voteCall('z', 2, at(1, 1)))))).toEqual([['z', vote('a', 2)]]);
  });
});

describe('after a node has followed a new leader', () => {
  it('it sends no vote requests of its earlier candidacy (§5.2)', () => {
    const node = started(one);
    handle(node, timedOut);
    handle(node, received(call('b', 2, { prev: at(1, 1) })));
    expect(sent(handle(node, persisted(1)))).toEqual([['b', reply('a', 2, { last: at(1, 1) })]]);
  });

  it('it sends no replies to the previous leader (§5.1)', () => {
    const old = received(call('b', 1, { round: 4, prev: at(1, 1) }));
    const oldGap = received(call('b', 1, { round: 5, prev: at(1, 9) }));
    const next = received(call('c', 2, { prev: at(1, 1) }));
    const nextGap = received(call('c', 2, { prev: at(1, 9) }));
    expect(sent(settle(started(one), old, oldGap, next))).toEqual([
      ['c', reply('a', 2, { last: at(1, 1) })],
    ]);
    expect(sent(settle(started(one), old, oldGap, nextGap))).toEqual([
      ['c', reply('a', 2, { refused: true, last: at(1, 1) })],
    ]);
  });

  it('it acknowledges a shorter log than to the previous leader', () => {
    const node = started(restarted([1, 1, 1, 1]));
    handle(node, received(call('b', 1, { round: 9, prev: at(1, 4) })));
    const emitted = settle(node, received(call('c', 2, { prev: at(1, 1), terms: [2, 2] })));
    expect(sent(emitted)).toEqual([['c', reply('a', 2, { last: at(2, 3) })]]);
  });
});

describe('a non-voter', () => {
  const config = { voters: ['b', 'c'], newVoters: [], nonVoters: ['a'] };
  const nonVoter = restarted([1], { entries: entriesAfter(at(0, 0), [1], config) });

  it('D13: starts no elections (§6)', () => {
    const node = started(nonVoter);
    expect(handle(node, timedOut)).toEqual([timer('follower')]);
    node.timeOut();
    expect(node.role).toBe('follower');
  });

  it('D12: votes, because the configuration that makes it a voter may be on its way (§6)', () => {
    const node = started(nonVoter);
    expect(sent(settle(node, received(voteCall('c', 2, at(1, 1)))))).toEqual([['c', vote('a', 2)]]);
  });
});

describe('a leader that gets a higher term', () => {
  it('A8: steps down, and sends nothing before the term is durable (§5.1)', () => {
    const leader = leading(restarted([1]), 'b');
    settle(leader, proposed(1, 'x'));
    const actions = handle(leader, received(reply('b', 5, { refused: true })), proposed(2, 'y'));
    expect(leader).toMatchObject({ role: 'follower', currentTerm: 5, votedFor: null });
    expect(only(actions, 'roleChanged')).toMatchObject([{ currentTerm: 5, leaderId: null }]);
    expect(only(actions, 'rejected')).toEqual([rejected(2, 'notLeader')]);
    expect(sent(actions)).toEqual([]);
    const [write] = only(actions, 'persist');
    expect(write?.hardState).toEqual({ currentTerm: 5, votedFor: null });
    expect(sent(handle(leader, persisted(write?.sequence ?? 0)))).toEqual([]);
  });
});

describe('a node with the best log and an old term', () => {
  it('F1: gets the new term with a pre-vote, and wins at once (thesis §9.6)', () => {
    const cluster = new ManualCluster({}, (id) =>
      restarted([1], { currentTerm: id === 'c' ? 1 : 5 }),
    );
    cluster.isolate('b');
    cluster.elect('c');
    expect(cluster.node('c').currentTerm).toBe(6);
    expect(cluster.node('a').leaderId).toBe('c');
  });

  it.each([
    ['3 * 2^32 terms behind', 3 * 2 ** 32, 1],
    ['few terms are left', Number.MAX_SAFE_INTEGER - 1, Number.MAX_SAFE_INTEGER - 4],
  ])('H6: %s: wins within a few timeouts', (_, higher, lower) => {
    const cluster = new ManualCluster({ voters: 2 }, (id) =>
      restarted([1], { currentTerm: id === 'a' ? higher : lower }),
    );
    for (let timeouts = 0; timeouts < 5; timeouts += 1) cluster.campaign('b');
    expect(cluster.node('b').role).toBe('leader');
    expect(cluster.node('a').leaderId).toBe('b');
  });

  it('F3: wins although neither half of the voters is a majority (§5.4.1)', () => {
    const six = clusterOf(['a', 'b', 'c', 'd', 'e', 'f']);
    const cluster = new ManualCluster({ voters: 6 }, (id) =>
      id < 'd'
        ? { currentTerm: 5, entries: entriesAfter(at(0, 0), [1, 5, 5], six) }
        : { currentTerm: 8, votedFor: 'd', entries: entriesAfter(at(0, 0), [1], six) },
    );
    cluster.campaign('d');
    expect(cluster.node('d')).toMatchObject({ role: 'follower', currentTerm: 8 });
    cluster.campaign('a');
    expect(cluster.node('a')).toMatchObject({ role: 'leader', currentTerm: 9 });
    expect(cluster.node('f').log.lastPosition).toEqual(at(9, 4));
  });
});
