/** Linearizable reads (§8, thesis §6.4), and leaders that lose their quorum (thesis §6.2). */
import { describe, expect, it } from 'vitest';
import { raft } from '../../lib/index.js';
import { marbles } from '../marbles.js';
import type { TestNode, TestInput, TestAction } from './alphabet.js';
import {
  abc,
  at,
  call,
  campaign,
  configProposed,
  showing,
  entriesAfter,
  handle,
  leading,
  only,
  persisted,
  preVoted,
  pristine,
  proposed,
  readReady,
  readRefused,
  readRequested,
  received,
  rejected,
  reply,
  restarted,
  roleChanged,
  sentTo,
  settle,
  snapshotTaken,
  started,
  timedOut,
  vote,
} from './alphabet.js';

/** After `tgpvq` a leads term 2. The reply of b to round 1 commits the no-op entry at index 2. */
const quiet = restarted([1], { announceCommits: false });

const committedMarker = received(reply('b', 2, { last: at(2, 2) }));

/** An acknowledgement of the no-op entry. */
function answer(round: number, id = 'b'): TestInput {
  return received(reply(id, 2, { round, last: at(2, 2) }));
}

const inputs: Record<string, TestInput> = {
  R: readRequested(1),
  S: readRequested(2),
  t: timedOut,
  g: preVoted,
  p: persisted(1),
  v: received(vote('b', 2)),
  q: persisted(2),
  1: committedMarker,
  2: answer(2),
  3: answer(3),
};

const actions: Record<string, TestAction> = {
  R: readReady([1], 2),
  S: readReady([2], 2),
  B: readReady([1, 2], 2),
};

describe('a read', () => {
  it(
    'is confirmed, with all other waiting reads, by any round that began after it (thesis §6.4)',
    marbles((m) => {
      const input$ = m.hot('tgpvq1-R-S----3-', inputs);
      const expected = '    --------------B-';
      m.expect(input$.pipe(raft(quiet), showing('readReady'))).toBeObservable(expected, actions);
    }),
  );

  it(
    'E2: is not confirmed by a delayed reply to an earlier round',
    marbles((m) => {
      const input$ = m.hot('tgpvq1-R-2--S--2-2--3-', inputs);
      const expected = '    ---------R----------S-';
      m.expect(input$.pipe(raft(quiet), showing('readReady'))).toBeObservable(expected, actions);
    }),
  );
});

describe('a read needs', () => {
  const joint = { ...abc, newVoters: ['a', 'd', 'e'] };

  it('D6: both majorities during a membership change (§6)', () => {
    const node = leading(quiet, 'b');
    settle(node, committedMarker, configProposed(1, joint));
    settle(node, readRequested(1));
    expect(only(settle(node, answer(3), answer(3, 'c')), 'readReady')).toEqual([]);
    expect(only(settle(node, answer(3, 'd')), 'readReady')).toEqual([readReady([1], 2)]);
  });

  it('E3, D18: voters: non-voters and removed nodes do not count (thesis §6.4)', () => {
    const config = { ...abc, nonVoters: ['d', 'e'] };
    const entries = entriesAfter(at(0, 0), [1], config);
    const node = leading(restarted([1], { announceCommits: false, entries }), 'b');
    settle(node, committedMarker);
    settle(node, readRequested(1));
    const others = [answer(2, 'd'), answer(2, 'e'), answer(2, 'z')];
    expect(only(settle(node, ...others), 'readReady')).toEqual([]);
    expect(only(settle(node, answer(2)), 'readReady')).toEqual([readReady([1], 2)]);
  });

  it('no other node in a cluster of one, but an applied entry of its term (§8)', () => {
    const node = started(pristine(['a']));
    handle(node, timedOut);
    handle(node, persisted(2));
    expect(handle(node, readRequested(1))).toEqual([]);
    expect(only(handle(node, persisted(3)), 'readReady')).toEqual([readReady([1], 2)]);
    expect(handle(node, readRequested(2))).toEqual([readReady([2], 2)]);
  });
});

describe('the index of a read', () => {
  it('E9: is the commit index at its request, and must be applied first (§8)', () => {
    const node: TestNode = leading(quiet, 'b');
    settle(node, committedMarker);
    const [write] = only(handle(node, proposed(1, 'x')), 'persist');
    const both = ['b', 'c'].map((id) => received(reply(id, 2, { round: 2, last: at(2, 3) })));
    handle(node, ...both);
    expect(node).toMatchObject({ commitIndex: 3, appliedIndex: 2 });
    handle(node, readRequested(1));
    expect(only(handle(node, answer(3)), 'readReady')).toEqual([]);
    const late = handle(node, persisted(write?.sequence ?? 0));
    expect(late.map((action) => action.type)).toEqual(['apply', 'readReady']);
  });
});

describe('a read is refused', () => {
  it('E4: above the limit, and when the leader steps down', () => {
    const node = leading({ ...quiet, limits: { waitingReads: 2 } }, 'b');
    const many = [1, 2, 3].map(readRequested);
    expect(only(handle(node, ...many), 'readRefused')).toEqual([
      readRefused([3], 'overloaded', 'a'),
    ]);
    const deposed = settle(node, received(call('c', 5, { prev: at(2, 2) })));
    expect(only(deposed, 'readRefused')).toEqual([readRefused([1, 2], 'notLeader', 'c')]);
    campaign(node);
    settle(node, received(vote('b', 6)));
    const again = settle(node, received(reply('b', 6, { round: 3, last: at(6, 3) })));
    expect(node).toMatchObject({ role: 'leader', commitIndex: 3 });
    expect(only(again, 'readReady')).toEqual([]);
  });
});

const checkingQuorum = restarted([1], {
  limits: { maxHeartbeatsWithoutQuorum: 3 },
  announceCommits: false,
});

const roles: Record<string, TestAction> = {
  f: roleChanged('follower', 1, null),
  C: roleChanged('candidate', 2, null),
  L: roleChanged('leader', 2, 'a'),
  F: roleChanged('follower', 2, null),
};

describe('a leader steps down', () => {
  const inputs: Record<string, TestInput> = {
    t: timedOut,
    g: preVoted,
    p: persisted(1),
    q: persisted(2),
    v: received(vote('b', 2)),
    b: received(reply('b', 2, { round: 2, last: at(2, 2) })),
  };

  it(
    'F7: without a quorum for the given number of heartbeats (thesis §6.2)',
    marbles((m) => {
      const input$ = m.hot('tgpvq-t-t-t-', inputs);
      const expected = '    fC-L------F-';
      m.expect(input$.pipe(raft(checkingQuorum), showing('roleChanged'))).toBeObservable(
        expected,
        roles,
      );
    }),
  );

  it(
    'F7: later, if a quorum has answered meanwhile (thesis §6.2)',
    marbles((m) => {
      const input$ = m.hot('tgpvq-tb-t-t-t-t-', inputs);
      const expected = '    fC-L-----------F-';
      const output$ = input$.pipe(raft(checkingQuorum), showing('roleChanged'));
      m.expect(output$).toBeObservable(expected, roles);
    }),
  );

  it(
    'G13: if its own disk does not answer',
    marbles((m) => {
      const answer = (round: number): TestInput =>
        received(reply('b', 2, { round, last: at(2, 2) }));
      const answers = { 1: answer(1), 2: answer(2), 3: answer(3), 4: answer(4) };
      const input$ = m.hot('tgpv1-t2-t3-t4-t-', { ...inputs, ...answers });
      const expected = '    fC-L-----------F-';
      m.expect(input$.pipe(raft(checkingQuorum), showing('roleChanged'))).toBeObservable(
        expected,
        roles,
      );
    }),
  );

  it('F7: and refuses its waiting reads', () => {
    const node = leading(checkingQuorum, 'b');
    settle(node, readRequested(7));
    settle(node, timedOut);
    settle(node, timedOut);
    const actions = handle(node, timedOut);
    expect(actions.slice(0, 2)).toEqual([
      readRefused([7], 'notLeader'),
      roleChanged('follower', 2, null),
    ]);
    expect(handle(node, proposed(1, 'x'))).toEqual([rejected(1, 'notLeader')]);
  });
});

describe('the check of the quorum', () => {
  it.each([
    ['waits eight times as long for the write of a snapshot', true, 24],
    ['waits no longer for a quorum during that write', false, 3],
  ])('%s', (_, isAnswered, heartbeats) => {
    const node = leading(checkingQuorum, 'b');
    settle(node, committedMarker);
    settle(node, timedOut);
    expect(only(handle(node, snapshotTaken(2)), 'persist')).toHaveLength(1);
    let beats = 0;
    for (; node.role === 'leader' && beats < 100; beats += 1) {
      if (isAnswered) handle(node, answer(2 + beats));
      handle(node, timedOut);
    }
    expect(beats).toBe(heartbeats);
  });

  it('starts again with each leadership', () => {
    const node = leading(checkingQuorum, 'b');
    settle(node, timedOut);
    settle(node, timedOut);
    settle(node, received(reply('b', 5, { refused: true })));
    campaign(node);
    settle(node, received(vote('b', 6)));
    settle(node, timedOut);
    settle(node, timedOut);
    expect(node.role).toBe('leader');
    settle(node, timedOut);
    expect(node.role).toBe('follower');
  });

  it('D6: needs both majorities during a membership change (§6)', () => {
    const answer = (id: string, round: number): TestInput => received(reply(id, 2, { round }));
    const node = leading(checkingQuorum, 'b');
    settle(node, received(reply('b', 2, { last: at(2, 2) })));
    const joint = { ...abc, newVoters: ['a', 'd', 'e'] };
    settle(node, configProposed(1, joint));
    for (let beat = 0; beat < 3; beat += 1) {
      settle(node, timedOut);
      settle(node, answer('b', 3 + beat), answer('c', 3 + beat));
    }
    expect(node.role).toBe('follower');
  });

  it('D13, D18: does not count non-voters and removed nodes (thesis §6.2)', () => {
    const config = { ...abc, nonVoters: ['d'] };
    const node = leading(
      { ...checkingQuorum, entries: { ...entries, configs: [{ index: 1, config }] } },
      'b',
    );
    for (let beat = 0; beat < 3; beat += 1) {
      settle(node, timedOut);
      settle(node, ...['d', 'z'].map((id) => received(reply(id, 2, { round: 2 + beat }))));
    }
    expect(node.role).toBe('follower');
  });
  const entries = {
    prevPosition: at(0, 0),
    length: 1,
    terms: [{ index: 1, term: 1 }],
    configs: [{ index: 1, config: abc }],
    commands: null,
  };
});

describe('a heartbeat', () => {
  it('is sent to every peer, and only by a leader (§5.2)', () => {
    const node = leading(restarted([1]), 'b');
    node.heartbeat();
    expect(node.take()).toMatchObject([{ type: 'broadcastMessage', to: ['b', 'c'] }]);
    settle(node, received(vote('b', 9, false)));
    node.heartbeat();
    expect(node.take()).toEqual([]);
  });
});

it('E3: a reply to a call of an older term confirms no round of the current term', () => {
  const b = started(restarted([1, 2], { id: 'b' }));
  const late = received(call('a', 1, { round: 10, prev: at(1, 1) }));
  const [answer] = sentTo(settle(b, late), 'a');
  expect(answer).toMatchObject({ type: 'appendEntriesReply', term: 2, refused: true });

  const a = leading(restarted([1], { announceCommits: false }), 'b');
  expect(a.role).toBe('leader');
  expect(a.currentTerm).toBe(2);
  settle(a, received(reply('b', 2, { last: at(2, 2) })));
  // b answers the heartbeats up to round 9. The read begins with round 10.
  for (let round = 2; round <= 9; round += 1)
    settle(a, timedOut, received(reply('b', 2, { round, last: at(2, 2) })));
  const asked = handle(a, readRequested(1));
  expect(only(asked, 'readReady')).toEqual([]);
  // This reply was sent before the read began. Meanwhile b and c may have elected another leader.
  expect(only(handle(a, received(answer as never)), 'readReady')).toEqual([]);
});
