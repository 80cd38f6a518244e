/** Keeps the results that queries hold, finds them for others, and notices when they are stale. */
import type { Key } from '../../store/index.js';
import type { Admission, Path } from './admission.js';
import { Dependencies } from './dependencies.js';
import type { EarlierState } from './earlier-state.js';
import type { QueryCall, QueryResult, Result } from './evaluation.js';
import type { TimedQuery } from './query-times.js';

export interface LiveQuery extends QueryCall, TimedQuery {
  /** Of its last run. */
  held: QueryResult;
  readonly onStale: () => void;
}

/** One state of the store, and the bodies that have run on it. */
export interface Moment {
  readonly revision: number;
  readonly bodies: Map<string, Result>;
  /** Set when it outlasts a slice. */
  readonly earlier: EarlierState | undefined;
}

/** Of one name: the different sets of paths that its body has read. */
const maxShapes = 16;

export class Results {
  private readonly dependencies = new Dependencies<Result>();
  /** Each is valid from its revision until now. */
  private readonly current = new Map<Result, { revision: number; holders: Set<LiveQuery> }>();
  private readonly bodies = new Map<string, Result>();
  private readonly shapes = new Map<string, readonly (readonly Path[])[]>();

  /** The body's result for another user, whose context was equal in all that the body has read. */
  find({ name, call }: QueryCall, admission: Admission, moment: Moment): Result | undefined {
    for (const paths of this.shapes.get(name) ?? []) {
      const own = admission.keyOf(paths);
      if (own === null) continue;
      const key = call + own;
      const found = moment.bodies.get(key) ?? this.validAt(moment, this.bodies.get(key));
      if (found !== undefined) return found;
    }
    return undefined;
  }

  validAt({ revision }: Moment, result: Result | undefined): Result | undefined {
    const known = result && this.current.get(result);
    return known && known.revision <= revision ? result : undefined;
  }

  offer({ name }: QueryCall, body: Result, moment: Moment): void {
    const { key, paths } = body;
    if (key === undefined || paths === undefined) return;
    moment.bodies.set(key, body);
    const others = this.shapes.get(name)?.filter((each) => each.join() !== paths.join()) ?? [];
    this.shapes.set(name, [paths, ...others].slice(0, maxShapes));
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

  private readonly invalidate = (result: Result): void => {
    const holders = this.current.get(result)?.holders ?? [];
    result.isStale = true;
    this.remove(result);
    for (const query of holders) query.onStale();
  };

  private add(result: Result, revision: number): void {
    this.current.set(result, { revision, holders: new Set() });
    this.dependencies.add(result, result);
    if (result.key !== undefined) this.bodies.set(result.key, result);
  }

  private remove(result: Result): void {
    const { key = '' } = result;
    this.current.delete(result);
    this.dependencies.remove(result, result);
    if (this.bodies.get(key) === result) this.bodies.delete(key);
  }
}
