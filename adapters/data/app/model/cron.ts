/** Declares a cron in the definition of an app. */
import { ConfigError } from '../../../../lib/index.js';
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
 * Daylight saving time: a cron with a fixed time, such as 2:30, runs once on the days on which the
 * clocks change. If the clocks skip 2:30, it runs at 3:00. If they show 2:30 twice, it runs the
 * first time. A cron with `*` or a step in its time runs whenever the clocks show a matching time.
 *
 * If the leader's program lacks a cron that an earlier program declared, the cron is paused, and is
 * removed after a day. A cron that a command has started with `schedule` is never removed in this
 * way. It waits until its command or task is deployed again, or until you cancel it.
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
