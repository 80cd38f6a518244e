/** No run within the bounds breaks a rule. Prints the rows for the page on tests. */
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { shareOf, sized } from '../search.js';
import { formatBounds } from './bounds.js';
import { verify } from './report.js';
import type { Scenario, ScenarioName } from './scenarios.js';
import { scenarios } from './scenarios.js';

const rowsOf = (size: 'gate' | 'campaign') =>
  (Object.entries(scenarios) as [ScenarioName, Scenario][]).flatMap(([name, scenario]) =>
    scenario[size].map((bounds) => [name, formatBounds(bounds), bounds] as const),
  );

const timeLimitMs = sized({ gate: 120_000, campaign: 1_200_000 });

const matches = (value: unknown, pattern: unknown): boolean =>
  typeof pattern === 'object' && pattern !== null
    ? Object.entries(pattern).every(([key, part]) => matches(Reflect.get(Object(value), key), part))
    : value === pattern;

it.each(shareOf(rowsOf(sized({ gate: 'gate', campaign: 'campaign' }))))(
  '%s (%s)',
  (name, text, bounds) => {
    const begin = process.cpuUsage();
    const { states, outputs } = verify(name, { bounds, timeLimitMs });
    const seconds = Math.ceil(process.cpuUsage(begin).user / 1e6);
    const { reaches } = scenarios[name];
    const isReached = outputs.some((output) => matches(output, reaches));
    expect(isReached, `no run reaches ${JSON.stringify(reaches)}`).toBe(true);
    process.stdout.write(`| ${name} | ${text} | ${states.toLocaleString('en')} | ${seconds} s |\n`);
  },
);

it('the page on tests has a row for each scenario, with the bounds of one of its searches', () => {
  const page = readFileSync(new URL('../../docs/internals/tests.md', import.meta.url), 'utf8');
  const rows = [...rowsOf('gate'), ...rowsOf('campaign')];
  const shown = rows.filter(([name, text]) => page.includes(`| ${name} | ${text} |`));
  expect(shown.map(([name]) => name).sort()).toEqual(Object.keys(scenarios).sort());
  expect(page).toContain(`the ${rows.length} searches`);
});
