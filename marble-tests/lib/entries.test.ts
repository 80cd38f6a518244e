/** Positions, and ranges of the log as plain data, compared with a list of entries. */
import type { Arbitrary } from 'fast-check';
import { array, assert, constantFrom, integer, oneof, property, record } from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { LogEntries, LogEntry, LogPosition, PositionedEntry } from '../../lib/index.js';
import {
  appendEntries,
  clusterOf,
  comparePositions,
  contains,
  containsIndex,
  emptyEntries,
  entriesOf,
  entryAt,
  lastIndex,
  lastPosition,
  origin,
  positionedEntries,
  termAt,
  truncate,
} from '../../lib/index.js';
import { at } from './alphabet.js';

const configs = [clusterOf(['a']), { voters: ['a'], newVoters: ['a', 'b'], nonVoters: ['c'] }];

/** A `term` entry raises the term by `raise`. */
interface Drawn {
  readonly kind: 'term' | 'config' | 'command' | 'void';
  readonly raise: number;
}

const drawn: Arbitrary<Drawn> = record({
  kind: constantFrom('term', 'config', 'command', 'command', 'void'),
  raise: integer({ min: 1, max: 3 }),
});

const drawnList = array(drawn, { maxLength: 30 });

/** Also ranges in which all commands are undefined. */
const anyList = oneof(
  drawnList,
  array(record({ kind: constantFrom('void', 'term'), raise: integer({ min: 1, max: 3 }) }), {
    maxLength: 30,
  }),
);

const position = record({ term: integer({ min: 0, max: 5 }), index: integer({ min: 0, max: 9 }) });

/** Every entry with its position. */
function modelOf(prev: LogPosition, list: readonly Drawn[]): PositionedEntry<string | undefined>[] {
  let { term } = prev;
  return list.map(({ kind, raise }, slot) => {
    if (kind === 'term') term += raise;
    const index = prev.index + 1 + slot;
    return { position: { term, index }, entry: entryOf(kind, term, index) };
  });
}

function entryOf(kind: Drawn['kind'], term: number, index: number): LogEntry<string | undefined> {
  if (kind === 'term') return { type: 'term', term };
  if (kind === 'config') return { type: 'config', config: configs[index % 2] ?? clusterOf([]) };
  return { type: 'command', command: kind === 'void' ? undefined : `${term}.${index}` };
}

type Range = LogEntries<string | undefined>;

/** Compares all functions, also for indexes just outside of the range. */
function expectSame(
  range: Range,
  prev: LogPosition,
  model: readonly PositionedEntry<string | undefined>[],
): void {
  expect(range.length).toBe(model.length);
  expect(range.prevPosition).toEqual(prev);
  expect(lastIndex(range)).toBe(prev.index + model.length);
  expect(lastPosition(range)).toEqual(model.at(-1)?.position ?? prev);
  expect([...positionedEntries(range)]).toEqual(model);
  for (let index = prev.index - 2; index <= prev.index + model.length + 2; index += 1) {
    const here = model.find((each) => each.position.index === index);
    const term = index === prev.index ? prev.term : (here?.position.term ?? null);
    expect(termAt(range, index)).toBe(term);
    expect(containsIndex(range, index)).toBe(term !== null);
    expect(entryAt(range, index)).toEqual(here?.entry ?? null);
    for (let other = 0; other <= (term ?? 0) + 1; other += 1) {
      expect(contains(range, { term: other, index })).toBe(other === term);
    }
  }
}

describe('a range of the log equals the list of its entries', () => {
  it('after it was created, appended to or truncated', async () => {
    await assert(
      property(
        position,
        anyList,
        anyList,
        integer({ min: -1, max: 70 }),
        (prev, one, two, length) => {
          const model = modelOf(prev, [...one, ...two]);
          const entries = model.map(({ entry }) => entry);
          const whole = entriesOf(prev, entries);
          expectSame(whole, prev, model);

          const head = entriesOf(prev, entries.slice(0, one.length));
          const appended = appendEntries(head, ...entries.slice(one.length));
          expect(appended).toEqual(whole);
          let one1: Range = emptyEntries(prev);
          for (const entry of entries) one1 = appendEntries(one1, entry);
          expect(one1).toEqual(whole);

          const short = Math.max(0, Math.min(length, model.length));
          expectSame(truncate(whole, length), prev, model.slice(0, short));
          expect(truncate(whole, length)).toEqual(entriesOf(prev, entries.slice(0, short)));
        },
      ),
    );
  });

  it('in one canonical form, without memory for commands that are undefined', async () => {
    await assert(
      property(position, anyList, (prev, list) => {
        const model = modelOf(prev, list);
        const range = entriesOf(
          prev,
          model.map(({ entry }) => entry),
        );
        expect(range.terms.length).toBe(list.filter(({ kind }) => kind === 'term').length);
        expect(range.configs.length).toBe(list.filter(({ kind }) => kind === 'config').length);
        const valued = list.some(({ kind }) => kind === 'command');
        expect(range.commands?.length ?? null).toBe(valued ? list.length : null);
        expect(structuredClone(range)).toEqual(range);
      }),
    );
  });

  it('and is not changed by appending or truncating', () => {
    const range = entriesOf<string>(origin, [
      { type: 'config', config: clusterOf(['a']) },
      { type: 'term', term: 1 },
      { type: 'command', command: 'x' },
    ]);
    const before = structuredClone(range);
    appendEntries(range, { type: 'command', command: 'y' }, { type: 'term', term: 2 });
    truncate(range, 1);
    expect(range).toEqual(before);
  });
});

describe('edge cases', () => {
  const range = entriesOf<string>(at(1, 4), [
    { type: 'command', command: 'x' },
    { type: 'term', term: 3 },
    { type: 'config', config: clusterOf(['a', 'b']) },
    { type: 'command', command: 'y' },
  ]);

  it('a term that does not increase throws a RangeError', () => {
    const longer = appendEntries(
      range,
      { type: 'term', term: 4 },
      { type: 'command', command: 'z' },
    );
    expect(lastPosition(longer)).toEqual(at(4, 10));
    expect(() => appendEntries(range, { type: 'term', term: 3 })).toThrow(RangeError);
    expect(() => entriesOf(at(2, 1), [{ type: 'term', term: 1 }])).toThrow('term 1 after term 2');
  });

  it('B15: a missing entry has no term, not term 0', () => {
    expect(termAt(range, 3)).toBeNull();
    expect(contains(range, at(0, 3))).toBe(false);
    expect(contains(emptyEntries(), origin)).toBe(true);
    expect(contains(emptyEntries(), at(1, 0))).toBe(false);
  });
});

describe('positions', () => {
  it('are ordered by term, then by index (§5.4.1)', () => {
    const ascending = [origin, at(1, 1), at(1, 5), at(2, 4), at(2, 10), at(10, 1)];
    const shuffled = [4, 1, 5, 0, 3, 2].map((place) => ascending[place] ?? origin);
    expect(shuffled.sort(comparePositions)).toEqual(ascending);
  });
});
