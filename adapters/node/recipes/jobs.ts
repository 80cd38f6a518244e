/** Scheduled jobs that run on one node of the cluster only. */
import { ConfigError } from '../../../lib/index.js';
import type { Observable, ObservableInput } from 'rxjs';
import {
  catchError,
  concat,
  defer,
  dematerialize,
  EMPTY,
  filter,
  finalize,
  ignoreElements,
  materialize,
  mergeMap,
  retry,
  switchMap,
  timer,
} from 'rxjs';
import { cancellable } from '../../clock/internal.js';
import { CommandFailed } from '../../errors.js';
import { declareMisreads } from '../reducer/state/misread.js';
import { misreads } from './first-misreads.js';
import {
  afterUpgrade,
  claimUpgrade,
  entryOf,
  removedName,
  requireRoom,
  without,
} from './removal.js';
import { requireNumbers, requireStorableName } from './slices.js';
import type { ReplicaPart, Slice } from './slices.js';
import { whileLeader } from './while-leader.js';

/** For each job, the latest firings (scheduled runs) that were marked as done, oldest first. */
export type Jobs = Readonly<Record<string, readonly number[]>>;

export interface JobClaim {
  readonly job: string;
  /** The number of the firing. */
  readonly firing: number;
}

/**
 * The marks kept for each job. A firing is looked up, not compared with the highest one: when a
 * wrong clock is corrected, the numbers are lower again.
 */
export const knownFirings = 200;

/** The marks of this many removed jobs are kept, so that their firings do not run again. */
const knownRemovals = 1000;
const removedPrefix = `${removedName}:`;

interface JobRemoval {
  readonly job: null;
  /** Null removes nothing. */
  readonly remove?: string | null;
}

/**
 * The reducer and the initial state for `runOnce`. The state says which firings of each job are
 * marked as done. A command's result is true for the first mark of a firing, and otherwise false.
 *
 * @example
 * ```ts
 * import { jobs } from 'rxraft/recipes';
 * import { replica } from 'rxraft/replica';
 *
 * const node = replica({ id: 'a', nodes: { a: '127.0.0.1:7001' }, folder: './data/a', ...jobs });
 * await node.started; // Pass this node to `runOnce`.
 * ```
 */
export const jobs: Slice<Jobs, JobClaim, boolean> = {
  initialState: {},
  reducer(state, command: JobClaim | JobRemoval) {
    if (command.job === null && command.remove !== undefined && claimUpgrade()) {
      const rest = command.remove === null ? state : withoutJob(state, command.remove);
      return { state: rest, result: rest !== state };
    }
    const { job, firing } = command as JobClaim;
    requireStorableName(job);
    requireNumbers({ firing });
    const known = firingsOf(state, job);
    const wasRemoved = firingsOf(state, removedPrefix + job).includes(firing) && claimUpgrade();
    if (known.includes(firing) || wasRemoved) return { state, result: false };
    if (known.length === 0) requireRoom(Object.keys(state), 'call removeJob for unused jobs');
    return { state: { ...state, [job]: [...known, firing].slice(-knownFirings) }, result: true };
  },
};

declareMisreads(jobs.reducer, misreads.jobs);

const firingsOf = (state: Jobs, job: string): readonly number[] => entryOf(state, job) ?? [];

function withoutJob(state: Jobs, job: string): Jobs {
  requireStorableName(job);
  if (!Object.hasOwn(state, job)) return state;
  const name = removedPrefix + job;
  const marks = [...firingsOf(state, name), ...firingsOf(state, job)].slice(-knownFirings);
  const others = Object.keys(state).filter(
    (each) => each.startsWith(removedPrefix) && each !== name,
  );
  return { ...without(state, [job, name, ...others.slice(0, 1 - knownRemovals)]), [name]: marks };
}

/**
 * Removes a job from the state, and resolves with whether it was there. End its `runOnce` on all
 * nodes first: a new firing adds the job again. Rejects as `dispatch` does, and with a NotApplied
 * until all members can remove jobs.
 */
export function removeJob(r: ReplicaPart<Jobs, JobClaim, boolean>, job: string): Promise<boolean> {
  return afterUpgrade(r, { job: null, remove: null }, { remove: job });
}

/**
 * The latest marks that belong to the schedule of `firing`. Another period multiplies numbers that
 * count from 1970, while an outage takes half a year to add a hundredth to them.
 */
function sameSchedule(known: readonly number[], firing: number): readonly number[] {
  const maxGap = Math.max(2 * knownFirings, Math.abs(firing) / 100);
  return known.slice(known.map((each) => Math.abs(firing - each) > maxGap).lastIndexOf(true) + 1);
}

export interface JobOptions {
  /**
   * False: a firing is marked as done before its run. A run that fails, or whose node crashes, is
   * not repeated. True: it is marked after its run. A run that fails is repeated after 1, 2, 4 … up
   * to 60 seconds, and the next leader repeats what is not marked. So the work must be idempotent.
   * Default false.
   */
  readonly atLeastOnce?: boolean;
  /**
   * How many missed firings run later, from 0 to 100. Older ones are skipped, even if they ran and
   * failed. Use 0 if the numbers have gaps. Default 10.
   */
  readonly catchUp?: number;
  /** Receives the error of each failed run. Default `console.warn`. */
  readonly onError?: (error: unknown, firing: number) => void;
}

type Work<T> = (firing: number, signal: AbortSignal) => ObservableInput<T>;

/**
 * Runs `work` once in the cluster for each firing. Subscribe on every node with the same schedule:
 * only the leader subscribes to it. When the leadership ends, the runs are cancelled as those of
 * `whileLeader` are.
 *
 * Number the firings consecutively and alike on all nodes, for example by the minutes since 1970.
 * Firings that were missed while there was no leader then run with the next firing. Emit the
 * current number at once, so that a new leader does not wait for the next firing.
 *
 * A failed run does not end the schedule. Completes and errors with `firing$` of the leader. Throws
 * a ConfigError for an invalid `catchUp`.
 *
 * A number that jumps by more than 400, and by more than a hundredth, begins a new schedule without
 * missed firings, as in a change from days to hours.
 *
 *     firing$          --1---2--x    5-----6--     x: the leader is lost
 *     work             --1---2-------(345)-6--
 *
 * @example
 * ```ts
 * import { map, timer } from 'rxjs';
 * import { jobs, runOnce } from 'rxraft/recipes';
 * import { replica } from 'rxraft/replica';
 *
 * declare const sendReport: (minute: number) => Promise<void>;
 *
 * // Run this in three processes, with the arguments a, b and c.
 * const id = process.argv[2] ?? 'a';
 * const nodes = { a: '127.0.0.1:7001', b: '127.0.0.1:7002', c: '127.0.0.1:7003' };
 * const node = replica({ id, nodes, folder: `./data/${id}`, ...jobs });
 *
 * const minute$ = timer(0, 60_000).pipe(map(() => Math.floor(Date.now() / 60_000)));
 * runOnce(node, 'report', minute$, sendReport).subscribe({ error: console.error });
 * ```
 */
export function runOnce<T>(
  r: ReplicaPart<Jobs, JobClaim, boolean>,
  job: string,
  firing$: Observable<number>,
  work: Work<T>,
  options: JobOptions = {},
): Observable<T> {
  const settings: Required<JobOptions> = {
    atLeastOnce: false,
    catchUp: 10,
    onError: (error, firing) => console.warn(`job ${job}, run ${firing} failed:`, error),
    ...options,
  };
  const { catchUp } = settings;
  if (!(catchUp >= 0 && catchUp <= 100)) {
    throw new ConfigError('catchUp', `${catchUp} is not from 0 to 100`);
  }
  return whileLeader(r, () => {
    const runs = new JobRuns(r, job, work, settings);
    return firing$.pipe(
      mergeMap((firing) => runs.due(firing)),
      mergeMap((firing) => runs.run(firing)),
      materialize(),
    );
  }).pipe(dematerialize());
}

/** Delay before a failed run is repeated. It doubles with each failure. */
const minimumDelayMs = 1000;
const maximumDelayMs = 60_000;

/** The runs of a job during one leadership. */
class JobRuns<T> {
  private readonly running = new Set<number>();
  private latest = 0;

  constructor(
    private readonly r: ReplicaPart<Jobs, JobClaim, boolean>,
    private readonly job: string,
    private readonly work: Work<T>,
    private readonly options: Required<JobOptions>,
  ) {}

  /** The missed firings, and this one, without those that are done or running. */
  due(firing: number): readonly number[] {
    const { catchUp } = this.options;
    this.latest = firing;
    const { known } = this;
    const first = Math.min(...sameSchedule(known, firing));
    const done = [...known, ...firingsOf(this.r.state, removedPrefix + this.job)];
    const missed = Array.from({ length: catchUp }, (_, at) => firing - catchUp + at);
    return [...missed.filter((each) => each > first), firing].filter(
      (each) => !done.includes(each) && !this.running.has(each),
    );
  }

  run(firing: number): Observable<T> {
    this.running.add(firing);
    const run$ = this.options.atLeastOnce ? this.atLeastOnce(firing) : this.atMostOnce(firing);
    return run$.pipe(
      catchError((error: unknown) => {
        this.options.onError(error, firing);
        return EMPTY;
      }),
      finalize(() => this.running.delete(firing)),
    );
  }

  private atMostOnce(firing: number): Observable<T> {
    return this.mark(firing).pipe(
      filter(Boolean),
      switchMap(() => this.attempt(firing)),
    );
  }

  private atLeastOnce(firing: number): Observable<T> {
    const delay = (error: unknown, failures: number): Observable<unknown> => {
      this.options.onError(error, firing);
      return this.latest - firing > this.options.catchUp ? EMPTY : this.backOff(failures);
    };
    // A new leader repeats only firings after a mark, so first mark the previous one as done.
    const begin$ =
      sameSchedule(this.known, firing).length === 0 ? this.mark(firing - 1, firing) : EMPTY;
    return concat(
      begin$.pipe(ignoreElements()),
      this.attempt(firing).pipe(retry({ delay })),
      this.mark(firing).pipe(ignoreElements()),
    );
  }

  private attempt(firing: number): Observable<T> {
    return cancellable('the work of a job', (signal) => this.work(firing, signal));
  }

  private get known(): readonly number[] {
    return firingsOf(this.r.state, this.job);
  }

  /** Emits whether the firing was not marked before. */
  private mark(firing: number, run: number = firing): Observable<boolean> {
    return defer(() => this.r.dispatch({ job: this.job, firing })).pipe(
      retry({
        delay: (error: unknown, failures) => {
          // A refusal can end: when there is room, or when the version with this slice is active.
          if (error instanceof CommandFailed) {
            if (this.latest - run > this.options.catchUp) throw error;
            this.options.onError(error, run);
          }
          return this.backOff(failures);
        },
      }),
    );
  }

  private backOff(failures: number): Observable<unknown> {
    const delayMs = Math.min(maximumDelayMs, minimumDelayMs * 2 ** (failures - 1));
    return timer(delayMs, this.r.scheduler);
  }
}
