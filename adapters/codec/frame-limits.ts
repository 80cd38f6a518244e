/**
 * The frame limits of the networks that run in this process. A state machine does not know its
 * network, so it keeps the batches that no option has asked for within all of them.
 */
import { shared } from '../shared.js';

const limits = /* @__PURE__ */ shared('frameLimits', new Set<{ readonly bytes: number }>());

/** Returns a function that removes the limit. */
export function addFrameLimit(bytes: number): () => void {
  const limit = { bytes };
  limits.add(limit);
  return () => void limits.delete(limit);
}

export function lowestFrameLimit(): number {
  let lowest = Infinity;
  for (const { bytes } of limits) lowest = Math.min(lowest, bytes);
  return lowest;
}
