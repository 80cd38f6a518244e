/** Reads the timers of a queue in their order, and records their failures. */
import type { Observable } from 'rxjs';
import { map } from 'rxjs';
import { changesUnder } from '../../../store/internal.js';
import type { AppState } from '../../data/app-state.js';
import { textOfKey, timersTable } from '../../data/layout.js';
import type { Reader } from '../../data/reader.js';
import type { App, Procedure, TaskOptions } from '../../model/define.js';
import { namesOf, procedureOf } from '../../model/procedures.js';
import { AppError, codes, Refused } from '../../wire/errors.js';
import { RanTooLong } from '../../run/run-limit.js';
import type { Selection } from '../../model/table.js';
import { taskTimes, timerTimes } from '../../wire/time-limits.js';
import { messageWithTrigger } from '../../run/blame.js';
import type { FailedWork, Failure } from '../../run/error-context.js';
import { plainValues } from '../../model/users.js';
import type { Timer } from '../commands/context.js';
import { setTimer, timersOf } from '../commands/context.js';
import type { Draft } from '../draft.js';
import { hashOf } from './timer-ids.js';

export type Entry = readonly [key: string, timer: Timer];

/** A queue continues after this entry. Null: at its start. */
export type Cursor = Entry | null;

const defaults = { attempts: 20, backoffMs: timerTimes.backoffMs, timeoutMs: taskTimes.timeoutMs };
/** A page ends at the first of them. A record costs one for each KiB. */
const page = { timers: 128, cost: 2000, step: 16 };

export const leaderWasLost =
  'its leader was lost during the last attempt: check if it blocks or ends its process';

/** A lost attempt may not have begun. Only another error shows that a task has run. */
export function mayBeUnrun({ error = leaderWasLost }: Timer): boolean {
  return error === leaderWasLost;
}

export function optionsOf(
  app: App,
  { name, excused = 0 }: Timer,
): typeof defaults & TaskOptions<Procedure> {
  const options = { ...defaults, ...procedureOf(app, name)?.options };
  return { ...options, attempts: options.attempts + excused };
}

export function queueOf(
  reader: Reader,
  queue: Timer['queue'],
  cursor: Cursor = null,
): Selection<Timer, number> {
  const all = timersOf(reader).byTime(queue);
  return cursor === null ? all : all.after(...cursor);
}

/** The first timers of a selection of this reader. */
export function pageOf<Next>(reader: Reader, timers: Selection<Timer, Next>): Entry[] {
  const entries: Entry[] = [];
  const maxCost = reader.cost + page.cost;
  while (entries.length < page.timers && reader.cost < maxCost) {
    const last = entries.at(-1);
    const found = (last ? timers.after(...last) : timers).take(page.step).entries();
    entries.push(...found);
    if (found.length < page.step) break;
  }
  return entries;
}

/** Whether the timer's place is not after that of the cursor. */
export function isPassed({ at, order }: Timer, cursor: Cursor): boolean {
  return cursor !== null && (at - cursor[1].at || order - cursor[1].order) <= 0;
}

export function cursorBefore(timer: Timer): Entry {
  return ['', timer];
}

/** Emits when a timer is set or, with null, deleted. */
export function timerChanges(state: AppState): Observable<[key: string, timer: Timer | null]> {
  return state.store.commit$.pipe(
    changesUnder(timersTable),
    map(({ key, value }) => [
      textOfKey(key.slice(timersTable.length + 1)),
      value && (plainValues.decode(value) as Timer),
    ]),
  );
}

/** False: the timer was cancelled, replaced or handled since it was seen. */
export function isCurrent(reader: Reader, [key, seen]: Entry): boolean {
  const timer = timersOf(reader).get(key);
  return timer?.id === seen.id && timer.at === seen.at && timer.attempts === seen.attempts;
}

/** Sets the next attempt. A refusal and a loop end the timer. */
export function recordFailure(app: App, draft: Draft, entry: Entry, error: unknown): Failure {
  const [key, timer] = entry;
  const { id, name, input, user, order, attempts, queue, cronTime, excused } = timer;
  const firing = cronTime === undefined ? {} : { cronTime };
  const { attempts: allowed, backoffMs, onFailed } = optionsOf(app, timer);
  const isAborted = error instanceof AppError && error.code === codes.aborted;
  const aborts = (timer.aborts ?? 0) + Number(isAborted);
  const pauseMs = isAborted
    ? timerTimes.abortPausesMs[aborts - 1]
    : Math.min(backoffMs * 2 ** (attempts - 1), Math.max(backoffMs, timerTimes.maxBackoffMs));
  // A pause of the process looks the same, and must not cost a timer its only run.
  const isLoop = error instanceof RanTooLong && aborts > 1;
  const isOwed = isAborted && error.message === leaderWasLost && mayBeUnrun(timer);
  const isUsedUp = attempts >= allowed && !isOwed;
  const isLast = error instanceof Refused || isLoop || isUsedUp || pauseMs === undefined;
  const failures = (timer.failures ?? 0) + (isLast && onFailed ? 1 : 0);
  timersOf(draft).set(key, {
    id,
    name,
    input,
    user,
    order,
    attempts,
    aborts,
    ...(excused && !isLast ? { excused } : {}),
    ...(failures > 0 ? { failures } : {}),
    ...firing,
    queue: isLast ? 'failed' : queue,
    at: draft.now + (isLast ? timerTimes.keepFailedMs : pauseMs),
    error: messageWithTrigger(error)
      .slice(0, 200)
      .replace(/\p{Surrogate}/gu, ''),
  });
  if (isLast && onFailed) {
    const [command] = namesOf(app, onFailed);
    const call = { ...firing, name: command, input, user, queue: 'command' } as const;
    setTimer(draft, {}, call, () => hashOf([id, command, failures]));
  }
  const total = attempts < allowed ? ` of ${allowed}` : '';
  const which = isLast ? 'last attempt' : `attempt ${attempts}${total}`;
  return [error, `${queue} ${name} (${which})`, failedWorkOf(entry)];
}

/** For `onError`. */
export function failedWorkOf([path, { queue, name, user, attempts }]: Entry): FailedWork {
  const key = path.slice(path.indexOf('/') + 1);
  if (queue === 'cron') return { kind: 'cron', name, user, key };
  return { kind: queue === 'task' ? 'task' : 'timer', name, user, key, attempt: attempts };
}
