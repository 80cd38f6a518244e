/**
 * Uses all recipes on each node. All nodes append their effects outside of the log, as lines of
 * JSON, to these files in the folder of the campaign:
 *
 *     tasks.log       [name]                a task whose command was acknowledged
 *     effects.log     [name, index, offset] the effect of a task
 *     jobs.log        [firing, id]          a job that has run
 *     locks.log       [token, run]          a lock that was got
 *     leaders.log     [term, run]           the leader's work has begun
 *     rates.log       see `rate.mjs`
 *     settings.log    see `settings.mjs`
 */
import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import {
  catchError,
  defer,
  distinctUntilChanged,
  EMPTY,
  exhaustMap,
  interval,
  map,
  merge,
  mergeMap,
  repeat,
  retry,
  tap,
  timer,
} from 'rxjs';
import { effects, runOnce, slice, whileLeader, whileLocked } from 'rxraft/recipes';
import { useRate } from './rate.mjs';
import { useSettings } from './settings.mjs';

const taskMs = 300;
const jobMs = 500;

/** The lease time of a lock. */
const lockMs = 3000;

/** A holder releases the lock after so long. */
const holdMs = 700;

/**
 * `run` is unique for each process. `quiet` stops all new commands. `granted` is the number of
 * permits of the rate limit.
 */
export function useRecipes(node, parts, { folder, run, alarm }) {
  // The newline ends a line that a kill or a full disk has cut.
  const note = (file, ...fields) =>
    appendFileSync(join(folder, `${file}.log`), `\n${JSON.stringify(fields)}`);
  const tasks = slice(node, parts, 'tasks');
  const jobs = slice(node, parts, 'jobs');
  const locks = slice(node, parts, 'locks');

  const asked$ = interval(taskMs).pipe(
    map((count) => `${run}, task ${count}`),
    exhaustMap((name) =>
      defer(() => tasks.dispatch({ type: 'do', command: { name } })).pipe(
        tap(() => note('tasks', name)),
        catchError(() => EMPTY),
      ),
    ),
  );
  const done$ = effects(tasks, (due$) =>
    due$.pipe(
      mergeMap((due) =>
        defer(async () => {
          const { command, at } = due;
          note('effects', command.name, at.index, at.offset);
          return due;
        }).pipe(retry({ delay: 200 })),
      ),
    ),
  );
  const firing$ = interval(jobMs / 4).pipe(
    map(() => Math.floor(Date.now() / jobMs)),
    distinctUntilChanged(),
  );
  // A full disk can fail a run.
  const options = { onError: () => undefined };
  const report = async (firing) => note('jobs', firing, node.id);
  const job$ = runOnce(jobs, 'the job', firing$, report, options);
  const hold = ({ token }) => {
    note('locks', token, run);
    return timer(holdMs);
  };
  const held$ = whileLocked(locks, 'the lock', hold, { owner: run, leaseMs: lockMs }).pipe(
    repeat({ delay: 50 }),
  );
  const led$ = whileLeader(node, async ({ term }) => note('leaders', term, run));
  const rate = useRate(slice(node, parts, 'rates'), { note, run });
  const settings = useSettings(slice(node, parts, 'settings'), { note, run, alarm });
  // The disk may be full: an effect that could not be recorded is repeated.
  const again = retry({ delay: 500 });
  const asking = [asked$, job$, held$, rate.granted$, settings.edited$].map((each$) =>
    each$.pipe(again),
  );
  const answering = [done$, led$, settings.received$].map((each$) => each$.pipe(again));
  merge(...answering).subscribe();
  const subscription = merge(...asking).subscribe();
  return {
    quiet: () => subscription.unsubscribe(),
    get granted() {
      return rate.granted;
    },
  };
}
