/** Checks the files that the nodes write about the recipes: see `recipes.mjs`. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { linesOfFile } from '../../../trace/trace-lines.js';
import { checkSettings } from './check-settings.js';

type Field = string | number;
type Fields = readonly Field[];

/** The permits of a window, for all nodes together: see `rate.mjs`. */
const rateLimit = 5;

/** Reports the violations, and returns the counts as text. `members`: the final members. */
export function checkRecipes(
  folder: string,
  members: readonly string[],
  reportViolation: (text: string) => void,
): string {
  const read = (name: string): readonly Fields[] => fieldsOf(join(folder, `${name}.log`));
  const [tasks, effects, jobs] = [read('tasks'), read('effects'), read('jobs')];
  const [locks, leaders, rates] = [read('locks'), read('leaders'), read('rates')];
  const places = new Map<Field, string>();
  for (const [name = '', index, offset] of effects) {
    const place = `${index}.${offset}`;
    const before = places.get(name) ?? place;
    if (before !== place)
      reportViolation(`the effect of ${name} was done for the entries ${before} and ${place}`);
    places.set(name, place);
  }
  for (const [name = ''] of tasks) {
    if (!places.has(name))
      reportViolation(`${name} was acknowledged, but its effect was never done`);
  }
  const firings = new Set<Field>();
  for (const [firing = '', id] of jobs) {
    if (firings.has(firing)) reportViolation(`the job of ${firing} ran again, on ${id}`);
    firings.add(firing);
  }
  checkUnique(locks, 'the lock token', reportViolation);
  checkUnique(leaders, 'the work of the leader of term', reportViolation);
  const settings = checkSettings(read('settings'), members, reportViolation);
  return [
    `tasks ${tasks.length}, effects ${effects.length}, jobs ${jobs.length}`,
    `locks ${locks.length}, leaders ${leaders.length}`,
    checkRates(rates, reportViolation),
    settings,
  ].join(', ');
}

function checkRates(grants: readonly Fields[], reportViolation: (text: string) => void): string {
  const counts = new Map<Field, number>();
  for (const [window = ''] of grants) counts.set(window, (counts.get(window) ?? 0) + 1);
  for (const [window, count] of counts) {
    if (count > rateLimit)
      reportViolation(`${count} permits in window ${window}, with a limit of ${rateLimit}`);
  }
  const full = [...counts.values()].filter((count) => count === rateLimit).length;
  return `permits ${grants.length} in ${counts.size} windows, ${full} of them full`;
}

/** Each number belongs to one process. */
function checkUnique(
  list: readonly Fields[],
  what: string,
  reportViolation: (text: string) => void,
): void {
  const owners = new Map<Field, Field>();
  for (const [number = '', run = ''] of list) {
    const owner = owners.get(number) ?? run;
    if (owner !== run) reportViolation(`${what} ${number} belongs to ${owner} and ${run}`);
    owners.set(number, owner);
  }
}

function fieldsOf(path: string): readonly Fields[] {
  if (!existsSync(path)) return [];
  return [...linesOfFile(path)].flatMap((line) => {
    try {
      return [JSON.parse(line) as Fields];
    } catch {
      // Incomplete or empty.
      return [];
    }
  });
}
