/**
 * The leader's part when a member returns without its data: the member becomes a non-voter, catches
 * up, and becomes a voter again. The member's part is in `server/start/disk-check.ts`.
 */
import type { Observable, SchedulerLike } from 'rxjs';
import { auditTime, exhaustMap, filter, ignoreElements, merge, switchMap } from 'rxjs';
import { isMember, isVoter, toDemoted, toJointConsensus } from '../../lib/cluster-config.js';
import type { LogIndex, NodeId } from '../../lib/position.js';
import { NotApplied } from '../errors.js';
import type { StateMachine } from '../state-machine/state-machine.js';
import type { MemberAddress } from './command-log.js';
import type { MembershipChanger } from './membership.js';
import type { StatusTracker } from './node-status.js';
import type { NodeAnswer } from './protocol.js';
import type { VersionSwitchOptions } from './state/version-switch.js';
import { statusOf } from './state/version-switch.js';

export interface RejoinOptions extends Pick<VersionSwitchOptions, 'connect'> {
  readonly tracker: StatusTracker;
  readonly membership: Pick<MembershipChanger, 'changeAutomatically'>;
  readonly stateMachine: Pick<
    StateMachine<unknown, MemberAddress, unknown>,
    'dispatch' | 'appliedIndex'
  >;
  /** The addresses that the log has. */
  readonly memberAddresses: () => ReadonlyMap<NodeId, string>;
  readonly scheduler?: SchedulerLike | undefined;
}

/** The leader asks a non-voter for its progress at most once in this time. */
const progressIntervalMs = 100;

/**
 * Commits an entry, the barrier, and then makes the asking node a non-voter. Answers with a
 * committed position at or after both. The barrier changes nothing: it repeats the address of this
 * node.
 */
export async function commitBarrierAndDemote(
  asking: NodeId,
  options: RejoinOptions,
): Promise<NodeAnswer> {
  const { tracker, membership, stateMachine, memberAddresses } = options;
  const { id, term } = tracker.current;
  await stateMachine.dispatch({ id, address: memberAddresses().get(id) ?? null });
  // The request arrives once per peer. If an earlier copy began the demotion, wait for its commit.
  const { config: newest, isCommitted } = tracker.config$.value;
  if (asking !== id && (isVoter(newest, asking) || !isCommitted)) {
    await membership.changeAutomatically((config) =>
      config.voters.includes(asking) ? toDemoted(config, asking) : null,
    );
  }
  // Otherwise the term of the last entry is not known.
  if (tracker.current.term !== term) throw new NotApplied('the term has changed: try again');
  const index = stateMachine.appliedIndex;
  return { type: 'barrier', term, index, isMember: isMember(tracker.current.config, asking) };
}

/**
 * While this node leads, makes each non-voter a voter once it has applied the newest configuration.
 * Only a message from the non-voter starts a check. Emits nothing.
 */
export function promoteNonVoters(options: RejoinOptions): Observable<never> {
  const { tracker, membership, connect, scheduler } = options;
  const promote = async (id: NodeId, index: LogIndex): Promise<void> => {
    const status = await statusOf(id, connect);
    if (status === null || status.applied < index) return;
    await membership
      .changeAutomatically((config) =>
        config.nonVoters.includes(id) ? toJointConsensus(config, [id], []) : null,
      )
      // The next message of the non-voter starts another try.
      .catch(() => undefined);
  };
  const attempts$ = (id: NodeId, index: LogIndex): Observable<void> =>
    tracker.sender$.pipe(
      filter((from) => from === id),
      auditTime(progressIntervalMs, scheduler),
      exhaustMap(() => promote(id, index)),
    );
  return tracker.whileLeader(tracker.config$).pipe(
    switchMap(({ config, index }) => merge(...config.nonVoters.map((id) => attempts$(id, index)))),
    ignoreElements(),
  );
}
