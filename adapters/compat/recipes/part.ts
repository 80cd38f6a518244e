/** What a recipe of the first release needs of a replica or a slice. */
import { defer, map } from 'rxjs';
import { currentScheduler } from '../../clock/turn-scheduler.js';
import type { ReplicaPart } from '../../recipes/slices.js';
import type { Replica } from '../first-replica.js';

export type Part<State, Command, Result> = Pick<
  Replica<State, Command, Result>,
  'id' | 'state' | 'state$' | 'status$' | 'select' | 'dispatch' | 'read'
>;

/** Adds what today's recipes need to a program's own stand-in for a replica. */
export function currentPart<State, Command, Result>(
  part: Part<State, Command, Result>,
): ReplicaPart<State, Command, Result> {
  if ('scheduler' in part) return part as ReplicaPart<State, Command, Result>;
  const select: typeof part.select = (selector, isEqual) => part.select(selector, isEqual);
  return {
    id: part.id,
    scheduler: currentScheduler(),
    get state() {
      return part.state;
    },
    state$: defer(() => part.state$),
    status$: defer(() => part.status$).pipe(
      map((status) => ({ priority: 1, version: 1, ...status })),
    ),
    select,
    dispatch: (...values) => part.dispatch(...values),
    read: (...values) => part.read(...values),
  };
}
