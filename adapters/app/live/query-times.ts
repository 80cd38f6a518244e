/** How long a query may block its node. */
import type { TimestampProvider } from 'rxjs';
import { AppError, codes } from '../errors.js';
import { maxRunMs } from '../runtime.js';

export const queryLimitsMs = {
  /** Less than a page waits for a pong. Then the query runs again as a slow one. */
  usual: 1000,
  /** Its page is first asked to wait, so that it does not carry the query to the next node. */
  slow: maxRunMs,
  /** For a name that was aborted. Less than an election timeout; other inputs still work. */
  suspect: 200,
};

const suspectMs = 600_000;

export interface TimedQuery {
  readonly name: string;
  /** Of its last run. */
  tookMs: number;
}

export class QueryTimes {
  private readonly suspectUntil = new Map<string, number>();

  constructor(private readonly clock: TimestampProvider) {}

  limitMsOf({ name, tookMs }: TimedQuery): number {
    const until = this.suspectUntil.get(name);
    if (until !== undefined && this.clock.now() < until) return queryLimitsMs.suspect;
    return tookMs < queryLimitsMs.usual ? queryLimitsMs.usual : queryLimitsMs.slow;
  }

  /** Null: the query gets more time. */
  onStopped(query: TimedQuery, limitMs: number): AppError | null {
    query.tookMs = limitMs;
    if (limitMs === queryLimitsMs.usual) return null;
    if (limitMs === queryLimitsMs.slow) {
      this.suspectUntil.set(query.name, this.clock.now() + suspectMs);
    }
    const why = limitMs === queryLimitsMs.slow ? '' : ', because an earlier run did not end';
    return new AppError(
      codes.aborted,
      `the query ${query.name} was stopped after ${limitMs} ms${why}: look for an endless loop`,
    );
  }
}
