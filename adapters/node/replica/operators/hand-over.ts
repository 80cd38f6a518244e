/** A leader that stops first hands over to another voter, so that the others need no election. */
import type { Observable } from 'rxjs';
import { catchError, defer, delay, identity, of, race, switchMap, tap, timer } from 'rxjs';
import type { Priority } from '../../../../lib/index.js';
import type { StateMachine } from '../../../state-machine/state-machine.js';
import type { NodeParts } from '../node-parts.js';

/** A leader that stops waits at most this long for another node to take over. */
const handOverTimeoutMs = 1000;

interface Stopping extends Pick<NodeParts, 'options' | 'stop$' | 'timing' | 'tracker' | 'upkeep'> {
  readonly log: Pick<StateMachine<unknown, never, unknown>, 'transferLeadership'>;
  readonly setPriority: (priority: Priority) => void;
}

/** Emits when the loop must end. A second request to stop ends the wait. */
export function afterHandOver(node: Stopping): Observable<unknown> {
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
function handOver(node: Stopping): Observable<unknown> {
  const { log, tracker, upkeep: scheduler } = node;
  const { followAfterHandOverMs: followMs = 0 } = node.options;
  // The next leader must not hand over to this node.
  node.setPriority(0);
  const transferred$ = defer(() => log.transferLeadership(null)).pipe(
    tap(() => tracker.phase$.next('handedOver')),
    followMs > 0 ? delay(followMs, scheduler) : identity,
  );
  const late$ = timer(node.timing.scaled(handOverTimeoutMs), scheduler);
  return race(transferred$, late$).pipe(catchError(() => of(null)));
}
