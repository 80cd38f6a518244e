/** Deletes what a node's own folder in the archive no longer needs. */
import { rm } from 'node:fs/promises';
import type { BaseFile, Listing } from './files.js';
import { listGroup } from './files.js';

/**
 * Keeps the newest base before the window, and everything after it. So a node whose disk is too
 * full for a new base can't delete its last one to make room.
 */
export async function prune(
  { bases, groups }: Listing,
  keepMs: number,
  ageOf: (base: BaseFile) => number,
  signal: AbortSignal,
): Promise<void> {
  let kept: BaseFile | undefined;
  let keptAge = Infinity;
  for (const base of bases) {
    const age = ageOf(base);
    // A wrong clock has dated this base in the future, or before an earlier base.
    if (age < 0 || age > keptAge) continue;
    if (age < keepMs) break;
    [kept, keptAge] = [base, age];
  }
  if (kept === undefined) return;
  const { index } = kept;
  const remove = (path: string): Promise<void> => {
    signal.throwIfAborted();
    return rm(path, { force: true, recursive: true });
  };
  for (const base of bases) if (base.index < index) await remove(base.path);
  for (const group of groups.filter(({ first }) => first < index)) {
    const ranges = await listGroup(group);
    // The range that ends at the base stays: the next one continues its chain.
    const old = ranges.filter(({ last }) => last < index);
    // One at a time: the log of the node shares the threads for files.
    for (const { path } of old) await remove(path);
    if (old.length === ranges.length) await remove(group.path);
  }
}
