/** Checks whether a node is ready to serve clients. */
import { catchError, filter, firstValueFrom, from, map, of, take, timeout, timer } from 'rxjs';
import type { LogIndex, NodeId } from '../../../../lib/index.js';
import { Overloaded } from '../../../errors.js';

export interface Progress {
  readonly id: NodeId;
  /** How much of a snapshot is loaded, from 0 to 1. Null: none is being loaded. */
  readonly loaded: () => number | null;
  readonly leader: () => NodeId | null;
  readonly isVoter: () => boolean;
  /** As in the status. */
  readonly isReady: () => boolean;
  /** The highest commit index that this node knows. It can be beyond the end of its log. */
  readonly committed: () => LogIndex;
  readonly applied: () => LogIndex;
  /** Resolves when a majority has confirmed this node as the leader. */
  readonly read: () => Promise<unknown>;
}

/**
 * Null if the status has `isReady`, and the node has applied the entries that it knows to be
 * committed. Otherwise the reason. Waits up to `timeoutMs`, because under load a node is always
 * slightly behind. Never rejects.
 */
export function unreadinessOf(progress: Progress, timeoutMs = 1000): Promise<string | null> {
  const { id, leader, isVoter, isReady, loaded, committed, applied, read } = progress;
  const share = loaded();
  if (share !== null) {
    return Promise.resolve(`${id} is loading its state: ${Math.floor(share * 100)} % done`);
  }
  const leaderId = leader();
  const target = committed();
  const progressText = (): string => `it has applied ${applied()} of ${target} entries`;
  if (leaderId === null) {
    const replay = applied() < target ? `, and ${progressText()}` : '';
    return Promise.resolve(`${id} knows no leader${replay}`);
  }
  // A rolling restart must not stop the next node until this one votes again.
  const notVoter = `${id} is not a voter`;
  if (!isVoter()) return Promise.resolve(notVoter);
  const notReady = `${id} does not vote yet, has lost its leader, or waits for its disk`;
  const isLeader = leaderId === id;
  const caughtUp$ = timer(0, 20).pipe(
    filter(() => applied() >= target),
    take(1),
  );
  const reason = (): string | null => {
    if (applied() < target) return `${id} is behind: ${progressText()}`;
    return isLeader ? `${id} leads, but no majority has confirmed it` : null;
  };
  return firstValueFrom(
    (isLeader ? from(read()) : caughtUp$).pipe(
      map(() => null),
      timeout(timeoutMs),
      // A leader whose queue is full is busy. One without a majority steps down soon.
      catchError((error: unknown) => of(error instanceof Overloaded ? null : reason())),
      // Check again: the new entries may have made this node a non-voter.
      map((text) => (isVoter() ? (text ?? (isReady() ? null : notReady)) : notVoter)),
    ),
  );
}
