/**
 * Makes a new cluster of one node from the state of another cluster: from a backup, or from what a
 * node has left in its folder.
 *
 * It has another name, so that the members of the old cluster can't connect to it.
 */
import { link, mkdir, readdir, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { lastValueFrom, of } from 'rxjs';
import type {
  ClusterConfig,
  LogIndex,
  LogPosition,
  NodeId,
  PositionedEntry,
  Term,
} from '../../../lib/index.js';
import { clusterOf } from '../../../lib/index.js';
import { writeSnapshot } from '../../codec/internal.js';
import { byteCodec } from '../../codec/index.js';
import type { Pieces } from '../replica/machine.js';
import { inNewHistory } from '../replica/state/new-history.js';
import { initialSnapshot } from '../replica/state/snapshot-head.js';
import {
  lockFolder,
  markAsCopy,
  readAcknowledged,
  recoverLog,
  renameFile,
  segmentPath,
  segmentsIn,
  SnapshotFiles,
  storeErrorOf,
  storeFile,
  syncFolder,
} from '../../storage/disk/internal.js';
import { diskStore, ownerOf } from '../../storage/disk/disk-store.js';
import { lengthsOnly, streamEntries } from './log-stream.js';
import { StoreError } from '../../storage/index.js';
import type { FolderKind } from './folder-kind.js';
import { isUnreadable, kindOfFolder, unreadableText } from './folder-kind.js';
import type { SourcePosition } from './start-position.js';
import { startPosition } from './start-position.js';

type Bytes = Uint8Array;

export interface NewCluster {
  /** A folder without data, or the one of a stopped node, whose lock the caller has. */
  readonly folder: string;
  /** The name of the new cluster. */
  readonly cluster: string;
  readonly id: NodeId;
  /** The snapshot of the state at `source`. */
  readonly pieces: Pieces;
  readonly source: SourcePosition;
  /** See `startPosition`. */
  readonly afterIndex?: LogIndex | undefined;
}

/** The subfolder in which the new store is written. */
const partName = 'new-cluster.part';

/**
 * Writes the folder of the only node of a new cluster. Until all is on the disk, the folder stays
 * as it is; then the new log replaces the old one in one step. Rejects with a StoreError, or as
 * `pieces` does.
 */
export async function writeNewCluster(options: NewCluster): Promise<void> {
  const { folder, cluster, id, pieces } = options;
  const position = startPosition(options.source, options.afterIndex);
  const part = join(folder, partName);
  const removePart = (): Promise<void> => rm(part, { recursive: true, force: true });
  try {
    await removePart();
    const store = await diskStore({ folder: part, cluster, node: id, commands: byteCodec });
    try {
      const data = await writeSnapshot(inNewHistory(pieces, position.term), store.snapshots);
      const snapshot = { position, config: clusterOf([id]), data };
      const hardState = { currentTerm: position.term, votedFor: null };
      const write = { type: 'persist', sequence: 1, hardState, entries: null, snapshot } as const;
      await lastValueFrom(of(write).pipe(store.storage));
    } finally {
      await store.close();
    }
  } catch (error) {
    await removePart();
    throw error;
  }
  await replaceStore(folder, part).catch((error: unknown) => {
    throw storeErrorOf(folder, error);
  });
  await removePart();
}

/** Removes what an interrupted restore has left, and resolves with the names that remain. */
export async function clearInterrupted(folder: string): Promise<string[]> {
  const names = await readdir(folder);
  if (!names.includes(partName) || (await segmentsIn(folder)).length > 0) return names;
  const made = names.filter((name) => storeFile.test(name));
  // Without `acknowledged`, a node would take the other files for an empty store.
  for (const name of made.sort().reverse()) await rm(join(folder, name));
  await syncFolder(folder);
  return names.filter((name) => name !== partName && !made.includes(name));
}

/** Links the files of a store into a new subfolder, if there are any. */
export async function keepOldFiles(
  folder: string,
): Promise<{ old: string[]; copy: string | null }> {
  const isData = (name: string): boolean => storeFile.test(name) && !name.startsWith('lock-');
  const old = (await readdir(folder)).filter(isData);
  if (old.length === 0) return { old, copy: null };
  const copy = join(folder, `old-${new Date().toISOString().replaceAll(':', '-')}`);
  await mkdir(copy);
  for (const name of old) await link(join(folder, name), join(copy, name));
  // Hard links look like the original files, but are out of date once the node has run again.
  await markAsCopy(copy);
  await syncFolder(folder);
  return { old, copy };
}

/** Each step leaves a folder that has the old store or the new one, or that no node accepts. */
async function replaceStore(folder: string, part: string): Promise<void> {
  const snapshots = (await readdir(part)).filter((name) => name.startsWith('snapshot-'));
  for (const name of ['acknowledged', ...snapshots]) {
    await renameFile(join(part, name), join(folder, name));
    await syncFolder(folder);
  }
  // Segments before a gap in the numbers are no part of the log, so this step replaces the old one.
  const last = (await segmentsIn(folder)).at(-1) ?? 0;
  await renameFile(segmentPath(part, 1), segmentPath(folder, last + 2));
  await syncFolder(folder);
}

/** Removes the marks of a replaced store. The next opening removes its segments and snapshots. */
export async function removeReplaced(folder: string): Promise<void> {
  for (const name of await readdir(folder)) {
    const isMark = storeFile.test(name) && !/^(log-|lock-|snapshot-|acknowledged$)/.test(name);
    if (isMark || name === partName) await rm(join(folder, name), { recursive: true });
  }
  await syncFolder(folder);
}

/** What a stopped node has left in its folder. */
export interface StoppedNode {
  readonly id: NodeId;
  readonly cluster: string;
  readonly last: LogPosition;
  readonly term: Term;
  /** The newest members that its log has. */
  readonly config: ClusterConfig;
  readonly writtenAt: Date;
  /** May read the whole log. */
  readonly kind: () => Promise<FolderKind>;
  /** The snapshot at `position`, and the entries after it. Both are read on demand. */
  readonly state: {
    readonly position: LogPosition;
    readonly pieces: Pieces;
    readonly entries: AsyncIterable<PositionedEntry<Bytes>>;
  };
}

/**
 * Reads the folder of a stopped node, and locks it while `use` runs. Rejects with a StoreError if
 * the node runs, or if its folder has no log or is damaged.
 */
export async function withStoppedNode<T>(
  folder: string,
  use: (node: StoppedNode) => Promise<T>,
): Promise<T> {
  const owner = await ownerOf(folder);
  if (owner === null) throw noData(folder);
  const lock = await lockFolder(folder);
  try {
    const segment = (await segmentsIn(folder)).at(-1) ?? 0;
    const { mtime: writtenAt } = await stat(segmentPath(folder, segment));
    const place = { ...owner, folder, commands: lengthsOnly };
    const { number } = await readAcknowledged(folder);
    const { content, reader } = await recoverLog(place, number);
    const { snapshot, last } = content;
    const entries = content.log.entries();
    const config = entries.configs.at(-1)?.config ?? snapshot?.config;
    if (config === undefined) throw noData(folder);
    const pieces = snapshot ? new SnapshotFiles(folder).read(snapshot.data) : initialSnapshot;
    const { cluster, node: id } = owner;
    const term = content.head?.currentTerm ?? last.term;
    const state = {
      position: entries.prevPosition,
      pieces,
      entries: streamEntries(entries, reader),
    };
    const kind = (): Promise<FolderKind> =>
      kindOfFolder(folder, snapshot?.data, streamEntries(entries, reader));
    return await use({ id, cluster, last, term, config, writtenAt, kind, state });
  } finally {
    await lock.release();
  }
}

/** Rejects with a StoreError if the folder is certainly not that of a replica. */
export async function requireReplica(folder: string, node: StoppedNode): Promise<FolderKind> {
  const kind = await node.kind();
  if (isUnreadable(kind)) throw new StoreError('foreign', folder, unreadableText);
  return kind;
}

export function noData(folder: string): StoreError {
  const text = 'it has no data of a node: give the folder that the node had as --data';
  return new StoreError('missing', folder, text);
}
