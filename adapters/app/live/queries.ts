/** Runs stale queries in slices, and tells each one when something that it read changes. */
import type { SchedulerLike } from 'rxjs';
import { failure } from '../answer.js';
import { isBookkeeping, ownKeys } from '../data/layout.js';
import type { Reads } from '../data/reader.js';
import { Reader } from '../data/reader.js';
import { procedureOf } from '../define.js';
import { AppError, codes } from '../errors.js';
import type { Runtime } from '../runtime.js';
import { Dependencies } from './dependencies.js';
import { EarlierReader, EarlierState } from './earlier-state.js';
import type { QueryCall, QueryResult } from './evaluation.js';
import { evaluate } from './evaluation.js';
import type { TimedQuery } from './query-times.js';
import { queryLimitsMs, QueryTimes } from './query-times.js';

export interface LiveQuery extends QueryCall, TimedQuery {
  /** The name and the encoded input. */
  readonly call: string;
  /** Called once after each run. */
  readonly onStale: () => void;
}

/** Null: the query did not run, because those before it have read too much. */
export type QueryResults = ReadonlyMap<LiveQuery, QueryResult | null>;

/** Queries that must run at one revision. */
export interface Batch {
  /** Each query is removed when it has its result. */
  readonly stale: Set<LiveQuery>;
  /** The node is about to be silent for up to this time. */
  onSlow(ms: number): void;
  /** Just before a query runs. Null: other work follows. */
  onRun(query: LiveQuery | null): void;
  onDone(results: QueryResults, revision: number): void;
}

interface Run {
  readonly queries: readonly LiveQuery[];
  readonly results: (QueryResult | null)[];
  readonly revision: number;
  cost: number;
  /** Set when it continues in a later slice. */
  earlier?: EarlierState;
}

/** A slice ends at the first of them. */
const slice = { ms: 10, cost: 20_000 };

/** The longest time for which a result is kept for other users. */
const sharedMs = 100;
const reportMs = 60_000;

export class Queries {
  /** The end of the last slice that took a second or more. */
  blockedUntil = -Infinity;
  private readonly dependencies = new Dependencies<LiveQuery>();
  private readonly current = new Map<LiveQuery, Reads>();
  /** The results at this state that did not use `user`. */
  private readonly shared = new Map<string, QueryResult>();
  /** Between slices, only the first one may have begun. */
  private readonly batches = new Map<Batch, Run | null>();
  private readonly times: QueryTimes;
  private readonly crashReportedAt = new Map<string, number>();
  private isSliceDue = false;
  private isClearingDue = false;

  constructor(
    private readonly runtime: Runtime,
    private readonly scheduler: SchedulerLike,
    private readonly revision: () => number,
  ) {
    const { state } = runtime;
    this.times = new QueryTimes(scheduler);
    let usable = '';
    const onTables = (now: string): void => {
      usable = now;
      this.shared.clear();
      this.restart();
      for (const query of this.current.keys()) this.invalidate(query);
    };
    state.store.dropped$.subscribe(() => onTables(''));
    state.store.commit$.subscribe(({ changes }) => {
      let isMigrating = false;
      for (const { key } of changes) {
        if (isBookkeeping(key)) continue;
        if (this.shared.size > 0) this.shared.clear();
        this.dependencies.forReadersOf(key, this.invalidate);
        isMigrating ||= key.startsWith(ownKeys.migrations);
      }
      if (!isMigrating) return;
      const now = Array.from(state.tables.values(), (table) => !state.obstacleOf(table)).join();
      if (now !== usable) onTables(now);
    });
  }

  /** A batch that waits already keeps its place. */
  request(batch: Batch): void {
    if (!this.batches.has(batch)) this.batches.set(batch, null);
    this.sliceLater();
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

  forget(query: LiveQuery): void {
    const reads = this.current.get(query);
    if (reads !== undefined) this.dependencies.remove(query, reads);
    this.current.delete(query);
  }

  private readonly invalidate = (query: LiveQuery): void => {
    this.forget(query);
    query.onStale();
  };

  private restart(): void {
    const [first] = this.batches;
    if (first === undefined) return;
    first[1]?.earlier?.recording.unsubscribe();
    this.batches.set(first[0], null);
  }

  private sliceLater(): void {
    if (this.isSliceDue || this.batches.size === 0) return;
    this.isSliceDue = true;
    this.scheduler.schedule(() => {
      this.isSliceDue = false;
      if (this.runtime.state.store.loaded === null) return this.turnAway();
      this.runSlice();
      this.finishSlice();
      this.sliceLater();
    });
  }

  /** The sessions ask again when the snapshot is loaded. */
  private turnAway(): void {
    this.restart();
    for (const batch of this.batches.keys()) batch.onDone(new Map(), 0);
    this.batches.clear();
  }

  /** The queries without a result. Give each one its result before taking the next. */
  private *pending(): Generator<readonly [LiveQuery, Run, Batch], void> {
    for (const [batch, begun] of this.batches) {
      const revision = this.revision();
      const run = begun ?? { queries: [...batch.stale], results: [], revision, cost: 0 };
      this.batches.set(batch, run);
      while (run.results.length < run.queries.length) {
        const query = run.queries[run.results.length] as LiveQuery;
        if (batch.stale.has(query)) yield [query, run, batch];
        else run.results.push(null);
      }
    }
  }

  private runSlice(): void {
    const { runtime, scheduler, times } = this;
    const [first] = this.pending();
    if (first === undefined) return;
    const limitMs = times.limitMsOf(first[0]);
    const isSlow = limitMs === queryLimitsMs.slow;
    if (isSlow) this.announce(first[0], limitMs);
    const begin = scheduler.now();
    let [, , current] = first;
    const hasEnded = runtime.watchdog(() => {
      let cost = 0;
      for (const [query, run, batch] of this.pending()) {
        if (times.limitMsOf(query) !== limitMs) return;
        if (batch !== current) current.onRun(null);
        (current = batch).onRun(query);
        const start = scheduler.now();
        const result = this.resultOf(query, run);
        run.results.push(result);
        run.cost += result?.cost ?? 0;
        cost += 1 + (result?.cost ?? 0);
        query.tookMs = scheduler.now() - start;
        if (isSlow || cost > slice.cost || start + query.tookMs - begin > slice.ms) return;
      }
    }, limitMs);
    current.onRun(null);
    if (scheduler.now() - begin >= queryLimitsMs.usual) this.blockedUntil = scheduler.now();
    const [stopped] = hasEnded ? [] : this.pending();
    const fault = stopped && times.onStopped(stopped[0], limitMs);
    if (fault) stopped[1].results.push({ answer: failure(fault), reads: null, cost: 0, fault });
  }

  /** Pages without this query may leave for another node. */
  private announce({ name }: LiveQuery, ms: number): void {
    for (const batch of this.batches.keys()) {
      if ([...batch.stale].some((query) => query.name === name)) batch.onSlow(ms);
    }
  }

  private resultOf(query: LiveQuery, { earlier, cost }: Run): QueryResult | null {
    const { app, state, limits } = this.runtime;
    const { isTrusted } = query.caller;
    // Queries that fail get the limit once more, which bounds the work of a batch.
    if (!isTrusted && cost > 2 * limits.recordsRead) return null;
    if (earlier !== undefined && earlier.replaced.size > 0) {
      return evaluate(app, query, new EarlierReader(state, earlier.replaced), limits.recordsRead);
    }
    const known = isTrusted ? undefined : this.shared.get(query.call);
    const result = known ?? evaluate(app, query, new Reader(state), limits.recordsRead);
    if (result.isShared) this.shared.set(query.call, result);
    return result;
  }

  private finishSlice(): void {
    for (const [batch, run] of this.batches) {
      if (run === null) break;
      if (run.results.length === run.queries.length) this.finish(batch, run);
      else run.earlier ??= new EarlierState(this.runtime.state, () => this.restart());
    }
    if (this.isClearingDue || this.shared.size === 0) return;
    this.isClearingDue = true;
    this.scheduler.schedule(() => {
      this.isClearingDue = false;
      this.shared.clear();
    }, sharedMs);
  }

  private finish(batch: Batch, run: Run): void {
    const { app, report, timed } = this.runtime;
    const results = new Map<LiveQuery, QueryResult | null>();
    this.batches.delete(batch);
    run.queries.forEach((query, at) => {
      const result = run.results[at] ?? null;
      if (result && 'fault' in result) report(result.fault, `query ${query.name}`);
      if (procedureOf(app, query.name)) timed(`query ${query.name}`, query.tookMs);
      if (!batch.stale.delete(query)) return;
      results.set(query, result);
      if (!result?.reads) return;
      this.current.set(query, result.reads);
      this.dependencies.add(query, result.reads);
    });
    run.earlier?.recording.unsubscribe();
    for (const key of run.earlier?.replaced.keys() ?? []) {
      this.dependencies.forReadersOf(key, this.invalidate);
    }
    batch.onDone(results, run.revision);
  }
}
