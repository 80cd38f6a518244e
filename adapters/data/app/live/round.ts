/** Runs the stale queries of several sessions at one revision, in one or more time slices. */
import type { TimestampProvider } from 'rxjs';
import { Reader } from '../data/reader.js';
import { codeAndMessage } from '../run/last-errors.js';
import { procedureOf } from '../model/procedures.js';
import { RanTooLong } from '../run/run-limit.js';
import type { Runtime } from '../run/runtime.js';
import type { Ending } from '../run/statistics.js';
import type { EarlierState } from './earlier-state.js';
import { EarlierReader } from './earlier-state.js';
import type { EqualValues } from './equal-values.js';
import type { QueryResult, Result } from './evaluation.js';
import { Evaluation, failed, failedQueryOf } from './evaluation.js';
import type { LiveQuery, Moment, Results } from './results.js';
import { isEndedBy } from './results.js';
import type { StoppedQueries } from './stopped-queries.js';

/** Null: the query did not run, because those before it have read too much. */
export type QueryResults = ReadonlyMap<LiveQuery, QueryResult | null>;

/** Queries that must run at one revision. */
export interface Batch {
  /** Each query is removed when it has its result. */
  readonly stale: Set<LiveQuery>;
  /** Just before a query runs. Null: other work follows. */
  onRun(query: LiveQuery | null): void;
  onDone(results: QueryResults, revision: number): void;
}

export interface Run {
  readonly batch: Batch;
  readonly queries: readonly LiveQuery[];
  readonly results: (QueryResult | null)[];
  /** The records that this page's queries have read in this round. */
  cost: number;
  /** The batch leaves the round, because this name has used up its time. */
  leavesFor?: string;
}

/** What outlasts a round. */
export interface RoundHost {
  readonly runtime: Runtime;
  readonly scheduler: TimestampProvider;
  readonly results: Results;
  readonly equalValues: EqualValues;
  readonly stopped: StoppedQueries;
}

export class Round implements Moment {
  readonly bodies = new Map<string, Result>();
  readonly runs = new Set<Run>();
  earlier: EarlierState | undefined;
  private readonly spentMs = new Map<string, number>();
  private running: { readonly evaluation: Evaluation; readonly run: Run } | null = null;

  /** `msPerName`: for all queries of one name. */
  constructor(
    private readonly host: RoundHost,
    readonly revision: number,
    private readonly msPerName: number,
  ) {}

  add(batch: Batch): void {
    this.runs.add({ batch, queries: [...batch.stale], results: [], cost: 0 });
  }

  /** The queries without a result. Advance each one before taking the next. */
  *pending(): Generator<readonly [LiveQuery, Run], void> {
    for (const run of this.runs) {
      while (!isOver(run)) {
        const query = run.queries[run.results.length] as LiveQuery;
        if (run.batch.stale.has(query)) yield [query, run];
        else run.results.push(null);
      }
    }
  }

  /** The watchdog may stop this anywhere. Returns the error of a query that ran too long. */
  advance(query: LiveQuery, run: Run): RanTooLong | null {
    const { results, runtime, stopped } = this.host;
    const { held, name, caller } = query;
    const heldBack = stopped.resultFor(query);
    // Its batch has left an earlier round after this query had run.
    const hasRun = held.length > 0 && held.every((each) => results.validAt(this, each));
    // Queries that fail get the limit once more, which bounds the work of a batch.
    const isExhausted = !caller.isTrusted && run.cost > 2 * runtime.limits.recordsRead;
    if (hasRun) run.results.push(held);
    else if (heldBack) run.results.push([heldBack]);
    else if (isExhausted) run.results.push(null);
    else if ((this.spentMs.get(name) ?? 0) > this.msPerName) run.leavesFor = name;
    else return this.evaluate(query, run);
    return null;
  }

  /** Ends the running query, which has exceeded its limit, or was stopped by force. */
  onTooLong(error: RanTooLong): void {
    if (this.running === null) return;
    const { runtime, stopped } = this.host;
    const { query, sharedKey, reader } = this.running.evaluation;
    reader.isClosed = true;
    this.running.run.results.push([failed(error)]);
    this.running = null;
    stopped.add(query, sharedKey, error);
    const tally = runtime.statistics.ofQuery(query.name);
    tally?.add('fault', runtime.runLimit.maxRunMs, reader.cost, error);
  }

  /** Removes the runs that are over, and gives each complete one to its batch. */
  *finish(): Generator<Run, void> {
    for (const run of this.runs) {
      if (!isOver(run)) return;
      this.runs.delete(run);
      this.deliver(run);
      yield run;
    }
  }

  private evaluate(query: LiveQuery, run: Run): RanTooLong | null {
    const { earlier, spentMs } = this;
    const { runtime, scheduler, results, stopped, equalValues } = this.host;
    const { state, statistics } = runtime;
    const reader = earlier?.replaced.size
      ? new EarlierReader(state, earlier.replaced)
      : new Reader(state);
    const find = (key: string): Result | undefined =>
      results.findShared(key, this) ?? stopped.sharedResult(key);
    run.batch.onRun(query);
    const evaluation = new Evaluation(runtime, scheduler, query, reader, find);
    const begin = scheduler.now();
    this.running = { evaluation, run };
    const result = evaluation.run();
    const last = result.at(-1) as Result;
    if (last.fault instanceof RanTooLong) return last.fault;
    this.running = null;
    const ms = scheduler.now() - begin;
    if (last.sharedKey !== undefined) this.bodies.set(last.sharedKey, last);
    else if (last.answer?.type === 'next') last.answer = equalValues.intern(query, last.answer, ms);
    run.cost += reader.cost;
    run.results.push(result);
    const tally = statistics.ofQuery(query.name, evaluation.isReused);
    tally?.add(endingOf(result), ms, reader.cost, errorIn(last));
    spentMs.set(query.name, (spentMs.get(query.name) ?? 0) + ms);
    return null;
  }

  /** A batch that leaves keeps its results, so that its next round finds those that are valid. */
  private deliver({ batch, queries, results, leavesFor }: Run): void {
    const { app, report, timed } = this.host.runtime;
    const done = new Map<LiveQuery, QueryResult | null>();
    results.forEach((result, at) => {
      const query = queries[at] as LiveQuery;
      const last = result?.at(-1);
      query.tookMs = result?.reduce((sum, { tookMs }) => sum + tookMs, 0) ?? 0;
      if (last && 'fault' in last)
        report(last.fault, `query ${query.name}`, failedQueryOf(app, query.name, query.caller));
      if (procedureOf(app, query.name)) timed(`query ${query.name}`, query.tookMs);
      if (!batch.stale.has(query)) return;
      if (leavesFor === undefined) batch.stale.delete(query);
      done.set(query, result);
      this.host.results.hold(query, result && !isEndedBy(query, last?.answer) ? result : [], this);
    });
    if (leavesFor === undefined) batch.onDone(done, this.revision);
  }
}

function endingOf(result: QueryResult): Ending {
  const last = result.at(-1);
  if (last?.answer === undefined) return 'held';
  if (last.answer.type !== 'error') return 'result';
  return 'fault' in last ? 'fault' : 'refusal';
}

function errorIn({ fault, answer }: Result): unknown {
  return answer?.type === 'error' ? (fault ?? codeAndMessage(answer.error)) : undefined;
}

function isOver({ queries, results, leavesFor }: Run): boolean {
  return results.length === queries.length || leavesFor !== undefined;
}
