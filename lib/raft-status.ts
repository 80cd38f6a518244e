/** The status of a node as plain data. `reports.ts` computes it, and `status.ts` selects it. */
import type { Role } from './action.js';
import type { ClusterConfig } from './cluster-config.js';
import type { LogIndex, NodeId, Term } from './position.js';

/** What a node knows about itself and its cluster. */
export interface RaftStatus {
  readonly role: Role;
  readonly term: Term;
  /** Null while the node knows no leader, or its leader has been silent for an election timeout. */
  readonly leaderId: NodeId | null;
  readonly commitIndex: LogIndex;
  /** The index of the last entry in this node's log, committed or not. */
  readonly lastIndex: LogIndex;
  /** The latest configuration in the log, committed or not (§6). */
  readonly config: ClusterConfig;
  /** False before the node is added to a cluster, and once it has learned of its removal. */
  readonly isMember: boolean;
  /**
   * The node is a member with a leader, its disk works, and it is not still getting its first data.
   * A voter that has rejoined is ready when it votes again. Use it for a load balancer, and before
   * you restart the next node.
   */
  readonly isReady: boolean;
  /** 1, or 2, 4 or 8 while slow links or disks make the node wait that many times as long. */
  readonly patience: number;
  /** The other members. The list is empty unless this node leads. */
  readonly peers: readonly PeerStatus[];
}

/** What a leader knows about another member. */
export interface PeerStatus {
  readonly id: NodeId;
  /**
   * The peer has the log up to this index on its disk, so it lags by `lastIndex - matchIndex`
   * entries. It is 0 until the peer has answered this leader.
   */
  readonly matchIndex: LogIndex;
  /** The whole heartbeat intervals that have passed since its last answer. */
  readonly silentHeartbeats: number;
}

export function isSameStatus(a: RaftStatus, b: RaftStatus): boolean {
  return (
    a.commitIndex === b.commitIndex &&
    a.lastIndex === b.lastIndex &&
    a.role === b.role &&
    a.term === b.term &&
    a.leaderId === b.leaderId &&
    a.isMember === b.isMember &&
    a.isReady === b.isReady &&
    a.patience === b.patience &&
    // A snapshot or a restart brings an equal configuration as another object.
    (a.config === b.config || JSON.stringify(a.config) === JSON.stringify(b.config)) &&
    a.peers.every((peer, at) => isSamePeer(peer, b.peers[at]))
  );
}

function isSamePeer(a: PeerStatus, b: PeerStatus | undefined): boolean {
  return (
    a.id === b?.id && a.matchIndex === b.matchIndex && a.silentHeartbeats === b.silentHeartbeats
  );
}
