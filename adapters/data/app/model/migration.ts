/** Declares a migration of a table, with what it may delete and what its triggers may do. */
import { ConfigError } from '../../../../lib/index.js';
import type { Migration, TableDefinitions } from './table.js';

export const triggerModes = ['all', 'writes', 'none'] as const;

/**
 * What the triggers of a table do in a migration or an import.
 *
 * - `all`: they run, as for any write. This is for new data.
 * - `writes`: they run and write records, but what they schedule or cancel is dropped, and counted.
 *   So totals stay right, and no mail or payment is repeated.
 * - `none`: they do not run, and you vouch for their results. This is for a change of shape. A
 *   migration that deletes a record needs `rxraft dismiss --allow-missed`, and so does an operator
 *   who corrects or deletes a record during that migration.
 */
export type TriggerMode = (typeof triggerModes)[number];

export interface MigrationOptions {
  /**
   * How many records of its table the migration may delete. It stops before it would delete one
   * more, and a deploy with corrected code or a higher number goes on from there. Give about the
   * number that you expect, or `Infinity` to drop a table. What triggers delete in other tables
   * does not count. Default 0.
   */
  readonly mayDelete?: number;
  /** What the table's triggers do. A table with triggers needs this. */
  readonly triggers?: TriggerMode;
}

export interface MigrationRules {
  readonly change: Migration;
  readonly mayDelete: number;
  readonly triggers: TriggerMode | undefined;
}

/** The command line may have another copy of rxraft than the app that it rehearses. */
const rulesKey = Symbol.for('rxraft.migration');

/**
 * Declares a migration, which rewrites each record of a table once. Throws a ConfigError.
 *
 * `change` gets a record as it is stored, without the table's `defaults`, and its key. It returns
 * the new record, or null to delete it. The result of the table's last migration gets the
 * `defaults`, and must pass the schema, which must keep each field that a migration has added. To
 * check that before the first write, an earlier migration also tries the later ones on its result.
 * A test can call the returned function like `change`.
 *
 * The leader migrates in batches, and the next leader continues. `onWarning` gets the counts after
 * the first batch, at each later failure, and at the end. After a failure, the leader tries again
 * with growing pauses. A migration whose function has changed continues at once.
 *
 * @example
 * ```ts
 * import { migration, table } from 'rxraft/app';
 * import { z } from 'zod';
 *
 * export const orders = table(z.object({ cents: z.int() }), {
 *   migrations: {
 *     dropDrafts: migration((old) => (old.isDraft ? null : old), {
 *       mayDelete: 200,
 *       triggers: 'writes',
 *     }),
 *     toCents: migration((old) => ({ cents: Math.round(old.euros * 100) }), { triggers: 'none' }),
 *   },
 * });
 * ```
 */
export function migration<Old = any, New = unknown>(
  change: (old: Old, key: string) => New,
  options: MigrationOptions = {},
): (old: NoInfer<Old>, key: string) => NoInfer<New> {
  if (typeof change !== 'function' || typeof options !== 'object') {
    throw new ConfigError('migration', 'give a function, and optionally { mayDelete, triggers }');
  }
  const { mayDelete = 0, triggers, ...rest } = { ...options };
  const [other] = Object.keys(rest);
  if (other !== undefined) throw new ConfigError(other, 'a migration has mayDelete and triggers');
  if (mayDelete !== Infinity && !(Number.isInteger(mayDelete) && mayDelete >= 0)) {
    throw new ConfigError('mayDelete', 'give a number of records, or Infinity');
  }
  if (triggers !== undefined && !triggerModes.includes(triggers)) {
    throw new ConfigError('triggers', "give 'all', 'writes' or 'none'");
  }
  const rules: MigrationRules = { change, mayDelete, triggers };
  return Object.assign((old: Old, key: string) => change(old, key), { [rulesKey]: rules });
}

/** A plain function has the rules of `migration(change)`. */
export function rulesOf(migrate: Migration): MigrationRules {
  const rules = Reflect.get(Object(migrate) as object, rulesKey) as MigrationRules | undefined;
  return rules ?? { change: migrate, mayDelete: 0, triggers: undefined };
}

/**
 * Throws a ConfigError if a migration of this table does not say what its triggers do. A plain
 * function may have run before it needed that option, so it fails only when it gets a record.
 */
export function requireTriggerModes(tables: TableDefinitions, table: string): void {
  for (const [name, migrate] of Object.entries(tables[table]?.migrations ?? {})) {
    const { change, triggers } = rulesOf(migrate);
    if (triggers !== undefined || change === migrate) continue;
    throw new ConfigError(`migration ${name} of ${table}`, triggerModeAdvice);
  }
}

export const triggerModeAdvice: string =
  "the table has triggers, so add the option triggers: 'none' if only the shape changes, " +
  "'writes' to keep their results right without scheduling anything, or 'all'";
