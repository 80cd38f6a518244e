/** Activates the format that the machine wants, when all members can read it. */
import type { Observable } from 'rxjs';
import {
  catchError,
  distinctUntilChanged,
  EMPTY,
  exhaustMap,
  finalize,
  from,
  ignoreElements,
  map,
  startWith,
  switchMap,
  takeWhile,
  timer,
} from 'rxjs';
import { abilities, lacking } from '../formats.js';
import type { OwnView } from './own-view.js';

const retryMs = 500;

/** An older node that returns afterwards ends at this entry, and so can't drift apart. */
export function upgradeLog(node: OwnView): Observable<never> {
  const { tracker, log, scheduler, report } = node;
  const { format } = node.machine;
  const proposeIfCommon = (wanted: number): Observable<unknown> => {
    const { config } = tracker.current;
    return from(node.askMembers()).pipe(
      map((members) => lacking(members, abilities.logFormat(wanted))),
      switchMap((awaited) => {
        report.onUpgradeAwaits(awaited);
        const isCommon = awaited.length === 0 && tracker.current.config === config;
        return isCommon && format.active < wanted ? log.dispatch({ upgrade: wanted }) : EMPTY;
      }),
    );
  };
  // The log may have an upgrade that is not applied yet. An `await` would never end in a diagram.
  const propose = (wanted: number): Observable<unknown> =>
    from(log.read()).pipe(
      switchMap(() => proposeIfCommon(wanted)),
      catchError(() => EMPTY),
    );
  const due$ = timer(0, retryMs, scheduler).pipe(
    map(() => format.wanted),
    takeWhile((wanted) => format.active < wanted),
    // A former leader must not name members that were upgraded since.
    finalize(() => report.onUpgradeAwaits([])),
  );
  return tracker.applied$.pipe(
    startWith(0),
    map(() => format.active < format.wanted),
    distinctUntilChanged(),
    switchMap((isDue) => (isDue ? tracker.whileLeader(due$) : EMPTY)),
    exhaustMap(propose),
    ignoreElements(),
  );
}
