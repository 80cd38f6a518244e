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
 * Repeats an internal command or a task, without a user or an input. Throws a ConfigError.
 *
 *     app({ digest: cron('0 8 * * MON-FRI', task(sendDigest), { timeZone: 'Europe/Berlin' }) })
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
