/** Says once that slow links or disks have made a node patient. */
import type { MonoTypeOperatorFunction } from 'rxjs';
import { map } from 'rxjs';
import type { ClockAction } from '../../lib/action.js';

export const patienceText = 'has lengthened its timeouts, because links or disks are slow';

export const patienceAdvice = `${patienceText}: if this lasts, raise electionTimeoutMs`;

/** Removes `patience` from the actions, so that a clock behind it does not warn again. */
export function warnOfPatience(warn: () => void): MonoTypeOperatorFunction<ClockAction> {
  let hasWarned = false;
  return map((action) => {
    if (action.patience === undefined) return action;
    try {
      if (!hasWarned) warn();
    } catch {
      // A handler of warnings must not end the node.
    }
    hasWarned = true;
    const { type, role, waiting } = action;
    return { type, role, ...(waiting && { waiting }) };
  });
}
