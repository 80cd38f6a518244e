/** Writes the subfolder of a node that has one write in each second, without a node or a sync. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { LogEntries } from '../../lib/entries.js';
import { positionedEntries } from '../../lib/entries.js';
import type { LogIndex } from '../../lib/position.js';
import { baseName, groupName } from '../../adapters/data/archive/files.js';
import { readingMachine } from '../../adapters/data/archive/private-state.js';
import { packRange } from '../../adapters/data/archive/range-file.js';
import { logFormats } from '../../adapters/node/replica/internal.js';
import { packBatch } from '../../adapters/node/replica/requests/command-log.js';
import { ReplicatedState } from '../../adapters/node/replica/state/replicated-state.js';
import { backupHead, framed } from '../../adapters/node/server/backup.js';
import { createStore, encodeTransaction, toKey } from '../../adapters/data/store/internal.js';

export interface Layout {
  /** The log entries. Each has a file of its own, and sets the key `k` to its index. */
  readonly last: LogIndex;
  /** The index of the first base. Default 0. */
  readonly from?: LogIndex;
  /** The entries in the first file, which a node has logged since that base. Default 1. */
  readonly backlog?: number;
  /** The indexes of the later bases. */
  readonly bases?: readonly LogIndex[];
  /** Default 500, as for a node. */
  readonly filesPerGroup?: number;
}

export const timeAt = (index: LogIndex): number => Date.UTC(2027, 2, 1) + 1000 * index;

export async function writeSmallFiles(folder: string, layout: Layout): Promise<void> {
  const { last, from = 0, backlog = 1, bases = [], filesPerGroup = 500 } = layout;
  const state = new ReplicatedState(readingMachine(createStore({})));
  let previous: string | null = null;
  let group = '';
  let after = from;
  const log = { read: async (index: LogIndex) => entryAt(index + 1) };
  mkdirSync(folder, { recursive: true });
  for (let index = 0; index <= last; index += 1) {
    if (index > 0) for (const entry of positionedEntries(entryAt(index))) state.replay(entry);
    if (index === from || bases.includes(index)) await writeBase(folder, index, state);
    if (index < from + backlog) continue;
    if ((index - from - backlog) % filesPerGroup === 0) {
      group = join(folder, groupName(after + 1));
      mkdirSync(group, { recursive: true });
    }
    const range = await packRange(log, [after, index], { history: 'history', previous });
    if (range === null) throw new Error(`entry ${index} was not packed`);
    writeFileSync(join(group, range.name), Buffer.concat(range.chunks));
    previous = range.checksum;
    after = index;
  }
}

/** The first entry begins the term, and so has no write. */
function entryAt(index: LogIndex): LogEntries<Uint8Array> {
  const prevPosition = { term: Math.min(1, index - 1), index: index - 1 };
  const entries = { prevPosition, length: 1, terms: [], configs: [], commands: null };
  if (index === 1) return { ...entries, terms: [{ term: 1, index }] };
  const [key, value] = [toKey(Buffer.from('k')), Buffer.from(String(index))];
  const operations = [{ type: 'put', key, value, ttlMs: 0, lease: 0 } as const];
  const command = encodeTransaction({ checks: [], operations }, timeAt(index));
  const upgrades = index === 2 ? [{ upgrade: logFormats.transactions }] : [];
  return { ...entries, commands: [packBatch([...upgrades, { requestId: null, command }])] };
}

function writeBase(folder: string, index: LogIndex, state: ReplicatedState): Promise<void> {
  const time = timeAt(index);
  const head = backupHead('shop', { term: Math.min(1, index), index });
  const bytes = framed({ ...head, time: new Date(time).toISOString() }, state.snapshot());
  return writeFile(join(folder, baseName(index, time)), bytes);
}
