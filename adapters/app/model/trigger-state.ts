/** Lets queries and commands ask whether they can rely on a trigger. */
import type { Trigger } from './trigger.js';

export interface TriggerState {
  /** The trigger has begun. With `existing`, its pass has also ended. */
  readonly isComplete: boolean;
  /** Its table has changed without it, as in a rollback. `rxraft dismiss` resets this. */
  readonly hasMissed: boolean;
}

/** A method of each table and selection. The `db` itself has only tables, as has its spread. */
export const readTrigger: unique symbol = Symbol.for('rxraft.readTrigger');

/**
 * Tells a query or command whether it can rely on the results of a trigger. A live query that calls
 * it runs again when the answer changes.
 *
 * It also takes a copy such as `{ ...db, orders }` from a guard, if that copy still has one of the
 * tables, or a selection of one. Otherwise it throws a TypeError.
 *
 *     query(({ db }) => (triggerState(db, 'revenue').isComplete ? db.totals.entries() : null))
 */
export function triggerState(db: object, trigger: Trigger | string): TriggerState {
  for (const name in db) {
    const table = Object(Reflect.get(db, name)) as {
      [readTrigger]?: (of: unknown) => TriggerState;
    };
    if (table[readTrigger]) return table[readTrigger](trigger);
  }
  throw new TypeError(
    'triggerState takes the db of a query or command, and then a trigger. If a guard replaces ' +
      'all tables with objects of its own, call triggerState in that guard',
  );
}
