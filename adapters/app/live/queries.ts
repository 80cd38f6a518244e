/** Runs queries on the applied state, and tells each one when something that it read changes. */
import type { SchedulerLike } from 'rxjs';
import type { Answer } from '../answer.js';
import { failure } from '../answer.js';
import { databaseOf } from '../data/database.js';
import { ownKeys } from '../data/layout.js';
import type { Reads } from '../data/reader.js';
import { Reader } from '../data/reader.js';
import { isUnavailable, publicError } from '../errors.js';
import type { Runtime } from '../runtime.js';
import { isFault } from '../runtime.js';
import { jsonOf, parseInput } from '../schema.js';
import type { Caller } from '../users.js';
import { reachable } from '../users.js';
import { Dependencies } from './dependencies.js';

export interface LiveQuery {
  readonly name: string;
  /** The name and the encoded input. */
  readonly call: string;
  readonly input: () => unknown;
  readonly caller: Caller;
  /** Called once after each run. */
  readonly onStale: () => void;
}

export interface QueryResult {
  readonly answer: Answer;
  /** Null: it has failed. */
  readonly reads: Reads | null;
  readonly cost: number;
}

/** The longest time for which a result is kept for other users. */
const sharedMs = 100;

export class Queries {
  private readonly dependencies = new Dependencies<LiveQuery>();
  private readonly current = new Map<LiveQuery, Reads>();
  /** The results at this state that did not use `user`. */
  private readonly shared = new Map<string, QueryResult>();
  private isClearingDue = false;

  constructor(
    private readonly runtime: Runtime,
    private readonly scheduler: SchedulerLike,
  ) {
    const invalidate = (query: LiveQuery): void => {
      this.forget(query);
      query.onStale();
    };
    const invalidateAll = (): void => {
      this.shared.clear();
      for (const query of this.current.keys()) invalidate(query);
    };
    runtime.state.dropped$.subscribe(invalidateAll);
    runtime.state.change$.subscribe(({ key }) => {
      if (this.shared.size > 0) this.shared.clear();
      if (key.startsWith(ownKeys.migrations)) invalidateAll();
      else this.dependencies.forReadersOf(key, invalidate);
    });
  }

  /** Null: a table that it needs is being migrated. */
  run(query: LiveQuery, maxCost: number): QueryResult | null {
    this.forget(query);
    const result = this.evaluate(query, maxCost);
    if (result?.reads) {
      this.current.set(query, result.reads);
      this.dependencies.add(query, result.reads);
    }
    return result;
  }

  forget(query: LiveQuery): void {
    const reads = this.current.get(query);
    if (reads !== undefined) this.dependencies.remove(query, reads);
    this.current.delete(query);
  }

  private evaluate({ name, call, input, caller }: LiveQuery, maxCost: number): QueryResult | null {
    const { app, state, report } = this.runtime;
    const reader = new Reader(state);
    try {
      const query = reachable(app, 'query', name, caller);
      const known = caller.isTrusted ? undefined : this.shared.get(call);
      if (known !== undefined && known.cost <= maxCost) return known;
      let isPersonal = caller.isTrusted;
      const context = {
        db: databaseOf(reader),
        get user(): unknown {
          isPersonal = true;
          return caller.user;
        },
      };
      const value = reader.run('a query', maxCost, () =>
        query.run(context, parseInput(query.input, input())),
      );
      const result: QueryResult = {
        answer: { type: 'next', json: jsonOf(value) },
        reads: reader,
        cost: reader.cost,
      };
      if (!isPersonal) this.share(call, result);
      return result;
    } catch (error) {
      if (isUnavailable(error)) return null;
      if (isFault(error)) report(error, `query ${name}`);
      return { answer: failure(publicError(error)), reads: null, cost: reader.cost };
    } finally {
      reader.isClosed = true;
    }
  }

  private share(call: string, result: QueryResult): void {
    this.shared.set(call, result);
    if (this.isClearingDue) return;
    this.isClearingDue = true;
    this.scheduler.schedule(() => {
      this.isClearingDue = false;
      this.shared.clear();
    }, sharedMs);
  }
}
