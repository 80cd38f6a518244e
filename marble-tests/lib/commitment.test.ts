/** Commitment (§5.3, §5.4.2) and durable writes (Figure 2). */
import { describe, expect, it } from 'vitest';
import { InvariantError, Node } from '../../lib/index.js';
import type { TestNode, TestInput } from './alphabet.js';
import {
  at,
  call,
  committed,
  configProposed,
  entriesAfter,
  handle,
  leading,
  logOf,
  only,
  persist,
  persisted,
  pristine,
  proposed,
  received,
  reply,
  restarted,
  sent,
  settle,
  started,
  timedOut,
  vote,
  voteCall,
} from './alphabet.js';

const five = { voters: ['a', 'b', 'c', 'd', 'e'], newVoters: [], nonVoters: [] };

/** Acknowledgements of all entries up to a position. */
function have(place: ReturnType<typeof at>, ...ids: string[]): TestInput[] {
  return ids.map((id) => received(reply(id, place.term, { last: place })));
}

describe('a leader', () => {
  it('B16: compares indexes as numbers: of 10, 9 and 1 the majority has 9', () => {
    const node = leading(restarted([1]), 'b');
    settle(node, proposed(1, ...Array<string>(8).fill('x')));
    expect(node).toMatchObject({ durableIndex: 10 });
    settle(node, received(reply('b', 2, { round: 2, last: at(2, 9) })));
    expect(node.commitIndex).toBe(9);
  });

  it('A11: a single voter waits for its own disk before it leads, and before it commits', () => {
    const node: TestNode = started(pristine(['a']));
    const [candidacy] = only(handle(node, timedOut), 'persist');
    expect(node.role).toBe('candidate');
    const [marker] = only(handle(node, persisted(candidacy?.sequence ?? 0)), 'persist');
    expect(node).toMatchObject({ role: 'leader', commitIndex: 0 });
    handle(node, persisted(marker?.sequence ?? 0));
    expect(node.commitIndex).toBe(2);
    const actions = handle(node, proposed(1, 'x'));
    expect(only(actions, 'apply')).toEqual([]);
    expect(node.commitIndex).toBe(2);
    expect(only(handle(node, persisted(4)), 'committed')).toEqual([committed(3)]);
  });

  it('S9, B2: counts itself only up to its last durable entry (thesis §10.2.1)', () => {
    const node = leading(restarted([1]), 'b');
    settle(node, ...have(at(2, 2), 'b'));
    const [write] = only(handle(node, proposed(1, 'x')), 'persist');
    handle(node, received(reply('b', 2, { round: 3, last: at(2, 3) })));
    expect(node.commitIndex).toBe(2);
    handle(node, persisted(write?.sequence ?? 0));
    expect(node.commitIndex).toBe(3);
  });

  it('B2: commits entries that a majority has, but applies them only when they are durable here', () => {
    const node = leading(restarted([1]), 'b');
    settle(node, ...have(at(2, 2), 'b'));
    const [write] = only(handle(node, proposed(1, 'x')), 'persist');
    const [next] = only(handle(node, proposed(2, 'y', 'z')), 'persist');
    const replies = ['b', 'c'].map((id) => received(reply(id, 2, { round: 4, last: at(2, 5) })));
    const actions = handle(node, ...replies);
    expect(only(actions, 'committed')).toEqual([committed(5)]);
    expect(only(actions, 'apply')).toEqual([]);
    const applied = (sequence = 0): unknown[] =>
      only(handle(node, persisted(sequence)), 'apply').map(({ entries }) => entries.commands);
    expect(applied(write?.sequence)).toEqual([['x']]);
    expect(applied(next?.sequence)).toEqual([['y', 'z']]);
  });

  it('commits with the next reply what the new members suffice for (§6)', () => {
    const node = leading(pristine(five.voters), 'b', 'c');
    settle(node, ...have(at(1, 2), 'b', 'c'));
    settle(node, configProposed(1, { ...five, newVoters: ['a', 'b', 'c'] }), proposed(2, 'x'));
    const behind = received(reply('c', 1, { round: 2, last: at(1, 3) }));
    handle(node, received(reply('b', 1, { round: 2, last: at(1, 4) })), behind);
    expect(node).toMatchObject({ commitIndex: 3, config: { voters: ['a', 'b', 'c'] } });
    handle(node, behind);
    expect(node.commitIndex).toBe(4);
  });
});

describe('a follower', () => {
  const follower = (): TestNode => started(restarted([1, 1, 1, 1], { currentTerm: 2 }));

  it('B9: ignores the commit index of a call that does not match its log', () => {
    const node = follower();
    const actions = settle(node, received(call('b', 2, { prev: at(1, 9), commit: 9 })));
    expect(only(actions, 'committed')).toEqual([]);
    expect(sent(actions)).toEqual([['b', reply('a', 2, { refused: true, last: at(1, 4) })]]);
  });

  it('G12: does not commit entries that it has lost, until it gets them again', () => {
    const node = started(restarted([1], { currentTerm: 2 }));
    settle(node, received(call('b', 2, { prev: at(1, 1), commit: 9 })));
    expect(node).toMatchObject({ commitIndex: 1, appliedIndex: 1 });
  });

  it('J9: applies each entry once, in order, with a limit per action', () => {
    const node = started(restarted([1, 1, 1, 1, 1], { limits: { entriesPerMessage: 2 } }));
    const actions = settle(
      node,
      received(call('b', 1, { prev: at(1, 5), commit: 3 })),
      received(call('b', 1, { round: 2, prev: at(1, 5), commit: 5 })),
    );
    expect(only(actions, 'apply').map((each) => each.entries)).toEqual([
      logOf(1, 1),
      entriesAfter(at(1, 2), [1, 1]),
      entriesAfter(at(1, 4), [1]),
    ]);
  });
});

describe('a commit update', () => {
  it('is sent with the next entries, if there are any', () => {
    const node = leading(restarted([1]), 'b');
    settle(node, proposed(1, 'x'));
    expect(sent(settle(node, ...have(at(2, 2), 'b')))).toEqual([]);
    expect(node.commitIndex).toBe(2);
  });

  it('is sent at once if nothing else follows, unless announceCommits is false', () => {
    for (const announceCommits of [true, false]) {
      const node = leading(restarted([1], { announceCommits }), 'b');
      const emitted = sent(settle(node, ...have(at(2, 2), 'b')));
      const update = call('a', 2, { round: 2, prev: at(2, 2), commit: 2 });
      const expected = ['b', 'c'].map((id) => [id, update]);
      expect(emitted).toEqual(announceCommits ? expected : []);
    }
  });
});

const one = restarted([1]);

describe('a write', () => {
  it('A3: has the term, the vote and the entries of a turn (Figure 2)', () => {
    const node = started(restarted([1], { votedFor: 'c' }));
    const actions = handle(
      node,
      received(voteCall('b', 2, at(1, 1))),
      received(call('b', 2, { prev: at(1, 1), terms: [2] })),
    );
    expect(only(actions, 'persist')).toEqual([
      persist(1, { vote: [2, 'b'], entries: entriesAfter(at(1, 1), [2]) }),
    ]);
  });

  it('A3: clears the vote when the term changes (Figure 2)', () => {
    const node = started(restarted([1], { votedFor: 'c' }));
    const [write] = only(handle(node, received(vote('b', 2, false))), 'persist');
    expect(write?.hardState).toEqual({ currentTerm: 2, votedFor: null });
  });

  it('has only entries that no pending write has', () => {
    const node = leading(one, 'b');
    const [first] = only(handle(node, proposed(1, 'x')), 'persist');
    const [second] = only(handle(node, proposed(2, 'y')), 'persist');
    expect(first?.entries).toMatchObject({ prevPosition: at(2, 2), length: 1 });
    expect(second?.entries).toMatchObject({ prevPosition: at(2, 3), length: 1 });
    expect(second?.sequence).toBe((first?.sequence ?? 0) + 1);
  });
});

describe('persisted', () => {
  it('A12: confirms all writes up to its sequence', () => {
    const node = started(one);
    handle(node, received(call('b', 1, { round: 1, prev: at(1, 1), terms: [1] })));
    handle(node, received(call('b', 1, { round: 2, prev: at(1, 2), terms: [1] })));
    expect(sent(handle(node, persisted(2)))).toEqual([
      ['b', reply('a', 1, { round: 2, last: at(1, 3) })],
    ]);
  });

  it('A12: with an earlier sequence changes nothing', () => {
    const node = started(pristine(['a']));
    settle(node, timedOut);
    handle(node, proposed(1, 'x'));
    handle(node, proposed(2, 'y'));
    expect(only(handle(node, persisted(5)), 'committed')).toEqual([committed(4)]);
    for (const old of [4, 1, 0, -1]) expect(handle(node, persisted(old))).toEqual([]);
    expect(node).toMatchObject({ durableIndex: 4, commitIndex: 4 });
    const follower = started(one);
    settle(follower, received(call('b', 2, { prev: at(1, 1) })));
    handle(follower, persisted(0));
    const heartbeat = received(call('b', 2, { round: 2, prev: at(1, 1) }));
    expect(sent(handle(follower, heartbeat))).toHaveLength(1);
  });

  it('of a write that was never issued throws an InvariantError', () => {
    const node = started(one);
    expect(() => handle(node, persisted(1))).toThrow(InvariantError);
    expect(() => handle(node, persisted(1))).toThrow('write 1 was never issued');
    expect(() => handle(node, persisted(NaN))).toThrow(InvariantError);
  });

  it('S3: of an older write does not confirm the entries that replaced its own (Figure 2)', () => {
    const node = started(one);
    handle(node, received(call('b', 1, { prev: at(1, 1), terms: [1, 1, 1] })));
    handle(node, received(call('c', 2, { prev: at(1, 2), terms: [2, 2] })));
    const early = handle(node, persisted(1));
    expect(node.durableIndex).toBe(2);
    expect(sent(early)).toEqual([]);
    expect(sent(handle(node, persisted(2)))).toEqual([['c', reply('a', 2, { last: at(2, 4) })]]);
  });
});

describe('pending actions', () => {
  it('S12: are created from the latest state: a vote of an old term is not granted', () => {
    const node = started(one);
    node.handle(received(voteCall('b', 2, at(1, 1))));
    node.handle(received(call('c', 4, { prev: at(1, 1) })));
    const actions = settle(node);
    expect(sent(actions)).toEqual([
      ['b', vote('a', 4, false)],
      ['c', reply('a', 4, { last: at(1, 1) })],
    ]);
  });
});

it('a candidate counts its own vote when that vote is durable, not when an older write is', () => {
  const node: TestNode = new Node({ id: 'a', initialVoters: ['a'] });
  const [configuration] = only(handle(node), 'persist');
  const [candidacy] = only(handle(node, timedOut), 'persist');
  expect(candidacy?.hardState).toEqual({ currentTerm: 1, votedFor: 'a' });
  handle(node, persisted(configuration?.sequence ?? 0));
  expect(node.role).toBe('candidate');
  handle(node, persisted(candidacy?.sequence ?? 0));
  expect(node.role).toBe('leader');
});
