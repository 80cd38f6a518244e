/** The types of `trigger`, and the check of its arguments. */
import { ConfigError } from '../../../lib/config.js';
import type { CommandContext, Procedure, Procedures } from './define.js';
import type { CommandDatabase, RowOf, TableDefinitions } from './table.js';

/** What a trigger schedules has no user, so it schedules only internal commands and tasks. */
export type TriggerContext<Tables extends TableDefinitions> = Pick<
  CommandContext<null, Tables, CommandDatabase<Tables>>,
  'db' | 'now' | 'schedule' | 'cancel'
>;

export interface TriggerChange<Row> {
  readonly key: string;
  /** Undefined: the record is new, or the pass has reached it. */
  readonly before: Row | undefined;
  /** Undefined: the record is deleted. */
  readonly after: Row | undefined;
  /** Set if this migration writes, or an operator during it. The records may have older shapes. */
  readonly migration?: string;
}

export interface TriggerOptions {
  /** A pass also shows it each stored record once, as an insert. Default false. */
  readonly existing?: boolean;
}

export type Trigger = Procedure<'trigger', false, []>;

export interface DefineTrigger<Tables extends TableDefinitions, Context = TriggerContext<Tables>> {
  <Name extends (keyof Tables & string) | `auth.${string}`>(
    table: Name,
    run: (
      context: Context,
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
  const { existing = false, ...rest } = Object(options) as TriggerOptions;
  if (typeof options !== 'object' || typeof existing !== 'boolean' || Object.keys(rest).length) {
    throw new ConfigError(`trigger(${table})`, 'its only option is { existing: true }');
  }
  return {
    kind: 'trigger',
    isPublic: false,
    input: null,
    run: run as Trigger['run'],
    options: {},
    trigger: { table, existing },
  };
}

export interface DeclaredTrigger extends Required<TriggerOptions> {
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
