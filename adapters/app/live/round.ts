/** Runs the stale queries of several sessions at one revision, so that they share their bodies. */
import type { TimestampProvider } from 'rxjs';
import { Reader } from '../data/reader.js';
import { procedureOf } from '../procedures.js';
import type { Runtime } from '../runtime.js';
import type { Ending } from '../statistics.js';
import type { EarlierState } from './earlier-state.js';
import { EarlierReader } from './earlier-state.js';
import type { QueryResult, Result } from './evaluation.js';
import { Evaluation } from './evaluation.js';
import type { LiveQuery, Moment, Results } from './results.js';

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

export interface Run {
  readonly batch: Batch;
  readonly queries: readonly LiveQuery[];
  readonly results: (QueryResult | null)[];
  /** Of the code that has run for it. */
  cost: number;
  /** The batch leaves the round, because this name has used up its time. */
  leavesFor?: string;
}

export class Round implements Moment {
  readonly bodies = new Map<string, Result>();
  readonly runs = new Set<Run>();
  earlier: EarlierState | undefined;
  private readonly spentMs = new Map<string, number>();

  /** `msPerName`: for all queries of one name. */
  constructor(
    private readonly runtime: Runtime,
    private readonly results: Results,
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

  /** The watchdog may stop this anywhere. */
  advance(query: LiveQuery, run: Run, clock: TimestampProvider): void {
    const { results, runtime } = this;
    const guards = results.validAt(this, query.held[0]);
    const body = guards?.admission && results.find(query, guards.admission, this);
    const spentMs = this.spentMs.get(query.name) ?? 0;
    // Queries that fail get the limit once more, which bounds the work of a batch.
    const isExhausted = !query.caller.isTrusted && run.cost > 2 * runtime.limits.recordsRead;
    if (body) run.results.push([guards, body]);
    else if (isExhausted) run.results.push(null);
    else if (spentMs > this.msPerName) run.leavesFor = query.name;
    else {
      const begin = clock.now();
      const { cost } = run;
      const { result, isShared } = this.evaluate(query, run, clock, guards);
      const ms = clock.now() - begin;
      run.results.push(result);
      this.spentMs.set(query.name, spentMs + ms);
      runtime.statistics.ofQuery(query.name, isShared)?.add(endingOf(result), ms, run.cost - cost);
    }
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

  private evaluate(
    query: LiveQuery,
    run: Run,
    clock: TimestampProvider,
    known?: Result,
  ): { readonly result: QueryResult; readonly isShared?: boolean } {
    const { runtime, results, earlier } = this;
    const { state } = runtime;
    const reader = earlier?.replaced.size
      ? new EarlierReader(state, earlier.replaced)
      : new Reader(state);
    const evaluation = new Evaluation(runtime, clock, query, reader);
    const guards = known?.admission?.fields ? known : evaluation.runGuards();
    if (guards !== known) run.cost += guards.cost;
    if (guards.admission === undefined) return { result: [guards] };
    const shared = results.find(query, guards.admission, this);
    if (shared !== undefined) return { result: [guards, shared], isShared: true };
    const body = evaluation.runBody(guards.admission, guards.cost);
    run.cost += body.cost;
    results.offer(query, body, this);
    return { result: [guards, body] };
  }

  /** A batch that leaves keeps its results, so that its next round finds those that are valid. */
  private deliver({ batch, queries, results, leavesFor }: Run): void {
    const { app, report, timed } = this.runtime;
    const done = new Map<LiveQuery, QueryResult | null>();
    results.forEach((result, at) => {
      const query = queries[at] as LiveQuery;
      const last = result?.at(-1);
      query.tookMs = result?.reduce((sum, { tookMs }) => sum + tookMs, 0) ?? 0;
      if (last && 'fault' in last) report(last.fault, `query ${query.name}`);
      if (procedureOf(app, query.name)) timed(`query ${query.name}`, query.tookMs);
      if (!batch.stale.has(query)) return;
      if (leavesFor === undefined) batch.stale.delete(query);
      done.set(query, result);
      this.results.hold(query, result && last?.answer?.type !== 'error' ? result : [], this);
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

function isOver({ queries, results, leavesFor }: Run): boolean {
  return results.length === queries.length || leavesFor !== undefined;
}
