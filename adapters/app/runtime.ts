/** What the parts of an app share on one node. */
import type { Observable } from 'rxjs';
import { Subject } from 'rxjs';
import type { OpenPageFile } from '../store/index.js';
import { AppState } from './data/app-state.js';
import type { App } from './define.js';
import type { OnError } from './errors.js';
import { AppError, codes, isUnavailable } from './errors.js';
import type { Ending } from './statistics.js';
import { Statistics } from './statistics.js';
import type { UserLimits } from './users.js';
import { userLimitsOf } from './users.js';
import { ConfigError } from '../../lib/config.js';
import { stripControlChars } from '../codec/text.js';

export interface RuntimeOptions {
  /** Receives the exceptions of the app's code, except for `Refused`. Default: `onWarning`. */
  readonly onError?: OnError;
  /** Default: see `UserLimits`. */
  readonly userLimits?: Partial<UserLimits>;
}

/** The longest run of the app's code. */
export const maxRunMs = 10_000;

/** A run of this length gets a warning. A few times as long, it would start an election. */
export const slowMs = 100;

const warningMs = 60_000;

/** Runs the work. False: it was stopped at the limit, and no `finally` in it has run. */
export type Watchdog = (work: () => void, limitMs?: number) => boolean;

export interface WatchedTask {
  /** Such as `task welcome`. */
  readonly name: string;
  /** It has the place of the tasks that run one at a time. */
  readonly isAlone: boolean;
  /** Set when the task is stopped. The error of the attempt follows in a later turn. */
  fault: Error | null;
}

export interface TaskWatcher {
  watch(task: WatchedTask, attempt$: Observable<never>): Observable<never>;
  close(): void;
}

/** With the full time for each, a burst of looping tasks would block the node for many minutes. */
export class CutShort extends Error {
  constructor() {
    super('it blocked its node soon after a loop of that name, and will run again, alone');
  }
}

export interface Runtime {
  readonly app: App;
  readonly state: AppState;
  readonly limits: UserLimits;
  readonly statistics: Statistics;
  /** Never throws. */
  readonly report: OnError;
  readonly warn: (text: string) => void;
  readonly watchdog: Watchdog;
  /** Undefined: the app has no tasks, or they are never stopped. */
  readonly taskWatcher?: TaskWatcher | undefined;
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
  /** Default: work is never stopped. */
  readonly watchdog?: Watchdog;
  /** Called if the app has tasks. */
  readonly watchTasks?: () => TaskWatcher;
}

/** Throws a ConfigError. */
export function runtimeOf(app: App, options: RuntimeOptions, settings: RuntimeSettings): Runtime {
  if (typeof app?.procedures !== 'object') {
    throw new ConfigError('app', 'give what app({ … }) of defineApp returns');
  }
  const { maxStateBytes, warn, now, watchdog = runToEnd, commitsEach } = settings;
  const { onError = (error, source) => warn(`${source} has failed: ${describe(error)}`) } = options;
  const report: OnError = (error, source) => {
    try {
      onError(error, source);
    } catch (failure) {
      console.error(failure);
    }
  };
  const warnedAt = new Map<string, number>();
  const timed = (name: string, ms: number): void => {
    if (ms < slowMs || Math.abs(now() - (warnedAt.get(name) ?? -Infinity)) < warningMs) return;
    warnedAt.set(name, now());
    const remedy = name.startsWith('query ')
      ? 'read fewer records, with an index or take()'
      : 'split it, or compute in a worker thread';
    const advice = `${remedy}. It fails after ${maxRunMs} ms`;
    warn(`${name} is slow, and has blocked its node for ${Math.round(ms)} ms: ${advice}`);
  };
  const state = new AppState(app, maxStateBytes, now, settings.openFile);
  const limits = userLimitsOf(options.userLimits);
  const hasTasks = Object.values(app.procedures).some(({ kind }) => kind === 'task');
  const taskWatcher = hasTasks ? settings.watchTasks?.() : undefined;
  const slowQuery$ = new Subject<void>();
  return {
    app,
    state,
    limits,
    statistics: new Statistics(app, now),
    report,
    warn,
    watchdog,
    taskWatcher,
    timed,
    slowQuery$,
    commitsEach,
  };
}

function runToEnd(work: () => void): boolean {
  work();
  return true;
}

/** `name`: such as `command hold`. */
export function tooLongError(name: string): AppError {
  const advice = 'look for an endless loop, or split the work';
  return new AppError(codes.aborted, `${name} ran for more than ${maxRunMs} ms: ${advice}`);
}

/** Whether the developer has to act, and not the caller. */
export function isFault(error: unknown): boolean {
  return !(error instanceof AppError) || error.code === codes.limit || error.code === codes.aborted;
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
