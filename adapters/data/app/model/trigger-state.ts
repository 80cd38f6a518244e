/** Lets queries and commands ask whether they can rely on a trigger. */
import type { Trigger } from './trigger.js';

export interface TriggerState {
  /** The trigger has begun. With `existing`, its pass has also ended. */
  readonly isComplete: boolean;
  /** Its table has changed without it, or a default has another value. See `rxraft dismiss`. */
  readonly hasMissed: boolean;
}

/** A method of each table and selection. The `db` itself has only tables, as has its spread. */
export const readTrigger: unique symbol = Symbol.for('rxraft.readTrigger');
/** The same as a hidden method of a `db`, which a Proxy passes on. */
export const readTriggerOfDb: unique symbol = Symbol.for('rxraft.readTriggerOfDb');

/**
 * Tells a query or command whether it can rely on the results of a trigger. A live query that calls
 * it runs again when the answer changes.
 *
 * It also takes a guard's Proxy of `db` that passes symbols on, and a copy such as
 * `{ ...db, orders }` that still has one of the tables, or a selection of one. Otherwise it throws
 * a TypeError.
 *
 *     query(({ db }) => (triggerState(db, 'revenue').isComplete ? db.totals.entries() : null))
 */
export function triggerState(db: object, trigger: Trigger | string): TriggerState {
  const read = hiddenMethodOf(db);
  if (typeof read === 'function') return (read as (of: unknown) => TriggerState)(trigger);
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

/** A guard's Proxy may throw at a name that is not a table. */
function hiddenMethodOf(db: object): unknown {
  try {
    return Reflect.get(db, readTriggerOfDb);
  } catch {
    return undefined;
  }
}
