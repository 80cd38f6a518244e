/** A leader sends nothing to a node that is not a member, so that node has to ask. */
import type { Observable } from 'rxjs';
import { exhaustMap, filter, from, interval, map, mergeMap, of, switchMap, take } from 'rxjs';
import { uniqueNodes } from '../../../../lib/index.js';
import { statusOf } from '../peers.js';
import type { NodeStatus } from '../protocol.js';
import { onEach } from './duty.js';
import type { OwnView } from './own-view.js';

/** Longer than an election, and shorter than the default timeout of a request. */
const checkMs = 2000;

/** For the node's own program. */
export const notMemberNotice =
  'is not a member of the cluster: add it with changeVoters on a member. ' +
  'If it was removed, stop it';

/** While this node has no leader, looks for a leader whose configuration lacks it. */
export function checkMembership(node: OwnView): Observable<never> {
  const { id, initialVoters, tracker, addresses, connect, scheduler, report } = node;
  const leads = (status: NodeStatus | null): status is NodeStatus =>
    status?.role === 'leader' && status.term >= tracker.current.term;
  const isLeftOut = (): Observable<boolean> => {
    const { config, isRemoved } = tracker.current;
    const known = new Set([...addresses.known, ...initialVoters, ...uniqueNodes(config)]);
    if (isRemoved || (config.voters.length === 0 && known.size === 0)) return of(true);
    known.delete(id);
    return from(known).pipe(
      mergeMap((each) => statusOf(each, connect)),
      filter(leads),
      take(1),
      map(({ voters, nonVoters }) => !voters.includes(id) && !nonVoters.includes(id)),
    );
  };
  const checks$ = interval(checkMs, scheduler).pipe(exhaustMap(isLeftOut));
  return onEach(
    tracker.leader$.pipe(switchMap((leader) => (leader === null ? checks$ : of(false)))),
    (isOutside) => report.onOutside(isOutside),
  );
}
