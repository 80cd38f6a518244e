/**
 * The rules (Q): a node leads, commits and answers a read only with replies of a quorum. This file
 * counts the replies itself, so a wrong count shows at once, without a run up to the damage.
 */
import type { ClusterConfig, Message, NodeId } from '../../../lib/index.js';
import type { View } from './view.js';
import { configAt, termAt } from './view.js';

export function isQuorum(config: ClusterConfig, agrees: (id: NodeId) => boolean): boolean {
  const isMajority = (ids: readonly NodeId[]): boolean =>
    2 * ids.filter(agrees).length > ids.length;
  const { voters, newVoters } = config;
  return isMajority(voters) && (newVoters.length === 0 || isMajority(newVoters));
}

/** What a candidate or a leader has received in its term. Each method returns a broken rule. */
export class Tally {
  private readonly votes = new Set<NodeId>();
  /** By node, the highest index that it has acknowledged, and the newest round of its replies. */
  private readonly indexes = new Map<NodeId, number>();
  private readonly rounds = new Map<NodeId, number>();
  /** The nodes that have acknowledged entries and have not said that they join. */
  private readonly joined = new Set<NodeId>();
  private sentRound = 0;
  /** For each waiting read, oldest first, the last round that was sent before it. */
  private readonly reads: number[] = [];

  onSent(message: Message<string>): void {
    if (message.type === 'appendEntriesCall') this.sentRound = message.round;
  }

  onReceived(message: Message<string>, { role, term }: View): void {
    const { from } = message;
    if (message.term !== term) return;
    if (message.type === 'requestVoteReply' && role === 'candidate' && message.voteGranted) {
      this.votes.add(from);
    } else if (message.type === 'appendEntriesReply' && role === 'leader') {
      raise(this.rounds, from, message.round);
      if (!message.refused) raise(this.indexes, from, message.lastPosition.index);
      if (!message.refused && message.priority >= 0) this.joined.add(from);
    }
  }

  onReadRequested({ role }: View): void {
    if (role === 'leader') this.reads.push(this.sentRound);
  }

  /** The node's own vote counts only if it is durable (§5.2). */
  onElected(view: View, isOwnVoteDurable: boolean): string | null {
    const hasVoted = (id: NodeId): boolean =>
      id === view.id ? isOwnVoteDurable : this.votes.has(id);
    const isElected = isQuorum(configAt(view, Infinity), hasVoted);
    this.votes.clear();
    return isElected ? null : 'leads without the votes of a quorum';
  }

  /**
   * The entry must be of the leader's term (§5.4.2). The configuration at the entry counts, and so
   * does a later one that the leader had when it counted (§6).
   */
  onCommitted(before: View, after: View, isOnOwnDisk: boolean): string | null {
    const { commitIndex: index } = after;
    if (termAt(after, index) !== after.term) return 'commits by counting an entry of an older term';
    const hasEntry = (id: NodeId): boolean =>
      id === after.id ? isOnOwnDisk : (this.indexes.get(id) ?? 0) >= index;
    const configs = [configAt(after, index), configAt(before, Infinity)];
    if (configs.some((config) => isQuorum(config, hasEntry))) return null;
    return 'commits an entry that no quorum has on disk';
  }

  /** A voter that still joins would give no vote. */
  onAppended(before: View, after: View): string | null {
    const { nonVoters } = configAt(before, Infinity);
    const promoted = configAt(after, Infinity).newVoters.filter((id) => nonVoters.includes(id));
    return promoted.every((id) => this.joined.has(id)) ? null : 'promotes a learner that joins';
  }

  /** A quorum must have answered a call that was sent after the read arrived (§8). */
  onReadsAnswered(count: number, view: View): string | null {
    const round = this.reads.splice(0, count)[count - 1] ?? Infinity;
    const hasAnswered = (id: NodeId): boolean =>
      id === view.id || (this.rounds.get(id) ?? 0) > round;
    if (round < Infinity && isQuorum(configAt(view, Infinity), hasAnswered)) return null;
    return 'answers a read that no quorum has confirmed';
  }
}

function raise(values: Map<NodeId, number>, id: NodeId, value: number): void {
  if (value > (values.get(id) ?? 0)) values.set(id, value);
}
