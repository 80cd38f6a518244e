/** The search finds each planted bug, and its diagram fails only while the bug is there. */
import { readFileSync } from 'node:fs';
import { TestScheduler } from 'rxjs/testing';
import { expect, it } from 'vitest';
import type { Bug } from './bugs.js';
import { bugs } from './bugs.js';
import type { Build } from './build.js';
import { buildWith } from './build.js';
import type { Run } from './search.js';

const timeLimitMs = 120_000;

const real = await buildWith();

/**
 * The rules (8), (E), (H), (Q) and (T) would report most of these bugs after a few events. Without
 * them the search must go on to the damage, such as two leaders.
 */
function firstViolation({ scenarioNamed, search }: Build, bug: Bug): { rule: string; run: Run } {
  const { prepare, alike, gate } = scenarioNamed(bug.scenario);
  const ignored = bug.rule === '(8)' ? /^\([QT]\)/ : /^\([8EHQT]\)/;
  for (const bounds of gate) {
    const result = search(prepare(), { bounds, alike, ignored, timeLimitMs });
    if (result.outcome === 'violation') return result;
  }
  throw new Error('the search finds no violation');
}

function replay({ diagramOf, violationIn }: Build, { scenario }: Bug, run: Run): string[] {
  const { lines, messages } = diagramOf(run);
  const rules: string[] = [];
  new TestScheduler(() => undefined).run(({ hot }) => {
    const nodes = Object.fromEntries(Object.entries(lines).map(([id, line]) => [id, hot(line)]));
    violationIn(scenario, nodes, messages).subscribe((rule) => rules.push(rule));
  });
  return rules;
}

it.each(bugs.map((bug) => [bug.name, bug.rule, bug] as const))(
  'finds that %s: %s',
  async (_, expected, bug) => {
    const faulty = await buildWith(bug);
    const { rule, run } = firstViolation(faulty, bug);
    expect(rule).toContain(expected);
    expect(replay(faulty, bug, run)).toHaveLength(1);
    expect(replay(real, bug, run)).toEqual([]);
  },
);

it('prints the shortest run as the test that found.test.ts has', async () => {
  const faulty = await buildWith(bugs.find(({ name }) => name.includes('round of heartbeats')));
  const text = readFileSync(new URL('found.test.ts', import.meta.url), 'utf8');
  const [test] = /^it\([^]*?^\);$/m.exec(text) ?? ['no test'];
  const options = { bounds: { anywhere: 'r', rounds: 1 }, ignored: /^\(Q\)/, timeLimitMs };
  expect(() => faulty.verify('a transfer with a pending read', options)).toThrow(
    `This is the shortest run. Paste it into marble-tests/clusters/exhaustive/found.test.ts:\n\n${test}`,
  );
});

it.each([
  ['time', { timeLimitMs: 50 }],
  ['memory', { timeLimitMs, heapLimitBytes: 1 }],
])('is incomplete, and fails, at its limit of %s', (limit, limits) => {
  const bounds = { anywhere: 'ttttt', rounds: 5 };
  expect(() => real.verify('a first election', { bounds, ...limits })).toThrow(
    `incomplete: the search reached its limit of ${limit}`,
  );
});
