/** The duties that keep the status and the address book up to date. */
import type { Observable } from 'rxjs';
import { merge } from 'rxjs';
import type { NodeView } from '../node-view.js';
import { historyNote } from '../state/notes.js';
import { observedBy, onEach } from './duty.js';

export function trackStatus<S>(node: NodeView<S>): Observable<never> {
  const { tracker, history$, replicated, recent, state, store } = node;
  return merge(
    observedBy<S>(tracker)(node),
    onEach(state.machine.appliedIndex$, (index) => {
      const history = history$.value === null ? replicated.notes.get(historyNote) : undefined;
      if (history !== undefined) history$.next(history);
      store.noteCommitted?.(index);
      tracker.onApplied(index, replicated.application.versions?.active);
      recent.notify();
    }),
  );
}

export function logAddresses<S>({ addresses, store, tracker }: NodeView<S>): Observable<never> {
  addresses.readLog(store.recovered.entries);
  return onEach(tracker.applied$, () => addresses.logMoves());
}
