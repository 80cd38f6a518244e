/** No run within the bounds breaks a rule. Prints the states and the time of each search. */
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { shareOf, sized } from '../../search.js';
import { formatBounds } from './bounds.js';
import { buildWith } from './build.js';
import { catalog } from './catalog.js';
import { features } from './features.js';
import { furtherMarks } from './pair-bounds.js';
import { pairs } from './pairs.js';

// A bundle runs faster than Vitest's modules.
const { verify } = await buildWith();

const rowsOf = (size: 'gate' | 'campaign') =>
  Object.entries(catalog).flatMap(([name, scenario]) =>
    scenario[size].map((bounds) => [name, formatBounds(bounds), bounds] as const),
  );

const timeLimitMs = sized({ gate: 120_000, campaign: 1_200_000 });

it.each(shareOf(rowsOf(sized({ gate: 'gate', campaign: 'campaign' }))))(
  '%s (%s)',
  (name, text, bounds) => {
    const begin = process.cpuUsage();
    const { states, isReached } = verify(name, { bounds, timeLimitMs });
    const seconds = (process.cpuUsage(begin).user / 1e6).toFixed(1);
    expect(isReached, `no run reaches ${JSON.stringify(catalog[name]?.reaches)}`).toBe(true);
    process.stdout.write(`| ${name} | ${text} | ${states.toLocaleString('en')} | ${seconds} s |\n`);
  },
);

it('the gate searches each scenario of each pair of features', () => {
  const searched = Object.keys(pairs).filter((name) => pairs[name]?.gate.length !== 0);
  const { length } = Object.keys(features);
  expect(searched).toEqual(Object.keys(pairs));
  expect(searched).toEqual(Object.keys(furtherMarks));
  expect(new Set(searched.map((name) => name.replace(/, \d voters?$/, ''))).size).toBe(
    (length * (length - 1)) / 2,
  );
});

it('the page on tests has the numbers of searches', () => {
  const page = readFileSync(new URL('../../../docs/internals/tests.md', import.meta.url), 'utf8');
  expect(page).toContain(`| searches | ${rowsOf('gate').length} | ${rowsOf('campaign').length} |`);
});
