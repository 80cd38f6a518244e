/** Limits the age of request ids. */
import type { Observable } from 'rxjs';
import { exhaustMap, filter, ignoreElements, interval, merge, scheduled } from 'rxjs';
import { ageStepMs } from '../state/evicted-ids.js';
import type { OwnView } from './own-view.js';

const hourMs = 3_600_000;

/**
 * Logs an expiry after each hour in which this node leads, so that all nodes drop the same ids. The
 * evicted ids age by a timer: it may be late, but unlike the time of day it never jumps ahead.
 */
export function expireSessions(node: OwnView): Observable<never> {
  const { replicated, scheduler, log, tracker } = node;
  const expiries$ = tracker.whileLeader(interval(hourMs, scheduler)).pipe(
    filter(() => !replicated.sessions.isEmpty),
    exhaustMap(() => log.dispatch({ expire: true }).catch(() => undefined)),
  );
  const aging$ = interval(ageStepMs, scheduler).pipe(
    exhaustMap(() => scheduled(replicated.sessions.ageEvicted(), scheduler)),
  );
  return merge(expiries$, aging$).pipe(ignoreElements());
}
