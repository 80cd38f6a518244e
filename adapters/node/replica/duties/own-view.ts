/** What the node's own duties and requests see beyond `NodeView`. */
import type { Observable } from 'rxjs';
import type { NodeId } from '../../../../lib/index.js';
import type { StateMachine } from '../../../state-machine/state-machine.js';
import type { Machine } from '../machine.js';
import type { NodeView } from '../node-view.js';
import type { Connect } from '../peers.js';
import type { ReplicatedState } from '../state/replicated-state.js';
import type { StatusTracker } from '../status.js';
import type { Addresses } from './address-book.js';
import type { MemberLimits } from './member-limits.js';

export interface OwnView<S = unknown> extends NodeView<S> {
  readonly log: NodeView['log'] &
    Pick<
      StateMachine<unknown, never, unknown>,
      'createCluster' | 'changeConfig' | 'transferLeadership'
    >;
  readonly machine: Machine;
  readonly initialVoters: readonly NodeId[];
  readonly connect: Connect;
  readonly replicated: Readonly<
    Pick<ReplicatedState, 'addresses' | 'notes' | 'sessions' | 'hasData' | 'check$'>
  >;
  readonly addresses: Addresses;
  /** Undefined: the node has no port, or its machine has no limit. */
  readonly limits: MemberLimits | undefined;
  /** See `Extensions`. */
  readonly resyncAdvice: string | undefined;
  /** See `Snapshots.isAwaited$`. */
  readonly isSnapshotAwaited$: Observable<boolean>;
  /** Takes what a duty finds out for the status. */
  readonly report: Pick<StatusTracker, 'onLoaded' | 'onOutside' | 'onChecksum' | 'onUpgradeAwaits'>;
}
