/** Lets queries and commands ask whether they can rely on a trigger. */
import type { Trigger } from './trigger.js';

export interface TriggerState {
  /** The trigger has begun. With `existing`, its pass has also ended. */
  readonly isComplete: boolean;
  /** Its table has changed without it, as in a rollback. `rxraft dismiss` resets this. */
  readonly hasMissed: boolean;
}

/** The key of a hidden function in each `db`. */
export const readTrigger: unique symbol = Symbol.for('rxraft.readTrigger');

/**
 * A query that calls it runs again when the answer changes. Throws a TypeError.
 *
 *     query(({ db }) => (triggerState(db, 'revenue').isComplete ? db.totals.entries() : null))
 */
export function triggerState(db: object, trigger: Trigger | string): TriggerState {
  const read: unknown = Reflect.get(Object(db) as object, readTrigger);
  if (typeof read === 'function') return (read as (trigger: unknown) => TriggerState)(trigger);
  throw new TypeError('triggerState takes the db of a query or command, and then a trigger');
}
