/** Watches the free space on the disk of a node. */
import { statfs } from 'node:fs/promises';
import type { Observable } from 'rxjs';
import { catchError, defer, EMPTY, exhaustMap, map, timer } from 'rxjs';

export interface DiskSpace {
  readonly freeBytes: number;
  readonly totalBytes: number;
}

const checkMs = 10_000;

/** Emits nothing for a file system that can't report its space. */
export function diskSpace$(folder: string): Observable<DiskSpace> {
  return timer(0, checkMs).pipe(
    exhaustMap(() => defer(() => statfs(folder)).pipe(catchError(() => EMPTY))),
    map(({ bavail, blocks, bsize }) => ({ freeBytes: bavail * bsize, totalBytes: blocks * bsize })),
  );
}

/** A node needs room for its next snapshot, and for the log until then. */
export function diskWarning(space: DiskSpace, snapshotBytes: number): string | undefined {
  const { freeBytes, totalBytes } = space;
  const neededBytes = Math.min(totalBytes / 10, 1e9) + 2 * snapshotBytes;
  if (totalBytes === 0 || freeBytes >= neededBytes) return undefined;
  return `has ${Math.floor(freeBytes / 1e6)} MB left on its disk: free some, or enlarge it`;
}
