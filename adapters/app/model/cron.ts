/** Declares a cron in the definition of an app. */
import { ConfigError } from '../../../lib/config.js';
import { calendarOf } from './calendar.js';
import type { Procedure } from './define.js';
import { parse } from './schema.js';

export interface CronOptions {
  /** Such as `Europe/Berlin`. Default `UTC`. */
  readonly timeZone?: string;
}

/**
 * Repeats an internal command or a task, without a user or an input. The expression has minute,
 * hour, day, month and weekday, and optionally the seconds before them. Throws a ConfigError for an
 * invalid expression or time zone.
 *
 * @example
 * ```ts
 * import { cron, defineApp, table } from 'rxraft/app';
 * import { z } from 'zod';
 *
 * const { app, command } = defineApp({ user: z.string(), tables: { days: table(z.string()) } });
 * const open = command.internal(({ db, cronTime }) => db.days.set(String(cronTime), 'open'));
 *
 * // At 8:00 in Berlin, on each working day.
 * export const shop = app({ open: cron('0 8 * * MON-FRI', open, { timeZone: 'Europe/Berlin' }) });
 * ```
 */
export function cron<P extends Procedure<'command' | 'task', false, [unknown?]>>(
  expression: string,
  procedure: P,
  options: CronOptions = {},
): P {
  const invalid = (cause: string): Error => new ConfigError('cron', cause);
  const { kind, isPublic, input, cron: earlier } = Object(procedure) as Partial<Procedure>;
  if (kind === 'query' || kind === 'trigger' || isPublic !== false || earlier !== undefined) {
    throw invalid('give an expression, and then a command.internal or a task');
  }
  if (input) parse(input, undefined, () => invalid('it has no input: leave out the schema'));
  if (Object.keys(options).some((option) => option !== 'timeZone')) {
    throw invalid("its only option is the time zone: { timeZone: 'Europe/Berlin' }");
  }
  return { ...procedure, cron: calendarOf(expression, options.timeZone, invalid) };
}
