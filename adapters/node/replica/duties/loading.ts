/** The duties of a node that loads its state. */
import type { Observable } from 'rxjs';
import {
  BehaviorSubject,
  combineLatest,
  distinctUntilChanged,
  filter,
  map,
  merge,
  skip,
  startWith,
  take,
} from 'rxjs';
import type { LogIndex, Priority, Recovered } from '../../../../lib/index.js';
import type { Rank } from '../machine.js';
import type { NodeView } from '../node-view.js';
import { onEach } from './duty.js';
import { LoadingPriority } from './loading-priority.js';
import type { OwnView } from './own-view.js';

/**
 * Reports when the state may be shown: it has all that the store knows to be committed. A store may
 * know too little, so an unchanged initial state counts only when no stored command is left.
 */
export function awaitStoredState(node: OwnView): Observable<never> {
  const { tracker, replicated, machine, report } = node;
  const { commit: committed, lastData, snapshot } = node.stored;
  const isLoaded = (applied: LogIndex): boolean => {
    if (lastData === 0) return true;
    if (applied < committed) return false;
    // Until the replay has passed, only the state of the snapshot is visible.
    if (machine.replay.isPending) return snapshot > 0;
    // A leader may have cut off the last stored commands.
    return replicated.hasData || applied >= Math.min(lastData, node.lastPosition().index);
  };
  const loaded$ = tracker.applied$.pipe(startWith(0), filter(isLoaded), take(1));
  return onEach(loaded$, () => report.onLoaded());
}

/**
 * Each change of the priority: by the rank of the machine, and while the node loads its state.
 * `recovered`: null if the log is in memory, and so loads at once.
 */
export function priorities(
  { tracker, action$ }: NodeView,
  rank$: Observable<Rank>,
  recovered: Recovered | null,
): Observable<Priority> {
  const own$ = new BehaviorSubject(tracker.current.priority);
  const changed$ = combineLatest([own$, rank$]).pipe(
    map(([priority, rank]) => ranked(priority, rank)),
    distinctUntilChanged(),
    skip(1),
  );
  if (recovered === null) return changed$;
  const loading = new LoadingPriority(own$.value, recovered, (next) => own$.next(next));
  own$.next(loading.current);
  return merge(
    changed$,
    onEach(action$, (action) => loading.onAction(action)),
    onEach(tracker.applied$, (index) => loading.onApplied(index)),
  );
}

/** The same for all nodes of the first rank, so that they do not hand over to each other. */
const firstPriority = 2 ** 30;

function ranked(priority: Priority, rank: Rank): Priority {
  if (rank === 'usual' || priority === 0 || priority === 'never') return priority;
  return rank === 'first' ? Math.max(priority, firstPriority) : 0;
}
