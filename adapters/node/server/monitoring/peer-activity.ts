/** What the messages of Raft show to a node: which peers run, and how often it was deposed. */
import type { Action, Input, NodeId, Term } from '../../../../lib/index.js';
import type { NodeStatus } from '../../replica/protocol.js';

/** The longest default election timeout. A candidate sends its calls at least this often. */
const activeMs = 800;

const deposedMs = 60_000;

/** A node keeps at most this many times of each kind. */
const maxTimes = 100;

export interface PeerActivityOptions {
  /** Lengthens a time in proportion to the election timeout. */
  readonly scaled: (ms: number) => number;
  /** Monotonic. */
  readonly now: () => number;
}

export class PeerActivity {
  /** When the last message of each peer arrived. */
  private readonly receivedAt = new Map<NodeId, number>();
  private deposedAt: number[] = [];
  /** Null unless this node leads, and has not begun a transfer. */
  private leaderTerm: Term | null = null;
  private hasLeader = false;
  private patience = 1;

  constructor(private readonly options: PeerActivityOptions) {}

  /** See `NodeStatus`. `unreachable`: the peers whose connection has failed since. */
  report(unreachable: readonly NodeId[]): Pick<NodeStatus, 'activePeers' | 'timesDeposed'> {
    const { scaled, now } = this.options;
    // Patience makes elections rarer, but not heartbeats.
    const activeSince = now() - scaled(activeMs) * (this.hasLeader ? 1 : this.patience);
    const deposedSince = now() - scaled(deposedMs);
    return {
      activePeers: [...this.receivedAt].flatMap(([id, at]) =>
        at > activeSince && !unreachable.includes(id) ? [id] : [],
      ),
      timesDeposed: this.deposedAt.filter((at) => at > deposedSince).length,
    };
  }

  onInput(input: Input): void {
    if (input.type !== 'received') return;
    if (this.receivedAt.size > maxTimes) this.receivedAt.clear();
    this.receivedAt.set(input.message.from, this.options.now());
  }

  onAction(action: Action): void {
    switch (action.type) {
      case 'setElectionTimeout':
        this.patience = action.patience ?? 1;
        return;
      case 'sendMessage':
        if (action.message.type === 'timeoutNow') this.leaderTerm = null;
        return;
      case 'roleChanged': {
        const term = action.role === 'leader' ? action.currentTerm : null;
        if (this.leaderTerm !== null && this.leaderTerm !== term) {
          this.deposedAt = [...this.deposedAt, this.options.now()].slice(-maxTimes);
        }
        this.leaderTerm = term;
        this.hasLeader = action.leaderId !== null;
        return;
      }
      default:
        return;
    }
  }
}
