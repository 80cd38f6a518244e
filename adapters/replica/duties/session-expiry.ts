/** Limits the age of request ids. The log measures it, so that all nodes drop the same ids. */
import type { Observable } from 'rxjs';
import { exhaustMap, filter, ignoreElements, interval } from 'rxjs';
import type { NodeView } from '../node-view.js';
import { askMembers } from '../peers.js';
import { expiryVersion } from '../requests/command-log.js';

const hourMs = 3_600_000;

/** Logs an expiry after each hour in which this node leads, if all members can read it. */
export function expireSessions<S>(node: NodeView<S>): Observable<never> {
  const { replicated, scheduler, state, tracker } = node;
  const propose = async (): Promise<void> => {
    const members = await askMembers(node);
    if (members.some((member) => (member?.logFormat ?? 0) < expiryVersion)) return;
    await state.machine.dispatch({ expire: true }).catch(() => undefined);
  };
  return tracker.whileLeader(interval(hourMs, scheduler)).pipe(
    filter(() => !replicated.sessions.isEmpty),
    exhaustMap(propose),
    ignoreElements(),
  );
}
