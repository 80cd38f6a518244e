/**
 * Shares the time of a node among its stale queries. Cheap ones have one queue, which gets every
 * second slice. Each costly name has its own, and those take turns.
 */
import type { SchedulerLike } from 'rxjs';
import { Subscription } from 'rxjs';
import { isBookkeeping, ownKeys } from '../data/layout.js';
import { AppError, codes } from '../errors.js';
import { procedureOf } from '../procedures.js';
import type { Runtime } from '../runtime.js';
import { EarlierState } from './earlier-state.js';
import { failed } from './evaluation.js';
import { queryLimitsMs, QueryTimes } from './query-times.js';
import { Rests } from './rests.js';
import type { LiveQuery } from './results.js';
import { Results } from './results.js';
import type { Batch } from './round.js';
import { Round } from './round.js';

interface Queue {
  /** For the next round. */
  waiting: Batch[];
  round: Round | null;
}

/** A slice ends at the first of them. */
const slice = { ms: 10, cost: 20_000 };

/** The name of the queue for cheap queries. */
const cheap = '';
const maxPauseMs = 1000;
const reportMs = 60_000;

export class Queries {
  /** The end of the last slice that took a second or more. */
  blockedUntil = -Infinity;
  private readonly results = new Results();
  private readonly rests: Rests;
  private readonly queues = new Map<string, Queue>();
  private readonly queued = new Set<Batch>();
  private readonly times: QueryTimes;
  /** By name, as an estimate for new subscriptions. */
  private readonly lastMs = new Map<string, number>();
  private readonly crashReportedAt = new Map<string, number>();
  private lastQueue = cheap;
  /** Costly queues wait as long as the last slice has overrun, so that commands have the node. */
  private pausedUntil = -Infinity;
  private pause = Subscription.EMPTY;
  private isSliceDue = false;

  constructor(
    private readonly runtime: Runtime,
    private readonly scheduler: SchedulerLike,
    private readonly revision: () => number,
  ) {
    const { state } = runtime;
    this.times = new QueryTimes(scheduler);
    this.rests = new Rests(scheduler, (batch) => this.enqueue(batch, this.queueFor(batch)));
    let usable = '';
    const onTables = (now: string): void => {
      usable = now;
      this.queues.forEach(endRound);
      this.results.invalidateAll();
    };
    state.store.dropped$.subscribe(() => onTables(''));
    state.indexes.fillingChanged$.subscribe(() => onTables(usable));
    state.store.commit$.subscribe(({ changes }) => {
      let isMigrating = false;
      for (const { key } of changes) {
        if (isBookkeeping(key)) continue;
        this.results.onChange(key);
        isMigrating ||= key.startsWith(ownKeys.migrations);
      }
      if (!isMigrating) return;
      const now = Array.from(state.tables.values(), (table) => !state.obstacleOf(table)).join();
      if (now !== usable) onTables(now);
    });
  }

  /** A batch that waits already keeps its place. `isAwaited`: another answer waits for it. */
  request(batch: Batch, isAwaited: boolean): void {
    if (!this.queued.has(batch)) this.rests.add(batch, isAwaited);
  }

  /** Any page can claim this, so a name is reported only once a minute. */
  onCrashed(name: string): AppError {
    const advice = 'check whether it ends its process, or runs out of memory';
    const text = `a page has lost two nodes during the query ${name}: ${advice}`;
    const error = new AppError(codes.aborted, text);
    const now = this.scheduler.now();
    if (now - (this.crashReportedAt.get(name) ?? -Infinity) < reportMs) return error;
    this.crashReportedAt.set(name, now);
    this.runtime.report(error, `query ${name}`);
    return error;
  }

  forget(query: LiveQuery, batch: Batch): void {
    this.results.release(query);
    if (batch.stale.size === 0) this.rests.remove(batch);
  }

  private queueFor({ stale }: Batch): string {
    let [sum, most, costliest] = [0, 0, cheap];
    for (const { name, held, tookMs } of stale) {
      const ms = held.length > 0 ? tookMs : (this.lastMs.get(name) ?? 0);
      sum += ms;
      if (ms > most) [most, costliest] = [ms, name];
    }
    return sum > slice.ms ? costliest : cheap;
  }

  private enqueue(batch: Batch, name: string): void {
    const queue = this.queues.get(name) ?? { waiting: [], round: null };
    queue.waiting.push(batch);
    this.queues.set(name, queue);
    this.queued.add(batch);
    this.sliceLater();
  }

  private sliceLater(): void {
    if (this.isSliceDue || this.queues.size === 0) return;
    this.isSliceDue = true;
    this.pause.unsubscribe();
    this.scheduler.schedule(() => {
      this.isSliceDue = false;
      if (this.runtime.state.store.loaded === null) this.turnAway();
      else this.takeTurn();
    });
  }

  /** The sessions ask again when the snapshot is loaded. */
  private turnAway(): void {
    this.queues.forEach(endRound);
    this.queues.clear();
    for (const batch of this.queued) batch.onDone(new Map(), 0);
    this.queued.clear();
  }

  private takeTurn(): void {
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
    const round = (queue.round ??= this.beginRound(queue, name === cheap ? slice.ms : Infinity));
    this.runSlice(round);
    if (this.runtime.state.store.loaded === null) return this.turnAway();
    this.finishSlice(queue, round);
    queues.delete(name);
    if (round.runs.size + queue.waiting.length > 0) queues.set(name, queue);
    this.sliceLater();
  }

  private beginRound({ waiting }: Queue, msPerName: number): Round {
    const round = new Round(this.runtime, this.results, this.revision(), msPerName);
    for (const batch of waiting.splice(0)) round.add(batch);
    return round;
  }

  private runSlice(round: Round): void {
    const { runtime, scheduler, times } = this;
    const [first] = round.pending();
    if (first === undefined) return;
    const limitMs = times.limitMsOf(first[0]);
    const isSlow = limitMs === queryLimitsMs.slow;
    if (isSlow) this.announce(first[0], limitMs);
    const begin = scheduler.now();
    let current = first[1].batch;
    const hasEnded = runtime.watchdog(() => {
      let cost = 0;
      for (const [query, run] of round.pending()) {
        if (times.limitMsOf(query) !== limitMs || (isSlow && query.name !== first[0].name)) return;
        if (run.batch !== current) current.onRun(null);
        (current = run.batch).onRun(query);
        const before = run.cost;
        round.advance(query, run, scheduler);
        cost += 1 + run.cost - before;
        if (cost > slice.cost || scheduler.now() - begin > slice.ms) return;
      }
    }, limitMs);
    current.onRun(null);
    const end = scheduler.now();
    const overrunMs = Math.min(end - begin - slice.ms, maxPauseMs);
    // Cheap slices must not prolong a pause, or the costly queues would get no turn.
    if (this.lastQueue !== cheap) this.pausedUntil = end + overrunMs;
    if (end - begin >= queryLimitsMs.suspect) runtime.slowQuery$.next();
    if (end - begin >= queryLimitsMs.usual) this.blockedUntil = end;
    const [stopped] = hasEnded ? [] : round.pending();
    const fault = stopped && times.onStopped(stopped[0], limitMs);
    if (fault) stopped[1].results.push([failed(fault)]);
    if (stopped)
      runtime.statistics.ofQuery(stopped[0].name)?.add(fault ? 'fault' : 'result', limitMs);
  }

  /** Pages without this query may leave for another node. */
  private announce({ name }: LiveQuery, ms: number): void {
    for (const batch of this.queued) {
      if ([...batch.stale].some((query) => query.name === name)) batch.onSlow(ms);
    }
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
