/** A leader that stops first hands over to another voter, so that the others need no election. */
import type { Observable } from 'rxjs';
import { catchError, defer, delay, identity, of, race, switchMap, tap, timer } from 'rxjs';
import type { NodeView } from '../node-view.js';

/** A leader that stops waits at most this long for another node to take over. */
const handOverTimeoutMs = 1000;

/** Emits when the loop must end. A second request to stop ends the wait. */
export function afterHandOver<S>(node: NodeView<S>): Observable<unknown> {
  const { stop$, tracker } = node;
  return stop$.pipe(
    switchMap((mode, earlier) => {
      if (mode === 'halt') return of(null);
      const { role, config } = tracker.current;
      const canHandOver = role === 'leader' && config.voters.length > 1 && earlier === 0;
      return (canHandOver ? handOver(node) : of(null)).pipe(tap(() => tracker.retire()));
    }),
  );
}

/** Emits when another node leads, or if none takes over in time. */
function handOver<S>(node: NodeView<S>): Observable<unknown> {
  const { state, tracker, scheduler } = node;
  const { followAfterHandOverMs: followMs = 0 } = node.options;
  // The next leader must not hand over to this node.
  node.priority$.next({ type: 'priorityChanged', priority: 0 });
  const transferred$ = defer(() => state.machine.transferLeadership(null)).pipe(
    tap(() => tracker.phase$.next('handedOver')),
    followMs > 0 ? delay(followMs, scheduler) : identity,
  );
  return race(transferred$, timer(handOverTimeoutMs, scheduler)).pipe(catchError(() => of(null)));
}
