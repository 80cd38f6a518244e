/**
 * One node of a cluster, without I/O, clock or randomness. `handle` takes an input, `take` returns
 * the actions that follow. `raft(config)` uses only these two and `isMoreDue`; the other methods
 * are for code that drives a node without streams.
 */
import type { Action, Refusal, Role } from './action.js';
import type { ClusterConfig } from './cluster-config.js';
import { onPersisted } from './commitment.js';
import { onSnapshotReceived, onSnapshotSent, onSnapshotTaken } from './compaction.js';
import type { RaftConfig } from './config.js';
import { priorityOf } from './config.js';
import {
  raiseTermToLimit,
  isDisruptive,
  onMinimumElapsed,
  onPreVoteCall,
  onPreVoteReply,
  onRequestVoteCall,
  onRequestVoteReply,
  onTimedOut,
  onTimeoutNow,
} from './election.js';
import type { LogEntries } from './entries.js';
import type { ClockGap, Input } from './input.js';
import { onClusterProposed, onConfigProposed, onRemovalNotice } from './membership.js';
import type { Message, RareMessage } from './message.js';
import { hasSafeNumbers } from './message.js';
import { admits } from './own-data.js';
import type { LogIndex, LogPosition, NodeGeneration, NodeId, Term } from './position.js';
import { isSafePosition } from './position.js';
import { heartbeat, onReadRequested } from './reads.js';
import { onAppendEntriesCall, onAppendEntriesReply, onProposed } from './replication.js';
import { hasInputShape, hasMessageShape, senderOf } from './shapes.js';
import { State } from './state.js';
import { isMoreDue, render, take } from './take.js';
import { onTransferLeadership } from './transfer.js';
import { onTrialsBegun } from './tried.js';

/** What this node knows about the entry that was proposed at a position. */
export type CommitStatus =
  /** Neither committed nor replaced yet. */
  | 'inProgress'
  /** Final. */
  | 'committed'
  /** Final: another entry was committed in its place, so it never will be. */
  | 'rejected'
  /** Compacted: a snapshot has replaced the entry. */
  | 'unknown';

/** What a leader knows about another node. */
export interface Progress {
  readonly id: NodeId;
  /** The peer has the leader's log up to this index on its disk (Figure 2). */
  readonly matchIndex: LogIndex;
  /** The leader's next call to the peer begins at this index (Figure 2). */
  readonly nextIndex: LogIndex;
}

/** A read-only view of the node's log. */
export interface LogView<C> {
  /** The position of the snapshot, or the origin. Entries up to it may be compacted. */
  readonly snapshotPosition: LogPosition;
  readonly lastPosition: LogPosition;
  /** The configuration in use, which need not be committed yet (§6). */
  readonly latestConfig: ClusterConfig;
  /** The position at an index, or null if the index is compacted or beyond the log. */
  positionAt(index: LogIndex): LogPosition | null;
  /** The configuration as of an index. A snapshot stores it. */
  configAt(index: LogIndex): ClusterConfig;
  /** True if the log has an entry with this term at this index. */
  contains(position: LogPosition): boolean;
  /**
   * The entries after `from`, up to `to`. Actions may share the result, so do not change it. Throws
   * an InvariantError outside the log.
   */
  slice(from: LogIndex, to: LogIndex): LogEntries<C>;
}

const { isSafeInteger } = Number;

/**
 * The core that `raft` runs. Give it inputs, take its actions, and carry them out in order.
 *
 * @example
 * ```ts
 * import { Node, positionedEntries } from 'rxraft';
 *
 * const initialVoters = ['a', 'b', 'c'];
 * const nodes = new Map(initialVoters.map((id) => [id, new Node<string>({ id, initialVoters })]));
 * export const applied: string[] = [];
 *
 * function step(node: Node<string>) {
 *   for (const action of node.take()) {
 *     if (action.type === 'persist') {
 *       node.handle({ type: 'persisted', sequence: action.sequence }); // a real store syncs first
 *     } else if (action.type === 'sendMessage' || action.type === 'broadcastMessage') {
 *       for (const to of [action.to].flat()) nodes.get(to)?.receive(action.message);
 *     } else if (action.type === 'apply') {
 *       for (const { entry } of positionedEntries(action.entries)) {
 *         if (entry.type === 'command') applied.push(`${node.id}: ${entry.command}`);
 *       }
 *     }
 *   }
 * }
 *
 * function settle() {
 *   while ([...nodes.values()].some(({ pending }) => pending.length > 0)) nodes.forEach(step);
 * }
 *
 * settle();
 * for (const node of nodes.values()) node.handle({ type: 'minimumElapsed' }); // as a clock does
 * nodes.get('a')?.timeOut();
 * settle();
 * nodes.get('a')?.proposeCommand('hello');
 * settle(); // applied: 'a: hello', 'b: hello', 'c: hello'
 * ```
 */
export class Node<C = unknown, S = unknown> {
  protected readonly state: State<C, S>;

  /** Throws a ConfigError that names the invalid field. */
  constructor(config: RaftConfig<C, S>) {
    this.state = new State(config);
  }

  get id(): NodeId {
    return this.state.id;
  }

  get generation(): NodeGeneration {
    return this.state.generation;
  }

  get role(): Role {
    return this.state.role;
  }

  get currentTerm(): Term {
    return this.state.currentTerm;
  }

  get votedFor(): NodeId | null {
    return this.state.votedFor;
  }

  /** See `HardState`. Infinity: no entry is known to have succeeded on its leader. */
  get triedAfter(): Term {
    return this.state.tried.after ?? Infinity;
  }

  /** The leader of the current term, or null while it is unknown. */
  get leaderId(): NodeId | null {
    return this.state.leaderId;
  }

  get commitIndex(): LogIndex {
    return this.state.commitIndex;
  }

  /** The last index that was handed to the state machine. */
  get appliedIndex(): LogIndex {
    return this.state.appliedIndex;
  }

  /** The last index of this node's log that is on its own disk. */
  get durableIndex(): LogIndex {
    return this.state.durableIndex;
  }

  /** The entries up to this index are removed from the log. The snapshot's index can be higher. */
  get compactedIndex(): LogIndex {
    return this.state.log.base.index;
  }

  /** The latest configuration in the log, or that of the snapshot. */
  get config(): ClusterConfig {
    return this.state.log.latestConfig;
  }

  /** The other members. Their progress is valid only on a leader. */
  get peers(): readonly Progress[] {
    return this.state.peers.map(({ id, match, next }) => ({
      id,
      matchIndex: match,
      nextIndex: next,
    }));
  }

  get log(): LogView<C> {
    const { log, snapshot } = this.state;
    const isOlder = snapshot === null || snapshot.position.index < log.base.index;
    return {
      snapshotPosition: isOlder ? log.base : snapshot.position,
      lastPosition: log.lastPosition,
      latestConfig: log.latestConfig,
      positionAt: (index) => (log.termAt(index) === null ? null : log.positionAt(index)),
      configAt: (index) => log.configAt(index),
      contains: (position) => log.contains(position),
      slice: (from, to) => log.slice(from, to),
    };
  }

  /**
   * The status of a proposal. Terms never decrease along the log, so a committed entry of a later
   * term before a position rules the proposal out.
   */
  commitStatus(position: LogPosition): CommitStatus {
    const { log, commitIndex } = this.state;
    if (position.index < log.base.index) return 'unknown';
    const term = log.termAt(Math.min(position.index, commitIndex)) ?? 0;
    if (position.index > commitIndex) return term > position.term ? 'rejected' : 'inProgress';
    return term === position.term ? 'committed' : 'rejected';
  }

  /** Returns all pending actions in the order in which they must be done, and clears them. */
  take(): Action<C, S>[] {
    return take(this.state);
  }

  /** The pending actions, without clearing them. */
  get pending(): Action<C, S>[] {
    return render(this.state);
  }

  /**
   * True if `take` returns more without further input: a window has room, entries can be applied,
   * or the target of a transfer is ready.
   */
  get isMoreDue(): boolean {
    return isMoreDue(this.state);
  }

  /**
   * Handles one input. Drops an invalid, stale or hostile message and reports the reason. Throws an
   * InvariantError when an invariant is broken, for example by `persisted` for a write that was
   * never issued. Throws a ConfigError if the node has lost its data, or is of another cluster.
   */
  handle(input: Input<C, S>): void {
    const { state } = this;
    switch (input.type) {
      case 'minimumElapsed':
        // A new timer is pending, so this input belongs to an old one.
        if (!state.timerDue) onMinimumElapsed(state, (input as ClockGap).minimums);
        return;
      case 'timedOut':
        if (!state.timerDue) onTimedOut(state);
        return;
      case 'persisted':
        onPersisted(state, input.sequence, input.skippedSnapshot);
        return;
      case 'received':
        this.receive(input.message);
        return;
      case 'snapshotReceived':
        if (!hasInputShape(input)) state.drop(senderOf(input), 'invalid');
        else if (input.from === state.id) state.drop(input.from, 'fromSelf');
        else onSnapshotReceived(state, input.from, input.term, input.snapshot);
        return;
      case 'snapshotSent':
        onSnapshotSent(state, input.to);
        return;
      case 'proposed':
        state.answer(
          input.proposal,
          onProposed(state, input.commands, input.proposal, input.trial),
        );
        return;
      case 'trialsBegun':
        onTrialsBegun(state, input.initialDigest);
        return;
      case 'termApplied':
      case 'notesRequested':
        // `raft` handles these itself.
        return;
      case 'configProposed':
        state.answer(input.proposal, onConfigProposed(state, input.config, input.basedOn));
        return;
      case 'clusterProposed':
        state.answer(input.proposal, onClusterProposed(state, input.voters));
        return;
      case 'transferLeadership': {
        const refusal = onTransferLeadership(state, input.proposal, input.target);
        if (refusal !== null) state.answer(input.proposal, refusal);
        return;
      }
      case 'priorityChanged':
        state.priority = priorityOf(input);
        return;
      case 'readRequested':
        onReadRequested(state, input.reads);
        return;
      case 'snapshotTaken':
        onSnapshotTaken(state, input.index, input.data, input.trailing);
        return;
    }
  }

  /**
   * Handles a message of another node. AppendEntries has its own path: code that handles objects of
   * many shapes is slower.
   */
  receive(message: Message<C>): void {
    if (!hasMessageShape(message)) return this.state.drop(senderOf(message), 'invalid');
    switch (message.type) {
      case 'appendEntriesCall': {
        const { term, round, commitIndex } = message;
        const isSafe = isSafeInteger(term) && isSafeInteger(round) && isSafeInteger(commitIndex);
        if (this.accepts(message, term, isSafe)) onAppendEntriesCall(this.state, message);
        return;
      }
      case 'appendEntriesReply': {
        const { term, round, lastPosition } = message;
        const isSafe = isSafeInteger(term) && isSafeInteger(round) && isSafePosition(lastPosition);
        if (this.accepts(message, term, isSafe, true)) onAppendEntriesReply(this.state, message);
        return;
      }
      default:
        this.receiveRare(message);
    }
  }

  private receiveRare(message: RareMessage): void {
    const { state } = this;
    // These messages never raise the term of this node.
    const keepsTerm =
      message.type === 'preVoteCall' ||
      message.type === 'exclusionNotice' ||
      (message.type === 'requestVoteCall' && isDisruptive(state, message));
    const isReply = message.type === 'requestVoteReply' || message.type === 'preVoteReply';
    const term = keepsTerm ? 0 : message.term;
    if (!this.accepts(message, term, hasSafeNumbers(message), isReply)) return;
    state.repliesDue = true;
    switch (message.type) {
      case 'preVoteCall':
        onPreVoteCall(state, message);
        return;
      case 'preVoteReply':
        onPreVoteReply(state, message);
        return;
      case 'requestVoteCall':
        onRequestVoteCall(state, message);
        return;
      case 'requestVoteReply':
        onRequestVoteReply(state, message);
        return;
      case 'removalNotice':
        onRemovalNotice(state, message);
        return;
      case 'timeoutNow':
        onTimeoutNow(state, message);
        return;
      case 'exclusionNotice':
        state.drop(message.from, 'obsolete');
        return;
    }
  }

  private accepts(message: Message<C>, term: Term, isSafe: boolean, isReply = false): boolean {
    const { state } = this;
    const { from } = message;
    if (from === state.id) state.drop(from, 'fromSelf');
    else if (!isSafe) state.drop(from, 'invalid');
    else if (!admits(state, message)) return false;
    else if (term <= state.termLimit) return true;
    else if (isReply && state.peer(from) === undefined) state.drop(from, 'notMember');
    else raiseTermToLimit(state, from);
    return false;
  }

  /** Handles an election timeout: a voter starts an election, a leader sends heartbeats (§5.2). */
  timeOut(): void {
    onTimedOut(this.state);
  }

  /** Sends AppendEntries to every peer. Does nothing unless this node leads. */
  heartbeat(): void {
    if (this.state.role === 'leader') heartbeat(this.state);
  }

  /** Creates a cluster with these voters, which must include this node, and starts an election. */
  createCluster(voters: readonly NodeId[]): LogPosition | Refusal {
    return onClusterProposed(this.state, voters);
  }

  /** Appends a command to the leader's log. Call it many times before `take` to batch commands. */
  proposeCommand(command: C): LogPosition | Refusal {
    return onProposed(this.state, [command]);
  }

  /** Starts a membership change. The leader appends the final configuration by itself (§6). */
  proposeConfig(config: ClusterConfig): LogPosition | Refusal {
    return onConfigProposed(this.state, config);
  }
}
