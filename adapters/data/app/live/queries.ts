/**
 * Shares the time of a node among its stale queries. Cheap ones have one queue, which gets every
 * second slice. Each costly name has its own, and those take turns.
 */
import type { SchedulerLike } from 'rxjs';
import { Observable, Subject, Subscription } from 'rxjs';
import type { TimeSlice } from '../../store/internal.js';
import { sliceMs, Slices } from '../../store/internal.js';
import { isBookkeeping, ownKeys } from '../data/layout.js';
import { removesMark } from '../data/chain.js';
import { AppError, codes } from '../wire/errors.js';
import { procedureOf } from '../model/procedures.js';
import type { RanTooLong } from '../run/run-limit.js';
import type { Caller } from '../model/users.js';
import type { Runtime } from '../run/runtime.js';
import { nodeTimes, queryTimes } from '../wire/time-limits.js';
import { EarlierState } from './earlier-state.js';
import { EqualValues } from './equal-values.js';
import { failedQueryOf } from './evaluation.js';
import type { LiveQuery } from './results.js';
import { Results } from './results.js';
import type { Batch, RoundHost } from './round.js';
import { Round } from './round.js';
import { StoppedQueries } from './stopped-queries.js';
import { QueryThrottle } from './throttle.js';

interface Queue {
  /** For the next round. */
  waiting: Batch[];
  round: Round | null;
}

/** A slice also ends after this many records, so that virtual time has slices, too. */
const maxSliceCost = 20_000;

/** The name of the queue for cheap queries. */
const cheap = '';

export class Queries implements RoundHost {
  /** The end of the last slice that took a second or more. */
  blockedUntil = -Infinity;
  /** Emits when the queries stop running, because the data is no longer loaded. */
  readonly paused$ = new Subject<void>();
  readonly results = new Results();
  readonly equalValues: EqualValues;
  readonly stopped: StoppedQueries;
  private readonly throttle: QueryThrottle;
  private readonly slices: Slices;
  private readonly queues = new Map<string, Queue>();
  private readonly queued = new Set<Batch>();
  /** By name, as an estimate for new subscriptions. */
  private readonly lastMs = new Map<string, number>();
  private readonly crashReportedAt = new Map<string, number>();
  private lastQueue = cheap;
  /** Costly queues wait as long as the last slice has overrun, so that commands have the node. */
  private pausedUntil = -Infinity;
  private pause = Subscription.EMPTY;
  private isRunning = false;

  constructor(
    readonly runtime: Runtime,
    readonly scheduler: SchedulerLike,
    private readonly appliedRevision: () => number,
    ended$: Observable<unknown>,
  ) {
    const { state, runLimit } = runtime;
    this.equalValues = new EqualValues(runtime.warnOnce);
    this.stopped = new StoppedQueries(
      runLimit.maxRunMs,
      scheduler,
      ended$,
      this.results.invalidate,
    );
    this.throttle = new QueryThrottle(scheduler, (batch) =>
      this.enqueue(batch, this.queueFor(batch)),
    );
    this.slices = new Slices(scheduler);
    let usable = '';
    const onTables = (now: string): void => {
      usable = now;
      this.queues.forEach(endRound);
      this.results.invalidateAll();
    };
    const running$ = new Observable<never>(() => {
      this.isRunning = true;
      this.sliceLater();
      return () => {
        this.isRunning = false;
        this.slices.cancel(this.takeTurn);
        onTables('');
        this.paused$.next();
      };
    });
    state.whileLoaded(running$, scheduler).subscribe();
    state.indexes.fillingChanged$.subscribe(() => onTables(usable));
    state.store.commit$.subscribe(({ changes }) => {
      let isMigrating = false;
      for (const change of changes) {
        const { key } = change;
        if (removesMark(change)) this.results.onChange(ownKeys.triggers);
        if (isBookkeeping(key)) continue;
        this.results.onChange(key);
        isMigrating ||= key.startsWith(ownKeys.migrations);
      }
      if (!isMigrating) return;
      const now = Array.from(state.tables.values(), (table) => !state.obstacleOf(table)).join();
      if (now !== usable) onTables(now);
    });
  }

  /** The revision that a query would show now. 0: no query can run. */
  get revision(): number {
    return this.isRunning ? this.appliedRevision() : 0;
  }

  /** A batch that waits already keeps its place. `isAwaited`: another answer waits for it. */
  request(batch: Batch, isAwaited: boolean): void {
    if (!this.queued.has(batch)) this.throttle.add(batch, isAwaited);
  }

  /** Any page can claim this, so a name is reported only once a minute. */
  onCrashed(name: string, caller: Caller): AppError {
    const advice = 'check whether it ends its process, or runs out of memory';
    const text = `a page has lost two nodes during the query ${name}: ${advice}`;
    const error = new AppError(codes.aborted, text);
    const now = this.scheduler.now();
    if (now - (this.crashReportedAt.get(name) ?? -Infinity) < nodeTimes.warningMs) return error;
    this.crashReportedAt.set(name, now);
    this.runtime.report(error, `query ${name}`, failedQueryOf(this.runtime.app, name, caller));
    return error;
  }

  forget(query: LiveQuery, batch: Batch): void {
    this.results.release(query);
    if (batch.stale.size === 0) this.throttle.remove(batch);
  }

  private queueFor({ stale }: Batch): string {
    let [sum, most, costliest] = [0, 0, cheap];
    for (const { name, held, tookMs } of stale) {
      const ms = held.length > 0 ? tookMs : (this.lastMs.get(name) ?? 0);
      sum += ms;
      if (ms > most) [most, costliest] = [ms, name];
    }
    return sum > sliceMs ? costliest : cheap;
  }

  private enqueue(batch: Batch, name: string): void {
    const queue = this.queues.get(name) ?? { waiting: [], round: null };
    queue.waiting.push(batch);
    this.queues.set(name, queue);
    this.queued.add(batch);
    this.sliceLater();
  }

  private sliceLater(): void {
    if (!this.isRunning || this.queues.size === 0) return;
    this.pause.unsubscribe();
    this.slices.runLater(this.takeTurn);
  }

  private readonly takeTurn = (slice: TimeSlice): void => {
    const { queues, scheduler } = this;
    const pauseMs = this.pausedUntil - scheduler.now();
    const costly = pauseMs > 0 ? undefined : [...queues.keys()].find((name) => name !== cheap);
    const name = this.lastQueue !== cheap && queues.has(cheap) ? cheap : (costly ?? cheap);
    const queue = queues.get(name);
    if (queue === undefined) {
      const resume = (): void => {
        this.pausedUntil = -Infinity;
        this.sliceLater();
      };
      if (queues.size > 0) this.pause = scheduler.schedule(resume, pauseMs);
      return;
    }
    this.lastQueue = name;
    const round = (queue.round ??= this.beginRound(queue, name === cheap ? sliceMs : Infinity));
    this.runSlice(round, slice);
    // A failed read of the file has ended the round.
    if (queue.round !== round) return;
    this.finishSlice(queue, round);
    queues.delete(name);
    if (round.runs.size + queue.waiting.length > 0) queues.set(name, queue);
    this.sliceLater();
  };

  private beginRound({ waiting }: Queue, msPerName: number): Round {
    const round = new Round(this, this.revision, msPerName);
    for (const batch of waiting.splice(0)) round.add(batch);
    return round;
  }

  private runSlice(round: Round, slice: TimeSlice): void {
    const { runtime, scheduler } = this;
    this.runQueries(round, slice);
    const { spentMs } = slice;
    const overrunMs = Math.min(spentMs - sliceMs, queryTimes.maxYieldMs);
    // Cheap slices must not prolong a pause, or the costly queues would get no turn.
    if (this.lastQueue !== cheap) this.pausedUntil = scheduler.now() + overrunMs;
    if (spentMs >= queryTimes.announcedFromMs) runtime.slowQuery$.next();
    if (spentMs >= queryTimes.blockingMs) this.blockedUntil = scheduler.now();
  }

  /** The queries of a slice share one watchdog. `RunLimit.run` gives each its own async context. */
  private runQueries(round: Round, slice: TimeSlice): void {
    let cost = 0;
    let current: Batch | undefined;
    let tooLong: RanTooLong | null = null;
    const stop = this.runtime.runLimit.watch('a query', () => {
      for (const [query, run] of round.pending()) {
        if (run.batch !== current) current?.onRun(null);
        current = run.batch;
        const before = run.cost;
        tooLong = round.advance(query, run);
        cost += 1 + run.cost - before;
        if (tooLong !== null || cost > maxSliceCost || slice.isOver) return;
      }
    });
    current?.onRun(null);
    tooLong ??= stop;
    if (tooLong !== null) round.onTooLong(tooLong);
  }

  private finishSlice(queue: Queue, round: Round): void {
    const { app, state } = this.runtime;
    for (const { batch, queries, results, leavesFor } of round.finish()) {
      for (const { name, tookMs } of queries.slice(0, results.length)) {
        if (procedureOf(app, name)) this.lastMs.set(name, tookMs);
      }
      if (leavesFor === undefined) this.queued.delete(batch);
      else this.enqueue(batch, leavesFor);
    }
    if (round.runs.size === 0) endRound(queue);
    else round.earlier ??= new EarlierState(state, () => endRound(queue));
  }
}

/** Its unfinished batches are the first of the next one. */
function endRound(queue: Queue): void {
  const { round, waiting } = queue;
  round?.earlier?.recording.unsubscribe();
  queue.waiting = [...Array.from(round?.runs ?? [], ({ batch }) => batch), ...waiting];
  queue.round = null;
}
