/** The check finds each planted bug, in a scenario that passes without the bug. */
import { expect, it } from 'vitest';
import { bugs } from './bugs.js';
import { checkWith } from './build.js';

const real = await checkWith();

it.each(bugs.map((bug) => [bug.name, bug.rule, bug] as const))(
  'finds that %s: %s',
  async (_, rule, bug) => {
    const faulty = await checkWith(bug);
    const found = bug.scenarios.find((scenario) =>
      faulty(scenario).violations.some((violation) => violation.startsWith(rule)),
    );
    if (found === undefined) throw new Error('the check finds no violation');
    expect(real(found).violations).toEqual([]);
  },
);
