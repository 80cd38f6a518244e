/** Each rule of Raft is there for a reason: without it the search finds harm, and with it none. */
import { expect, it } from 'vitest';
import type { Plan, Rule } from '../../../adapters/tools/lab/run/plan.js';
import { run } from '../../../adapters/tools/lab/run/run.js';
import { scenes } from '../../../adapters/tools/lab/scenes.js';
import { harmOf } from '../../../adapters/tools/lab/search.js';

const [first] = scenes;

function search(broken: readonly Rule[], seeds: number): Plan | null {
  if (first === undefined) return null;
  for (let seed = 1; seed <= seeds; seed += 1) {
    const found = harmOf({ ...first.plan, broken }, seed);
    if (found !== null) return found;
  }
  return null;
}

it.each<readonly [rule: Rule, harm: RegExp]>([
  ['majority', /./],
  ['vote', /Two leaders in term/],
  ['disk', /./],
  ['log', /is lost|copies differ|told before/],
  ['term', /copies differ/],
  ['read', /a client was told before/],
])('%s: breaking it does harm', (rule, harm) => {
  const found = search([rule], 3000);
  expect(found && run(found).violations.join()).toMatch(harm);
});

it('shows an old entry as committed if the leader has counted it', () => {
  const { views, events } = run({ ...(scenes[4]?.plan as Plan), broken: ['term'] });
  const counted = views.get('n1')?.find(({ values }) => values?.get('x') === '1');
  expect(counted?.commitIndex).toBe(3);
  const story = events.map(({ text }) => text).join('\n');
  expect(story).toContain('n3 deletes x = 1, although it was committed');
});

it('finds nothing while all rules are kept', () => {
  expect(search([], 300)).toBeNull();
});
