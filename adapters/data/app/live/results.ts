/** Keeps the results that queries hold, finds them for others, and notices when they are stale. */
import type { Key } from '../../store/internal.js';
import type { Answer } from '../wire/answer.js';
import { isRefusal } from '../wire/errors.js';
import { Dependencies } from './dependencies.js';
import type { EarlierState } from './earlier-state.js';
import type { QueryCall, QueryResult, Result } from './evaluation.js';

export interface LiveQuery extends QueryCall {
  /** Both are of its last run. */
  held: QueryResult;
  tookMs: number;
  readonly onStale: () => void;
  /** It holds the result of a refusal like that of a value. */
  readonly recovers: boolean;
}

export function isEndedBy({ recovers }: LiveQuery, answer: Answer | undefined): boolean {
  return answer?.type === 'error' && !(recovers && isRefusal(answer.error));
}

/** One state of the store, and the shared bodies that have run on it. */
export interface Moment {
  readonly revision: number;
  readonly bodies: Map<string, Result>;
  /** Set when it outlasts a slice. */
  readonly earlier: EarlierState | undefined;
}

export class Results {
  private readonly dependencies = new Dependencies<Result>();
  /** Each is valid from its revision until now. */
  private readonly current = new Map<Result, { revision: number; holders: Set<LiveQuery> }>();
  private readonly bodies = new Map<string, Result>();

  findShared(key: string, moment: Moment): Result | undefined {
    return moment.bodies.get(key) ?? this.validAt(moment, this.bodies.get(key));
  }

  validAt({ revision }: Moment, result: Result | undefined): Result | undefined {
    const known = result && this.current.get(result);
    return known && known.revision <= revision ? result : undefined;
  }

  /** Replaces what the query holds. It may be stale at once. */
  hold(query: LiveQuery, results: QueryResult, { revision, earlier }: Moment): void {
    this.release(query, results);
    for (const result of results) {
      if (!this.current.has(result)) {
        result.isStale ||= earlier?.hasReplaced(result) ?? false;
        if (!result.isStale) this.add(result, revision);
      }
      this.current.get(result)?.holders.add(query);
      if (result.isStale) query.onStale();
    }
  }

  release(query: LiveQuery, kept: QueryResult = []): void {
    for (const result of query.held) {
      const holders = kept.includes(result) ? undefined : this.current.get(result)?.holders;
      if (holders?.delete(query) && holders.size === 0) this.remove(result);
    }
    query.held = kept;
  }

  onChange(key: Key): void {
    this.dependencies.forReadersOf(key, this.invalidate);
  }

  invalidateAll(): void {
    for (const result of this.current.keys()) this.invalidate(result);
  }

  readonly invalidate = (result: Result): void => {
    const holders = this.current.get(result)?.holders ?? [];
    result.isStale = true;
    this.remove(result);
    for (const query of holders) query.onStale();
  };

  private add(result: Result, revision: number): void {
    this.current.set(result, { revision, holders: new Set() });
    this.dependencies.add(result, result);
    if (result.sharedKey !== undefined) this.bodies.set(result.sharedKey, result);
  }

  private remove(result: Result): void {
    const { sharedKey: key = '' } = result;
    this.current.delete(result);
    this.dependencies.remove(result, result);
    if (this.bodies.get(key) === result) this.bodies.delete(key);
  }
}
