/**
 * Breaks rules of Raft, to show what each is for. The core stays as it is: a subclass changes what
 * the node receives and what it sends.
 */
import type {
  Action,
  Input,
  LogIndex,
  Message,
  RaftConfig,
  RequestVoteCall,
  RequestVoteReply,
} from '../../../../lib/index.js';
import { comparePositions, Node } from '../../../../lib/index.js';
import { advanceCommit } from '../../../../lib/internal.js';
import type { Rule } from './plan.js';

type LabInput = Input<string, string>;
type LabAction = Action<string, string>;

/** Follows the paper, in which a majority founds a cluster. The lab never loses a disk. */
export class PlainNode extends Node<string, string> {
  constructor(config: RaftConfig<string, string>) {
    super({ ...config, hasOwnHistory: true });
    Object.assign(this.state.own, { isStored: false });
  }
}

export class RuleBreakingNode extends PlainNode {
  private readonly broken: ReadonlySet<Rule>;
  /** The newest vote request of each node. */
  private readonly calls = new Map<string, RequestVoteCall>();
  private early: LabAction[] = [];
  /** `term`: entries up to here were applied before the core has committed them. */
  private appliedEarly = 0;

  constructor(config: RaftConfig<string, string>, broken: readonly Rule[]) {
    super(config);
    this.broken = new Set(broken);
  }

  override handle(input: LabInput): void {
    if (input.type === 'readRequested' && this.broken.has('read') && this.role === 'leader') {
      this.early.push({ type: 'readReady', reads: [input.reads], index: this.appliedIndex });
      return;
    }
    if (input.type !== 'received') {
      super.handle(input);
      return;
    }
    const message = this.broken.has('log') ? this.withNewLog(input.message) : input.message;
    super.handle({ type: 'received', message });
    if (message.type === 'requestVoteCall') this.calls.set(message.from, message);
    if (this.broken.has('majority')) this.countForAll(message);
  }

  override take(): LabAction[] {
    const actions = [...this.early, ...super.take().map((action) => this.changed(action))];
    this.early = [];
    if (this.broken.has('disk')) this.acknowledgeWrites(actions);
    const committed = this.broken.has('term') ? this.countedIndex() : 0;
    const applied = Math.max(this.appliedIndex, this.appliedEarly);
    if (committed > applied) {
      this.appliedEarly = committed;
      actions.push({ type: 'apply', entries: this.log.slice(applied, committed) });
    }
    return actions;
  }

  private changed(action: LabAction): LabAction {
    if (action.type !== 'sendMessage' || action.message.type !== 'requestVoteReply') return action;
    return { ...action, message: this.vote(action.to, action.message) };
  }

  /** `majority`: one vote or one acknowledgement counts as if all nodes had sent it. */
  private countForAll(message: Message<string>): void {
    if (message.type === 'appendEntriesReply') return this.commitWithOneFollower();
    const isYes =
      message.type === 'preVoteReply' ||
      (message.type === 'requestVoteReply' && message.voteGranted);
    for (const { id } of isYes ? this.peers : []) {
      if (id !== message.from)
        super.handle({ type: 'received', message: { ...message, from: id } });
    }
  }

  /** Commits as if all followers had the highest match index. Then restores their match indexes. */
  private commitWithOneFollower(): void {
    const { peers } = this.state;
    const matches = peers.map(({ match }) => match);
    const ackRound = Math.max(...peers.map((peer) => peer.ackRound));
    for (const peer of peers) [peer.match, peer.ackRound] = [Math.max(...matches), ackRound];
    advanceCommit(this.state);
    peers.forEach((peer, at) => (peer.match = matches[at] ?? 0));
  }

  /** `log`: takes the log of each candidate for as new as the own one. */
  private withNewLog(message: Message<string>): Message<string> {
    if (message.type !== 'preVoteCall' && message.type !== 'requestVoteCall') return message;
    const own = this.log.lastPosition;
    const isOlder = comparePositions(message.lastPosition, own) < 0;
    return isOlder ? { ...message, lastPosition: own } : message;
  }

  /** `vote`: votes for all who ask in a term. */
  private vote(to: string, reply: RequestVoteReply): RequestVoteReply {
    const call = this.calls.get(to);
    if (!this.broken.has('vote') || call?.term !== reply.term) return reply;
    const isNewEnough = comparePositions(call.lastPosition, this.log.lastPosition) >= 0;
    return { ...reply, voteGranted: reply.voteGranted || isNewEnough };
  }

  /** `disk`: counts each write as durable before it is. */
  private acknowledgeWrites(actions: readonly LabAction[]): void {
    for (const action of actions) {
      if (action.type !== 'persist') continue;
      super.handle({ type: 'persisted', sequence: action.sequence });
    }
  }

  /** `term`: the last entry that a majority has, whatever its term. */
  private countedIndex(): LogIndex {
    if (this.role !== 'leader') return 0;
    const indexes = [this.durableIndex, ...this.peers.map(({ matchIndex }) => matchIndex)];
    return indexes.sort((a, b) => b - a)[indexes.length >> 1] ?? 0;
  }
}
