/**
 * Inputs: what adapters tell the core, as answers to its actions or on their own.
 */
import type { ClusterConfig } from './cluster-config.js';
import type { Priority } from './config.js';
import type { Message } from './message.js';
import type { LogIndex, LogPosition, NodeId, Term } from './position.js';
import type { Snapshot } from './snapshot.js';

export type Input<C = unknown, S = unknown> =
  ClockInput | StorageInput | NetworkInput<C, S> | StateMachineInput<C, S> | LoopInput;

/**
 * `loop` sends this if an operator around the storage hides its `noteCommitted`. `raft` then calls
 * that function for the store whose `recovered` it has got. It starts no turn.
 */
export interface LoopInput {
  readonly type: 'notesRequested';
}

/** Answers to the newest `setElectionTimeout`, in this order. A leader gets only `timedOut`. */
export type ClockInput =
  /** The minimum election timeout has passed since the timer was started. */
  | { readonly type: 'minimumElapsed' }
  /**
   * Follower, candidate: the election timeout has elapsed (§5.2). Leader: the next heartbeat is
   * due.
   */
  | { readonly type: 'timedOut' };

/**
 * A follower's timer does not fire while it hears from its leader. So `clock` notes on the next
 * `minimumElapsed` how long that was. The property is not enumerable. Without it, a node counts
 * each call of its leader as a heartbeat, so under load it forgets signs of slowness sooner.
 */
export interface ClockGap {
  /** The time since the clock's last input, in minimum election timeouts. */
  readonly minimums?: number;
}

/** All writes up to and including `sequence` are durable. */
export interface StorageInput {
  readonly type: 'persisted';
  readonly sequence: number;
  /**
   * The store could not encode the snapshot at this index, and has kept the entries that it covers.
   * The core then keeps them too. The rest of the write is durable.
   */
  readonly skippedSnapshot?: LogIndex;
}

export type NetworkInput<C = unknown, S = unknown> =
  /**
   * A message of a peer. The adapter has checked that it was sent by `message.from`. If it has
   * lost its shape on the way, the core reports it as `dropped`.
   */
  | { readonly type: 'received'; readonly message: Message<C> }
  /** A complete snapshot from the leader of `term`, sent by its `installSnapshot`. */
  | {
      readonly type: 'snapshotReceived';
      readonly from: NodeId;
      readonly term: Term;
      readonly snapshot: Snapshot<S>;
    }
  /** The transfer of a snapshot to a peer has ended, successfully or not. */
  | { readonly type: 'snapshotSent'; readonly to: NodeId };

/** The place in the log at which a state machine has run the commands of a proposal. */
export interface Trial {
  readonly position: LogPosition;
  /** The proposal whose outcome the trial has assumed, if that is not applied yet. */
  readonly follows?: number;
}

/** `proposal` and `reads` are numbers chosen by the caller. The answer contains them. */
export type StateMachineInput<C = unknown, S = unknown> =
  /**
   * Append commands to the log, one after another. Answered by `accepted` or `rejected`. The log
   * keeps these very objects, so never change them afterwards.
   *
   * `dispatch` of `stateMachine` tracks the outcome for you. To track it yourself, note the
   * position in `accepted`, such as index 7 in term 2. The proposal has succeeded if an `apply`
   * brings index 7 with term 2, and failed if index 7 arrives with another term. If the node stops
   * leading before either happens, the outcome is unknown.
   */
  | {
      readonly type: 'proposed';
      readonly proposal: number;
      readonly commands: readonly C[];
      /** The commands have succeeded at this place. The leader refuses them for any other one. */
      readonly trial?: Trial;
    }
  /**
   * `stateMachine` says at its start that each proposal which it has tried has a `trial`. A
   * follower ends if its leader has another digest of the initial state.
   */
  | { readonly type: 'trialsBegun'; readonly initialDigest?: number }
  /**
   * The term of the last entry in the visible state, or 0. Once a state machine has sent this, an
   * `apply` no longer counts as done for `isActiveLeader`. It starts no turn.
   */
  | { readonly type: 'termApplied'; readonly term: Term }
  /** Change the members: `toJointConsensus`, `toDemoted`. Answered by `accepted` or `rejected`. */
  | {
      readonly type: 'configProposed';
      readonly proposal: number;
      readonly config: ClusterConfig;
      /** The configuration that `config` was built on. The leader refuses an older one. */
      readonly basedOn?: ClusterConfig;
    }
  /**
   * Create a cluster with these voters on a pristine node. Answered by `accepted` or `rejected`.
   */
  | {
      readonly type: 'clusterProposed';
      readonly proposal: number;
      readonly voters: readonly NodeId[];
    }
  /**
   * Hand the leadership over to `target` (thesis §3.10). If it is null, the leader prefers a voter
   * that is caught up, then the highest priority, then the longest log. Meanwhile the leader
   * accepts no proposals. Answered by `transferred` or `rejected`.
   */
  | {
      readonly type: 'transferLeadership';
      readonly proposal: number;
      readonly target: NodeId | null;
    }
  /** Change the `priority`. A stopping leader sets 0, so that its successor does not hand back. */
  | { readonly type: 'priorityChanged'; readonly priority: Priority }
  /** Request a linearizable read (§8). Answered by `readReady` or `readRefused`. */
  | { readonly type: 'readRequested'; readonly reads: number }
  /** The state of the state machine as of `index`, for log compaction (§7). */
  | {
      readonly type: 'snapshotTaken';
      readonly index: LogIndex;
      readonly data: S;
      /** Raises the limits `trailingEntries` and `trailingBytes` for this snapshot. */
      readonly trailing?: { readonly entries: number; readonly bytes: number };
    };
