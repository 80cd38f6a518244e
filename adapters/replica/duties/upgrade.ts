/** Logs that all members can apply the newer commands of the application. */
import type { Observable } from 'rxjs';
import {
  EMPTY,
  exhaustMap,
  filter,
  finalize,
  ignoreElements,
  map,
  startWith,
  switchMap,
  take,
  takeWhile,
  timer,
} from 'rxjs';
import { uniqueNodes } from '../../../lib/cluster-config.js';
import type { NodeView } from '../node-view.js';
import { askMembers } from '../peers.js';
import { upgradeVersion } from '../requests/command-log.js';

const retryMs = 500;

/** An older node that returns afterwards ends at this entry, and so can't drift apart. */
export function upgradeLog<S>(node: NodeView<S>): Observable<never> {
  const { tracker, state, scheduler } = node;
  const { upgrade } = node.options.application;
  if (upgrade === undefined) return EMPTY;
  const propose = async (): Promise<void> => {
    // The log may have an upgrade that is not applied yet.
    await state.machine.read();
    const { id, config } = tracker.current;
    const members = await askMembers(node);
    upgrade.awaited = uniqueNodes(config)
      .filter((each) => each !== id)
      .filter((_, at) => (members[at]?.logFormat ?? 0) < upgradeVersion);
    if (upgrade.isDone || upgrade.awaited.length > 0 || tracker.current.config !== config) return;
    await state.machine.dispatch({ upgrade: true });
  };
  const due$ = timer(0, retryMs, scheduler).pipe(
    map(() => upgrade.isDone),
    takeWhile((isDone) => !isDone),
    // A former leader must not name members that were upgraded since.
    finalize(() => (upgrade.awaited = [])),
  );
  return tracker.applied$.pipe(
    startWith(0),
    filter(() => upgrade.isWanted !== false),
    take(1),
    switchMap(() => tracker.whileLeader(due$)),
    exhaustMap(() => propose().catch(() => undefined)),
    ignoreElements(),
  );
}
