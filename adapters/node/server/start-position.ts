/**
 * Where the log of a restored or recovered cluster begins. Terms and indexes are fencing numbers,
 * so they must exceed those of the lost cluster, and of earlier restores that the data knows
 * nothing of. Only the clock orders those.
 */
import type { LogIndex, LogPosition } from '../../../lib/index.js';

/** The end of the data from which a cluster is made. */
export interface SourcePosition extends LogPosition {
  /** When the old cluster was there, in ISO 8601. */
  readonly time: string;
}

/** Lock tokens and generations are 4096 times an index, and must stay safe integers. */
export const maxAfterIndex = 2e12;

const epochMs = Date.UTC(2020);

/**
 * Elections are rarer than this, so terms stay behind the clock. With a finer unit, a new member
 * would need several election timeouts to reach the term: see `termLimit`.
 */
const msPerTerm = 100;

/** The lost cluster may have gone this far beyond the data. */
const skipped = { entries: 1e9, terms: 1e6 };

/** `afterIndex`: an index that some earlier cluster may have reached. */
export function startPosition(
  source: SourcePosition,
  afterIndex: LogIndex = 0,
  nowMs: number = Date.now(),
): LogPosition {
  const then = Date.parse(source.time) - epochMs;
  const isClockBehind = nowMs - epochMs < then;
  const now = Math.max(then, nowMs - epochMs);
  // A busy log grows faster than the clock, so an index always keeps its distance from the data.
  // The term says when the cluster was made. Measured from then, its lead does not shrink with age.
  const madeAt = Math.min(then, source.term * msPerTerm);
  const index = now + leadOf(source.index + skipped.entries - madeAt, skipped.entries);
  const leastTerm = source.term + (isClockBehind ? skipped.terms : 0);
  const term = Math.ceil(now / msPerTerm) + leadOf(leastTerm - then / msPerTerm, skipped.terms);
  return { term, index: Math.max(index, afterIndex + 1) };
}

/**
 * The lead over the clock, in whole steps: different backups of a cluster then get the same lead,
 * and the later restore begins higher.
 */
function leadOf(ahead: number, step: number): number {
  return ahead < 0 ? 0 : (Math.round(ahead / step) + 1) * step;
}
