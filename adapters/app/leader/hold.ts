/**
 * While the data has the key `$hold`, no leader runs a timer, a task or a cron. Only `rxraft
 * restore` writes that key, before the first start, and `rxraft resume` deletes it.
 */
import type { Observable } from 'rxjs';
import { defer, filter, switchMap, take } from 'rxjs';
import type { NodeView } from '../../replica/index.js';
import { ownKeys } from '../data/layout.js';
import { holdNotice } from '../data/notices.js';
import type { Runtime } from '../run/runtime.js';
import type { Draft } from './draft.js';

export const resumeCall = '$resume';

/** False: there was no hold. */
export function endHold(draft: Draft): boolean {
  const isHeld = draft.get(ownKeys.hold) !== null;
  if (isHeld) draft.write(ownKeys.hold, null);
  return isHeld;
}

/** Subscribes to `work$` as soon as the loaded data has no hold, and warns if it has to wait. */
export function afterHold<T>(
  runtime: Runtime,
  node: NodeView,
  work$: Observable<T>,
): Observable<T> {
  const isFree = (): boolean => runtime.state.store.keys.get(ownKeys.hold) === null;
  return defer(() => {
    if (isFree()) return work$;
    runtime.warn(`${node.id} ${holdNotice}`);
    return node.tracker.applied$.pipe(
      filter(isFree),
      take(1),
      switchMap(() => work$),
    );
  });
}
