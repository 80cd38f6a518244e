/**
 * Fires the crons, on the leader. One transaction sets the timer of a firing and moves its cron to
 * the next one, so no failover repeats or loses a firing.
 */
import type { Observable } from 'rxjs';
import { concat, EMPTY, ignoreElements, merge, tap } from 'rxjs';
import { errorMessage } from '../../../../errors.js';
import type { NodeView } from '../../../../node/replica/internal.js';
import { onEach } from '../../../../node/replica/internal.js';
import { atDeadlines } from '../../../store/internal.js';
import { nextFiring } from '../../model/calendar.js';
import { Reader } from '../../data/reader.js';
import type { App, Procedure } from '../../model/define.js';
import { AppError, codes } from '../../wire/errors.js';
import { untilLogged } from '../leader.js';
import type { TransactionPipeline } from '../pipeline.js';
import type { Repetition, Timer } from '../commands/context.js';
import { setCron, setTimer, timersOf } from '../commands/context.js';
import type { Draft } from '../draft.js';
import { isHeldIn } from './hold.js';
import type { NewId } from './timer-ids.js';
import { hashOf } from './timer-ids.js';
import type { Entry } from './timer-queue.js';
import { failedWorkOf, pageOf, queueOf, timerChanges } from './timer-queue.js';
import { namesOf, procedureOf } from '../../model/procedures.js';
import type { Failure } from '../../run/error-context.js';
import type { Runtime } from '../../run/runtime.js';
import { cronTimes } from '../../wire/time-limits.js';

/** The keys of other timers begin with a letter. */
const declared = { prefix: '$cron/' };

const undeclared = 'the program of the leader does not declare it';
/** The timers of one cron, with the failed ones. */
const maxOpenFirings = 1000;

/** For one term of a leader. */
export function fireCrons(
  runtime: Runtime,
  node: NodeView,
  pipeline: TransactionPipeline,
): Observable<never> {
  const { app, state, report } = runtime;
  const { scheduler } = node;
  const hasDeclared =
    Object.values(app.procedures).some(({ cron }) => cron) ||
    timersOf(new Reader(state)).range(declared).count() > 0;
  const declare$ = pipeline
    .commit$((draft) => declare(app, draft))
    .pipe(untilLogged(scheduler), ignoreElements());
  const fire$ = pipeline
    .commit$((draft) => fireDue(app, pipeline, draft))
    .pipe(tap((failures) => failures.forEach((failure) => report(...failure))));
  let due: number | null = null;
  const next = (): number => (due ??= queueOf(new Reader(state), 'cron').first()?.at ?? Infinity);
  return merge(
    onEach(timerChanges(state), () => (due = null)),
    concat(
      hasDeclared ? declare$ : EMPTY,
      atDeadlines(node, { now: state.now, next, onDue: () => fire$ }),
    ),
  );
}

/** A procedure with two names, as during a rename, fires under its first one. */
function calendarIn(app: App, name: string): Procedure['cron'] {
  const procedure = procedureOf(app, name);
  return procedure?.cron && namesOf(app, procedure)[0] === name ? procedure.cron : undefined;
}

function declare(app: App, draft: Draft): void {
  for (const name of Object.keys(app.procedures)) {
    const calendar = calendarIn(app, name);
    if (calendar === undefined) continue;
    const call = { name, input: undefined, user: null, queue: queueIn(app, name) };
    setCron(draft, declared.prefix + name, { ...calendar, isDeclared: true }, call);
  }
  for (const entry of timersOf(draft).range(declared).entries()) {
    const [, { name, error }] = entry;
    if (!calendarIn(app, name) && error !== undeclared) retire(draft, entry);
  }
}

/** Throws an AppError. */
function queueIn(app: App, name: string): Timer['queue'] {
  const kind = procedureOf(app, name)?.kind;
  if (kind === 'command' || kind === 'task') return kind;
  const text = `the leader has no command or task ${name}: deploy it, or cancel this cron`;
  throw new AppError(codes.notFound, text);
}

function retire(draft: Draft, [key, timer]: Entry): void {
  if (timer.error === undeclared) timersOf(draft).delete(key);
  else
    timersOf(draft).set(key, {
      ...timer,
      at: draft.now + cronTimes.keepUndeclaredMs,
      error: undeclared,
    });
}

function fireDue(app: App, pipeline: TransactionPipeline, draft: Draft): Failure[] {
  if (isHeldIn(draft)) return [];
  const failures: Failure[] = [];
  const due = pageOf(draft, queueOf(draft, 'cron').range({ lte: draft.now }));
  const works = due.map((entry) => ({
    id: entry[1].id,
    name: `cron ${entry[1].name}`,
    isRepeated: false,
    entry,
  }));
  for (const { name, entry } of pipeline.admit(draft, works)) {
    const [key, timer] = entry;
    try {
      if (timer.cron?.isDeclared && !calendarIn(app, timer.name)) retire(draft, entry);
      else if (!fire(app, draft, entry)) failures.push([backlogError(), name, failedWorkOf(entry)]);
    } catch (cause) {
      // This leader lacks the name or the time zone. The cron is data, so it only waits.
      const error = errorMessage(cause).slice(0, 200);
      const lateMs = draft.now - (timer.cron as Repetition).next;
      const pauseMs = Math.min(Math.max(lateMs, cronTimes.retryMs.least), cronTimes.retryMs.most);
      timersOf(draft).set(key, { ...timer, at: draft.now + pauseMs, error });
      if (error !== timer.error) failures.push([cause, name, failedWorkOf(entry)]);
    }
  }
  return failures;
}

/** False: the firing was skipped. */
function fire(app: App, draft: Draft, [key, timer]: Entry): boolean {
  const { id, name, input, user } = timer;
  const cron = timer.cron as Repetition;
  const queue = queueIn(app, name);
  const cronTime = cron.next;
  const next = nextFiring(cron, Math.max(cronTime, draft.now - cronTimes.catchUpMs));
  const timers = timersOf(draft);
  const moved = { id, name, input, user, queue: 'cron', order: 0, attempts: 0 } as const;
  if (next === null) timers.delete(key);
  else timers.set(key, { ...moved, at: next, cron: { ...cron, last: cronTime, next } });
  if (!makeRoom(draft, timer)) return false;
  const when = { key: `${id}@${new Date(cronTime).toISOString()}` };
  // A cron keeps its id when a command gives it another input or user, which is other work.
  const newId: NewId = (_name, _key, call) => hashOf([when.key], call);
  setTimer(draft, when, { name, input, user, cronTime, queue }, newId);
  return true;
}

function makeRoom(draft: Draft, { name, id }: Timer): boolean {
  const open = timersOf(draft).range({ prefix: `${name}/${id}@` });
  if (open.count() < maxOpenFirings) return true;
  const [oldest] = open.take(1).entries();
  return oldest?.[1].queue === 'failed' && timersOf(draft).delete(oldest[0]);
}

function backlogError(): AppError {
  const cause = `a firing is skipped, because ${maxOpenFirings} earlier ones are not done`;
  return new AppError(codes.limit, `${cause}: correct their error, or fire less often`);
}
