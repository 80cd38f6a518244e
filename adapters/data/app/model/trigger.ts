/** The types of `trigger`, and the check of its arguments. */
import { ConfigError } from '../../../../lib/index.js';
import type { CommandContext, Procedure, Procedures } from './define.js';
import type { RowOf, TableDefinitions } from './table.js';

/** What a trigger schedules has no user, so it schedules only internal commands and tasks. */
export interface TriggerContext<User, Tables extends TableDefinitions> extends Pick<
  CommandContext<null, Tables>,
  'db' | 'now' | 'schedule' | 'cancel'
> {
  /** The user of the command or timer that has written. Null for any other write. */
  readonly user: User | null;
}

/** Both records include the table's `defaults`. The fields of a login's table are `unknown`. */
export interface TriggerChange<Row> {
  readonly key: string;
  /** The record before the write. Undefined if it is new, or if `existing` shows a stored one. */
  readonly before: Row | undefined;
  /**
   * The record as this write left it, or undefined if it was deleted. Another trigger may have
   * changed it since, so never pass it to `set`: use `patch`, or read the record from `db`.
   */
  readonly after: Row | undefined;
  /**
   * The name of the migration, if a migration makes this write, or an operator during one. `before`
   * and `after` may then have older shapes than their type says. The triggers that this trigger's
   * own writes fire get the new shape, and no `migration`.
   */
  readonly migration?: string;
}

export interface TriggerOptions {
  /**
   * Whether the trigger also gets each stored record once, as if it had just been inserted. A new
   * trigger on a table with records needs this option: true for a total, and false for a rule.
   * The pass runs in the background, and `triggerState` tells when it is complete. Writes to
   * records that the pass has not reached do not fire the trigger.
   */
  readonly existing?: boolean;
}

export type Trigger = Procedure<'trigger', false, []>;

/**
 * A login deletes dependent records in batches of 200, so their triggers may make three writes for
 * each. At `maxStateBytes`, a login is refused if its trigger writes to the app's own tables.
 */
export interface DefineTrigger<User, Tables extends TableDefinitions> {
  <Name extends (keyof Tables & string) | `auth.${string}`>(
    table: Name,
    run: (
      context: TriggerContext<User, Tables>,
      change: TriggerChange<
        Name extends keyof Tables ? RowOf<Tables[Name]> : Record<string, unknown>
      >,
    ) => unknown,
    options?: TriggerOptions,
  ): Trigger;
}

/** Throws a ConfigError. */
export function triggerFrom(table: unknown, run: unknown, options: unknown = {}): Trigger {
  if (typeof table !== 'string' || typeof run !== 'function') {
    throw new ConfigError('trigger', "give a table and a function: trigger('orders', function)");
  }
  const { existing, ...rest } = Object(options) as TriggerOptions;
  const isValid = existing === undefined || typeof existing === 'boolean';
  if (typeof options !== 'object' || !isValid || Object.keys(rest).length) {
    throw new ConfigError(`trigger(${table})`, 'its only option is existing: true or false');
  }
  return {
    kind: 'trigger',
    isPublic: false,
    input: null,
    run: run as Trigger['run'],
    options: {},
    trigger: { table, ...(existing !== undefined && { existing }) },
  };
}

export interface DeclaredTrigger extends TriggerOptions {
  readonly name: string;
  readonly table: string;
  readonly run: Trigger['run'];
}

/** In the order of the app. Throws a ConfigError. */
export function triggersOf(
  procedures: Procedures,
  hasTable: (name: string) => boolean,
): DeclaredTrigger[] {
  const all = Object.entries(procedures);
  return all.flatMap(([name, procedure]) => {
    const { trigger, run } = procedure;
    if (trigger === undefined) return [];
    if (!hasTable(trigger.table)) {
      throw new ConfigError(name, `there is no table ${trigger.table}: give the name of a table`);
    }
    if (all.some(([other, same]) => same === procedure && other !== name)) {
      throw new ConfigError(name, 'give a trigger only one name, or it would see each write twice');
    }
    return { ...trigger, name, run };
  });
}
