/** What a recipe of the first release needs of a replica or a slice. */
import type { Replica } from '../../replica/options.js';

export type Part<State, Command, Result> = Pick<
  Replica<State, Command, Result>,
  'id' | 'state' | 'state$' | 'status$' | 'select' | 'dispatch' | 'read'
>;
