/**
 * Actions: what the core asks its adapters to do. Each states which input answers it, and whether
 * it may be lost, repeated or reordered.
 */
import type { ClusterConfig } from './cluster-config.js';
import type { LogEntries } from './entries.js';
import type { Message } from './message.js';
import type { LogIndex, LogPosition, NodeId, Term } from './position.js';
import type { Snapshot } from './snapshot.js';
import type { RaftStatus } from './raft-status.js';

export type Action<C = unknown, S = unknown> =
  ClockAction | StorageAction<C, S> | NetworkAction<C, S> | StateMachineAction<C, S> | Report;

export type Role = 'follower' | 'candidate' | 'leader';

/**
 * Restart the timer for this role, and cancel the one before. Must not be lost.
 *
 * A follower or candidate gets `minimumElapsed` after the minimum election timeout, and `timedOut`
 * after the randomized election timeout. A leader gets `timedOut` after the heartbeat interval.
 */
export interface ClockAction {
  readonly type: 'setElectionTimeout';
  readonly role: Role;
  /**
   * 2, 4 or 8 while slow links or disks make the node wait that many times as long. The node counts
   * timeouts by itself, so a clock must keep its times.
   */
  readonly patience?: number;
  /** Why the node can't take part in an election, after some timeouts without a leader. */
  readonly waiting?: Waiting;
}

export interface Waiting {
  /** The node that waits. */
  readonly id: NodeId;
  /**
   * `founding`: a new cluster needs all its voters. `copy`: so does a node with a copied storage.
   * `notAdded`: the node has no `initialVoters`. `joining`: it needs the log of a leader.
   */
  readonly reason: 'founding' | 'copy' | 'notAdded' | 'joining';
  /** The voters that have not answered. Empty if the node waits for a leader. */
  readonly nodes: readonly NodeId[];
}

/**
 * The term and the vote, which a node keeps on disk beside its log (Figure 2). It replaces the
 * saved one as a whole, and is part of `recovered` at the next start.
 */
export interface HardState {
  readonly currentTerm: Term;
  /** `'(new)'` while a node that began without a log has not caught up. */
  readonly votedFor: NodeId | null;
  /** A digest of how the cluster began. Without it, a restarted node accepts any cluster. */
  readonly clusterId?: number;
  /** Set until a node that started with `isCopy` has caught up. Then the copy is the original. */
  readonly isCopy?: boolean;
  /**
   * Each entry of a later term in this log has succeeded on its leader. Without it, a restarted
   * node skips a logged command that fails, instead of ending.
   */
  readonly triedAfter?: Term;
}

/**
 * Write one batch atomically, and answer with `persisted` when a power loss can't undo it. Writes
 * must be done in the order of `sequence`, each exactly once.
 *
 * First apply `snapshot`: it replaces the log up to its position, or the whole log if that position
 * is not in it (§7). Then replace everything after `entries.prevPosition` with `entries`, which may
 * be empty. If a write fails, the adapter must error, which ends the node. Never retry it.
 */
export interface StorageAction<C = unknown, S = unknown> {
  readonly type: 'persist';
  /** 1 for the first write of a subscription, then increasing by 1. */
  readonly sequence: number;
  readonly hardState: HardState | null;
  readonly entries: LogEntries<C> | null;
  readonly snapshot: Snapshot<S> | null;
  /** Only in the first write. It lets a store check that the core started from its content. */
  readonly startedFrom?: CoreStart;
}

/** The recovered state with which a core started. */
export interface CoreStart extends Pick<HardState, 'currentTerm' | 'votedFor'> {
  /** An empty range at the end of the log. Stores and cores of 0.8 use this field, too. */
  readonly entries: LogEntries;
  /** Where a store of rxraft has read the log. Two clusters can have logs that end alike. */
  readonly source?: string;
}

/**
 * May be lost, repeated, delayed or reordered. The state that a message depends on is already
 * durable.
 */
export type NetworkAction<C = unknown, S = unknown> =
  /** Send the same message to two or more peers. */
  | {
      readonly type: 'broadcastMessage';
      readonly to: readonly NodeId[];
      readonly message: Message<C>;
    }
  | { readonly type: 'sendMessage'; readonly to: NodeId; readonly message: Message<C> }
  /**
   * Send a durable snapshot to a peer whose next entries are compacted here. Ignore the action
   * while a transfer to that peer is running. The peer gets `snapshotReceived` with this term; this
   * node gets `snapshotSent` at the end, whether the transfer succeeded or not.
   */
  | {
      readonly type: 'installSnapshot';
      readonly to: NodeId;
      readonly term: Term;
      readonly snapshot: Snapshot<S>;
    };

/** Must be handled in order, each exactly once. */
export type StateMachineAction<C = unknown, S = unknown> =
  | LogReport<C>
  /** Apply these entries. They are committed, and durable on this node. */
  | { readonly type: 'apply'; readonly entries: LogEntries<C> }
  /** Replace the state of the state machine: at the start, and after a snapshot was installed. */
  | { readonly type: 'restore'; readonly snapshot: Snapshot<S> }
  /**
   * The proposal is in the leader's log, starting at this position. An `apply` at these indexes
   * shows whether it was committed.
   */
  | {
      readonly type: 'accepted';
      readonly proposal: number;
      readonly firstPosition: LogPosition;
    }
  /** The proposal is not in the log, and never will be. */
  | {
      readonly type: 'rejected';
      readonly proposal: number;
      readonly reason: Refusal;
      readonly leaderId: NodeId | null;
    }
  /**
   * The leadership has passed to `leaderId`: the target, unless another node was elected meanwhile.
   */
  | { readonly type: 'transferred'; readonly proposal: number; readonly leaderId: NodeId }
  /** The reads may be answered: all entries that they must see, up to `index`, were applied. */
  | { readonly type: 'readReady'; readonly reads: readonly number[]; readonly index: LogIndex }
  /** The reads can't be answered by this node. */
  | {
      readonly type: 'readRefused';
      readonly reads: readonly number[];
      readonly reason: Refusal;
      readonly leaderId: NodeId | null;
    }
  /**
   * The role, the term or the leader has changed. A leader that steps down must fail its pending
   * requests.
   */
  | {
      readonly type: 'roleChanged';
      readonly role: Role;
      readonly currentTerm: Term;
      readonly leaderId: NodeId | null;
    };

/**
 * Tells `stateMachine` where the log ends, so that it can try commands before it proposes them.
 * Other state machines can ignore it. It is the first action of a node. It also begins each turn
 * that changes the role, the members or `triedAfter`, or rejects a proposal.
 */
export interface LogReport<C = unknown> {
  readonly type: 'logReported';
  readonly role: Role;
  readonly currentTerm: Term;
  readonly lastIndex: LogIndex;
  /** No entry after this index has a command. */
  readonly lastCommandIndex: LogIndex;
  /** See `HardState`. */
  readonly triedAfter: Term | null;
  /** Only in the first report. */
  readonly start?: {
    /** The stored log, if leaders have tried some of its commands. */
    readonly entries: LogEntries<C> | null;
    /** The limit of the same name. */
    readonly uncommittedEntries: number;
    /** The number of the open store of rxraft whose `recovered` the node has got. */
    readonly store: number | null;
  };
}

/** Why a request was refused. */
export type Refusal =
  /** Send the request to `leaderId`, if it is known. */
  | 'notLeader'
  /** A limit of the configuration is reached. Try again later. */
  | 'overloaded'
  /** The proposal contains no commands. */
  | 'emptyProposal'
  /** The log is not as the proposal's `trial` has assumed. `stateMachine` then tries it again. */
  | 'logChanged'
  /** The leader has not committed an entry of its own term yet (thesis §4.1). Try again later. */
  | 'notReady'
  /** Another membership change is not committed yet (§6). Try again later. */
  | 'changeInProgress'
  /** A new voter must have been a non-voter, so that it has the log. */
  | 'notLearner'
  /** The members have changed since the proposal was built. Build it again. */
  | 'staleConfig'
  /** A non-voter that is to become a voter is too far behind (thesis §4.2.1). Try again later. */
  | 'notCaughtUp'
  /**
   * The configuration has no voter, has an invalid or repeated id, or changes nothing. Or its
   * `voters` are not the current voters; for a new cluster, they lack this node.
   */
  | 'invalidConfig'
  /** The node already has a log, a term or a vote, so no cluster can be created on it. */
  | 'notPristine'
  /** The leadership is being transferred. Try again soon, at the next leader. */
  | 'transferring'
  /**
   * No node can take over: the target of a transfer is not another voter that may lead, or a change
   * would leave only voters of priority `'never'`.
   */
  | 'noTarget'
  /** No other node took over within about an election timeout, so this one may still lead. */
  | 'transferTimedOut';

/** Reports to subscribers. No adapter handles them. */
export type Report =
  | StatusReport
  | { readonly type: 'committed'; readonly commitIndex: LogIndex }
  /** The latest configuration in the log, committed or not (§6). */
  | {
      readonly type: 'configChanged';
      readonly config: ClusterConfig;
      readonly index: LogIndex;
    }
  /** An input was ignored. */
  | {
      readonly type: 'dropped';
      readonly from: NodeId | null;
      readonly reason: DropReason;
    };

/** Ends each turn that has actions, if one of these fields has changed since the last report. */
export interface StatusReport {
  readonly type: 'statusChanged';
  readonly status: RaftStatus;
  /**
   * The node leads with a priority other than 0, and has applied an entry of its own term. That
   * entry follows all that earlier leaders have committed (§8).
   */
  readonly isActiveLeader: boolean;
}

export type DropReason =
  /** The message is of an older term. */
  | 'staleTerm'
  /** The reply is to a call that was answered or cancelled before. */
  | 'staleRound'
  /** The sender is not in the latest configuration. */
  | 'notMember'
  /** The sender is this node itself. */
  | 'fromSelf'
  /** The message is malformed or violates the protocol, for example by entries out of order. */
  | 'invalid'
  /**
   * Safety is broken, for example because a node has lost data: the message or snapshot conflicts
   * with committed entries, or comes from a second leader of one term.
   */
  | 'contradiction'
  /** The sender is a voter whose storage is empty or a copy. It counts again after a demotion. */
  | 'emptied'
  /** The sender's cluster began with other voters, or from another seed. */
  | 'otherCluster'
  /**
   * A vote request within the minimum election timeout after a message of the leader (thesis
   * §4.2.3).
   */
  | 'leaderAlive'
  /** The input is no longer useful, for example a snapshot that is older than the log. */
  | 'obsolete'
  /** More vote requests arrived in one turn than a cluster can send. */
  | 'overloaded';
