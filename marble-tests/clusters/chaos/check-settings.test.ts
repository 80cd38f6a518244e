/** Tests the check of live settings with one valid history and several invalid ones. */
import { expect, it } from 'vitest';
import { checkSettings } from './replicas/check-settings.js';

const received = (version: number, value: string, run = 'a of 1') =>
  ['received', 'pace', version, value, run.slice(0, 1), run] as const;
const set = (version: number, value: string, begin: number, expected: number | null = null) =>
  ['set', 'pace', version, value, begin, begin + 5, expected] as const;
const read = (version: number, value: string, begin: number) =>
  ['read', 'pace', version, value, begin] as const;

type Line = readonly (string | number | null)[];

const valid: readonly Line[] = [
  received(0, 'none'),
  read(0, 'none', 1),
  set(1, 'x', 2, 0),
  received(1, 'x'),
  set(2, 'y', 10),
  // Concurrent with the second change, so both values are valid.
  read(1, 'x', 12),
  ['refused', 'pace', 2, 20],
  received(2, 'y'),
  // A restarted process begins with the state on its disk.
  received(1, 'x', 'a of 2'),
  received(2, 'y', 'a of 2'),
];

const invalid: readonly (readonly [string, readonly Line[], RegExp])[] = [
  ['nothing', [], /^$/],
  [
    'a version that decreases in a process',
    [received(1, 'x', 'a of 2'), received(2, 'y', 'a of 2')],
    /from version 2 to/,
  ],
  ['two values for a version', [received(2, 'z')], /^version 2 of pace is y and z$/],
  [
    'two versions for a value',
    [set(3, 'y', 30), received(3, 'y')],
    /^y of pace has the versions 2 and 3\n/,
  ],
  [
    'a change of another version',
    [set(3, 'z', 30, 1), received(3, 'z')],
    /should replace version 1/,
  ],
  [
    'a stale read',
    [read(1, 'x', 16)],
    /^a read of pace has version 1, but 2 was acknowledged before$/,
  ],
  ['a stale refusal', [['refused', 'pace', 1, 16]], /^a refused of pace has version 1/],
  ['a change with an old version', [set(2, 'y', 30)], /^a set of pace has version 1/],
  [
    'a member without the last change',
    [set(3, 'z', 30)],
    /^a received pace up to version 2, but 3/,
  ],
];

it.each(invalid)('checks a history with %s', (_, more, expected) => {
  const found: string[] = [];
  checkSettings([...valid, ...more], ['a'], (text) => found.push(text));
  expect(found.join('\n')).toMatch(expected);
});
