/**
 * Asks the followers for a little patience while the leader has slow queries. They run at any
 * change, so the request stands. A query of several seconds still moves the leadership away, which
 * frees the users of the other nodes.
 */
import type { Observable } from 'rxjs';
import {
  distinctUntilChanged,
  ignoreElements,
  map,
  retry,
  startWith,
  switchMap,
  timer,
} from 'rxjs';
import type { NodeView } from '../../replica/index.js';
import type { AppState } from '../data/app-state.js';
import { decodeRecord } from '../data/app-state.js';
import { ownKeys } from '../data/layout.js';
import type { Runtime } from '../runtime.js';
import { plainValues } from '../users.js';
import type { Chain } from './chain.js';
import { commit } from './timer-queue.js';

const patienceMs = 1500;
const standsMs = 600_000;
const retryMs = 1000;

export function patienceForQueries(state: AppState, term: number): number {
  const announced = state.ifLoaded((keys) => decodeRecord(keys.get(ownKeys.queries)));
  return announced === term ? patienceMs : 0;
}

export function announceSlowQueries(
  { slowQuery$ }: Runtime,
  { tracker, scheduler }: NodeView,
  chain: Chain,
): Observable<never> {
  const write = (isSlow: boolean): Observable<void> =>
    commit(chain, scheduler, (draft) => {
      if (isSlow) draft.put(ownKeys.queries, plainValues.encode(tracker.current.term));
      else draft.write(ownKeys.queries, null);
    }).pipe(retry({ delay: () => timer(retryMs, scheduler) }));
  return slowQuery$.pipe(
    switchMap(() =>
      timer(standsMs, scheduler).pipe(
        map(() => false),
        startWith(true),
      ),
    ),
    distinctUntilChanged(),
    switchMap((isSlow) => tracker.whileLeader(write(isSlow))),
    ignoreElements(),
  );
}
