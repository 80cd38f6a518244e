/**
 * Runs the commands that are due in batches, on the leader.
 *
 * A timer is a record. The transaction that runs its command also deletes it.
 */
import type { Observable } from 'rxjs';
import { merge, tap } from 'rxjs';
import type { NodeView } from '../../../../node/replica/internal.js';
import { onEach } from '../../../../node/replica/internal.js';
import { atDeadlines, revisionOf } from '../../../store/internal.js';
import type { AppState } from '../../data/app-state.js';
import { ownKeys } from '../../data/layout.js';
import { Reader } from '../../data/reader.js';
import { AppError, codes, isUnavailable, Refused, WriteRefused } from '../../wire/errors.js';
import type { Failure } from '../../run/error-context.js';
import type { Runtime } from '../../run/runtime.js';
import { triggerOf } from '../../run/blame.js';
import { reachable } from '../../model/users.js';
import type { Work } from '../supervision/attempts.js';
import type { TransactionPipeline } from '../pipeline.js';
import type { Timer } from '../commands/context.js';
import { runCommand, timersOf } from '../commands/context.js';
import type { Draft } from '../draft.js';
import { isHeldIn } from './hold.js';
import { idsAfter } from './timer-ids.js';
import type { Cursor, Entry } from './timer-queue.js';
import {
  cursorBefore,
  isCurrent,
  isPassed,
  pageOf,
  queueOf,
  recordFailure,
  timerChanges,
} from './timer-queue.js';

/** Infinity: the queue is empty. */
export function nextDue(state: AppState, queue: Timer['queue'], cursor: Cursor = null): number {
  return queueOf(new Reader(state), queue, cursor).first()?.at ?? Infinity;
}

interface TimerWork extends Work {
  readonly entry: Entry;
}

interface Batch {
  held: Cursor;
  readonly blocked: string;
  readonly failures: Failure[];
}

/**
 * For one term of a leader. One batch is under way, so none overtakes another. The timers that a
 * migration or a trigger holds up stay unchanged at the start of the queue, and batches continue
 * after them.
 */
export class Timers {
  /** The last held timer, while `blockedTables` returns `blocked`. */
  private held: Cursor = null;
  private blocked = '';
  /** Just before the earliest timer that was set since the last batch began. */
  private earliestSet: Cursor = null;
  private readonly began: number;
  /** Caches `nextDue`, which is read after each batch of the log. */
  private readonly due = new Map<Timer['queue'], number>();

  constructor(
    private readonly runtime: Runtime,
    private readonly node: NodeView,
    private readonly pipeline: TransactionPipeline,
  ) {
    this.began = runtime.state.now();
  }

  run(): Observable<never> {
    const { node, pipeline } = this;
    const { state } = this.runtime;
    const { now } = state;
    const remove$ = pipeline.commit$(removeFailed);
    return merge(
      onEach(timerChanges(state), ([, timer]) => this.onChange(timer)),
      atDeadlines(node, {
        now,
        next: () => this.next('command'),
        changed$: state.indexes.fillingChanged$,
        onDue: () => this.runBatch(),
      }),
      atDeadlines(node, { now, next: () => this.next('failed'), onDue: () => remove$ }),
    );
  }

  private next(queue: Timer['queue']): number {
    const { state } = this.runtime;
    if (queue === 'command' && this.held !== null) return nextDue(state, queue, this.cursor());
    if (!this.due.has(queue)) this.due.set(queue, nextDue(state, queue));
    return this.due.get(queue) ?? Infinity;
  }

  private onChange(timer: Timer | null): void {
    this.due.clear();
    if (timer?.queue !== 'command') return;
    if (this.earliestSet === null || isPassed(timer, this.earliestSet)) {
      this.earliestSet = cursorBefore(timer);
    }
  }

  private cursor(): Cursor {
    const { held, earliestSet } = this;
    if (held === null || this.blocked !== blockedTables(this.runtime.state)) return null;
    return earliestSet !== null && isPassed(earliestSet[1], held) ? earliestSet : held;
  }

  private runBatch(): Observable<unknown> {
    this.held = this.cursor();
    this.earliestSet = null;
    return this.pipeline
      .commit$((draft) => this.fire(draft))
      .pipe(
        tap(({ held, blocked, failures }) => {
          this.held = held;
          this.blocked = blocked;
          for (const failure of failures) this.runtime.report(...failure);
        }),
      );
  }

  private fire(draft: Draft): Batch {
    const { runtime, pipeline } = this;
    const blocked = blockedTables(runtime.state);
    const batch: Batch = { held: this.cursor(), blocked, failures: [] };
    if (isHeldIn(draft)) return batch;
    const due = pageOf(draft, queueOf(draft, 'command', batch.held).range({ lte: draft.now }));
    const works = due.map((entry) => workOf(entry, this.began));
    for (const work of pipeline.admit(draft, works)) {
      // An earlier timer of the batch may have cancelled this one, or set one that comes before it.
      if (!isCurrent(draft, work.entry)) continue;
      if (queueOf(draft, 'command', batch.held).first()?.id !== work.entry[1].id) break;
      const result = runTimer(runtime, pipeline, draft, work);
      if (result === 'blocked') batch.held = work.entry;
      else if (result !== 'done') batch.failures.push(result);
    }
    return batch;
  }
}

/** For the time of a hold. The timers of rxraft itself are few, so it finds them by their keys. */
export function runOwnTimers(
  runtime: Runtime,
  node: NodeView,
  pipeline: TransactionPipeline,
): Observable<never> {
  const { app, state, report } = runtime;
  const began = state.now();
  const names = Object.keys(app.procedures).filter((name) => app.procedures[name]?.ignoresHold);
  const earliest = (reader: Reader): Entry | undefined =>
    names
      .flatMap((name) => pageOf(reader, timersOf(reader).range({ prefix: `${name}/` })))
      .filter(([, { queue }]) => queue === 'command')
      .sort(([, a], [, b]) => a.at - b.at || a.order - b.order)[0];
  const fire = (draft: Draft): Failure | null => {
    const entry = earliest(draft);
    if (entry === undefined || entry[1].at > draft.now) return null;
    const work = workOf(entry, began);
    pipeline.admit(draft, [work]).next();
    const result = runTimer(runtime, pipeline, draft, work);
    // After an exception, `atDeadlines` pauses before it tries again.
    if (result === 'blocked') throw new AppError(codes.unavailable, blockedTables(state));
    return result === 'done' ? null : result;
  };
  return atDeadlines(node, {
    now: state.now,
    next: () => earliest(new Reader(state))?.[1].at ?? Infinity,
    onDue: () => pipeline.commit$(fire).pipe(tap((failure) => failure && report(...failure))),
  });
}

/** `began`: when this leader began to run timers. An earlier one may have deposed the last. */
function workOf(entry: Entry, began: number): TimerWork {
  const [, { id, name, at, attempts, aborts = 0 }] = entry;
  const isRepeated = at <= began || aborts > 0;
  return { id: `${id} ${attempts}`, name: `command ${name}`, procedure: name, isRepeated, entry };
}

/** `blocked`: the timer stays unchanged, because a table, an index or a trigger is not ready. */
function runTimer(
  { app, limits, state, warnOnce }: Runtime,
  pipeline: TransactionPipeline,
  draft: Draft,
  work: TimerWork,
): 'done' | 'blocked' | Failure {
  const [key, timer] = work.entry;
  const timers = timersOf(draft);
  // A copy, because the command may change its input in place.
  const call = timers.get(key) as Timer;
  const { length } = draft.writes;
  timers.delete(key);
  try {
    const command = reachable(app, 'command', call.name, { user: call.user, isTrusted: true });
    const run = (): unknown => runCommand(app, draft, command, call, idsAfter(call.id));
    pipeline.attempt(work, () => draft.run('a command', limits.recordsRead, run));
  } catch (error) {
    if (isOwnRefusal(error)) return 'done';
    draft.undo(length);
    if (isUnavailable(error) && state.obstacles().length > 0) return 'blocked';
    if (error instanceof AppError && error.code === codes.trigger) {
      warnOnce(
        `a trigger holds up ${work.name}`,
        `a timer of ${work.name} waits: ${error.message}`,
      );
      return 'blocked';
    }
    return recordFailure(app, draft, [key, { ...timer, attempts: timer.attempts + 1 }], error);
  }
  return 'done';
}

/** Whether the command itself has decided against its work. Any other refusal needs an operator. */
function isOwnRefusal(error: unknown): boolean {
  return (
    error instanceof Refused && !(error instanceof WriteRefused) && triggerOf(error) === undefined
  );
}

/** It changes whenever a held timer may be able to run. */
function blockedTables(state: AppState): string {
  const triggers = state.tryRead((keys) => keys.get(ownKeys.triggers));
  return [...state.obstacles(), triggers ? revisionOf(triggers) : 0].join();
}

function removeFailed(draft: Draft): void {
  const due = queueOf(draft, 'failed').range({ lte: draft.now });
  for (const [key] of pageOf(draft, due)) timersOf(draft).delete(key);
}
