/** What the parts of an app share on one node. */
import { Subject } from 'rxjs';
import type { AtTheCall } from '../../../state-machine/internal.js';
import { atTheCall } from '../../../state-machine/internal.js';
import type { OpenPageFile } from '../../../storage/internal.js';
import { AppState } from '../data/app-state.js';
import type { App } from '../model/define.js';
import { AppError, codes, isUnavailable } from '../wire/errors.js';
import type { Watchdog } from './run-limit.js';
import { RunLimit } from './run-limit.js';
import type { Ending } from './statistics.js';
import { Statistics } from './statistics.js';
import { nodeTimes, runTimes } from '../wire/time-limits.js';
import { sourceOf } from './blame.js';
import type { Failure, OnError } from './error-context.js';
import { contextOf } from './error-context.js';
import type { UserLimits } from '../model/users.js';
import { userLimitsOf } from '../model/users.js';
import { ConfigError } from '../../../../lib/index.js';
import { stripControlChars } from '../../../codec/internal.js';

export interface RuntimeOptions {
  /**
   * Receives the exceptions of the app's code, but a `Refused` only if a timer or task fails with
   * it. Its third argument, an `ErrorContext`, says whose work has failed. Default: `onWarning`.
   */
  readonly onError?: OnError;
  /** Default: see `UserLimits`. */
  readonly userLimits?: Partial<UserLimits>;
  /**
   * The time limit for one run of a command, timer, query or migration, but not of a task. Give all
   * nodes the same. It does not apply under a debugger. Default 10,000.
   *
   * - If a run takes 100 ms or more, `onWarning` names the code, at most once a minute.
   * - A run within the limit completes. But a blocked leader sends no heartbeats, and by default
   *   followers start an election after 400 to 800 ms. A command or timer then runs again.
   * - After the limit, the run's next read or write of `db` throws. The run writes nothing, and
   *   fails with `rxraft/aborted`, even if it catches the exception. `onError` names the code.
   * - A command or timer that kills its process fails with `rxraft/aborted` after three runs, or
   *   after four if it came in a batch behind other work. Let a supervisor restart the nodes.
   *
   * While the leader repeats interrupted work, or runs work that was slow before, followers wait
   * this long plus 2 seconds for its heartbeats. If the leader freezes just then, the failover
   * takes that long. So in a cluster, raise the limit only as far as you must.
   *
   * Code that still runs a second after the limit is stopped by force, except in an `AppCluster`.
   * Its `finally` blocks do not run, and it fails with `rxraft/aborted`.
   *
   * If that code was inside an `AsyncResource` or an `AsyncLocalStorage.snapshot()` that it had
   * entered itself, Node ends the process.
   */
  readonly maxRunMs?: number;
}

export interface Runtime {
  readonly app: App;
  readonly state: AppState;
  readonly limits: UserLimits;
  readonly statistics: Statistics;
  /** Never throws. */
  readonly report: (...failure: Failure) => void;
  readonly warn: (text: string) => void;
  /** Warns of each subject only once. The app's definition must limit the subjects. */
  readonly warnOnce: (subject: string, text: string) => void;
  /** For the inputs of the server's queries. */
  readonly atTheCall: AtTheCall;
  readonly runLimit: RunLimit;
  /** Warns of a slow run, once a minute for each name. `name`: such as `command hold`. */
  readonly timed: (name: string, ms: number) => void;
  /** Emits when a query has blocked the node for half an election timeout. */
  readonly slowQuery$: Subject<void>;
  /** Each command gets its own transaction, so that a simulation sees the state after it. */
  readonly commitsEach?: boolean | undefined;
}

export interface RuntimeSettings extends Pick<Runtime, 'commitsEach'> {
  readonly maxStateBytes: number;
  /** Default: the records are in memory. */
  readonly openFile?: OpenPageFile | undefined;
  readonly warn: (text: string) => void;
  readonly now: () => number;
  /** Default: code is never stopped by force. */
  readonly watchdog?: Watchdog;
}

/** Throws a ConfigError. */
export function runtimeOf(app: App, options: RuntimeOptions, settings: RuntimeSettings): Runtime {
  if (typeof app?.procedures !== 'object') {
    throw new ConfigError('app', 'give what app({ … }) of defineApp returns');
  }
  const { maxStateBytes, warn, now, watchdog, commitsEach } = settings;
  const runLimit = new RunLimit(warn, watchdog, options.maxRunMs);
  const { onError = (error, source) => warn(`${source} has failed: ${describe(error)}`) } = options;
  const report: Runtime['report'] = (error, source, work) => {
    try {
      onError(error, sourceOf(error, source), contextOf(app, work));
    } catch (failure) {
      console.error(failure);
    }
  };
  const warnedAt = new Map<string, number>();
  const timed = (name: string, ms: number): void => {
    if (ms < runTimes.slowMs) return;
    if (Math.abs(now() - (warnedAt.get(name) ?? -Infinity)) < nodeTimes.warningMs) return;
    warnedAt.set(name, now());
    const remedy = name.startsWith('query ')
      ? 'read fewer records, with an index or take()'
      : 'split it, or compute in a worker thread';
    const isLimited = !name.startsWith('task ') && runLimit.maxRunMs < Infinity;
    const advice = isLimited ? `${remedy}. It fails after ${runLimit.maxRunMs} ms` : remedy;
    warn(`${name} is slow, and has blocked its node for ${Math.round(ms)} ms: ${advice}`);
  };
  const state = new AppState(app, maxStateBytes, now, settings.openFile);
  const limits = userLimitsOf(options.userLimits);
  const warned = new Set<string>();
  const warnOnce = (subject: string, text: string): void => {
    if (warned.has(subject)) return;
    warned.add(subject);
    warn(text);
  };
  const slowQuery$ = new Subject<void>();
  return {
    app,
    state,
    limits,
    statistics: new Statistics(app, now),
    report,
    warn,
    warnOnce,
    atTheCall: atTheCall(warn),
    runLimit,
    timed,
    slowQuery$,
    commitsEach,
  };
}

const faultCodes: readonly string[] = [codes.limit, codes.aborted, codes.trigger];

/** Whether the developer has to act, and not the caller. */
export function isFault(error: unknown): boolean {
  return !(error instanceof AppError) || faultCodes.includes(error.code);
}

export function endingOf(error: unknown): Ending {
  if (isUnavailable(error)) return 'held';
  const isFull = error instanceof AppError && error.code === codes.full;
  return isFull || isFault(error) ? 'fault' : 'refusal';
}

/** The message may have text of a user, which must neither control a terminal nor forge a line. */
function describe(error: unknown): string {
  const lines = String(error instanceof Error ? error.stack : error).split('\n');
  return lines.map(stripControlChars).join('\n  ');
}
