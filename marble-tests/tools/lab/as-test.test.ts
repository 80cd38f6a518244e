/** A run as a test: each text is imported here as pasted, so that its test runs with this file. */
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { afterAll, expect, it } from 'vitest';
import { testOf } from '../../../adapters/tools/lab/as-test.js';
import {
  add,
  cut,
  heal,
  kill,
  planOf,
  slowDisk,
  snapshot,
  start,
  write,
} from '../../../adapters/tools/lab/lab.js';
import { linkTo } from '../../../adapters/tools/lab/link.js';
import { run } from '../../../adapters/tools/lab/run/run.js';
import { scenes } from '../../../adapters/tools/lab/scenes.js';

const folder = fileURLToPath(new URL('../../../tmp/pasted-tests', import.meta.url));
mkdirSync(folder, { recursive: true });
afterAll(() => rmSync(folder, { recursive: true }));

const withQuotes = planOf(
  { seed: 3, nodes: 3, until: 1500, broken: ['majority'] },
  {
    300: [write('n1', 'x', `it's "0"`), write('n2', '7', '007'), write('n3', 'y', '')],
    400: cut('n1 | n2 n3'),
    500: [slowDisk('n1', 20), write('n1', 'x', 5)],
    800: [heal(), kill('n1'), snapshot('n2')],
    900: [start('n1'), add('n4')],
  },
);
const plans = [
  ...scenes.map(({ title, plan }) => ({ title, plan })),
  ...scenes.slice(3, 5).map(({ title, plan }) => ({
    title: `${title}, without rules`,
    plan: { ...plan, broken: ['majority', 'term'] as const },
  })),
  { title: "It's a run with all that needs care", plan: withQuotes },
];

const texts = plans.map(({ title, plan }) =>
  testOf(run(plan), title, linkTo({ plan, at: 0, scene: 0 })),
);
for (const [number, text] of texts.entries()) {
  const file = `${folder}/pasted-${number}.ts`;
  writeFileSync(file, text);
  await import(/* @vite-ignore */ file);
}

it('shows the run as marbles, and names only what it uses', () => {
  const text = texts[1] ?? '';
  expect(text).toMatch(/^\/\/ n2 {2}-+C-+L-+c-+$/m);
  expect(text.replace(/^(\/\/ n\d).*\n/gm, '')).toBe(`import { expect, it } from 'vitest';
import { lab, write } from 'rxraft/testing';

// C candidate, c committed, L leads
// npx rxraft lab '#1;62.5.800.0.0;400w2=1'
it('A write', () => {
  const run = lab({ seed: 62, nodes: 5, until: 800 }, {
    400: write('n2', 'x', 1),
  });
  expect(run.confirmed).toEqual(['x = 1']);
  expect(run.violations).toEqual([]);
});
`);
});
