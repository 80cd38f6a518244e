/** The optional part of a store with which a node notices an edited reducer: see `ReplayCheck`. */
import type { LogIndex } from '../../lib/position.js';

/** A fingerprint, taken after the entry at `index` was applied. */
export interface Mark {
  readonly index: LogIndex;
  readonly fingerprint: number;
}

/** What the reducer made of the committed log. A small value that survives JSON. */
export interface ReplayMarks {
  /** The running sum over the results and failures of all commands. */
  readonly outcomes: Mark;
  /** That sum at the latest snapshots, because a replay starts at one of them. */
  readonly starts: readonly Mark[];
  readonly state: Mark | null;
  /** A `stateMachine` has left the marks, not a replica. */
  readonly isBare?: boolean;
  /** A release without marks wrote the log up to this index. */
  readonly unmarked?: LogIndex;
}

export function marksOfUnmarkedLog(unmarked: LogIndex): ReplayMarks {
  const outcomes = { index: 0, fingerprint: 0 };
  return { outcomes, starts: [], state: null, unmarked };
}

export interface ReplayMarkStore {
  /** Marks of an earlier run. They need not be the last ones: older marks stay true. */
  readonly saved: ReplayMarks | null;
  /** Saves the marks soon, without a sync of their own. `isUrgent` is true only now and then. */
  note(marks: ReplayMarks, isUrgent: boolean): void;
}
