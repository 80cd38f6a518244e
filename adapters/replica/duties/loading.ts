/** The duties of a node that loads its state. */
import type { Observable } from 'rxjs';
import {
  BehaviorSubject,
  combineLatest,
  distinctUntilChanged,
  filter,
  map,
  merge,
  of,
  skip,
  startWith,
  take,
  takeUntil,
} from 'rxjs';
import type { Priority, Recovered } from '../../../lib/config.js';
import { entryAt, lastIndex } from '../../../lib/entries.js';
import type { LogIndex } from '../../../lib/position.js';
import type { Rank } from '../../reducer/machine.js';
import type { NodeView } from '../node-view.js';
import { onEach } from './duty.js';
import { LoadingPriority, storedCommitIndex } from './loading-priority.js';

/**
 * Reports when the state may be shown: it has all that the store knows to be committed. A store may
 * know too little, so an unchanged initial state counts only when no stored command is left.
 */
export function awaitStoredState<S>(node: NodeView<S>): Observable<never> {
  const { tracker, replicated, core, store, options } = node;
  const committed = storedCommitIndex(store.recovered);
  const lastData = lastDataIndex(store.recovered);
  const hasSnapshot = store.recovered.snapshot !== null;
  const isLoaded = (applied: LogIndex): boolean => {
    if (lastData === 0) return true;
    if (applied < committed) return false;
    // Until the replay has passed, only the state of the snapshot is visible.
    if (options.application.replay?.isPending === true) return hasSnapshot;
    // A leader may have cut off the last stored commands.
    return replicated.hasData || applied >= Math.min(lastData, core.node.log.lastPosition.index);
  };
  const loaded$ = tracker.applied$.pipe(startWith(0), filter(isLoaded), take(1));
  return onEach(loaded$, () => tracker.onLoaded());
}

/** The index of the last stored command, or else of the snapshot. 0: the store has no data. */
export function lastDataIndex({ entries, snapshot }: Recovered): LogIndex {
  if (entries !== null) {
    for (let index = lastIndex(entries); index > entries.prevPosition.index; index -= 1) {
      if (entryAt(entries, index)?.type === 'command') return index;
    }
  }
  return snapshot?.position.index ?? 0;
}

/** Also applies the rank that the application asks for. */
export function lowerPriorityWhileLoading<S>(node: NodeView<S>): Observable<never> {
  const { tracker, store, action$, priority$, stop$ } = node;
  const own$ = new BehaviorSubject(tracker.current.priority);
  const changed$ = combineLatest([own$, node.options.application.rank$ ?? of<Rank>('usual')]).pipe(
    map(([priority, rank]) => ranked(priority, rank)),
    distinctUntilChanged(),
    skip(1),
  );
  const duties = [
    onEach(changed$, (priority) => priority$.next({ type: 'priorityChanged', priority })),
  ];
  if (store.reader !== undefined) {
    const loading = new LoadingPriority(own$.value, store.recovered, (next) => own$.next(next));
    own$.next(loading.current);
    duties.push(
      onEach(action$, (action) => loading.onAction(action)),
      onEach(tracker.applied$, (index) => loading.onApplied(index)),
    );
  }
  return merge(...duties).pipe(takeUntil(stop$));
}

/** The same for all nodes of the first rank, so that they do not hand over to each other. */
const firstPriority = 2 ** 30;

function ranked(priority: Priority, rank: Rank): Priority {
  if (rank === 'usual' || priority === 0 || priority === 'never') return priority;
  return rank === 'first' ? Math.max(priority, firstPriority) : 0;
}
