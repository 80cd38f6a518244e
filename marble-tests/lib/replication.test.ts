/** Log replication (§5.3) on a follower. */
import { describe, expect, it } from 'vitest';
import { InvariantError } from '../../lib/index.js';
import { onAppendEntriesCall } from '../../lib/replication.js';
import { State } from '../../lib/state.js';
import type { TestNode } from './alphabet.js';
import {
  abc,
  at,
  call,
  commandsAfter,
  dropped,
  entriesAfter,
  handle,
  only,
  persisted,
  received,
  reply,
  restarted,
  send,
  sent,
  sentTo,
  settle,
  started,
  timer,
} from './alphabet.js';

/** The terms of all entries. */
function drawn(node: TestNode): number[] {
  const { index } = node.log.lastPosition;
  return Array.from({ length: index }, (_, slot) => node.log.positionAt(slot + 1)?.term ?? 0);
}

describe('a follower', () => {
  it('S2: keeps the entries before the first conflict (Figure 2)', () => {
    const node = started(restarted([1, 1, 2, 2, 3, 3], { currentTerm: 5 }));
    const [write] = only(
      handle(node, received(call('b', 5, { prev: at(1, 1), terms: [1, 2, 4, 4, 5] }))),
      'persist',
    );
    expect(drawn(node)).toEqual([1, 1, 2, 4, 4, 5]);
    expect(write?.entries).toEqual(entriesAfter(at(2, 3), [4, 4, 5]));
  });

  it('S2: finds a conflict where its own log changes its term (Figure 2)', () => {
    const node = started(restarted([1, 1, 2, 2], { currentTerm: 3 }));
    settle(node, received(call('b', 3, { prev: at(1, 1), terms: [1, 1, 3] })));
    expect(drawn(node)).toEqual([1, 1, 1, 3]);
  });

  it('B5, J7: truncates nothing without a conflict (Figure 2)', () => {
    const node = started(restarted([1, 1, 1, 1, 1]));
    handle(node, received(call('b', 1, { round: 5, prev: at(1, 5), commit: 5 })));
    const actions = handle(
      node,
      received(call('b', 1, { round: 3, prev: at(1, 1), terms: [1], commit: 2 })),
    );
    expect(actions).toEqual([
      timer('follower'),
      send('b', reply('a', 1, { round: 5, last: at(1, 5) })),
    ]);
    expect(node).toMatchObject({ commitIndex: 5, durableIndex: 5 });
    expect(drawn(node)).toEqual([1, 1, 1, 1, 1]);
  });

  it('J7: accepts a delayed heartbeat before its commit index (§5.2)', () => {
    const node = started(restarted([1, 1, 1, 1, 1]));
    handle(node, received(call('b', 1, { round: 5, prev: at(1, 5), commit: 5 })));
    const actions = handle(node, received(call('b', 1, { round: 6, prev: at(1, 3), commit: 5 })));
    expect(actions).toEqual([
      timer('follower'),
      send('b', reply('a', 1, { round: 6, last: at(1, 5) })),
    ]);
  });

  it('B7: acknowledges only entries that the call has confirmed (Figure 2)', () => {
    const node = started(restarted([1, 1, 1], { currentTerm: 2 }));
    const actions = handle(node, received(call('b', 2, { prev: at(1, 2) })));
    expect(sent(actions)).toEqual([['b', reply('a', 2, { last: at(1, 2) })]]);
  });

  it('B7: acknowledges no other entries when a write completes (Figure 2)', () => {
    const node = started(restarted([1, 1]));
    handle(node, received(call('b', 1, { prev: at(1, 2), terms: [1] })));
    handle(node, received(call('c', 2, { prev: at(1, 2) })));
    const written = [persisted(1), persisted(2)].flatMap((input) => sent(handle(node, input)));
    expect(written).toEqual([['c', reply('a', 2, { last: at(1, 2) })]]);
  });

  it('acknowledges the calls of a turn with one message (§5.3)', () => {
    const node = started(restarted([1]));
    const calls = [2, 3, 4].map((index, slot) =>
      received(call('b', 1, { round: slot + 1, prev: at(1, index - 1), terms: [1] })),
    );
    expect(sent(settle(node, ...calls))).toEqual([
      ['b', reply('a', 1, { round: 3, last: at(1, 4) })],
    ]);
  });

  it('refuses the calls of a turn with one message (§5.3)', () => {
    const node = started(restarted([1]));
    const calls = [3, 5, 4].map((round) =>
      received(call('b', 1, { round, prev: at(1, round), terms: [1] })),
    );
    expect(sent(handle(node, ...calls))).toEqual([
      ['b', reply('a', 1, { round: 5, refused: true, last: at(1, 1) })],
    ]);
  });
});

describe('a hint', () => {
  it('S15: skips all entries of a conflicting term (§5.3)', () => {
    const node = started(restarted([1, 1, 2, 2, 2, 4, 4], { currentTerm: 5 }));
    const hint = (prev: ReturnType<typeof at>): unknown =>
      sentTo(handle(node, received(call('b', 5, { prev }))), 'b').map(
        (message) => message.type === 'appendEntriesReply' && message.lastPosition,
      );
    expect(hint(at(3, 7))).toEqual([at(2, 5)]);
    expect(hint(at(1, 4))).toEqual([at(1, 2)]);
    expect(hint(at(5, 20))).toEqual([at(4, 7)]);
  });

  it('B15: is the origin for a node without a log', () => {
    const node = started({ id: 'a' });
    // The first entry of a cluster has term 0. A node that joins does not have it.
    [at(1, 3), at(0, 3), at(0, 1)].forEach((prev, round) => {
      expect(sent(settle(node, received(call('b', 2, { round, prev, terms: [2] }))))).toEqual([
        ['b', reply('a', 2, { round, refused: true })],
      ]);
    });
    settle(node, received(call('b', 2, { round: 3, terms: [1, 1, 2] })));
    expect(drawn(node)).toEqual([1, 1, 2]);
  });
});

describe('an invalid call is dropped', () => {
  const node = (): TestNode => started(restarted([1, 1]));
  const sound = entriesAfter(at(1, 2), [1, 1, 2]);

  const runs = (...list: readonly [number, number][]): object => ({
    terms: list.map(([index, term]) => ({ index, term })),
  });

  it.each<[string, object]>([
    ['terms that decrease', runs([3, 2], [4, 1])],
    ['a repeated term', runs([3, 2], [4, 2])],
    ['indexes that decrease', runs([4, 2], [3, 3])],
    ['a term before the first entry', runs([2, 2])],
    ['a term after the last entry', runs([6, 2])],
    ['a later term than the call', runs([3, 4])],
    ['a fractional index', runs([3.5, 2])],
    ['a fractional term', runs([3, 1.5])],
    ['a configuration at a fractional index', { configs: [{ index: 3.5, config: abc }] }],
    ['too few commands', { commands: ['x'] }],
    ['a negative length', { length: -1, terms: [], commands: null }],
    ['a fractional length', { length: 0.5, terms: [], commands: null }],
    ['a fractional start', { prevPosition: at(1, 1.5), length: 1.5, terms: [], commands: null }],
  ])('B22: %s', (_, wrong) => {
    const follower = node();
    const entries = { ...sound, ...wrong };
    expect(handle(follower, received(call('b', 3, { entries })))).toEqual([
      dropped('b', 'invalid'),
    ]);
    expect(follower).toMatchObject({ currentTerm: 1, leaderId: null });
    expect(drawn(follower)).toEqual([1, 1]);
  });

  it('of a second leader in one term (Figure 3)', () => {
    const follower = node();
    handle(follower, received(call('b', 2, { prev: at(1, 2), terms: [2] })));
    expect(handle(follower, received(call('c', 2, { prev: at(1, 1), terms: [2] })))).toEqual([
      dropped('c', 'contradiction'),
    ]);
    expect(drawn(follower)).toEqual([1, 1, 2]);
  });

  it('S21: that conflicts with committed entries', () => {
    const follower = started(restarted([1, 1, 1]));
    handle(follower, received(call('b', 1, { prev: at(1, 3), commit: 2 })));
    const forged = received(call('c', 3, { prev: at(1, 1), terms: [3] }));
    expect(handle(follower, forged)).toEqual([dropped('c', 'contradiction')]);
    expect(drawn(follower)).toEqual([1, 1, 1]);
    // After the commit index, conflicts are resolved.
    const sane = received(call('c', 3, { prev: at(1, 2), terms: [3] }));
    settle(follower, sane);
    expect(drawn(follower)).toEqual([1, 1, 3]);
  });

  it('undefined commands are appended as commands', () => {
    const follower = node();
    const void1 = { ...commandsAfter(at(1, 2), []), length: 2, commands: null };
    settle(follower, received(call('b', 1, { entries: void1 })));
    expect(drawn(follower)).toEqual([1, 1, 1, 1]);
    expect(follower.log.slice(2, 4)).toEqual(void1);
  });
});

it('S21: truncating committed entries throws an InvariantError', () => {
  const state = new State<string, string>(restarted([1, 1, 1]));
  // Simulates a bug: the commit index is 0 when the call is checked, and 2 when the log is
  // truncated.
  let asked = 0;
  Object.defineProperty(state, 'commitIndex', { get: () => (asked++ === 0 ? 0 : 2) });
  const conflict = call('b', 2, { entries: entriesAfter(at(1, 1), [2]) });
  expect(() => {
    onAppendEntriesCall(state, conflict);
  }).toThrow(new InvariantError('committed entries after index 1 would be cut'));
  expect(state.log.lastPosition).toEqual(at(1, 3));
});
