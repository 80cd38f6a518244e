/**
 * The positions that a reducer and `applied$` see. A lost cluster may have used the indexes after
 * the source of `seedStore`, and a log can't skip them behind entries that are not applied yet. So
 * each seed raises the term, and the term says how many indexes to skip:
 *
 *     log      term 3, index 40     term 2^26 + 1, index 42      term 2^26 + 2^20 + 2, index 44
 *     shown    40                   1,000,000,042                2,000,000,044
 *
 * States contain these numbers, so they must never change.
 */
import { firstSeededTerm, seededTerms } from '../../lib/cluster-id.js';
import type { LogPosition } from '../../lib/position.js';

/** As `rxraft restore` assumes, a lost cluster has not gone this far beyond the source. */
const skippedIndexes = 1e9;

/** Higher terms are those of `rxraft restore` and `recover`, which skip indexes in the log. */
export const lastSeededTerm = 2 ** 29 - 1;

export function shownPosition<At extends LogPosition>(at: At): At {
  if (at.term < firstSeededTerm || at.term > lastSeededTerm) return at;
  const seeds = Math.floor((at.term - firstSeededTerm) / seededTerms) + 1;
  return { ...at, index: at.index + seeds * skippedIndexes };
}
