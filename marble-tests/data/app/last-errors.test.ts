/** Which error texts a node keeps of one name. */
import { expect, it } from 'vitest';
import { Refused } from '../../../adapters/data/app/index.js';
import { Tally } from '../../../adapters/data/app/run/statistics.js';

it('keeps five faults and five refusals, and counts equal texts', () => {
  let now = 0;
  const tally = new Tally('command', 'order', () => now);
  tally.add('fault', 0, 0, 'rare');
  for (now = 1; now <= 9; now += 1) {
    tally.add('fault', 0, 0, 'frequent');
    tally.add('refusal', 0, 0, `no ${now}`);
    tally.add('held', 0, 0, 'it runs again');
    tally.add('result', 0);
  }
  expect(tally.errors()).toEqual([
    { ending: 'fault', text: 'frequent', at: 9, count: 9 },
    { ending: 'fault', text: 'rare', at: 0, count: 1 },
    ...[9, 8, 7, 6, 5].map((at) => ({ ending: 'refusal', text: `no ${at}`, at, count: 1 })),
  ]);
});

const circular = new Error('again');
circular.cause = circular;

it.each<[string, unknown, RegExp]>([
  ['an error, with its place', new TypeError('bad'), /^TypeError: bad\n +at .*last-errors.*$/],
  ['a cause', new Error('fetch failed', { cause: 'no route' }), /\ncaused by no route$/],
  ['circular causes', circular, /^.*\n.*(\ncaused by Error: again){3}$/],
  ['a refusal, without its data', new Refused('taken', 'by ann', 'data'), /^taken: by ann$/],
  ['a long text', 'x'.repeat(5000), /^x{1000}…$/],
  ['control characters', '\u001b\u202e', /^\\u001b\\u202e$/],
  ['a plain object', { message: 'declined' }, /^declined$/],
  ['a value without a text', Object.create(null), /^unknown error$/],
])('describes %s', (_, error, text) => {
  const tally = new Tally('task', 'mail', () => 0);
  tally.add('fault', 0, 0, error);
  expect(tally.errors()[0]?.text).toMatch(text);
});
