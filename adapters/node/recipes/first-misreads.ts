/** Recognises data of the first release's recipes, which today's recipes would misread. */
import type { Misreads } from '../reducer/state/misread.js';
import { fieldsOf } from '../reducer/state/misread.js';

type Test = (value: unknown) => boolean;

const advice =
  "locks, jobs or rates of release 0.1, which today's can't read: stop all nodes, and " +
  'start them with fromFirstRecipes of rxraft/recipes';

function recognizing(isEntry: Test, isCommand: Test): Misreads {
  return {
    state: (state) => (Object.values(fieldsOf(state)).some(isEntry) ? advice : null),
    command: (command) => (isCommand(command) ? advice : null),
  };
}

export const misreads: Readonly<Record<'locks' | 'jobs' | 'rates', Misreads>> = {
  locks: recognizing(
    (held) => 'until' in fieldsOf(held),
    (command) => 'now' in fieldsOf(command),
  ),
  jobs: recognizing(
    (known) => typeof known === 'number',
    () => false,
  ),
  rates: recognizing(
    Array.isArray,
    (command) => 'window' in fieldsOf(command) && !('windowMs' in fieldsOf(command)),
  ),
};
