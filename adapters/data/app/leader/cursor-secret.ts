/** Stores the secret of cursors in data of 0.8, without waiting for the app's next write. */
import type { Observable } from 'rxjs';
import { concatMap, filter, ignoreElements, noop, startWith, take } from 'rxjs';
import type { NodeView } from '../../../node/replica/internal.js';
import type { Key } from '../../store/internal.js';
import type { AppState } from '../data/app-state.js';
import { ownKeys } from '../data/layout.js';
import type { Commit } from './leader.js';
import { untilLogged } from './leader.js';

/** Each first transaction has the secret if the data lacks it, so an empty job is enough. */
export function storeCursorSecret(
  state: AppState,
  { tracker, scheduler }: NodeView,
  commit$: Commit,
): Observable<never> {
  const has = (key: Key): boolean => !!state.tryRead((keys) => keys.get(key));
  return tracker.applied$.pipe(
    startWith(0),
    filter(() => has(ownKeys.chain)),
    take(1),
    filter(() => !has(ownKeys.cursors)),
    concatMap(() => commit$(noop).pipe(untilLogged(scheduler))),
    ignoreElements(),
  );
}
