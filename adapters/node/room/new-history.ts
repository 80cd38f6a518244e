/**
 * Going on without a majority. The member takes a new history, which cuts it off from the others.
 * Its core then gets entries as from a leader of the next term, which make it the only voter. The
 * store saves the history with these entries, so they never reach the old room after a crash.
 */
import type { Observable } from 'rxjs';
import { filter, first, merge, switchMap, take, timer } from 'rxjs';
import { clusterOf, entriesOf } from '../../../lib/index.js';
import type { AppendEntriesCall } from '../../../lib/index.js';
import { NotApplied } from '../../errors.js';
import { onEach } from '../replica/duties/duty.js';
import type { NodeView } from '../replica/node-view.js';
import { historyAfter, randomId } from './identity.js';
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
      if (!member.view.status.canContinueAlone) throw new NotApplied(refusalOf(member));
      identity.history = historyAfter(identity.history ?? randomId());
      // The core first handles the frames that have arrived. One of them may outdate the first try.
      // The only voter would end at a further try, which looks like the leader of another cluster.
      const try$ = timer(0, tickMs, node.scheduler).pipe(filter(() => !member.isOnlyVoter));
      return merge(
        onEach(try$, () => input$.next({ type: 'received', message: takeOver(node) })),
        view$,
      );
    }),
    first(({ status }) => status.role === 'leader' && member.isOnlyVoter),
  );
}

function refusalOf<State, Command, Result>({
  view,
  presence,
  mayVote,
}: RunningMember<State, Command, Result>): string {
  if (view.status.waitingFor.length === 0) {
    return 'the room waits for no member: see canContinueAlone in status$';
  }
  if (!mayVote) return 'this member has mayVote: false: wait for a member that may vote';
  return presence.isConnectionSettled
    ? 'an online member has newer data: let that member continue'
    : 'the others may be online: try again when this page has reached the relay for three seconds';
}

function takeOver({ id, tracker, lastPosition }: NodeView): AppendEntriesCall<never> {
  const term = tracker.current.term + 1;
  const entries = entriesOf<never>(lastPosition(), [
    { type: 'term', term },
    { type: 'config', config: clusterOf([id]) },
  ]);
  return {
    type: 'appendEntriesCall',
    // It may become the saved vote, in which a space separates the fields.
    from: '(alone)',
    term,
    round: 1,
    commitIndex: 0,
    entries,
  };
}
