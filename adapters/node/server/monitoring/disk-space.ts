/** Watches the free space on the disk of a node. */
import { statfs } from 'node:fs/promises';
import type { Observable } from 'rxjs';
import { exhaustMap, filter, timer } from 'rxjs';

export interface DiskSpace {
  readonly freeBytes: number;
  readonly totalBytes: number;
}

const checkMs = 10_000;

/** Null: the file system can't report its space. */
export async function diskSpaceOf(folder: string): Promise<DiskSpace | null> {
  try {
    const { bavail, blocks, bsize } = await statfs(folder);
    return { freeBytes: bavail * bsize, totalBytes: blocks * bsize };
  } catch {
    return null;
  }
}

/** Emits nothing for a file system that can't report its space. */
export function diskSpace$(folder: string): Observable<DiskSpace> {
  return timer(0, checkMs).pipe(
    exhaustMap(() => diskSpaceOf(folder)),
    filter((space) => space !== null),
  );
}

/** A node needs room for its next snapshot, and for the log until then. */
export function diskWarning(space: DiskSpace, snapshotBytes: number): string | undefined {
  const { freeBytes, totalBytes } = space;
  const neededBytes = Math.min(totalBytes / 10, 1e9) + 2 * snapshotBytes;
  if (totalBytes === 0 || freeBytes >= neededBytes) return undefined;
  return `has ${Math.floor(freeBytes / 1e6)} MB left on its disk: free some, or enlarge it`;
}
