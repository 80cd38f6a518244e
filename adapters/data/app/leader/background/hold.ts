/**
 * While the data has the key `$hold`, no timer, task or cron of the app begins. `rxraft hold`,
 * `restore` and `recover` write that key, and `rxraft resume` deletes it.
 *
 * The leader stops the work when it applies the key. The jobs between the write and that moment
 * ask `isHeldIn`.
 */
import type { Observable } from 'rxjs';
import {
  catchError,
  defer,
  distinctUntilChanged,
  EMPTY,
  map,
  merge,
  startWith,
  switchMap,
} from 'rxjs';
import type { NodeView } from '../../../../node/replica/internal.js';
import { onEach } from '../../../../node/replica/internal.js';
import { ownKeys } from '../../data/layout.js';
import { holdNotice } from '../../data/notices.js';
import { isHeld } from '../../data/work.js';
import { plainValues } from '../../model/users.js';
import type { Runtime } from '../../run/runtime.js';
import type { Draft } from '../draft.js';
import { excuseTerm } from '../supervision/orderly-ends.js';

export const holdCall = '$hold';
export const resumeCall = '$resume';

/** Includes the writes that are not applied yet. */
export function isHeldIn(draft: Draft): boolean {
  return draft.current(ownKeys.hold) !== null;
}

/** False: the app was on hold already. `term`: of this leader, whose attempts the hold aborts. */
export function beginHold(draft: Draft, term: number): boolean {
  if (isHeldIn(draft)) return false;
  draft.put(ownKeys.hold, plainValues.encode(true));
  excuseTerm(draft, term);
  return true;
}

/** False: there was no hold. */
export function endHold(draft: Draft): boolean {
  const wasHeld = isHeldIn(draft);
  if (wasHeld) draft.write(ownKeys.hold, null);
  return wasHeld;
}

/** Switches between the two, as the applied data says, and warns when a hold begins. */
export function byHold(
  { state, warn }: Runtime,
  { id, tracker, log }: NodeView,
  { free$, held$ }: Record<'free$' | 'held$', Observable<never>>,
): Observable<never> {
  // A leader that still applies its stored log may pass a hold that has ended.
  const warning$ = onEach(
    defer(() => log.read()),
    () => warn(`${id} ${holdNotice}`),
  ).pipe(catchError(() => EMPTY));
  return tracker.applied$.pipe(
    startWith(0),
    map(() => isHeld(state)),
    distinctUntilChanged(),
    switchMap((holds) => (holds ? merge(warning$, held$) : free$)),
  );
}
