/** Tells the operator what needs attention: as events, and as the notice in the status. */
import type { Observable } from 'rxjs';
import { filter, merge } from 'rxjs';
import type { LogIndex } from '../../../lib/index.js';
import { onEach } from '../replica/duties/duty.js';
import type { NodeView } from '../replica/node-view.js';
import type { NodeAnswer } from '../replica/protocol.js';
import type { DiskEvent } from '../replica/start/disk-check.js';
import type { StatusTracker } from '../replica/status.js';
import type { Failure } from '../rpc/protocol.js';
import type { HostEvent } from './events.js';
import { describeEvent, notMemberNotice } from './events.js';
import { conflictNotice } from './monitoring/verdict.js';

const priorityNotice = 'leads with priority 0, so no jobs run: if this lasts, use rxraft transfer';
const noVoteNotice = 'has its data, and waits to become a voter';
const neverNotice = 'has priority never: if this lasts, restart all such nodes with priority 0';

/** What expires, fills up or has stopped, by kind. Each text follows the id of the node. */
export type Warnings = Readonly<Record<string, string | undefined>>;

export class Notices {
  /** The notice while the node starts or catches up; otherwise null. */
  private startup: string | null = 'is starting';
  /** The last entry that a node with a replaced disk must get. Null once it is a voter. */
  private catchUpIndex: LogIndex | null = null;
  private hasLogConflict = false;

  constructor(private readonly onEvent: (event: HostEvent) => void) {}

  /** The most urgent notice, and all warnings. */
  current(tracker: StatusTracker, warnings: Warnings): string | undefined {
    // In term 0, a verdict takes any notice as the reason why the node takes no part.
    const more = tracker.current.term > 0 ? Object.values(warnings) : [];
    return [this.mostUrgent(tracker), ...more].filter(Boolean).join('; ') || undefined;
  }

  private mostUrgent({ current, isOutside$, lastLeader }: StatusTracker): string | null {
    const { snapshotFault, role, priority, appliedIndex } = current;
    if (this.hasLogConflict) return conflictNotice;
    if (isOutside$.value) return notMemberNotice;
    if (appliedIndex >= (this.catchUpIndex ?? Infinity)) return noVoteNotice;
    if (this.startup !== null) return this.startup;
    if (role === 'leader' && priority === 0) return priorityNotice;
    if (lastLeader === null && priority === 'never') return neverNotice;
    return snapshotFault === null ? null : `can't take snapshots: ${snapshotFault}`;
  }

  onDiskEvent(event: DiskEvent): void {
    this.catchUpIndex = event.type === 'diskReplaced' ? event.index : null;
    this.startup = event.type === 'diskCaughtUp' ? null : describeEvent(event, 'its folder');
    this.onEvent(event);
  }

  reportEvents({ action$, stored, tracker }: NodeView): Observable<never> {
    const { onEvent } = this;
    if (this.catchUpIndex === null) this.startup = null;
    return merge(
      onEach(tracker.isOutside$.pipe(filter(Boolean)), () => onEvent({ type: 'notMember' })),
      onEach(action$, (action) => {
        if (action.type === 'roleChanged') {
          const { role, currentTerm, leaderId } = action;
          onEvent({ type: 'roleChanged', role, currentTerm, leaderId });
        } else if (action.type === 'dropped' && action.reason === 'contradiction') {
          if (!this.hasLogConflict) onEvent({ type: 'logConflict' });
          this.hasLogConflict = true;
        } else if (action.type === 'restore') {
          const { index } = action.snapshot.position;
          if (index > stored.snapshot) onEvent({ type: 'snapshotInstalled', index });
        }
      }),
    );
  }
}

/** Tells a client if this node has no leader because it is not a member. */
export function withCause(
  answer: NodeAnswer | Failure,
  tracker: StatusTracker,
): NodeAnswer | Failure {
  return answer.type === 'refused' && answer.reason === 'noLeader' && tracker.isOutside$.value
    ? { ...answer, text: `${tracker.current.id} ${notMemberNotice}` }
    : answer;
}
