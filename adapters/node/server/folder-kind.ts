/**
 * Tells the folder of a node that rxraft has assembled from that of a program that opens
 * `diskStore` itself. Both have the same files, but the commands of `rxraft` read only the first.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { LogPosition, PositionedEntry } from '../../../lib/index.js';
import { unpackList } from '../../codec/internal.js';
import { newestLogFormat, snapshotFormats } from '../replica/formats.js';
import { isVersion, unpackBatch } from '../replica/requests/command-log.js';
import { historyNote } from '../replica/state/notes.js';
import { headOf } from '../replica/state/snapshot-head.js';
import {
  hasReplicaMarks,
  keyValueMark,
  readAcknowledged,
  SnapshotFiles,
} from '../../storage/disk/internal.js';
import type { LoggedFile } from '../../storage/disk/internal.js';

export type FolderKind =
  /** `replica()`, a key-value store or an app. */
  | 'replica'
  /** `customReplica` or a room. */
  | 'custom'
  /** `loop`. */
  | 'bare'
  /** It has no commands, is damaged, or may be from a later release. */
  | 'unknown';

/** Whether the commands of `rxraft` certainly can't read such a folder. */
export function isUnreadable(kind: FolderKind): boolean {
  return kind === 'bare' || kind === 'custom';
}

export const unreadableText =
  'a program that opens diskStore itself has written it, and this command is only for replica(), ' +
  "apps and key-value stores. To make a new cluster from it, call seedStore of 'rxraft/storage'";

export const unprovenText =
  'nothing shows that replica(), an app or a key-value store has written it. For customReplica ' +
  "or loop, call seedStore of 'rxraft/storage'. Otherwise start and stop its node, and try again";

/** Any sign of a replica decides, so that no folder of one is refused. Never rejects. */
export async function kindOfFolder(
  folder: string,
  snapshot: LoggedFile | undefined,
  entries: AsyncIterable<PositionedEntry<Uint8Array>>,
): Promise<FolderKind> {
  try {
    if (await hasReplicaMarks(folder)) return 'replica';
    // A replica writes the files of its snapshots itself.
    const kind = snapshot?.codec ? 'bare' : await kindOfContent(folder, snapshot, entries);
    if (kind !== 'bare') return kind;
    const { marks } = await readAcknowledged(folder);
    return marks && marks.isBare !== true ? 'custom' : kind;
  } catch {
    // The command reports the damage if it needs that part.
    return 'unknown';
  }
}

/**
 * Whether a node with a port has certainly written a folder that is not `isUnreadable`. A
 * `customReplica` has the same batches, but logs no address and no history, and its snapshots are
 * unreadable. Rejects if it can't read the log.
 */
export async function isOfNodeWithPort(
  folder: string,
  kind: FolderKind,
  state: {
    readonly position: LogPosition;
    readonly entries: AsyncIterable<PositionedEntry<Uint8Array>>;
  },
): Promise<boolean> {
  if (existsSync(join(folder, keyValueMark)) || (await hasReplicaMarks(folder))) return true;
  if (kind === 'replica' && state.position.index > 0) return true;
  for await (const { entry } of state.entries) {
    for (const item of entry.type === 'command' ? unpackBatch(entry.command) : []) {
      if ('id' in item || ('note' in item && item.note === historyNote)) return true;
    }
  }
  return false;
}

async function kindOfContent(
  folder: string,
  snapshot: LoggedFile | undefined,
  entries: AsyncIterable<PositionedEntry<Uint8Array>>,
): Promise<FolderKind> {
  let kind = snapshot ? await kindOfSnapshot(folder, snapshot) : 'unknown';
  for await (const { entry } of entries) {
    if (kind === 'replica') break;
    const next = entry.type === 'command' ? kindOfBatch(entry.command) : 'unknown';
    if (next !== 'unknown') kind = next;
  }
  return kind;
}

async function kindOfSnapshot(folder: string, snapshot: LoggedFile): Promise<FolderKind> {
  const newestFormat = Math.max(...Object.values(snapshotFormats));
  for await (const piece of new SnapshotFiles(folder).read(snapshot)) {
    return holds(() => headOf(piece).version >= 0) ? 'replica' : kindOfOther(piece, newestFormat);
  }
  return 'bare';
}

/** The bare command 1 is stored as `[1]`, which reads as a batch without items. */
function kindOfBatch(batch: Uint8Array): FolderKind {
  return holds(() => unpackBatch(batch).length > 0)
    ? 'replica'
    : kindOfOther(batch, newestLogFormat);
}

/** A flat list that begins with a higher format may be from a later release. */
function kindOfOther(bytes: Uint8Array, newestFormat: number): FolderKind {
  const mayBeNewer = holds(() => {
    const [format, ...fields] = unpackList(bytes);
    const isFlat = fields.length > 0 && !fields.some(Array.isArray);
    return isVersion(format) && format > newestFormat && isFlat;
  });
  return mayBeNewer ? 'unknown' : 'bare';
}

/** False if the test can't decode its bytes. */
function holds(test: () => boolean): boolean {
  try {
    return test();
  } catch {
    return false;
  }
}
