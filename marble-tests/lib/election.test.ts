/** Leader election (§5.2) and the election restriction (§5.4.1). */
import { describe, expect, it } from 'vitest';
import {
  abc,
  at,
  call,
  campaign,
  dropped,
  entriesAfter,
  handle,
  leading,
  received as message,
  minimumElapsed,
  only,
  persisted,
  preVoted,
  pristine,
  received,
  reply,
  restarted,
  sent,
  sentTo,
  settle,
  started,
  timedOut,
  vote,
  voteCall,
} from './alphabet.js';

/** The next election is in term 2. */
const one = restarted([1]);

describe('a candidacy', () => {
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
