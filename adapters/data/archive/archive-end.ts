/**
 * Finds where a node goes on writing. A node that runs on a copy of a data folder has the history
 * of the original, but other entries. So a node compares the archive with its log, and writes to
 * `HISTORY.2` if they differ.
 */
import { join } from 'node:path';
import { lastIndex, positionedEntries } from '../../../lib/index.js';
import type { LogIndex } from '../../../lib/index.js';
import type { CommittedLog } from '../../node/replica/internal.js';
import type { Group, Listing, RangeFile } from './files.js';
import { folderName, listGroup, listNode } from './files.js';
import { isSameEntry } from './forks.js';
import { readRange } from './range-file.js';
import { ArchiveError } from './source.js';

export interface ArchiveEnd {
  readonly listing: Listing;
  /** Of the last archived entry. */
  readonly index: LogIndex;
  /** The range that ends there, if it is not only a base. */
  readonly range: RangeFile | undefined;
  /** The group for the next range. Undefined: a new one begins. */
  readonly group: Group | undefined;
}

export interface Comparison {
  readonly end: ArchiveEnd;
  /** `unknown`: archive and log have no entry in common. */
  readonly verdict: 'same' | 'different' | 'unknown';
  /** Of the range that was compared. */
  readonly checksum?: string;
  readonly damage?: string;
}

/** The node lists its last group before each write. */
const rangesPerGroup = 500;

export function subfolderOf(archive: string, history: string, { id }: CommittedLog): string {
  return join(archive, folderName(history), folderName(id));
}

export async function endOf(folder: string): Promise<ArchiveEnd> {
  const listing = await listNode(folder);
  const baseIndex = listing.bases.at(-1)?.index ?? 0;
  // A crash can leave an empty group.
  for (const group of [...listing.groups].reverse()) {
    const ranges = await listGroup(group);
    const range = ranges.at(-1);
    if (range === undefined) continue;
    if (range.last < baseIndex) break;
    const hasRoom = ranges.length < rangesPerGroup;
    return { listing, index: range.last, range, group: hasRoom ? group : undefined };
  }
  return { listing, index: baseIndex, range: undefined, group: undefined };
}

/** Prefers a folder with the entries of this log, then one that may have them, then a new one. */
export async function findEnd(
  archive: string,
  history: string,
  log: CommittedLog,
): Promise<Comparison> {
  let possible: Comparison | undefined;
  for (let number = 1; ; number += 1) {
    const name = number === 1 ? history : `${history}.${number}`;
    const end = await endOf(subfolderOf(archive, name, log));
    const isEmpty = end.listing.bases.length === 0 && end.range === undefined;
    if (isEmpty) return possible ?? { end, verdict: 'unknown' };
    const comparison = await compare(end, log);
    if (comparison.verdict === 'same') return comparison;
    if (comparison.verdict === 'unknown' && log.mayReach(end.index)) possible = comparison;
  }
}

/** Compares the newest range that the node has reached. */
async function compare(end: ArchiveEnd, log: CommittedLog): Promise<Comparison> {
  const index = Math.min(end.index, log.index);
  const group = end.listing.groups.filter(({ first }) => first <= index).at(-1);
  const range = group && (await listGroup(group)).filter(({ first }) => first <= index).at(-1);
  if (range === undefined || range.last < index) return { end, verdict: 'unknown' };
  try {
    const { entries, checksum } = await readRange(range.path);
    const term = log.termAt(index);
    if (term === null) return { end, verdict: 'unknown' };
    let isSame = entries[index - range.first]?.position.term === term;
    for (let after = Math.max(range.first - 1, log.compactedIndex); isSame && after < index;) {
      const own = await log.read(after, index);
      if (own === null) break;
      for (const entry of positionedEntries(own)) {
        isSame &&= isSameEntry(entry, entries[entry.position.index - range.first]);
      }
      after = lastIndex(own);
    }
    return { end, verdict: isSame ? 'same' : 'different', checksum };
  } catch (error) {
    if (!(error instanceof ArchiveError)) throw error;
    return { end, verdict: 'unknown', damage: error.message };
  }
}
