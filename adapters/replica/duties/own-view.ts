/** What the node's own duties and requests see beyond `NodeView`. */
import type { Observable } from 'rxjs';
import type { NodeId } from '../../../lib/position.js';
import type { StateMachine } from '../../state-machine/state-machine.js';
import type { Machine } from '../machine.js';
import type { NodeView } from '../node-view.js';
import type { Connect } from '../peers.js';
import type { ReplicatedState } from '../state/replicated-state.js';
import type { StatusTracker } from '../status.js';
import type { AddressBook } from './address-book.js';
import type { MemberLimits } from './member-limits.js';
import type { MembershipChanger } from './membership.js';

export interface OwnView<S = unknown> extends NodeView<S> {
  readonly log: NodeView['log'] &
    Pick<StateMachine<unknown, never, unknown>, 'changeConfig' | 'transferLeadership'>;
  readonly machine: Machine;
  readonly initialVoters: readonly NodeId[];
  readonly connect: Connect;
  readonly replicated: Readonly<
    Pick<ReplicatedState, 'addresses' | 'notes' | 'sessions' | 'hasData' | 'check$'>
  >;
  readonly addresses: Pick<AddressBook, 'known' | 'logMoves'>;
  readonly membership: Pick<MembershipChanger, 'change' | 'changeAutomatically'>;
  /** Undefined: the node has no port, or its machine has no limit. */
  readonly limits: MemberLimits | undefined;
  /** See `Snapshots.isAwaited$`. */
  readonly isSnapshotAwaited$: Observable<boolean>;
  /** Takes what a duty finds out for the status. */
  readonly report: Pick<StatusTracker, 'onLoaded' | 'onOutside' | 'onChecksum' | 'onUpgradeAwaits'>;
}
