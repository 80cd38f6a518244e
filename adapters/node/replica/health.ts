/** What a node knows about the voters that the cluster can count on. It is part of its status. */
import * as v from 'valibot';
import type {
  Action,
  AppendEntriesReply,
  ClusterConfig,
  LogIndex,
  NodeId,
  Priority,
  Term,
} from '../../../lib/index.js';
import { isJointConsensus, isVoter, uniqueNodes } from '../../../lib/index.js';
import { noCluster } from '../../../lib/internal.js';
import type { NetworkEvent } from '../../network/internal.js';

const ids = v.array(v.string());

export const healthSchema = v.partial(
  v.object({
    /** When the process started. In containers, two processes can have the same pid. */
    startedAt: v.number(),
    /** The voters that lack committed entries. A follower can name only itself. */
    behind: ids,
    /** The voters to which its connection has failed. */
    unreachable: ids,
    /** During joint consensus, the old and the new voters. Each needs a majority (§6). */
    joint: v.tuple([ids, ids]),
    isLoading: v.boolean(),
    neverLeads: v.boolean(),
  }),
);

export type Health = v.InferOutput<typeof healthSchema>;

/**
 * A voter is behind if it lacks an entry that was committed this many heartbeats ago: 3 seconds by
 * default, and longer with patience or a longer election timeout. A limit in entries would be too
 * low under load, and too high without it.
 */
export const maxLagHeartbeats = 40;

/** A follower is behind after this many consecutive refusals. A lost call causes a few. */
export const maxRefusals = 10;

/** Times are numbers of heartbeats. */
interface Follower {
  /** It has all entries that were committed at this time. */
  caughtUpAt: number;
  /** The commit index at `targetAt`. */
  target: LogIndex;
  targetAt: number;
}

export class HealthTracker {
  private config: ClusterConfig = noCluster;
  private commitIndex: LogIndex = 0;
  /** Null unless this node leads. */
  private leaderTerm: Term | null = null;
  private heartbeats = 0;
  private patience = 1;
  private refusals = 0;
  private followers = new Map<NodeId, Follower>();
  private readonly disconnected = new Set<NodeId>();

  constructor(
    private readonly id: NodeId,
    private readonly priority: Priority,
    private readonly maxLag: number = maxLagHeartbeats,
  ) {}

  get unreachable(): NodeId[] {
    return [...this.disconnected];
  }

  report(isLoading: boolean): Health {
    const { config, unreachable } = this;
    return {
      startedAt: Math.round(performance.timeOrigin),
      behind: uniqueNodes(config).filter((id) => isVoter(config, id) && this.isBehind(id)),
      unreachable,
      ...(isJointConsensus(config) && { joint: [[...config.voters], [...config.newVoters]] }),
      isLoading,
      neverLeads: this.priority === 'never',
    };
  }

  onAction(action: Action): void {
    switch (action.type) {
      case 'setElectionTimeout':
        this.heartbeats += 1;
        this.patience = action.patience ?? 1;
        return;
      case 'committed':
        this.commitIndex = action.commitIndex;
        return;
      case 'sendMessage':
        if (action.message.type !== 'appendEntriesReply') return;
        this.refusals = action.message.refused ? this.refusals + 1 : 0;
        return;
      case 'installSnapshot':
        this.followers.set(action.to, this.newFollower());
        return;
      case 'roleChanged':
        this.leaderTerm = action.role === 'leader' ? action.currentTerm : null;
        this.refusals = 0;
        this.followers.clear();
        return this.onConfig(this.config);
      case 'configChanged':
        return this.onConfig(action.config);
      default:
        return;
    }
  }

  onReply({ from, term, refused, lastPosition: { index } }: AppendEntriesReply): void {
    const follower = this.followers.get(from);
    if (!follower || refused || term !== this.leaderTerm || index < follower.target) return;
    follower.caughtUpAt = index >= this.commitIndex ? this.heartbeats : follower.targetAt;
    follower.target = this.commitIndex;
    follower.targetAt = this.heartbeats;
  }

  onNetworkEvent(event: NetworkEvent): void {
    if (event.type === 'connected') this.disconnected.delete(event.to);
    else if (event.type === 'disconnected' && isVoter(this.config, event.to)) {
      this.disconnected.add(event.to);
    }
  }

  private onConfig(config: ClusterConfig): void {
    this.config = config;
    this.followers = new Map(
      uniqueNodes(config).map((id) => [id, this.followers.get(id) ?? this.newFollower()]),
    );
    for (const id of this.disconnected) if (!isVoter(config, id)) this.disconnected.delete(id);
  }

  private newFollower(): Follower {
    return { caughtUpAt: -Infinity, target: this.commitIndex, targetAt: this.heartbeats };
  }

  private isBehind(id: NodeId): boolean {
    if (id === this.id) return this.refusals >= maxRefusals;
    const caughtUpAt = this.followers.get(id)?.caughtUpAt ?? -Infinity;
    return this.leaderTerm !== null && this.heartbeats - caughtUpAt > this.maxLag * this.patience;
  }
}
