/** What the start rules need of a store, and how any store with a `lostMark` provides it. */
import { map, pipe } from 'rxjs';
import type { Recovered } from '../../../lib/config.js';
import { ConfigError } from '../../../lib/config.js';
import { lastPosition } from '../../../lib/entries.js';
import type { LogPosition } from '../../../lib/position.js';
import { comparePositions, origin, samePosition } from '../../../lib/position.js';
import type { DiskStore } from '../../storage/disk/disk-store.js';
import { generationsPerEntry } from '../../storage/store.js';
import type { ReplicaStore } from '../options.js';

type Disk = DiskStore<never>;

/**
 * A change of its marks takes effect when it is opened again. Only files have the optional parts.
 */
export type StartStore<S = unknown> = ReplicaStore<S> &
  Pick<Disk, 'isOutdated' | 'setLostPosition' | 'peerLogs' | 'savePeerLogs'> &
  Partial<Pick<Disk, 'isCopy' | 'markAsCopy' | 'saveIdentity' | 'voteMarks'>>;

export function endOf({ entries, snapshot }: Recovered): LogPosition {
  return entries === null ? (snapshot?.position ?? origin) : lastPosition(entries);
}

/**
 * Returns a function that shows an open store as if it were opened again with its present mark.
 * Closing such a view leaves the store open. Throws a ConfigError.
 */
export function viewsOf<S>(store: ReplicaStore<S>): () => StartStore<S> {
  const { lostMark, recovered } = store;
  if (lostMark === undefined) {
    throw new ConfigError('startRules', 'the store has no lostMark: see the interface Store');
  }
  let mark = lostMark.saved;
  // The mark is never removed, because the generation depends on it.
  const setLostPosition = async (position: LogPosition | null): Promise<void> => {
    if (position !== null) await lostMark.save((mark = position));
  };
  return () => {
    const lost = mark ?? origin;
    const isLater = lost.term > recovered.currentTerm;
    const hardState = isLater ? { currentTerm: lost.term, votedFor: null } : null;
    const isBehind = lost.index > 0 && comparePositions(endOf(recovered), lost) < 0;
    return {
      ...store,
      recovered: {
        ...recovered,
        ...hardState,
        ...(isBehind && { lostPosition: lost }),
        generation: recovered.generation + lost.index * generationsPerEntry,
      },
      // The core takes the term for saved, and a log must not be of a later term than its store.
      storage: pipe(
        map((action) =>
          action.sequence === 1 ? { ...action, hardState: action.hardState ?? hardState } : action,
        ),
        store.storage,
      ),
      isOutdated: mark !== null && samePosition(mark, origin),
      setLostPosition,
      peerLogs: new Map(),
      savePeerLogs: () => undefined,
      close: () => Promise.resolve(),
    };
  };
}
