/** The default limit of a store on disk, which follows the space that its node can use. */
import type { DiskSpace } from '../../../node/server/internal.js';
import { ownBytes } from '../../../storage/disk/internal.js';

/** The file takes up to twice the data. Two snapshots, old pages and the log take the rest. */
const spacePerByte = 6;
/** For the log of a small state. It takes at most half of the space. */
const reserveBytes = 1e9;

/** Returns a function that sets `maxBytes` from each measurement. That never rejects. */
export function followDisk(
  budget: { maxBytes: number },
  folder: string,
): (space: DiskSpace) => Promise<void> {
  let previous = 0;
  return async ({ freeBytes, totalBytes }) => {
    const own = await ownBytes(folder).catch(() => null);
    if (own === null || totalBytes === 0) return;
    // A file that is being deleted is neither free nor listed, so ignore a single low figure.
    const space = Math.max(previous, freeBytes + own);
    previous = freeBytes + own;
    const bytes = Math.max(space - reserveBytes, space / 2) / spacePerByte;
    // Rounding keeps the limit the same while other files change a little.
    budget.maxBytes = Math.max(1, Number(bytes.toPrecision(2)));
  };
}
