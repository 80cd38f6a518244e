/** What the start rules need of a store. */
import type { LogPosition, Recovered } from '../../../../lib/index.js';
import { lastPosition, origin } from '../../../../lib/index.js';
import type { DiskStore } from '../../../storage/disk/disk-store.js';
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
