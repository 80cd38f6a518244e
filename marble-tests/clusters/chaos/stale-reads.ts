/** Checks stale reads: each must return a value that was written to its key before. */
import type { Operation } from '../../../adapters/tools/testing/linearizability/history.js';

/** The reads of values that no client had written yet, as text. */
export function checkStaleReads(
  stale: readonly Operation[],
  history: readonly Operation[],
): string[] {
  const written = new Map<string, number>();
  for (const { key, value, outcome, call } of history) {
    if (typeof value !== 'string' || outcome === 'fail') continue;
    const name = JSON.stringify([key, value]);
    written.set(name, Math.min(call, written.get(name) ?? Infinity));
  }
  return stale
    .filter(({ key, outcome, result, return: end }) => {
      if (outcome !== 'ok' || typeof result !== 'string') return false;
      return (written.get(JSON.stringify([key, result])) ?? Infinity) > (end ?? Infinity);
    })
    .map((read) => `a stale read of a value that was not written: ${JSON.stringify(read)}`);
}
