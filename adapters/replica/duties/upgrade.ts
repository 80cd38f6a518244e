/** Activates the format that the machine wants, when all members can read it. */
import type { Observable } from 'rxjs';
import {
  distinctUntilChanged,
  EMPTY,
  exhaustMap,
  finalize,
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
  const propose = async (wanted: number): Promise<void> => {
    // The log may have an upgrade that is not applied yet.
    await log.read();
    const { config } = tracker.current;
    const awaited = lacking(await node.askMembers(), abilities.logFormat(wanted));
    report.onUpgradeAwaits(awaited);
    if (format.active >= wanted || awaited.length > 0 || tracker.current.config !== config) return;
    await log.dispatch({ upgrade: wanted });
  };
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
    exhaustMap((wanted) => propose(wanted).catch(() => undefined)),
    ignoreElements(),
  );
}
