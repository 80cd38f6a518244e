/** Log compaction (§7): snapshots that a node takes, sends, or gets from a leader. */
import { describe, expect, it } from 'vitest';
import type { ClusterConfig, RaftConfig } from '../../lib/index.js';
import { Node, raft } from '../../lib/index.js';
import { marbles } from '../marbles.js';
import type { TestNode, TestInput, TestAction } from './alphabet.js';
import {
  abc,
  apply,
  at,
  call,
  campaign,
  configProposed,
  showing,
  dropped,
  entriesAfter,
  handle,
  leading,
  minimumElapsed,
  only,
  persist,
  persisted,
  proposed,
  received,
  reply,
  restarted,
  sent,
  sentTo,
  settle,
  snapshotAt,
  snapshotReceived,
  snapshotTaken,
  started,
  timedOut,
  voteCall,
} from './alphabet.js';
import { ManualCluster } from './manual-cluster.js';

/** A follower of b in term 3, with entries committed up to an index. */
function follower(terms: number[], commit: number, config = {}): TestNode {
  const node = started(restarted(terms, { currentTerm: 3, ...config }));
  const index = terms.length;
  settle(node, received(call('b', 3, { prev: at(terms.at(-1) ?? 0, index), commit })));
  return node;
}

describe('a snapshot that the node takes', () => {
  it('is acknowledged after a restart, if the same leader sends entries that it covers', () => {
    const cluster = new ManualCluster({}, { limits: { trailingEntries: 0 } });
    cluster.elect('a');
    cluster.propose('a', 'x', 'y');
    cluster.settle();
    cluster.heartbeat('a');
    cluster.settle();
    cluster.snapshot('b', 4);
    cluster.settle();
    cluster.crash('b');
    const entries = cluster.node('a').log.slice(0, 3);
    const actions = cluster.handle('b', received(call('a', 1, { entries, commit: 4 })));
    expect(only(actions, 'sendMessage')).toMatchObject([
      { message: { refused: false, lastPosition: at(1, 4) } },
    ]);
  });

  it.each([
    ['keeps its log if the store has skipped it', { skippedSnapshot: 2 }, 0],
    ['compacts its log if the store has skipped another one', { skippedSnapshot: 1 }, 2],
  ])('%s', (_, skipped, compacted) => {
    const node = started(restarted([1, 1, 1], { commitIndex: 3, limits: { trailingEntries: 0 } }));
    handle(node, snapshotTaken(2));
    handle(node, { type: 'persisted', sequence: 1, ...skipped });
    expect([node.compactedIndex, node.log.snapshotPosition.index]).toEqual([compacted, compacted]);
  });

  it(
    'C8: replaces the log up to its index when it is durable; one at a time (§7)',
    marbles((m) => {
      const inputs: Record<string, TestInput> = {
        e: received(call('b', 1, { prev: at(1, 3), commit: 3 })),
        z: snapshotTaken(2),
        o: snapshotTaken(1),
        n: snapshotTaken(3),
        p: persisted(1),
      };
      const actions: Record<string, TestAction> = {
        A: apply(entriesAfter(at(0, 0), [1, 1, 1])),
        w: persist(1, { snapshot: snapshotAt(at(1, 2)) }),
        W: persist(2, { snapshot: snapshotAt(at(1, 3)) }),
        x: dropped(null, 'obsolete'),
      };
      // A snapshot is dropped while another is being written, and if it is older.
      const input$ = m.hot('-e-z-n-p-o-n-', inputs);
      const expected = '    -A-w-x---x-W-';
      const output$ = input$.pipe(
        raft(restarted([1, 1, 1])),
        showing('persist', 'restore', 'apply', 'dropped'),
      );
      m.expect(output$).toBeObservable(expected, actions);
    }),
  );

  it('C8: does not change the log before it is durable (§7)', () => {
    const node = follower([1, 1, 1, 1], 3);
    handle(node, snapshotTaken(2));
    expect(node.log.snapshotPosition).toEqual(at(0, 0));
    handle(node, persisted(1));
    expect(node.log.snapshotPosition).toEqual(at(1, 2));
    expect(node.log.slice(2, 4)).toEqual(entriesAfter(at(1, 2), [1, 1]));
    expect(node).toMatchObject({ commitIndex: 3, appliedIndex: 3, durableIndex: 4 });
  });

  it('is dropped if its index is beyond the applied entries (§7)', () => {
    const node = follower([1, 1, 1], 2);
    for (const index of [3, 4, NaN]) {
      expect(handle(node, snapshotTaken(index))).toEqual([dropped(null, 'invalid')]);
    }
  });

  it('C6: stores the configuration at its index, not a later one (§7)', () => {
    const changed: ClusterConfig = { ...abc, nonVoters: ['d'] };
    const log = { ...entriesAfter(at(0, 0), [1, 1, 1]), commands: null };
    const configs = [...log.configs, { index: 3, config: changed }];
    const node = follower([1, 1, 1], 2, { entries: { ...log, configs } });
    const [write] = only(settle(node, snapshotTaken(2)), 'persist');
    expect(write?.snapshot?.config).toEqual(abc);
    expect(node.config).toEqual(changed);
    // Truncating the newer configuration restores the older one.
    settle(node, received(call('c', 4, { prev: at(1, 2), terms: [4] })));
    expect(node.config).toEqual(abc);
  });
});

describe('a leader whose entries are compacted', () => {
  const snapshot = snapshotAt(at(1, 3), { ...abc, nonVoters: [] });
  const compacted: RaftConfig<string, string> = { id: 'a', currentTerm: 1, snapshot };
  const probe = received(reply('c', 2, { refused: true }));

  it('C7, S19: sends its snapshot to a follower that lags behind, one transfer at a time (§7)', () => {
    const node = leading(compacted, 'b');
    const install: TestAction = { type: 'installSnapshot', to: 'c', term: 2, snapshot };
    expect(only(handle(node, probe), 'installSnapshot')).toEqual([install]);
    settle(node, timedOut);
    const again = received(reply('c', 2, { round: 2, refused: true }));
    expect(only(settle(node, again), 'installSnapshot')).toEqual([]);
    // The transfer has failed: a later refusal starts another.
    settle(node, timedOut);
    handle(node, { type: 'snapshotSent', to: 'c' });
    const earlier = received(reply('c', 2, { round: 3, refused: true }));
    expect(handle(node, earlier)).toEqual([dropped('c', 'staleRound')]);
    settle(node, timedOut);
    const later = received(reply('c', 2, { round: 4, refused: true }));
    expect(only(settle(node, later), 'installSnapshot')).toEqual([install]);
    handle(node, { type: 'snapshotSent', to: 'c' });
    settle(node, timedOut);
    const arrived = received(reply('c', 2, { round: 5, last: at(1, 3) }));
    const calls = sentTo(settle(node, arrived), 'c');
    expect(calls).toEqual([call('a', 2, { round: 6, prev: at(1, 3), terms: [2], commit: 3 })]);
  });

  it('sends it again to a follower that has restarted with an empty disk (§7)', () => {
    const node = leading(compacted, 'b');
    settle(node, probe);
    settle(node, timedOut);
    settle(node, received(reply('c', 2, { round: 2, last: at(1, 3) })));
    settle(node, timedOut);
    const empty = received(reply('c', 2, { round: 3, refused: true, generation: 1 }));
    const actions = [...settle(node, empty), ...settle(node, timedOut)];
    const again = received(reply('c', 2, { round: 6, refused: true, generation: 1 }));
    expect(only([...actions, ...settle(node, again)], 'installSnapshot')).toHaveLength(1);
  });

  it('B15: checks the log of followers whose next entries it has just compacted (§7)', () => {
    const limits = { entriesPerMessage: 1, entriesInFlight: 1, trailingEntries: 0 };
    const node = leading(restarted([1, 1, 1, 1], { limits, announceCommits: false }), 'b');
    settle(node, received(reply('c', 2, { refused: true, last: at(1, 1) })));
    settle(node, received(reply('b', 2, { last: at(2, 5) })));
    const actions = settle(node, snapshotTaken(5));
    expect(node.log.snapshotPosition).toEqual(at(2, 5));
    expect(sent(actions)).toEqual([['c', call('a', 2, { round: 3, prev: at(2, 5), commit: 5 })]]);
    const behind = received(reply('c', 2, { round: 3, refused: true, last: at(1, 2) }));
    expect(only(handle(node, behind), 'installSnapshot')).toMatchObject([{ to: 'c' }]);
  });

  it('B15: sends no compacted entries, even if a restarted follower asks for them', () => {
    const limits = { entriesPerMessage: 1, trailingEntries: 0 };
    const node = leading(restarted([1, 1, 1, 1], { limits, announceCommits: false }), 'b');
    settle(node, ...['b', 'c'].map((id) => received(reply(id, 2, { last: at(2, 5) }))));
    settle(node, snapshotTaken(5));
    settle(node, received(reply('c', 2, { round: 1, generation: 1 })));
    expect(sentTo(settle(node, proposed(1, 'x')), 'c')).toMatchObject([
      { entries: { prevPosition: at(2, 5), length: 1 } },
    ]);
  });

  it('brings a new node up to date with a snapshot and entries (§7)', () => {
    const cluster = new ManualCluster({}, { limits: { trailingEntries: 0 } });
    cluster.elect('a');
    cluster.run('a', proposed(1, 'x', 'y'));
    cluster.snapshot('a', 4);
    cluster.settle();
    cluster.start('d');
    cluster.run('a', configProposed(2, { ...abc, nonVoters: ['d'] }));
    cluster.run('a', proposed(3, 'z'));
    cluster.run('a', timedOut);
    expect(cluster.actions('d', 'restore')).toHaveLength(1);
    expect(cluster.commands('d')).toEqual(['x', 'y', 'z']);
    expect(cluster.node('d').config.nonVoters).toEqual(['d']);
  });
});

describe('a restart', () => {
  it('J9: restores the snapshot, and applies the entries after it once (§7)', () => {
    const snapshot = snapshotAt(at(1, 3));
    const entries = entriesAfter(at(1, 3), [1, 1]);
    const node = started({ id: 'a', currentTerm: 1, snapshot });
    expect(node).toMatchObject({ commitIndex: 3, appliedIndex: 3 });
    const actions = settle(
      node,
      received(call('b', 1, { round: 1, prev: at(1, 3), terms: [1, 1], commit: 4 })),
      received(call('b', 1, { round: 2, prev: at(1, 5), commit: 5 })),
    );
    expect(only(actions, 'apply')).toEqual([apply(entries)]);
    expect(only(actions, 'restore')).toEqual([]);
  });

  it('applies at its start what it knows to be committed', () => {
    const known = (commitIndex: number): TestAction[] =>
      only(handle(new Node(restarted([1, 1, 1], { commitIndex }))), 'apply');
    expect(known(0)).toEqual([]);
    expect(known(2)).toEqual([apply(entriesAfter(at(0, 0), [1, 1]))]);
    // The store has lost the end of the log.
    expect(known(9)).toEqual([apply(entriesAfter(at(0, 0), [1, 1, 1]))]);
  });

  it('restores before it applies (§7)', () => {
    const snapshot = snapshotAt(at(1, 3));
    const entries = entriesAfter(at(1, 3), [1]);
    const node: TestNode = new Node({ id: 'a', currentTerm: 1, snapshot, entries });
    const heartbeat = received(call('b', 1, { prev: at(1, 4), commit: 4 }));
    const types = handle(node, heartbeat).map((action) => action.type);
    expect(types.filter((type) => type === 'restore' || type === 'apply')).toEqual([
      'restore',
      'apply',
    ]);
  });
});

describe('a snapshot from the leader', () => {
  const fresh: RaftConfig<string, string> = { id: 'a' };
  const joint = { voters: ['a', 'b', 'c'], newVoters: ['a', 'b', 'd'], nonVoters: [] };

  it('C8: that covers a prefix of the log is restored before anything else is applied (§7)', () => {
    const node = follower([1, 1, 1, 1, 1], 1);
    handle(node, snapshotReceived('b', 3, snapshotAt(at(1, 4))));
    // Otherwise the operator would never finish the turn.
    expect(node.isMoreDue).toBe(false);
    expect(only(handle(node, minimumElapsed), 'apply')).toEqual([]);
    const actions = settle(node, persisted(1));
    expect(only(actions, 'restore')).toEqual([{ type: 'restore', snapshot: snapshotAt(at(1, 4)) }]);
  });

  it('C1, S8: that is older than the commit index is dropped (§7)', () => {
    const node = follower([1, 1, 1, 1, 1], 4);
    const actions = settle(node, snapshotReceived('b', 3, snapshotAt(at(1, 2))));
    expect(only(actions, 'dropped')).toEqual([dropped('b', 'obsolete')]);
    expect(only(actions, 'restore')).toEqual([]);
    expect(sentTo(actions, 'b')).toEqual([reply('a', 3, { last: at(1, 5) })]);
    expect(node.log.snapshotPosition).toEqual(at(0, 0));
  });

  it('S4: keeps the entries after it that arrived in the same turn (§7)', () => {
    const node = follower([1, 1], 2);
    const entries = received(call('b', 3, { round: 2, prev: at(1, 2), terms: [3, 3, 3] }));
    const actions = handle(node, entries, snapshotReceived('b', 3, snapshotAt(at(3, 4))));
    expect(only(actions, 'persist')).toEqual([
      persist(1, { snapshot: snapshotAt(at(3, 4)), entries: entriesAfter(at(3, 4), [3]) }),
    ]);
    expect(sentTo(handle(node, persisted(1)), 'b')).toEqual([
      reply('a', 3, { round: 2, last: at(3, 5) }),
    ]);
  });

  it('C3: is followed by a call that begins before it: compacted entries match (§7)', () => {
    const node = follower([1, 1, 1, 1], 2);
    settle(node, snapshotReceived('b', 3, snapshotAt(at(1, 4))));
    const entries = received(call('b', 3, { round: 2, prev: at(1, 2), terms: [1, 1, 3] }));
    const actions = settle(node, entries);
    expect(only(actions, 'persist')[0]?.entries).toEqual(entriesAfter(at(1, 4), [3]));
    expect(sentTo(actions, 'b')).toEqual([reply('a', 3, { round: 2, last: at(3, 5) })]);
    // A call with only compacted entries is acknowledged.
    const covered = received(call('b', 3, { round: 3, prev: at(1, 1), terms: [1] }));
    expect(sentTo(settle(node, covered), 'b')).toEqual([
      reply('a', 3, { round: 3, last: at(3, 5) }),
    ]);
  });

  it('C5: sets the configuration, also a joint one, which survives a restart (§7)', () => {
    const snapshot = snapshotAt(at(2, 8), joint);
    const node = started(fresh);
    settle(node, snapshotReceived('b', 3, snapshot));
    expect(node.config).toEqual(joint);
    expect(node.peers.map((peer) => peer.id)).toEqual(['b', 'c', 'd']);
    const again = leading({ id: 'a', currentTerm: 3, snapshot }, 'b');
    expect(again).toMatchObject({ role: 'leader' });
    expect(again.peers.map((peer) => peer.id)).toEqual(['b', 'c', 'd']);
    // a and c are a majority of the old voters, but not of the new ones.
    expect(leading({ id: 'a', currentTerm: 3, snapshot }, 'c').role).toBe('candidate');
  });

  it('C5: does not replace a later configuration in the log (§7)', () => {
    const log = { ...entriesAfter(at(0, 0), [1, 1, 1, 1]), commands: null };
    const configs = [...log.configs, { index: 4, config: joint }];
    const node = follower([1, 1, 1, 1], 1, { entries: { ...log, configs } });
    settle(node, snapshotReceived('b', 3, snapshotAt(at(1, 3))));
    expect(node.config).toEqual(joint);
  });

  it('C5: keeps the configuration of the entries that it compacts (§7)', () => {
    const log = { ...entriesAfter(at(0, 0), [1, 1, 1, 1]), commands: null };
    const configs = [...log.configs, { index: 3, config: joint }];
    const node = follower([1, 1, 1, 1], 1, { entries: { ...log, configs } });
    settle(node, snapshotReceived('b', 3, snapshotAt(at(1, 3), joint)));
    expect(node.log.snapshotPosition).toEqual(at(1, 3));
    expect(node.config).toEqual(joint);
    expect(node.log.configAt(3)).toEqual(joint);
  });

  it('is acknowledged with the round of the latest call, when it is durable (§7)', () => {
    const node = started(fresh);
    settle(node, received(call('b', 3, { round: 4, prev: at(2, 8), commit: 8 })));
    handle(node, snapshotReceived('b', 3, snapshotAt(at(2, 8))));
    expect(sentTo(handle(node, persisted(2)), 'b')).toEqual([
      reply('a', 3, { round: 4, last: at(2, 8) }),
    ]);
  });

  it('C16: prevents elections until it is durable', () => {
    const node = started(restarted([1]));
    handle(node, snapshotReceived('b', 1, snapshotAt(at(1, 4))));
    handle(node, minimumElapsed);
    campaign(node);
    expect(node.role).toBe('follower');
    handle(node, persisted(1));
    campaign(node);
    expect(node.role).toBe('candidate');
  });

  it('is not acknowledged when an older write completes (Figure 2)', () => {
    const node = started(restarted([1], { currentTerm: 3 }));
    handle(node, received(call('b', 3, { prev: at(1, 1), terms: [1, 1, 1, 1] })));
    handle(node, snapshotReceived('b', 3, snapshotAt(at(3, 4))));
    handle(node, received(call('b', 3, { round: 2, prev: at(3, 4), terms: [3] })));
    expect(sent(handle(node, persisted(1)))).toEqual([]);
    expect(node.durableIndex).toBe(0);
    expect(sent(handle(node, persisted(3)))).toEqual([
      ['b', reply('a', 3, { round: 2, last: at(3, 5) })],
    ]);
  });

  it.each([at(3, 2), at(1, 3), at(3, 3), at(1, 9)])(
    'at %o contradicts committed entries',
    (last) => {
      const node = follower([1, 2, 2], 3);
      const input = snapshotReceived('c', 4, snapshotAt(last));
      expect(handle(node, input)).toEqual([dropped('c', 'contradiction')]);
    },
  );

  it('contradicts a call that has a later term at a compacted index', () => {
    const node = follower([1, 1], 1);
    settle(node, snapshotReceived('b', 3, snapshotAt(at(1, 50))));
    const input = received(call('c', 4, { prev: at(1, 8), terms: [4] }));
    expect(handle(node, input)).toEqual([dropped('c', 'contradiction')]);
  });

  it('is dropped if it is invalid, of an older term, or from a second leader', () => {
    const node = follower([1, 1], 1);
    const wrong: [TestInput, TestAction][] = [
      [snapshotReceived('b', 2, snapshotAt(at(1, 4))), dropped('b', 'staleTerm')],
      [snapshotReceived('c', 3, snapshotAt(at(1, 4))), dropped('c', 'contradiction')],
      [snapshotReceived('b', 3, snapshotAt(at(4, 4))), dropped('b', 'invalid')],
      [
        snapshotReceived('b', 3, snapshotAt(at(1, 4), { ...abc, voters: [] })),
        dropped('b', 'invalid'),
      ],
      [snapshotReceived('a', 9, snapshotAt(at(1, 4))), dropped('a', 'fromSelf')],
    ];
    for (const [input, action] of wrong) expect(handle(node, input)).toEqual([action]);
    expect(node.currentTerm).toBe(3);
  });

  it('of a newer term makes the node follow its sender (§5.1)', () => {
    const node = follower([1, 1], 1);
    const [write] = only(handle(node, snapshotReceived('c', 5, snapshotAt(at(4, 9)))), 'persist');
    expect(write?.hardState).toEqual({ currentTerm: 5, votedFor: null });
    expect(node).toMatchObject({ currentTerm: 5, leaderId: 'c' });
    expect(handle(node, received(voteCall('d', 6, at(4, 9))))).toEqual([
      dropped('d', 'leaderAlive'),
    ]);
  });
});

describe('a snapshot from the leader', () => {
  it('C8: is neither acknowledged nor restored before it is durable (§7)', () => {
    // The term is durable already, so messages only wait for the snapshot.
    const node = started({ id: 'a', currentTerm: 3 });
    const early = [
      ...handle(node, snapshotReceived('b', 3, snapshotAt(at(2, 8)))),
      ...handle(node, received(call('b', 3, { round: 5, prev: at(2, 8), commit: 8 }))),
    ];
    expect(sent(early)).toEqual([
      ['b', reply('a', 3, { round: 0 })],
      ['b', reply('a', 3, { round: 5 })],
    ]);
    expect(only(early, 'restore')).toEqual([]);
    const late = handle(node, persisted(1));
    expect(sent(late)).toEqual([['b', reply('a', 3, { round: 5, last: at(2, 8) })]]);
    expect(only(late, 'restore')).toHaveLength(1);
  });
});
