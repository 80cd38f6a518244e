/** Decides when a folder that may be an old copy can be trusted without a barrier. */
import type { NodeId } from '../../../lib/position.js';
import type { NodeStart } from '../../replica/protocol.js';

/** How long a copy waits for a leader while all voters answer: they may be copies, too. */
const leaderTimeoutMs = 10_000;

export class CopyCheck {
  /** The voters that did not answer in the last round. They may know that the folder is old. */
  silentVoters: readonly NodeId[] = [];
  private allAnswerSince = performance.now();

  constructor(
    private readonly otherVoters: readonly NodeId[],
    private readonly own: Pick<NodeStart, 'term' | 'lastIndex'>,
  ) {}

  /** `peers`: the nodes that have answered in this round. */
  mustWait(peers: readonly NodeStart[]): boolean {
    const { otherVoters, own } = this;
    this.silentVoters = otherVoters.filter((voter) => !peers.some(({ id }) => id === voter));
    if (this.silentVoters.length > 0) {
      this.allAnswerSince = performance.now();
      return true;
    }
    // After a crash, a node that is ahead may not remember what this one has acknowledged last.
    const isBehind = peers.some((peer) => peer.term > own.term || peer.lastIndex > own.lastIndex);
    const waitedMs = performance.now() - this.allAnswerSince;
    return otherVoters.length > 0 && isBehind && waitedMs < leaderTimeoutMs;
  }
}
