/** Runs the commands that are due in batches, on the leader. */
import type { Observable } from 'rxjs';
import { merge, tap } from 'rxjs';
import type { NodeView } from '../../replica/index.js';
import { onEach } from '../../replica/index.js';
import { atDeadlines } from '../../store/index.js';
import type { AppState } from '../data/app-state.js';
import { Reader } from '../data/reader.js';
import { isUnavailable, Refused, WriteRefused } from '../wire/errors.js';
import type { Runtime } from '../run/runtime.js';
import { triggerOf } from '../run/blame.js';
import { reachable } from '../model/users.js';
import type { TransactionPipeline } from './pipeline.js';
import type { Timer } from './context.js';
import { runCommand, timersOf } from './context.js';
import type { Draft } from './draft.js';
import { idsAfter } from './timer-ids.js';
import type { Cursor, Failure } from './timer-queue.js';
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

interface Batch {
  held: Cursor;
  readonly blocked: string;
  readonly failures: Failure[];
}

/**
 * For one term of a leader. One batch is under way, so none overtakes another. The timers that a
 * migration holds up stay unchanged at the start of the queue, and batches continue after them.
 */
export class Timers {
  /** The last held timer, while the tables and indexes `blocked` are unusable. */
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
    const { app, limits, state } = this.runtime;
    const batch: Batch = { held: this.cursor(), blocked: blockedTables(state), failures: [] };
    const due = pageOf(draft, queueOf(draft, 'command', batch.held).range({ lte: draft.now }));
    const works = due.map((entry) => {
      const [, { id, name, at, attempts, aborts = 0 }] = entry;
      return {
        id: `${id} ${attempts}`,
        name: `command ${name}`,
        procedure: name,
        isRepeated: at <= this.began || aborts > 0,
        entry,
      };
    });
    const timers = timersOf(draft);
    for (const work of this.pipeline.admit(draft, works)) {
      const [key, timer] = work.entry;
      // An earlier timer of the batch may have cancelled this one, or set one that comes before it.
      if (!isCurrent(draft, work.entry)) continue;
      // A copy, because the command may change its input in place.
      const call = queueOf(draft, 'command', batch.held).first();
      if (call?.id !== timer.id) break;
      const { length } = draft.writes;
      timers.delete(key);
      try {
        const command = reachable(app, 'command', call.name, { user: call.user, isTrusted: true });
        const run = (): unknown => runCommand(app, draft, command, call, idsAfter(call.id));
        this.pipeline.attempt(work, () => draft.run('a command', limits.recordsRead, run));
      } catch (error) {
        if (isOwnRefusal(error)) continue;
        draft.undo(length);
        const failed = { ...timer, attempts: timer.attempts + 1 };
        if (isUnavailable(error) && batch.blocked !== '') batch.held = work.entry;
        else batch.failures.push(recordFailure(app, draft, [key, failed], error));
      }
    }
    return batch;
  }
}

/** Whether the command itself has decided against its work. Any other refusal needs an operator. */
function isOwnRefusal(error: unknown): boolean {
  return (
    error instanceof Refused && !(error instanceof WriteRefused) && triggerOf(error) === undefined
  );
}

function blockedTables(state: AppState): string {
  return state.obstacles().join();
}

function removeFailed(draft: Draft): void {
  const due = queueOf(draft, 'failed').range({ lte: draft.now });
  for (const [key] of pageOf(draft, due)) timersOf(draft).delete(key);
}
