/** Compares the firings around each change of the clocks with a walk along the clock. */
import { expect, it } from 'vitest';
import { nextFiring } from '../../../../adapters/data/app/model/calendar.js';
import { inCampaign } from '../../../search.js';

const stepMs = 15 * 60_000;
const dayMs = 86_400_000;

/** Each pattern matches a text such as `Sat, 27 Mar 2027 23:30:00 GMT`. */
const fixed = Object.entries({
  '30 23 * * *': / 23:30/,
  '0 0 23 * * SAT': /Sat.* 23:00/,
  '0 30 23 * * SUN *': /Sun.* 23:30/,
  '0,45 22-23 * * *': / 2[23]:(00|45)/,
  '0 0,23 * * *': / (00|23):00/,
  '15 0-3,14 * * *': / (0[0-3]|14):15/,
  '@daily': / 00:00/,
});
const intervals = Object.entries({
  '*/30 23 * * *': / 23:[03]0/,
  '0 30 1-23/2 * * *': / \d[13579]:30/,
  '@hourly': /:00:00/,
});

it.each<[string, number]>([
  ['America/Nuuk', 2027],
  ['America/Santiago', 2027],
  ['Australia/Lord_Howe', 2027],
  ['Asia/Pyongyang', 2018],
  ['Pacific/Apia', 2011],
  ...inCampaign(
    ...Intl.supportedValuesOf('timeZone').map((zone): [string, number] => [zone, 2028]),
  ),
])('a cron follows the clocks of %s in %i', (timeZone, year) => {
  const format = new Intl.DateTimeFormat('sv', {
    timeZone,
    dateStyle: 'short',
    timeStyle: 'short',
  });
  const shown = (time: number) => Date.parse(`${format.format(time)}Z`);
  const days = range(Date.UTC(year, 0), Date.UTC(year + 1, 0), dayMs).filter(
    (day, at) => at === 0 || shown(day + dayMs) - shown(day) !== dayMs,
  );
  for (const day of days) {
    const times = range(day - dayMs / 2, day + 1.5 * dayMs, stepMs);
    const clock = times.map(shown);
    // A fixed time fires when the clock first reaches or passes it.
    const passed = clock.map((now, at) => range(Math.max(...clock.slice(0, at || 1)), now, stepMs));
    const change = clock.findIndex((now, at) => at > 0 && now - stepMs !== clock[at - 1]);
    for (const row of [...fixed, ...intervals]) {
      const [expression, pattern] = row;
      const firings = times.filter((_, at) =>
        (fixed.includes(row) ? passed[at] : clock.slice(at, at + 1))?.some((each) =>
          pattern.test(new Date(each).toUTCString()),
        ),
      );
      const near = times.filter((_, at) => at === 1 || (at > 0 && Math.abs(at - change) < 3));
      for (const after of [...firings, ...near, ...near.map((time) => time - 1)]) {
        const next = nextFiring({ expression, timeZone }, after) ?? Infinity;
        expect(next > day + 1.5 * dayMs ? undefined : next, `${expression} after ${after}`).toBe(
          firings.find((time) => time > after),
        );
      }
    }
  }
});

it.each([
  ['its only firing', '0 30 23 27 3 * 2027', '1970-01-01T00:00Z'],
  ['the firing after a repeated hour', '30 23 24,27 3,10 +SAT', '2026-10-25T01:10Z'],
])('a gap that ends at midnight does not cost a cron %s', (_, expression, after) => {
  const next = nextFiring({ expression, timeZone: 'America/Nuuk' }, Date.parse(after));
  expect(next).toBe(Date.parse('2027-03-28T01:00Z'));
});

function range(after: number, last: number, step: number): number[] {
  return Array.from({ length: (last - after) / step }, (_, at) => after + (at + 1) * step);
}
