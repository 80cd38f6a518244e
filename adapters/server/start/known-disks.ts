/**
 * What a node knows about the disks of the others, to recognize an older copy of one.
 *
 * A copy looks complete to its own node. But it starts with a generation that was already used, or
 * it lacks entries that its node has acknowledged as a follower, or committed as the leader.
 */
import type { AppendEntriesReply } from '../../../lib/message.js';
import type { LogPosition, NodeId } from '../../../lib/position.js';
import type { NodeStart } from '../../replica/protocol.js';
import type { PeerLog } from '../../storage/disk/acknowledged.js';

/** Limits `starts`, because a client can send any node id. */
const maxNodes = 1000;

export class KnownDisks {
  /** The store saves this map. */
  peerLogs = new Map<NodeId, PeerLog>();
  /** The newest start of each other node, only in memory. */
  private readonly starts = new Map<NodeId, Pick<NodeStart, 'run' | 'generation'>>();

  onStart({ id, run, generation }: NodeStart): void {
    const known = this.starts.get(id);
    const isNewer =
      known === undefined ? this.starts.size < maxNodes : known.generation < generation;
    if (isNewer) this.starts.set(id, { run, generation });
  }

  /**
   * `own`: the term and the last index of this node. Ignores replies beyond them: a forged one
   * would mark a healthy disk as outdated.
   */
  onReply({ from, term, refused, lastPosition }: AppendEntriesReply, own: LogPosition): void {
    const { index } = lastPosition;
    if (refused || term !== own.term || index > own.index) return;
    this.advance(from, { term, index, wasLeader: false });
  }

  /** This node has applied an entry of this leader. */
  onApplied(leader: NodeId, { term, index }: LogPosition): void {
    this.advance(leader, { term, index, wasLeader: true });
  }

  /** A majority without the node has all committed entries, so its earlier log is not needed. */
  onBarrier(id: NodeId): void {
    this.peerLogs.delete(id);
  }

  isOutdated(node: NodeStart): boolean {
    const { id, run, generation } = node;
    const start = this.starts.get(id);
    if (start !== undefined && start.run !== run && start.generation >= generation) return true;
    return this.lackedBy(node)?.wasLeader === false;
  }

  /**
   * An entry that the node has committed as the leader, and lacks now. Its disk may still be
   * healthy: followers can commit an entry before the leader has written it.
   */
  missingCommit(node: NodeStart): LogPosition | null {
    const log = this.lackedBy(node);
    return log?.wasLeader === true ? { term: log.term, index: log.index } : null;
  }

  private lackedBy({ id, term, lastIndex: index }: NodeStart): PeerLog | null {
    const log = this.peerLogs.get(id);
    return log !== undefined && isBefore({ term, index }, log) ? log : null;
  }

  private advance(id: NodeId, log: PeerLog): void {
    const known = this.peerLogs.get(id);
    if (known === undefined || isBefore(known, log)) this.peerLogs.set(id, log);
  }
}

/** The term decides first: the leader of a later term may remove acknowledged entries (§5.3). */
function isBefore(a: LogPosition, b: LogPosition): boolean {
  return a.term === b.term ? a.index < b.index : a.term < b.term;
}
