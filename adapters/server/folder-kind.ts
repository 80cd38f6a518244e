/**
 * Tells the folder of a node that rxraft has assembled from that of a program that opens `diskStore`
 * itself. Both have the same files, but the commands of `rxraft` can read only the first kind.
 */
import { readdir } from 'node:fs/promises';
import type { PositionedEntry } from '../../lib/entries.js';
import { unpackList } from '../codec/message-pack.js';
import { newestLogFormat, snapshotFormats } from '../replica/formats.js';
import { isVersion, unpackBatch } from '../replica/requests/command-log.js';
import { headOf } from '../replica/state/snapshot-head.js';
import type { LoggedFile } from '../storage/disk/log-blocks.js';
import { SnapshotFiles } from '../storage/disk/snapshot-files.js';

/** `replica`: also a key-value store or an app. `bare`: `loop`, or `customReplica` with a codec. */
export type FolderKind = 'replica' | 'bare' | 'unknown';

export const bareFolderText =
  'a program that opens diskStore itself has written it, and this command is only for replica(), ' +
  "apps and key-value stores. To make a new cluster from it, call seedStore of 'rxraft/storage'";

/** Only a replica saves these marks. A copy that `resync` has set aside has `identity-0-0-0`. */
export async function hasReplicaMarks(folder: string): Promise<boolean> {
  return (await readdir(folder)).some((name) => /^(identity-(?!0-0-0$)|incarnation-)/.test(name));
}

/** Any sign of a replica decides. A folder that has no commands, or is damaged, is `unknown`. */
export async function kindOfFolder(
  folder: string,
  snapshot: LoggedFile | undefined,
  entries: AsyncIterable<PositionedEntry<Uint8Array>>,
): Promise<FolderKind> {
  try {
    if (await hasReplicaMarks(folder)) return 'replica';
    // A replica writes the files of its snapshots itself.
    if (snapshot?.codec !== undefined) return 'bare';
    let kind = snapshot ? await kindOfSnapshot(folder, snapshot) : 'unknown';
    for await (const { entry } of entries) {
      if (kind === 'replica') break;
      const next = entry.type === 'command' ? kindOfBatch(entry.command) : 'unknown';
      if (next !== 'unknown') kind = next;
    }
    return kind;
  } catch {
    // The command reports the damage if it needs that part.
    return 'unknown';
  }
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
