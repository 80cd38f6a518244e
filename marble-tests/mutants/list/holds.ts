/** Bugs in the hold of an app. */
import type { Mutant } from '../mutant.js';

export const holds: readonly Mutant[] = [
  {
    name: 'a hold costs the running tasks an attempt',
    failure: 'E17',
    file: 'adapters/data/app/leader/background/hold.ts',
    before: '  excuseTerm(draft, term);',
    after: '',
    scenario: { hold: 'leaders' },
  },
  {
    name: 'a leader claims a task after a hold that it has not applied yet',
    failure: 'E1',
    file: 'adapters/data/app/leader/background/tasks.ts',
    before: 'if (isHeldIn(draft)) return {};',
    after: '',
    scenario: { hold: 'leaders' },
  },
  {
    name: 'a leader runs a timer after a hold that it has not applied yet',
    failure: 'E1',
    file: 'adapters/data/app/leader/background/timers.ts',
    before: 'if (isHeldIn(draft)) return batch;',
    after: '',
    scenario: { hold: 'leaders' },
  },
];
