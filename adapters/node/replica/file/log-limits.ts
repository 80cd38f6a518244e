/** How much log a node keeps beside a state in a file. It follows the size of the snapshot. */
import type { LogSize } from '../../../state-machine/internal.js';

/**
 * A snapshot is due when the log has a quarter of the size of the last one, and at this size at
 * the latest: a start verifies the whole log, and each entry takes about 70 bytes of memory.
 */
export const maxLog: LogSize = { entries: 500_000, bytes: 2 * 2 ** 30 };

/**
 * What stays of the log that a snapshot covers, so that an absent member keeps its file. A restart
 * of the leader drops these entries.
 */
export function trailingLog(snapshotBytes: number): LogSize {
  return {
    entries: Math.floor(Math.min(snapshotBytes / 1024, maxLog.entries / 2)),
    bytes: Math.floor(Math.min(snapshotBytes, maxLog.bytes) / 4),
  };
}
