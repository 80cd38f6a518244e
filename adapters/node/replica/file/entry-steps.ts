/** Prepares entries for a state in a file, so that applying them never blocks the node for long. */
import type { LogEntries, LogEntry, LogIndex } from '../../../../lib/index.js';
import { entriesOf, positionedEntries } from '../../../../lib/index.js';
import type { Batch } from '../operators/unloading.js';
import { unpackBatch } from '../requests/command-log.js';
import type { Pace } from './pace.js';
import type { StateFile } from './state-file.js';

type Entries = LogEntries<Batch>;

/** A step ends at either limit. A short entry can still delete a thousand keys. */
const maxStep = { entries: 16, bytes: 16 << 10 };

/** Divides the entries after an index into steps. */
export function* stepsOf(entries: Entries, after: LogIndex): Generator<Entries, void> {
  let { prevPosition } = entries;
  if (entries.length === 1 && prevPosition.index >= after) {
    yield entries;
    return;
  }
  const step: LogEntry<Batch>[] = [];
  let bytes = 0;
  for (const { position, entry } of positionedEntries(entries)) {
    if (position.index > after) {
      bytes += entry.type === 'command' ? entry.command.length : 0;
      if (step.push(entry) < maxStep.entries && bytes < maxStep.bytes) continue;
      yield entriesOf(prevPosition, step.splice(0));
    }
    prevPosition = position;
    bytes = 0;
  }
  if (step.length > 0) yield entriesOf(prevPosition, step);
}

/** The bytes of the commands up to an index. */
export function bytesUpTo({ commands, prevPosition }: Entries, index: LogIndex): number {
  const batches = commands?.slice(0, Math.max(index - prevPosition.index, 0)) ?? [];
  return batches.reduce((sum: number, batch) => sum + (batch?.length ?? 0), 0);
}

/** Loads what the entries will read. Returns a promise if that needs more than one slice. */
export function readAhead(file: StateFile, entries: Entries, pace: Pace): Promise<void> | null {
  const reads = readsOf(file, entries);
  const slice = (): Promise<void> | null => {
    while (reads.next().done !== true) {
      if (pace.isDue) return pace.pause().then(() => slice() ?? undefined);
    }
    return null;
  };
  return slice();
}

function* readsOf(file: StateFile, { commands }: Entries): Generator<unknown, void> {
  try {
    for (const batch of commands ?? []) {
      if (!file.isSlow || batch === undefined) continue;
      for (const item of unpackBatch(batch as Uint8Array)) {
        if ('command' in item) yield* file.readAhead(item.command);
      }
    }
  } catch {
    // Applying the entry meets the same error, and handles it.
  }
}
