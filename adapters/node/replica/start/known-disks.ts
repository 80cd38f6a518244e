/**
 * What a node knows about the disks of the others, to recognize an older copy of one.
 *
 * A copy looks complete to its own node. But it starts with a generation that was already used, or
 * it lacks entries that its node has acknowledged as a follower, or committed as the leader.
 */
import type { AppendEntriesReply, LogPosition, NodeId } from '../../../../lib/index.js';
import type { NodeStart } from '../protocol.js';
import type { PeerLog } from '../../../storage/disk/internal.js';
import type { DiskStore } from '../../../storage/disk/disk-store.js';

const emptyLog: PeerLog = { term: 0, index: 0, wasLeader: false };

/** Limits `starts`, because a client can send any node id. */
const maxNodes = 1000;

type Start = Pick<NodeStart, 'run' | 'generation'>;

export class KnownDisks {
  store: Pick<DiskStore<never>, 'peerLogs' | 'savePeerLogs'> = {
    peerLogs: new Map(),
    savePeerLogs: () => undefined,
  };
  /** The newest start of each other node, only in memory. */
  private readonly starts = new Map<NodeId, Start>();

  onStart({ id, run, generation }: NodeStart): void {
    const known = this.starts.get(id);
    const isNewer =
      known === undefined ? this.starts.size < maxNodes : known.generation < generation;
    if (isNewer) this.starts.set(id, { run, generation });
  }

  saveStart({ id, run, generation }: NodeStart): void {
    const log = this.store.peerLogs.get(id) ?? emptyLog;
    if (generation <= (log.start?.generation ?? 0)) return;
    this.store.peerLogs.set(id, { ...log, start: { run, generation } });
    this.store.savePeerLogs();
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

  /** Drops what is saved about removed members. */
  dropNonMembers(members: readonly NodeId[]): void {
    const { peerLogs } = this.store;
    for (const id of peerLogs.keys()) if (!members.includes(id)) peerLogs.delete(id);
  }

  isOutdated(node: NodeStart): boolean {
    if (reusesGeneration(node, this.starts.get(node.id))) return true;
    return this.lackedBy(node)?.wasLeader === false;
  }

  /**
   * A saved start is no proof of an outdated disk. If it were, forged starts could stop a cluster
   * for good.
   */
  mayBeCopy(node: NodeStart): boolean {
    return reusesGeneration(node, this.store.peerLogs.get(node.id)?.start);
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
    const log = this.store.peerLogs.get(id);
    return log !== undefined && isBefore({ term, index }, log) ? log : null;
  }

  private advance(id: NodeId, log: PeerLog): void {
    const known = this.store.peerLogs.get(id);
    if (known !== undefined && !isBefore(known, log)) return;
    const { term, index, wasLeader } = log;
    this.store.peerLogs.set(id, { term, index, wasLeader, start: known?.start });
    this.store.savePeerLogs();
  }
}

function reusesGeneration({ run, generation }: Start, start: Start | undefined): boolean {
  return start !== undefined && start.run !== run && start.generation >= generation;
}

/** The term decides first: the leader of a later term may remove acknowledged entries (§5.3). */
function isBefore(a: LogPosition, b: LogPosition): boolean {
  return a.term === b.term ? a.index < b.index : a.term < b.term;
}
