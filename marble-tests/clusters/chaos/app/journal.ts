/** Checks the final journal of the app against the outcomes that its callers got. */
import { Ledger } from '../../deployment/app-ledger.js';

export interface Entry {
  /** Of the call. */
  readonly id: string;
  /** The call has set a timer. */
  readonly dueAt?: number;
  /** This is the entry of that timer. */
  readonly firedAt?: number;
  /** The count in the field that only the new program has. */
  readonly stamps?: number;
}

/** By the id of the call: its place in the journal, `notApplied` or `unknown`. */
export type Outcomes = ReadonlyMap<string, string>;

/** Returns the violations. */
export function checkJournal(journal: readonly Entry[], outcomes: Outcomes): string[] {
  const violations: string[] = [];
  const hold = (condition: boolean, rule: string): void => {
    if (!condition) violations.push(rule);
  };
  const ledger = new Ledger(hold);
  let stamped = 0;
  for (const { id, dueAt, firedAt, stamps } of journal) {
    if (firedAt === undefined) ledger.onApplied(id);
    else ledger.onFired(id, firedAt);
    if (dueAt !== undefined) ledger.timers.set(id, dueAt);
    if (stamps === undefined) continue;
    hold(stamps === stamped, `a field is lost: ${id} reads ${stamps}, not ${stamped}`);
    stamped = stamps + 1;
  }
  for (const id of ledger.timers.keys()) violations.push(`the timer ${id} does not fire`);
  for (const [id, outcome] of outcomes) {
    if (outcome === 'notApplied') ledger.onNotApplied(id);
    else if (outcome !== 'unknown') {
      hold(journal[Number(outcome) - 1]?.id === id, `the result of ${id} is not committed`);
    }
  }
  return violations;
}
