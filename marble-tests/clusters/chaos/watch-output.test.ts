/** Checks the parser for the output of `rxraft watch --json`. */
import { expect, it } from 'vitest';
import type { WatchEvent } from '../../data/watches/recording.js';
import { WatchOutputParser } from './watch-output.js';

function parse(
  texts: readonly string[],
  isWhole: boolean,
): [events: WatchEvent[], faults: string[]] {
  const events: WatchEvent[] = [];
  const faults: string[] = [];
  const parser = new WatchOutputParser(
    (each) => events.push(each),
    (text) => faults.push(text),
  );
  for (const text of texts) parser.onText(text);
  parser.end(isWhole);
  return [events, faults];
}

const put = (index: number, key: string): string =>
  `${JSON.stringify({ index, type: 'put', key, value: 'v' })}\n`;
const of = (type: string): string =>
  `${JSON.stringify({ index: 7, type, key: 'x', value: 'v' })}\n`;

const entry: WatchEvent = {
  type: 'changes',
  index: 3,
  pairs: [
    ['a', 'v'],
    ['b', 'v'],
  ],
};
const next: WatchEvent = { type: 'changes', index: 4, pairs: [['c', 'v']] };
const content: WatchEvent = { type: 'current', index: 7, isLast: true, pairs: [['x', 'v']] };

it('joins the lines of one entry', () => {
  const text = `${put(3, 'a')}${put(3, 'b')}${put(4, 'c')}`;
  expect(parse([text], true)).toEqual([[entry, next], []]);
  expect(parse(text.split(/(?=.)/), true)).toEqual([[entry, next], []]);
});

it('ignores the last entry if the process was killed', () => {
  expect(parse([put(3, 'a'), put(3, 'b'), put(4, 'c')], false)).toEqual([[entry], []]);
  expect(parse([put(3, 'a'), put(3, 'b'), put(4, 'c').slice(0, 9)], false)).toEqual([[], []]);
});

it('ignores incomplete current values', () => {
  const whole = [of('compacted'), of('current'), of('complete')];
  expect(parse(whole, true)).toEqual([[content], []]);
  expect(parse([of('compacted'), of('current'), put(4, 'c')], true)).toEqual([[next], []]);
  expect(parse([of('compacted'), of('current'), ...whole], true)).toEqual([[content], []]);
});

it('reports incomplete and invalid lines', () => {
  expect(parse([put(3, 'a').slice(0, 9)], true)[1]).toHaveLength(1);
  expect(parse(['what?\n'], true)[1]).toHaveLength(1);
  expect(parse([of('current')], true)[1]).toHaveLength(1);
});
