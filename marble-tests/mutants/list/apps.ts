/** Bugs in the commands and live queries of an app. */
import type { Mutant } from '../mutant.js';

export const apps: readonly Mutant[] = [
  {
    name: 'a transaction of an app is applied to a state that its command did not see',
    failure: 'E1',
    file: 'adapters/app/leader/chain.ts',
    before: '[{ key: ownKeys.chain, expected: branch.last }]',
    after: '[]',
    scenario: { app: 'faults of machines' },
  },
  {
    name: 'a repeated command of an app does not get its stored outcome',
    failure: 'E12',
    file: 'adapters/app/leader/commands.ts',
    before: 'stored[0] >= sequence',
    after: 'false',
    scenario: { app: 'faults of machines' },
  },
  {
    name: 'a live query of an app misses a change in a range',
    failure: 'E9',
    file: 'adapters/app/live/dependencies.ts',
    before: 'contains(range, key)',
    after: "contains(range, key) && !key.endsWith('/2')",
    scenario: { app: 'faults of machines' },
  },
];
