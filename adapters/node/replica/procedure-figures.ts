/** What a node has measured of the code of an app, for the metrics and the dashboard. */

export interface Figures {
  calls: number;
  /** The caller has to act: a `Refused`, or an invalid input. */
  refusals: number;
  /** The developer has to act: another exception, a limit or a timeout. */
  faults: number;
  totalMs: number;
  longestMs: number;
  /** As `userLimits.recordsRead` counts them. */
  recordsRead: number;
}

export interface ProcedureFigures {
  /** `guard`: runs of guards alone, for a presence, or for a query whose result is shared. */
  readonly kind: 'command' | 'query' | 'task' | 'trigger' | 'presence' | 'guard';
  readonly name: string;
  /** Null: this kind has none. */
  readonly subscribers: number | null;
  /** Since the start of the node. */
  readonly total: Figures;
  /** Of the last five to ten minutes. */
  readonly recent: Figures;
}

/** It may have users' data, so it is no part of the figures, which every operator gets. */
export interface ErrorText {
  readonly ending: 'fault' | 'refusal';
  readonly text: string;
  /** The last run with this text, in milliseconds since 1970. */
  readonly at: number;
  /** The runs with this text since it has entered the list. */
  readonly count: number;
}

export function sumOfFigures(...all: readonly Figures[]): Figures {
  const sum = { calls: 0, refusals: 0, faults: 0, totalMs: 0, longestMs: 0, recordsRead: 0 };
  for (const each of all) {
    sum.calls += each.calls;
    sum.refusals += each.refusals;
    sum.faults += each.faults;
    sum.totalMs += each.totalMs;
    sum.longestMs = Math.max(sum.longestMs, each.longestMs);
    sum.recordsRead += each.recordsRead;
  }
  return sum;
}
