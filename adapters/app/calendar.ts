/** The times at which a cron expression fires. */
import { Cron } from 'croner';
import { errorMessage } from '../errors.js';

export interface Calendar {
  readonly expression: string;
  readonly timeZone: string;
}

const maxLength = 256;

/** The first one after this time. Null: there is none. Throws for an invalid calendar. */
export function nextFiring({ expression, timeZone }: Calendar, after: number): number | null {
  // By this rule, `30 2,14 * * *` also fires twice on the days on which the clocks change.
  const times = new Cron(expression, { timezone: timeZone, fixedTimeRule: 'no-wildcard' });
  return times.nextRun(new Date(after))?.getTime() ?? null;
}

/** Throws what `invalid` makes of the cause. */
export function calendarOf(
  expression: unknown,
  zone: unknown,
  invalid: (cause: string) => Error,
): Calendar {
  const timeZone = zone ?? 'UTC';
  if (!isTimeZone(timeZone)) {
    throw invalid(`${JSON.stringify(timeZone)} is no time zone: give one such as Europe/Berlin`);
  }
  const advice = 'give minute, hour, day, month and weekday, as in "30 8 * * MON-FRI"';
  // Croner takes a text with a colon for a date.
  if (typeof expression !== 'string' || expression.length > maxLength || expression.includes(':')) {
    throw invalid(advice);
  }
  let cause = 'it never fires';
  try {
    if (nextFiring({ expression, timeZone }, 0) !== null) return { expression, timeZone };
  } catch (error) {
    cause = errorMessage(error).replace(/^CronPattern: |\.$/g, '');
  }
  throw invalid(`${JSON.stringify(expression)} is invalid (${cause}): ${advice}`);
}

function isTimeZone(timeZone: unknown): timeZone is string {
  try {
    return (
      typeof timeZone === 'string' && new Date(0).toLocaleDateString('en', { timeZone }) !== ''
    );
  } catch {
    return false;
  }
}
