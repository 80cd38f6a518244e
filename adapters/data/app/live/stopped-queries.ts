/**
 * Holds back the queries of a user after one has exceeded `maxRunMs`. A guard that loops would
 * otherwise block the node once for each query of that page.
 */
import type { Observable, SchedulerLike } from 'rxjs';
import { takeUntil, timer } from 'rxjs';
import { maxDelayMs } from '../../../clock/internal.js';
import { toKey } from '../../store/internal.js';
import { failure } from '../wire/answer.js';
import type { RanTooLong } from '../run/run-limit.js';
import { queryTimes } from '../wire/time-limits.js';
import { userKeyOf } from '../model/users.js';
import type { QueryCall, Result } from './evaluation.js';
import { waiting } from './evaluation.js';

interface Stop {
  readonly call: string;
  readonly sharedKey: string | undefined;
  /** What the stopped call gets meanwhile, as when its page reconnects. */
  readonly failed: Result;
  /** What the user's other queries get. */
  waiting: Result;
}

export class StoppedQueries {
  /** Each entry takes `maxRunMs` to make, so there are only a few. */
  private readonly byUser = new Map<string, Stop>();

  /** `invalidate`: runs the queries that have this result again. */
  constructor(
    private readonly maxRunMs: number,
    private readonly scheduler: SchedulerLike,
    private readonly ended$: Observable<unknown>,
    private readonly invalidate: (result: Result) => void,
  ) {}

  add(query: QueryCall, sharedKey: string | undefined, error: RanTooLong): void {
    const user = userOf(query);
    const failed = { ...waiting(), answer: failure(error) };
    const stop = { call: query.call, sharedKey, failed, waiting: waiting() };
    this.byUser.set(user, stop);
    timer(Math.min(queryTimes.holdBackLimits * this.maxRunMs, maxDelayMs), this.scheduler)
      .pipe(takeUntil(this.ended$))
      .subscribe(() => {
        this.byUser.delete(user);
        this.invalidate(stop.waiting);
      });
  }

  /** Undefined: the query may run. */
  resultFor(query: QueryCall): Result | undefined {
    const stop = this.byUser.size > 0 ? this.byUser.get(userOf(query)) : undefined;
    if (stop?.waiting.isStale) stop.waiting = waiting();
    return stop?.call === query.call ? stop.failed : stop?.waiting;
  }

  /** Users who share a body also share its stop, or each would repeat the loop. */
  sharedResult(key: string): Result | undefined {
    return [...this.byUser.values()].find(({ sharedKey }) => sharedKey === key)?.failed;
  }
}

/** The calls of tasks have a user, but no id. */
function userOf({ caller }: QueryCall): string {
  return userKeyOf(caller) || toKey(caller.encodedUser);
}
