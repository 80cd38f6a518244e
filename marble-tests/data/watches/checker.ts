/**
 * Checks the answers to watches: indexes only increase, all watchers receive the same changes
 * without gaps, and these are the writes of the clients.
 */
import type { Operation } from '../../../adapters/tools/testing/linearizability/history.js';
import { mergeChanges } from './merged-changes.js';
import type { Recording, Scope } from './recording.js';
import { contains, everything } from './recording.js';
import { finalDifference, restrictTo, replayWatch } from './replayed-watch.js';
import { checkWrites } from './writes.js';

export interface Watched {
  /** The store was empty at first. */
  readonly recordings: readonly Recording[];
  readonly operations: readonly Operation[];
  /** The final values; null: unknown. */
  readonly content: ReadonlyMap<string, string> | null;
}

export interface Verdict {
  readonly faults: readonly string[];
  /** The number of log entries that any watcher received. */
  readonly entries: number;
  /** How many sets of current values could be compared with the earlier changes, or could not. */
  readonly compared: number;
  readonly uncompared: number;
}

export function checkWatches({ recordings, operations, content }: Watched): Verdict {
  const watches = recordings.map(replayWatch);
  const faults = watches.flatMap((each) => each.faults);
  if (content !== null) {
    const complete = watches.filter((_, at) => recordings[at]?.endedEarly === false);
    faults.push(...complete.flatMap((each) => finalDifference(each, content) ?? []));
  }
  let [entries, compared, uncompared] = [0, 0, 0];
  for (const scope of scopesOf(recordings)) {
    const those = watches.filter((each) => contains(each.scope, scope));
    const agreement = mergeChanges(those.map((each) => restrictTo(each, scope)));
    faults.push(...agreement.faults);
    if (nameOf(scope) !== nameOf(everything)) continue;
    faults.push(...checkWrites(agreement, operations));
    ({ compared, uncompared } = agreement);
    entries = agreement.entries.size;
  }
  return { faults: [...new Set(faults)], entries, compared, uncompared };
}

/** Whether the watcher has received the final values. */
export function isUpToDate(recording: Recording, content: ReadonlyMap<string, string>): boolean {
  return finalDifference(replayWatch(recording), content) === null;
}

function scopesOf(recordings: readonly Recording[]): readonly Scope[] {
  const scopes = recordings.map(({ key, isPrefix }) => ({ key, isPrefix }));
  return [...new Map(scopes.map((scope) => [nameOf(scope), scope])).values()];
}

function nameOf({ key, isPrefix }: Scope): string {
  return `${isPrefix ? 'all' : 'one'} ${key}`;
}
