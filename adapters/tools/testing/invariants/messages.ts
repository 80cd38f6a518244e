/** Checks messages: each depends on durable state only, and none exceeds the limits. */
import type { Limits, LogPosition, Message } from '../../../../lib/index.js';
import { comparePositions, isVoter, origin } from '../../../../lib/index.js';
import { joiningVote, noCluster } from '../../../../lib/internal.js';
import type { CommitChecker } from './commits.js';
import { isQuorum } from './commits.js';
import type { NodeView } from './node-view.js';

export class MessageChecker {
  /** Durable votes by node and term. */
  private readonly votes = new Map<string, string>();
  /** Votes that were sent, by node and term. */
  private readonly grants = new Map<string, string>();
  /** Durable terms by node. */
  private readonly terms = new Map<string, number>();
  /** By node: an entry that is newer than all on the disk that it has lost. */
  private readonly lostPositions = new Map<string, LogPosition>();
  /** The last entries of candidates, by node and term. */
  private readonly candidacies = new Map<string, LogPosition>();

  constructor(
    private readonly limits: Partial<Limits>,
    private readonly commits: CommitChecker,
    private readonly fail: (rule: string) => void,
  ) {}

  /** With its disk, a node has lost its votes. */
  onReplaced(id: string, lostPosition: LogPosition): void {
    this.lostPositions.set(id, lostPosition);
    this.terms.delete(id);
    for (const votes of [this.votes, this.grants]) {
      for (const key of votes.keys()) if (key.startsWith(`${id}/`)) votes.delete(key);
    }
  }

  /**
   * Checks a disk after a write: its term must not go back, and its vote must not change within a
   * term (§5.2).
   */
  onWritten({ id, disk }: NodeView): void {
    const isGrown = disk.currentTerm >= (this.terms.get(id) ?? 0);
    this.hold(isGrown, `(6) the durable term of ${id} went back`);
    this.terms.set(id, disk.currentTerm);
    if (disk.votedFor === null || disk.votedFor === joiningVote) return;
    const key = `${id}/${disk.currentTerm}`;
    const known = this.votes.get(key) ?? disk.votedFor;
    this.hold(known === disk.votedFor, `(6) ${id} votes twice in term ${disk.currentTerm}`);
    this.votes.set(key, disk.votedFor);
  }

  /** Checks that the sender's disk already has what the message depends on (Figure 2). */
  onSent(view: NodeView, to: readonly string[], message: Message<Uint8Array>): void {
    const { id, disk } = view;
    this.hold(
      !to.includes(id) && message.from === id,
      `(H) ${id} sends a message to itself or in another name`,
    );
    const { term } = message;
    this.hold(term === disk.currentTerm, `(8) ${id} sends a term that is not durable`);
    switch (message.type) {
      case 'preVoteCall':
        this.checkLostEntries(id, message.lastPosition);
        if (message.round !== view.preVoteRound) view.preVotes.clear();
        view.preVoteRound = message.round;
        return;
      case 'preVoteReply':
        this.hold(view.role !== 'leader', `(11) leader ${id} would vote for another node`);
        return;
      case 'requestVoteCall':
        this.checkLostEntries(id, message.lastPosition);
        this.candidacies.set(`${id}/${term}`, message.lastPosition);
        this.hold(disk.votedFor === id, `(8) ${id} requests votes before its own vote is durable`);
        this.hold(
          !message.isTransfer || view.timeoutNowTerm === term - 1,
          `(11) ${id} asks to depose a leader that has not asked for it`,
        );
        return;
      case 'requestVoteReply':
        if (message.voteGranted) this.onGranted(view, to, term);
        return;
      case 'appendEntriesCall':
        this.onCall(view, message);
        return;
      case 'appendEntriesReply':
        if (message.refused) return;
        this.hold(
          disk.log.has(message.lastPosition),
          `(8) ${id} acknowledges entries that are not durable`,
        );
        return;
      case 'removalNotice':
        this.onNotice(view, message.position);
        return;
      case 'exclusionNotice':
        this.hold(
          message.reason === 'emptied',
          `(H) ${id} takes a node for one of another cluster`,
        );
        return;
      case 'timeoutNow':
        this.onTimeoutNow(view);
        return;
    }
  }

  private onGranted({ id, disk }: NodeView, to: readonly string[], term: number): void {
    const [candidate = ''] = to;
    this.hold(disk.votedFor === candidate, `(8) ${id} grants a vote that is not durable`);
    const key = `${id}/${term}`;
    const known = this.grants.get(key) ?? candidate;
    this.hold(known === candidate, `(6) ${id} grants two votes in term ${term}`);
    this.grants.set(key, candidate);
    this.checkLostEntries(id, this.candidacies.get(`${candidate}/${term}`) ?? origin);
  }

  /** A node may vote, even for itself, only for a log with all entries of its lost disk. */
  private checkLostEntries(id: string, last: LogPosition): void {
    const hasThem = comparePositions(last, this.lostPositions.get(id) ?? origin) >= 0;
    this.hold(hasThem, `(G11) ${id} supports a log without the entries of its lost disk`);
  }

  private onCall(
    view: NodeView,
    { entries, commitIndex }: Extract<Message<Uint8Array>, { type: 'appendEntriesCall' }>,
  ): void {
    const { id, role } = view;
    this.hold(role === 'leader', `(1) ${id} sends entries without being the leader`);
    this.commits.onImplied(view, commitIndex);
    const { entriesPerMessage = Infinity, bytesPerMessage = Infinity } = this.limits;
    let bytes = 0;
    for (const command of entries.commands ?? []) bytes += command?.length ?? 0;
    const isSmall = entries.length <= 1 || bytes <= bytesPerMessage;
    const isShort = entries.length <= entriesPerMessage;
    this.hold(isSmall && isShort, `(R) ${id} exceeds the limits of a message`);
  }

  /**
   * Checks that the sender of `timeoutNow` leads, and has applied its whole log unless it is
   * leaving the cluster (thesis §3.10).
   */
  private onTimeoutNow({ id, role, log, appliedIndex }: NodeView): void {
    this.hold(role === 'leader', `(11) ${id} transfers the leadership without being the leader`);
    const isLeaving = !isVoter(log.latestConfig ?? noCluster, id);
    const isReady = isLeaving || appliedIndex === log.lastIndex;
    this.hold(isReady, `(11) ${id} transfers its leadership while requests are pending`);
  }

  private onNotice(view: NodeView, position: LogPosition): void {
    const { id } = view;
    this.commits.onImplied(view, position.index);
    this.hold(
      this.commits.has(position),
      `(7) ${id} sends a removal notice before the removal is committed`,
    );
  }

  onInstall({ id, role, disk }: NodeView, to: string, position: LogPosition): void {
    this.hold(
      role === 'leader' && to !== id,
      `(1) ${id} sends a snapshot without being the leader`,
    );
    this.hold(disk.log.has(position), `(8) ${id} sends a snapshot that is not durable`);
  }

  /**
   * Fails if a node becomes a candidate without the pre-votes of a quorum (thesis §9.6), unless its
   * leader has asked it to take over (§3.10).
   */
  onCandidate({ id, term, log, preVotes, timeoutNowTerm }: NodeView): void {
    if (timeoutNowTerm === term - 1) return;
    // Without a configuration it creates the cluster.
    const isWilling = (each: string): boolean => each === id || preVotes.has(each);
    const isWanted = log.latestConfig === null || isQuorum(log.latestConfig, isWilling);
    this.hold(isWanted, `(11) ${id} starts an election without the pre-votes of a majority`);
  }

  onReceived(view: NodeView, message: Message<Uint8Array>): void {
    if (message.type === 'preVoteReply' && message.round === view.preVoteRound) {
      view.preVotes.add(message.from);
    }
    if (message.type === 'timeoutNow') {
      // A late one of an earlier term does not undo a newer one.
      view.timeoutNowTerm = Math.max(view.timeoutNowTerm, message.term);
    }
    if (message.type !== 'appendEntriesCall') return;
    const isKnown = message.commitIndex <= this.commits.lastIndex;
    this.hold(isKnown, `(3) ${message.from} sends a commit index that is not committed`);
  }

  private hold(condition: boolean, rule: string): void {
    if (!condition) this.fail(rule);
  }
}
