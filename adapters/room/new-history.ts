/**
 * Going on without a majority. The member takes a new history, which cuts it off from the others.
 * Its core then gets entries as from a leader of the next term, which make it the only voter. The
 * store saves the history with these entries, so they never reach the old room after a crash.
 */
import type { Observable } from 'rxjs';
import { filter, first, merge, switchMap, take, timer } from 'rxjs';
import { clusterOf } from '../../lib/cluster-config.js';
import { entriesOf } from '../../lib/entries.js';
import type { AppendEntriesCall } from '../../lib/message.js';
import { NotApplied } from '../errors.js';
import { onEach } from '../replica/duties/duty.js';
import type { NodeView } from '../replica/node-view.js';
import { randomId } from './identity.js';
import { tickMs } from './limits.js';
import type { RunningMember } from './member.js';

/** Emits when the member leads its new history. */
export function beginNewHistory<State, Command, Result>(
  member: RunningMember<State, Command, Result>,
): Observable<unknown> {
  const { view$, input$, identity } = member;
  return view$.pipe(
    take(1),
    switchMap(() => {
      const { node } = member;
      const { canContinueAlone, waitingFor } = member.view.status;
      if (!canContinueAlone) {
        throw new NotApplied(
          waitingFor.length === 0
            ? 'the room waits for no member: see canContinueAlone in status$'
            : 'an online member has newer data: let that member continue',
        );
      }
      identity.history = randomId();
      // The core first handles the frames that have arrived. One of them may outdate the first try.
      const try$ = timer(0, tickMs, node.scheduler).pipe(
        filter(() => !member.isOnlyVoter || node.tracker.current.role === 'follower'),
      );
      return merge(
        onEach(try$, () => input$.next({ type: 'received', message: takeOver(node) })),
        view$,
      );
    }),
    first(({ status }) => status.role === 'leader' && member.isOnlyVoter),
  );
}

function takeOver({ id, tracker, lastPosition }: NodeView): AppendEntriesCall<never> {
  const term = tracker.current.term + 1;
  const entries = entriesOf<never>(lastPosition(), [
    { type: 'term', term },
    { type: 'config', config: clusterOf([id]) },
  ]);
  return {
    type: 'appendEntriesCall',
    from: 'new history',
    term,
    round: 1,
    commitIndex: 0,
    entries,
  };
}
