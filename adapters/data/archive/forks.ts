/** A node that runs on a copy of a data folder has the same history, but other entries. */
import type { LogIndex } from '../../../lib/index.js';
import { RangeCursor } from './ranges.js';
import type { Entry, KeptLog, Source } from './source.js';
import { ArchiveError } from './source.js';

/**
 * Compares the last file of each node with the others. It finds a copy only if both have an entry
 * at the same index. Rejects with an ArchiveError.
 */
export async function requireOneLog({ path, logs }: Source): Promise<void> {
  for (const log of logs.length > 1 ? logs : []) {
    const index = log.lastEntry;
    const own = await entriesNear(log, index);
    for (const other of logs.filter((each) => each !== log)) {
      for (const [at, entry] of await entriesNear(other, index)) {
        if (!own.has(at) || isSameEntry(entry, own.get(at))) continue;
        const text = `${log.path} and ${other.path} have different entries, so one of these nodes`;
        throw new ArchiveError(path, `${text} has run on a copy. Give the folder of the right one`);
      }
    }
  }
}

/** Those of the file with this index. A damaged one has none: a replay that needs it names it. */
async function entriesNear(log: KeptLog, index: LogIndex): Promise<Map<LogIndex, Entry>> {
  const range = index > 0 ? await new RangeCursor(log).rangeWith(index) : undefined;
  const content = await range?.open().catch(() => undefined);
  const entries = new Map<LogIndex, Entry>();
  for await (const entry of content?.entries ?? []) entries.set(entry.position.index, entry);
  return entries;
}

export function isSameEntry({ position, entry }: Entry, other: Entry | undefined): boolean {
  if (other?.position.term !== position.term) return false;
  if (entry.type !== 'command' || other.entry.type !== 'command') {
    return entry.type === other.entry.type;
  }
  return Buffer.compare(entry.command, other.entry.command) === 0;
}
