/** The times at which a cron expression fires. */
import { Cron } from 'croner';
import { errorMessage } from '../../../errors.js';

export interface Calendar {
  readonly expression: string;
  readonly timeZone: string;
}

const maxLength = 256;
const dayMs = 86_400_000;
/** They are slow to create. There is at most one for each valid zone. */
const formats = new Map<string, Intl.DateTimeFormat>();

/** The first one after this time. Null: there is none. Throws for an invalid calendar. */
export function nextFiring(calendar: Calendar, after: number): number | null {
  const { expression, timeZone } = calendar;
  // By this rule, `30 2,14 * * *` also fires twice on the days on which the clocks change.
  const times = new Cron(expression, { timezone: timeZone, fixedTimeRule: 'no-wildcard' });
  const next = times.nextRun(new Date(after))?.getTime() ?? null;
  if (timeZone === 'UTC' || !hasFixedTime(expression)) return next;
  // Croner drops a time in a gap that ends at midnight. So check if the clocks pass a match sooner.
  const shownAt = clockOf(timeZone);
  const isSoon = next !== null && next - after <= dayMs;
  if (isSoon && shownAt(next) - shownAt(after) === next - after) return next;
  const matches = new Cron(expression, { utcOffset: 0 });
  const match = matches.nextRun(new Date(shownAt(after)))?.getTime();
  if (match === undefined || (next !== null && shownAt(next - 1000) < match)) return next;
  const reached = firstSecond(
    Math.max(after, match - dayMs),
    match + dayMs,
    (time) => shownAt(time) >= match,
  );
  // If the clocks show the match, it is in a repeated hour, and has fired before.
  return shownAt(reached) > match ? reached : nextFiring(calendar, reached);
}

/** Whether second, minute and hour have no wildcard and no step. */
function hasFixedTime(expression: string): boolean {
  const fields = expression.trim().split(/\s+/);
  return !/[*?/]|@hourly/i.test(fields.slice(0, fields.length > 5 ? 3 : 2).join());
}

/** Gives what the clocks of the zone show at a time, as the time at which UTC shows the same. */
function clockOf(timeZone: string): (time: number) => number {
  const zone = timeZone.toLowerCase();
  const format =
    formats.get(zone) ?? new Intl.DateTimeFormat('en', { timeZone, timeZoneName: 'longOffset' });
  formats.set(zone, format);
  return (time) => {
    const [, sign, hours = 0, minutes = 0, seconds = 0] =
      /GMT(.)(\d+):(\d+)(?::(\d+))?/.exec(format.format(time)) ?? [];
    const offsetMs = ((Number(hours) * 60 + Number(minutes)) * 60 + Number(seconds)) * 1000;
    return sign === '+' ? time + offsetMs : time - offsetMs;
  };
}

/** A binary search. The condition is false at `after`, and true at `last`. */
function firstSecond(after: number, last: number, holds: (time: number) => boolean): number {
  const middle = Math.ceil((Math.floor(after / 1000) + last / 1000) / 2) * 1000;
  if (middle >= last) return last;
  return holds(middle) ? firstSecond(after, middle, holds) : firstSecond(middle, last, holds);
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
