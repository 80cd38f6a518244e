/** Leader election (§5.2) and the election restriction (§5.4.1). */
import { describe, expect, it } from 'vitest';
import { raft } from '../../lib/index.js';
import { marbles } from '../marbles.js';
import type { TestInput, TestAction } from './alphabet.js';
import {
  abc,
  at,
  broadcast,
  call,
  campaign,
  configChanged,
  showing,
  dropped,
  entriesAfter,
  handle,
  leading,
  received as message,
  minimumElapsed,
  only,
  persist,
  persisted,
  preVote,
  preVoted,
  pristine,
  received,
  reply,
  restarted,
  roleChanged,
  send,
  sent,
  sentTo,
  settle,
  started,
  timedOut,
  timer,
  preVoteCall,
  vote,
  voteCall,
} from './alphabet.js';

const waking: Record<string, TestAction> = {
  f: roleChanged('follower', 1, null),
  k: configChanged(abc, 1),
  s: timer('follower'),
};

/** The next election is in term 2. */
const one = restarted([1]);

const candidacy: Record<string, TestAction> = {
  ...waking,
  P: broadcast(['b', 'c'], preVoteCall('a', 1, at(1, 1))),
  C: roleChanged('candidate', 2, null),
  S: timer('candidate'),
  w: persist(1, { vote: [2, 'a'] }),
  m: broadcast(['b', 'c'], voteCall('a', 2, at(1, 1))),
};

describe('a candidacy', () => {
  it(
    'with the votes of a majority makes the node leader, which sends heartbeats (§5.2)',
    marbles((m) => {
      const inputs = { t: timedOut, g: preVoted, p: persisted(1), v: received(vote('b', 2)) };
      const actions = {
        ...candidacy,
        L: roleChanged('leader', 2, 'a'),
        T: timer('leader'),
        M: broadcast(['b', 'c'], call('a', 2, { prev: at(1, 1), terms: [2] })),
        W: persist(2, { entries: entriesAfter(at(1, 1), [2]) }),
      };
      const input$ = m.hot('------t---g-----p-v-----', inputs);
      const expected = '    (fks)-(sP)(CSw)-m-(LTMW)';
      m.expect(input$.pipe(raft(one))).toBeObservable(expected, actions);
    }),
  );

  it(
    'without a majority ends with the next election timeout (§5.2)',
    marbles((m) => {
      const inputs: Record<string, TestInput> = {
        t: timedOut,
        g: preVoted,
        p: persisted(1),
        q: persisted(2),
        G: received(preVote('b', 2, 2)),
        n: received(vote('b', 2, false)),
        o: received(voteCall('c', 2, at(1, 1))),
      };
      const actions = {
        ...candidacy,
        d: send('c', vote('a', 2, false)),
        R: broadcast(['b', 'c'], preVoteCall('a', 2, at(1, 1), 2)),
        D: roleChanged('candidate', 3, null),
        W: persist(2, { vote: [3, 'a'] }),
        M: broadcast(['b', 'c'], voteCall('a', 3, at(1, 1))),
      };
      const input$ = m.hot('------t---g-----pno--t---G-----q-', inputs);
      const expected = '    (fks)-(sP)(CSw)-m-d--(SR)(DSW)-M-';
      m.expect(input$.pipe(raft(one))).toBeObservable(expected, actions);
    }),
  );

  it(
    'A5: ends with a message of the leader of the same term (§5.2)',
    marbles((m) => {
      const inputs = {
        t: timedOut,
        g: preVoted,
        p: persisted(1),
        h: received(call('b', 2, { prev: at(1, 1) })),
      };
      const actions = {
        ...candidacy,
        F: roleChanged('follower', 2, 'b'),
        r: send('b', reply('a', 2, { last: at(1, 1) })),
      };
      const input$ = m.hot('------t---g-----p-h----', inputs);
      const expected = '    (fks)-(sP)(CSw)-m-(Fsr)';
      m.expect(input$.pipe(raft(one))).toBeObservable(expected, actions);
    }),
  );

  it(
    'A5: continues after a message of an older term (§5.2)',
    marbles((m) => {
      const inputs: Record<string, TestInput> = {
        t: timedOut,
        g: preVoted,
        p: persisted(1),
        o: received(call('b', 1, { round: 9, prev: at(1, 1) })),
      };
      const actions = {
        ...candidacy,
        r: send('b', reply('a', 2, { round: 0, refused: true })),
        x: dropped('b', 'staleTerm'),
      };
      const input$ = m.hot('------t---g-----p-o---', inputs);
      const expected = '    (fks)-(sP)(CSw)-m-(rx)';
      m.expect(input$.pipe(raft(one))).toBeObservable(expected, actions);
    }),
  );

  it('S6: that fails leaves its voters following the elected leader (§5.2)', () => {
    const node = started(one);
    settle(node, received(voteCall('c', 2, at(1, 1))));
    const actions = handle(node, received(call('b', 2, { prev: at(1, 1) })));
    expect(node).toMatchObject({ role: 'follower', leaderId: 'b', votedFor: 'c' });
    expect(sentTo(actions, 'b')).toEqual([reply('a', 2, { last: at(1, 1) })]);
  });

  it('A14: succeeds at once in a cluster of one, and never without voters (§5.2)', () => {
    expect(leading(pristine(['a'])).role).toBe('leader');
    expect(leading({ id: 'a' }).role).toBe('follower');
  });

  it('A7: counts each voter once, and only votes of the current term (§5.2)', () => {
    const five = started(pristine(['a', 'b', 'c', 'd', 'e']));
    campaign(five);
    settle(five, received(vote('b', 1)));
    campaign(five);
    const old = handle(five, received(vote('c', 1)));
    settle(five, received(vote('e', 2)), received(vote('e', 2)), received(vote('z', 2)));
    expect(five).toMatchObject({ role: 'candidate', currentTerm: 2 });
    expect(old).toEqual([dropped('c', 'staleTerm')]);
    settle(five, received(vote('d', 2)));
    expect(five.role).toBe('leader');
  });

  it('sends vote requests only to voters (§5.2)', () => {
    const entries = entriesAfter(at(0, 0), [1], { ...abc, nonVoters: ['d'] });
    const actions = settle(started(restarted([1], { entries })), timedOut);
    expect(sent(actions).map(([to]) => to)).toEqual(['b', 'c']);
  });

  it("succeeds only when the node's own vote is durable (Figure 2)", () => {
    const node = started(one);
    const [write] = only(handle(node, timedOut, preVoted), 'persist');
    expect(handle(node, received(vote('b', 2)), received(vote('c', 2)))).toEqual([]);
    handle(node, persisted(write?.sequence ?? 0));
    expect(node.role).toBe('leader');
  });

  it('J2: appends the no-op entry before the role is reported: commands follow it (§8)', () => {
    const node = leading(one, 'b');
    expect(node.log.lastPosition).toEqual(at(2, 2));
    expect(node.proposeCommand('x')).toEqual(at(2, 3));
  });
});

describe('a vote', () => {
  it(
    'is given to "at most one candidate in a given term" (§5.2)',
    marbles((m) => {
      const inputs = {
        b: received(voteCall('b', 2, at(1, 1))),
        p: persisted(1),
        c: received(voteCall('c', 2, at(1, 1))),
      };
      const actions = {
        g: send('b', vote('a', 2)),
        d: send('c', vote('a', 2, false)),
      };
      const input$ = m.hot('-b--p-c-b---', inputs);
      const expected = '    ----g-d-g---';
      const output$ = input$.pipe(raft(one), showing('sendMessage'));
      m.expect(output$).toBeObservable(expected, actions);
    }),
  );

  it('S1, A1: is given to a log with a later last term, whatever its length (§5.4.1)', () => {
    const long = started(restarted([1, 1, 1, 1], { currentTerm: 2 }));
    const late = started(restarted([1, 1, 2], { currentTerm: 2 }));
    expect(sent(settle(late, received(voteCall('b', 3, at(1, 4)))))).toEqual([
      ['b', vote('a', 3, false)],
    ]);
    expect(sent(settle(long, received(voteCall('b', 3, at(2, 3)))))).toEqual([['b', vote('a', 3)]]);
  });

  it.each([
    [at(2, 2), false],
    [at(2, 3), true],
    [at(2, 4), true],
  ])(
    'A1: with equal last terms is given to a log that is not shorter: %o (§5.4.1)',
    (last, granted) => {
      const node = started(restarted([1, 1, 2], { currentTerm: 2 }));
      const actions = settle(node, received(voteCall('b', 3, last)));
      expect(sent(actions)).toEqual([['b', vote('a', 3, granted)]]);
    },
  );

  it('S7, A4: stays valid when a leader steps down within its term (§5.2)', () => {
    const node = leading(restarted([1], { limits: { maxHeartbeatsWithoutQuorum: 1 } }), 'b');
    settle(node, timedOut);
    expect(node).toMatchObject({ role: 'follower', currentTerm: 2, votedFor: 'a' });
    expect(sent(settle(node, received(voteCall('c', 2, at(1, 9)))))).toEqual([
      ['c', vote('a', 2, false)],
    ]);
  });

  it('A4: stays valid when a candidate follows the leader of its term (§5.2)', () => {
    const node = started(one);
    campaign(node);
    settle(node, received(call('b', 2, { prev: at(1, 1) })));
    expect(node.votedFor).toBe('a');
    expect(sent(settle(node, minimumElapsed, received(voteCall('c', 2, at(1, 9)))))).toEqual([
      ['c', vote('a', 2, false)],
    ]);
  });

  it('J6: survives a restart (Figure 2)', () => {
    const config = restarted([1], { currentTerm: 2, votedFor: 'b' });
    expect(sent(settle(started(config), received(voteCall('c', 2, at(1, 9)))))).toEqual([
      ['c', vote('a', 2, false)],
    ]);
    expect(sent(settle(started(config), received(voteCall('b', 2, at(1, 1)))))).toEqual([
      ['b', vote('a', 2)],
    ]);
  });

  it('is refused in an older term, with the newer term (§5.1)', () => {
    const node = started(restarted([1], { currentTerm: 5, votedFor: 'b' }));
    expect(handle(node, received(voteCall('b', 4, at(1, 9))))).toEqual([
      send('b', vote('a', 5, false)),
    ]);
  });

  it('is not given to a candidate whose log already has its term (§5.2)', () => {
    const node = started(one);
    expect(handle(node, received(voteCall('b', 2, at(2, 5))))).toEqual([dropped('b', 'invalid')]);
    expect(node.currentTerm).toBe(1);
  });

  it('is requested by at most 64 nodes per turn', () => {
    const node = started(one);
    const many = Array.from({ length: 70 }, (_, number) =>
      received(voteCall(`n${number}`, 2, at(1, 1))),
    );
    // Repeated requests do not count.
    const actions = settle(node, ...many, received(voteCall('n0', 2, at(1, 1))));
    expect(sent(actions)).toHaveLength(64);
    expect(only(actions, 'dropped')).toHaveLength(6);
    expect(only(actions, 'dropped')[0]).toEqual(dropped('n64', 'overloaded'));
  });
});

it('is sent even if an older request of the candidate arrives before it is durable (§5.2)', () => {
  const node = started(restarted([1, 1]));
  const [write] = only(handle(node, message(voteCall('b', 3, at(1, 2)))), 'persist');
  // An older request arrives late, while the vote is being written.
  handle(node, message(voteCall('b', 2, at(1, 2))));
  const actions = handle(node, persisted(write?.sequence ?? 0));
  expect(node).toMatchObject({ currentTerm: 3, votedFor: 'b' });
  expect(sent(actions)).toEqual([['b', vote('a', 3)]]);
});
