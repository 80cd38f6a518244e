/**
 * Tests the checker of watches with valid and invalid recordings.
 *
 * A recording is written as a text: `all:` or the watched key (`k*` for a prefix), the first index
 * (`-`: from now on), and the events. `4`: no further changes up to index 4. `5(x=a,y-)`: entry 5
 * set x to a, and deleted y. `7[x=a]`: the values at index 7. `7[x=a…`: a piece of them, not the
 * last one. `!`: the connection was lost. `.`: the recording ended early. An operation is written
 * as `put x a 0-10`, called at 0 and returned at 10. `?` after it: the outcome is unknown. `!`: it
 * failed.
 */
import { describe, expect, it } from 'vitest';
import type { Operation } from '../../../adapters/tools/testing/linearizability/history.js';
import { checkWatches, isUpToDate } from './checker.js';
import type { Pair, Recording, WatchEvent } from './recording.js';
import { Spans } from './spans.js';

function pairsOf(text: string): Pair[] {
  if (text === '') return [];
  return text.split(',').map((word): Pair => {
    const [key = '', value] = word.split('=');
    return value === undefined ? [key.replace(/-$/, ''), null] : [key, value];
  });
}

function eventOf(word: string): WatchEvent {
  if (word === '!') return { type: 'lost' };
  const [, number, mark, list = ''] = /^(\d+)([([]?)([^)\]…]*)[)\]…]?$/.exec(word) ?? [];
  if (number === undefined) throw new Error(`invalid event: ${word}`);
  const index = Number(number);
  if (mark === '') return { type: 'watching', index };
  if (mark === '(') return { type: 'changes', index, pairs: pairsOf(list) };
  return { type: 'current', index, isLast: !word.endsWith('…'), pairs: pairsOf(list) };
}

function recordingOf(text: string, at: number): Recording {
  const [what = '', from, ...words] = text.split(' ');
  const name = what.replace(/:$/, '');
  return {
    name: `${name} #${at + 1}`,
    key: name === 'all' ? '' : name.replace(/\*$/, ''),
    isPrefix: name === 'all' || name.endsWith('*'),
    from: from === '-' ? null : Number(from),
    endedEarly: words.at(-1) === '.',
    events: words.filter((word) => word !== '.').map(eventOf),
  };
}

function operationOf(text: string, client: number): Operation {
  const found = /^(put|cas|delete) (\S+) ?(\S*) (\d+)-(\d*)([?!]?)$/.exec(text);
  if (found === null) throw new Error(`invalid operation: ${text}`);
  const [, name, key = '', value, call, end, mark] = found;
  const outcome = mark === '?' ? 'unknown' : mark === '!' ? 'fail' : 'ok';
  const base = { client, key, call: Number(call), outcome } as const;
  const timed = { ...base, return: end === '' ? null : Number(end) };
  if (name === 'cas') return { ...timed, op: 'cas', value: value ?? '', expected: null };
  if (name === 'put') return { ...timed, op: 'put', value: value ?? '' };
  return { ...timed, op: 'delete', ...(value === '-' && { result: null }) };
}

function violationsOf(
  recordings: readonly string[],
  operations: readonly string[],
  content: string | null = null,
): readonly string[] {
  const there = content === null ? null : new Map(pairsOf(content) as [string, string][]);
  return checkWatches({
    recordings: recordings.map(recordingOf),
    operations: operations.map(operationOf),
    content: there,
  }).faults;
}

const a = 'put x a 0-1';
const b = 'put x b 2-3';
const c = 'put y c 4-5';
const gone = 'delete x 6-7';

const good: [string, string[], string[], string?][] = [
  ['no events', ['all: 1', 'all: -'], []],
  ['all changes, from the first index', ['all: 1 0 2(x=a) 3(x=b) 5(y=c)'], [a, b, c], 'x=b,y=c'],
  ['changes from now on', ['all: - 2 3(x=b)', 'all: 1 0 2(x=a) 3(x=b)'], [a, b], 'x=b'],
  ['a reconnect', ['all: 1 0 2(x=a) ! 2 3(x=b)'], [a, b], 'x=b'],
  ['indexes without changes', ['all: 1 0 2(x=a) 2 2 3(x=b) 7'], [a, b], 'x=b'],
  ['several keys of an entry', ['all: 1 0 4(x=a,y=c)', 'y: 1 0 4(y=c)'], [a, 'put y c 0-1']],
  ['a delete', ['all: 1 0 2(x=a) 3(x-)'], [a, gone], ''],
  ['a delete of a missing key', ['all: 1 0 2(x=a)'], [a, 'delete y - 6-7'], 'x=a'],
  ['one key', ['all: 1 0 2(x=a) 5(y=c)', 'y: 1 0 5(y=c)', 'x: 1 2(x=a) 9'], [a, c], 'x=a,y=c'],
  ['a prefix', ['all: 1 2(xx=a) 3(y=c)', 'x*: 1 2(xx=a)'], ['put xx a 0-1', c]],
  [
    'the current values instead of old changes',
    ['all: 1 0 2(x=a) 3(x=b) 5(y=c)', 'all: 1 3[x=b] 5(y=c)'],
    [a, b, c],
    'x=b,y=c',
  ],
  [
    'current values in pieces',
    ['all: 1 2(x=a) 5(y=c) 6', 'all: 1 6[x=a… 6[y=c]'],
    [a, c],
    'x=a,y=c',
  ],
  ['current values that are interrupted', ['all: 1 6[y=c… ! 0 2(x=a) 5(y=c)'], [a, c], 'x=a,y=c'],
  [
    'current values that can not be compared',
    ['all: 1 6[x=b] 7(y=c)', 'all: 1 6[x=b] 7(y=c)'],
    [a, b, c],
    'x=b,y=c',
  ],
  ['the current value of one key', ['x: 1 3[x=b]', 'all: 1 2(x=a) 3(x=b)'], [a, b]],
  ['an unknown put that was not done', ['all: 1 0 2(x=a)'], [a, 'put x b 0-?'], 'x=a'],
  ['an unknown put that was done late', ['all: 1 0 2(x=a) 9(x=b)'], [a, 'put x b 0-?'], 'x=b'],
  ['concurrent puts in any order', ['all: 1 2(x=b) 3(x=a)'], ['put x a 0-9', 'put x b 0-9']],
  ['a repeated value', ['all: 1 2(x=a) 3(x=a)'], [a, 'put x a 5-6', 'put x a 7-?']],
  ['a recording that ended early', ['all: 1 2(x=a) .', 'all: 1 2(x=a) 3(x=b)'], [a, b], 'x=b'],
  ['a put that no recording has', ['all: 1 0 2(x=a) ! 7[x=b,y=c] 9(x-)'], [a, b, c, gone], 'y=c'],
];

const bad: [string, string[], string[], RegExp, string?][] = [
  ['a repeated index', ['all: 1 2(x=a) 2(x=a)'], [a], /#1: changes 2 after 2/],
  ['a lower index after a reconnect', ['all: 1 2(x=a) ! 1 2(x=a)'], [a], /watching 1 after 2/],
  ['an index that decreases', ['all: 1 3(x=b) 2(x=a)'], [a, b], /changes 2 after 3/],
  ['changes before the first index', ['all: - 3(x=b)'], [b], /before the first index/],
  ['changes without a key', ['all: 1 3()'], [], /changes 3 without a key/],
  ['old current values', ['all: 1 3(x=b) 3[x=b]'], [b], /values of 3 after 3/],
  ['changes between pieces', ['all: 1 3[x=b… 4(y=c)'], [b, c], /changes 4 between the pieces of 3/],
  ['pieces of two indexes', ['all: 1 3[x=b… 4[y=c]'], [b, c], /piece of 4 between those of 3/],
  ['a duplicate key', ['all: 1 3[x=b… 3[x=b]'], [b], /x twice in the values of 3/],
  ['a key that is not watched', ['y: 1 2(x=a)'], [a], /x at 2 is not watched/],
  [
    'different values',
    ['all: 1 2(x=a)', 'all: 1 2(x=b)'],
    [a, b],
    /2 is .*"a".* for all #1, but .*"b"/,
  ],
  ['different keys', ['all: 1 4(x=a,y=c)', 'all: 1 4(x=a)'], [a, c], /4 is .* for all #2/],
  ['different values of one key', ['all: 1 2(x=a)', 'x: 1 2(x=b)'], [a, b], /2 is/],
  ['a missing change', ['all: 1 2(x=a) 3(x=b)', 'all: 1 3(x=b)'], [a, b], /all #2 missed 2/],
  [
    'a missing change after a reconnect',
    ['all: 1 2(x=a) ! 3', 'all: 1 2(x=a) 3(x=b) 4'],
    [a, b],
    /#1 missed 3/,
  ],
  ['a missing change of one key', ['x: 1 0 9', 'all: 1 2(x=a)'], [a], /x #1 missed 2/],
  ['a change that only one key has', ['x: 1 2(x=a)', 'all: 1 5(y=c)'], [a, c], /all #2 missed 2/],
  [
    'a put that is missing everywhere',
    ['all: 1 2(x=a) 5(y=c)'],
    [a, b, c],
    /x=b was done .* never received/,
  ],
  [
    'a delete that is missing everywhere',
    ['all: 1 2(x=a) 9(y=d)'],
    [a, gone, 'put y d 8-9'],
    /delete x was done/,
  ],
  ['a put that is received twice', ['all: 1 2(x=a) 3(x=a)'], [a], /x=a was received at 2,3/],
  [
    'an unknown put that is received twice',
    ['all: 1 2(x=a) 3(x=a)'],
    ['put x a 0-?'],
    /x=a was received at 2,3/,
  ],
  [
    'a delete that is received twice',
    ['all: 1 2(x=a) 3(x-) 4(x-)'],
    [a, gone],
    /delete x was received at 3,4/,
  ],
  ['a refused put', ['all: 1 2(x=a)'], ['put x a 0-1!'], /x=a was received at 2/],
  ['a refused cas', ['all: 1 2(x=a)'], ['cas x a 0-1!'], /x=a was received at 2/],
  ['a delete of a missing key', ['all: 1 2(x-)'], ['delete x - 0-1'], /delete x was received at 2/],
  [
    'a value that no client wrote',
    ['all: 1 2(x=a)'],
    [],
    /x=a was received, but no client wrote it/,
  ],
  ['the wrong order', ['all: 1 2(x=b) 3(x=a)'], [a, b], /2 was called after 3 had ended/],
  [
    'the wrong order of an unknown put',
    ['all: 1 2(x=b) 3(x=a)'],
    [a, 'put x b 2-?'],
    /2 was called after 3/,
  ],
  [
    'wrong current values',
    ['all: 1 2(x=a) 3(x=b) 4', 'all: 1 3[x=a]'],
    [a, b],
    /values of 3: x is a/,
  ],
  ['current values without a key', ['all: 1 2(x=a) 4', 'all: 1 3[]'], [a], /x is null, but a by/],
  [
    'current values with a deleted key',
    ['all: 1 2(x=a) 4(x-)', 'all: 1 4[x=a]'],
    [a, gone],
    /but null by/,
  ],
  [
    'the wrong current value of one key',
    ['all: 1 2(x=a) 4', 'x: 1 3[x=b]'],
    [a, b],
    /x #2: the values of 3/,
  ],
  ['different current values', ['all: 1 6[x=a]', 'all: 1 6[x=b]'], [a, b], /values of 6/],
  ['a missing last change', ['all: 1 2(x=a)'], [a, b], /x is a by .*, but b in/, 'x=b'],
  ['a missing last change of a late watch', ['all: - 1 2(x=a)'], [a, b], /x is a by/, 'x=b,y=c'],
  ['a missing last delete', ['all: 1 2(x=a)'], [a, gone], /x is a by .* null in/, ''],
];

describe('the checker of watches', () => {
  it.each(good)('accepts: %s', (_, recordings, operations, content) => {
    expect(violationsOf(recordings, operations, content ?? null)).toEqual([]);
  });

  it.each(bad)('finds: %s', (_, recordings, operations, found, content) => {
    const faults = violationsOf(recordings, operations, content ?? null);
    expect(
      faults.some((fault) => found.test(fault)),
      faults.join('\n'),
    ).toBe(true);
  });

  it('counts entries and compared values', () => {
    const recordings = ['all: 1 2(x=a) ! 5[x=a] 6(y=c)', 'all: 1 5[x=a]', 'all: 1 2(x=a) 6(y=c)'];
    const verdict = checkWatches({
      recordings: recordings.map(recordingOf),
      operations: [a, c].map(operationOf),
      content: null,
    });
    expect(verdict).toEqual({ faults: [], entries: 2, compared: 2, uncompared: 0 });
  });
});

it('isUpToDate: compares a recording with the final values', () => {
  const isReady = (text: string, content: string): boolean =>
    isUpToDate(recordingOf(text, 0), new Map(pairsOf(content) as [string, string][]));
  expect(isReady('all: 1 2(x=a)', 'x=a')).toBe(true);
  expect(isReady('all: 1 2(x=a)', 'x=a,y=c')).toBe(false);
  expect(isReady('all: 1 2(x=a) 4[x=b…', 'x=a')).toBe(true);
  expect(isReady('x: 1 2(x=a)', 'x=a,y=c')).toBe(true);
  expect(isReady('all: - 1 2(x=a)', 'x=a,y=c')).toBe(true);
  expect(isReady('all: - 4[y=c]', 'x=a,y=c')).toBe(false);
});

it('Spans: merges overlapping ranges', () => {
  const spans = new Spans([
    { after: 7, upTo: 9 },
    { after: 0, upTo: 3 },
    { after: 2, upTo: 5 },
    { after: 1, upTo: 2 },
  ]);
  const contained = [1, 2, 3, 4, 5, 6, 7, 8, 9, 10].filter((index) => spans.has(index));
  expect(contained).toEqual([1, 2, 3, 4, 5, 8, 9]);
  expect(spans.hasAll({ after: 0, upTo: 5 })).toBe(true);
  expect(spans.hasAll({ after: 4, upTo: 8 })).toBe(false);
  expect(spans.hasAll({ after: 6, upTo: 6 })).toBe(true);
});
