/** How a follower keeps the term after which the entries of its log were tried. */
import { expect, it } from 'vitest';
import { clusterOf, entriesOf, lastPosition, Node, origin } from '../../lib/index.js';

/** A follower whose log ends in term 3 gets an entry of the leader of `term`. */
function follow(saved: number | undefined, term: number, fields: object, initialDigest?: number) {
  const config = clusterOf(['a', 'b']);
  const entries = entriesOf<string>(origin, [
    { type: 'config', config },
    { type: 'term', term: 3 },
  ]);
  const known = saved !== undefined && { triedAfter: saved };
  const node = new Node<string>({ id: 'b', currentTerm: 3, entries, ...known });
  node.handle({ type: 'trialsBegun', ...(initialDigest !== undefined && { initialDigest }) });
  const entry =
    term === 3 ? ({ type: 'command', command: 'x' } as const) : ({ type: 'term', term } as const);
  const call = { from: 'a', term, round: 1, commitIndex: 0, ...fields };
  node.receive({
    type: 'appendEntriesCall',
    ...call,
    entries: entriesOf(lastPosition(entries), [entry]),
  });
  return node;
}

it.each<[string, number | undefined, number, number | undefined, number | undefined]>([
  ['takes the number of the leader whose log it has', undefined, 3, 1, 1],
  ['does not vouch for entries that the leader may lack', undefined, 4, 1, 3],
  ['keeps its own higher number', 2, 4, 1, 2],
  ['takes a higher number', 1, 3, 3, 3],
  ['drops its number for a leader that tries nothing', 1, 3, undefined, undefined],
])('a follower %s, and saves that with the entries', (_, saved, term, triedAfter, expected) => {
  const node = follow(saved, term, triedAfter === undefined ? {} : { triedAfter });
  const write = node.take().find((action) => action.type === 'persist');
  expect(write?.entries?.length).toBe(1);
  expect(write?.hardState).toEqual({ currentTerm: term, votedFor: null, triedAfter: expected });
  expect(node.triedAfter).toBe(expected ?? Infinity);
});

it('a follower ends at another initial state, but not at an unknown one', () => {
  expect(() => follow(1, 3, { triedAfter: 1, initialDigest: 8 }, 7)).toThrow(
    /initialState.*leader a/,
  );
  for (const [leaders, own] of [
    [7, 7],
    [undefined, 7],
    [8, undefined],
  ]) {
    const node = follow(1, 3, { triedAfter: 1, initialDigest: leaders }, own);
    expect(node.log.lastPosition.index).toBe(3);
  }
});
