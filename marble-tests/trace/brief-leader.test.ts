/**
 * A node that wins an election and steps down in one turn. It never reports that it leads, but its
 * log has the first entry of its term.
 */
import { expect, it } from 'vitest';
import { parseLine } from './line.js';
import { replay } from './model.js';
import { Violation } from './rules.js';
import { Trio } from './trio.js';

/** `a` is elected in term 1, and receives term 2 in the same turn. */
function brief(): Trio {
  const trio = new Trio();
  trio.campaign('a', 'b');
  trio.feed('b', { type: 'minimumElapsed' }, trio.from('a', 'b'));
  trio.persisted('b');
  for (let term = 1; term <= 2; term += 1) trio.campaign('c', 'b');
  trio.feed('c', trio.from('a', 'c'));
  trio.feed('a', trio.from('b', 'a'), trio.from('c', 'a'));
  return trio;
}

it('is a leader all the same, and what it appended may be', () => {
  const { lines } = brief();
  const events = lines.map(parseLine).filter(({ node }) => node === 'a');
  expect(events.map(({ event }) => event)).not.toContain('becomeLeader');
  expect(lines.some((line) => line.includes('"list":[[1,null]]'))).toBe(true);
  expect(replay(lines).lines).toBe(lines.length);
});

it('is none without the votes', () => {
  const lines = brief().lines.map((line) =>
    line.replace('"term":1,"voteGranted":true', '"term":1,"voteGranted":false'),
  );
  expect(() => replay(lines)).toThrow(Violation);
  expect(() => replay(lines)).toThrow(/^origin: a appends entry 2 of term 1, which no leader/);
});
