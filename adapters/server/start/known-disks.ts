/**
 * What a node knows about the disks of the others, to recognize an older copy of one.
 *
 * A copy looks complete to its own node. But it repeats a generation, which grows with each start,
 * or it lacks entries that its node has acknowledged. All nodes keep the generations in memory. A
 * leader keeps the acknowledgements on its disk.
 */
import type { AppendEntriesReply } from '../../../lib/message.js';
import type { LogPosition, NodeId } from '../../../lib/position.js';
import type { NodeStart } from '../../replica/protocol.js';

/** Further nodes are not kept, because clients can invent them. */
const maxNodes = 1000;

export class KnownDisks {
  /** That of the open store. */
  followers = new Map<NodeId, LogPosition>();
  /** The newest start of each other node. */
  private readonly starts = new Map<NodeId, Pick<NodeStart, 'run' | 'generation'>>();

  onStart({ id, run, generation }: NodeStart): void {
    const known = this.starts.get(id);
    const isNewer =
      known === undefined ? this.starts.size < maxNodes : known.generation < generation;
    if (isNewer) this.starts.set(id, { run, generation });
  }

  /**
   * `own`: the term and the last index of this node. A reply beyond them is forged: no disk could
   * have these entries, so each would count as an older copy.
   */
  onReply({ from, term, refused, lastPosition }: AppendEntriesReply, own: LogPosition): void {
    const { index } = lastPosition;
    if (refused || term !== own.term || index > own.index) return;
    const known = this.followers.get(from);
    if (known === undefined || isBefore(known, { term, index }))
      this.followers.set(from, { term, index });
  }

  isOutdated({ id, run, generation, term, lastIndex: index }: NodeStart): boolean {
    const start = this.starts.get(id);
    if (start !== undefined && start.run !== run && start.generation >= generation) return true;
    const acknowledged = this.followers.get(id);
    return acknowledged !== undefined && isBefore({ term, index }, acknowledged);
  }
}

/** The term decides first: the leader of a later term may remove acknowledged entries (§5.3). */
function isBefore(a: LogPosition, b: LogPosition): boolean {
  return a.term === b.term ? a.index < b.index : a.term < b.term;
}
