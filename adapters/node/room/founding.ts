/**
 * A page with `create` and an empty store begins as a newcomer, and founds the room only if it
 * finds none. Each online member answers a new page at once, and sends a frame in each tick.
 *
 *     link         --c------      c: it reaches the relay
 *     ticks        ---t--t--
 *     foundRoom    ------f--      f: no member has answered
 */
import type { Observable } from 'rxjs';
import { filter, interval, map, of, skip, startWith, switchMap, take, takeWhile } from 'rxjs';
import { isInDiagram } from '../../clock/internal.js';
import { onEach } from '../replica/duties/duty.js';
import type { OwnView } from '../replica/duties/own-view.js';
import type { Identity } from './identity.js';
import { randomId } from './identity.js';
import { foundingTicks } from './limits.js';
import type { Presence } from './presence.js';

/** In a marble diagram, a Subject brings the answers in fewer steps, all within one frame. */
const answerSteps = 16;

export function foundRoom(
  { id, log, scheduler }: OwnView,
  presence: Presence,
  identity: Identity,
): Observable<never> {
  const [ticks, asked$] = isInDiagram()
    ? [0, interval(0, scheduler).pipe(skip(answerSteps), take(1))]
    : [foundingTicks, of(0)];
  const alone$ = asked$.pipe(
    switchMap(() => presence.changed$.pipe(startWith(null))),
    map(() => identity.history),
    takeWhile((history) => history === null),
    filter(() => presence.isConnectedFor(ticks) && !presence.seesRoom),
  );
  return onEach(alone$, () => {
    identity.history = randomId();
    presence.announce();
    // It fails only if the node ends, which the room reports.
    log.createCluster([id]).catch(() => undefined);
  });
}
