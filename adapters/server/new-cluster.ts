/**
 * Makes a new cluster of one node from the state of another cluster: from a backup, or from what a
 * node has left in its folder.
 *
 * It has another name, so that the members of the old cluster can't connect to it.
 */
import { link, mkdir, readdir, rename, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { lastValueFrom, of } from 'rxjs';
import type { ClusterConfig } from '../../lib/cluster-config.js';
import { clusterOf } from '../../lib/cluster-config.js';
import type { LogEntries } from '../../lib/entries.js';
import { appendEntries, lastTerm } from '../../lib/entries.js';
import type { LogIndex, LogPosition, NodeId } from '../../lib/position.js';
import { writeSnapshot } from '../codec/snapshot-store.js';
import type { Codec } from '../codec/values.js';
import { byteCodec } from '../codec/values.js';
import type { Pieces } from '../replica/application.js';
import { packBatch } from '../replica/command-log.js';
import { initialSnapshot } from '../replica/state/replicated-state.js';
import { readAcknowledged } from '../storage/disk/acknowledged.js';
import { diskStore, ownerOf } from '../storage/disk/disk-store.js';
import { markAsCopy } from '../storage/disk/copy-detection.js';
import { lockFolder } from '../storage/disk/folder-lock.js';
import { segmentPath, segmentsIn, storeFile, syncFolder } from '../storage/disk/folder.js';
import { recoverLog } from '../storage/disk/log-recovery.js';
import { SnapshotFiles } from '../storage/disk/snapshot-files.js';
import { StoreError } from '../storage/store.js';

type Bytes = Uint8Array;

export interface NewCluster {
  /** A folder without data, or the one of a stopped node, whose lock the caller has. */
  readonly folder: string;
  /** The name of the new cluster. */
  readonly cluster: string;
  readonly id: NodeId;
  /** The snapshot at the start of `entries`. */
  readonly pieces: Pieces;
  readonly entries: LogEntries<Bytes>;
}

/**
 * Writes the folder of the only node of a new cluster. Until all is on the disk, the folder stays
 * as it is; then the new files replace the old ones in one step. Resolves with the folder to which
 * the old files were moved, or with null if there were none. Rejects with a StoreError, or as
 * `pieces` does.
 */
export async function writeNewCluster(options: NewCluster): Promise<string | null> {
  const { folder, cluster, id, pieces } = options;
  const part = join(folder, 'new');
  try {
    await rm(part, { recursive: true, force: true });
    const store = await diskStore({ folder: part, cluster, node: id, commands: byteCodec });
    try {
      const data = await writeSnapshot(pieces, store.snapshots);
      // The node can have another address now: the one with which it is started.
      const command = packBatch([{ id, address: null }]);
      const entries = appendEntries(entriesOfOne(options), { type: 'command', command });
      const snapshot = { position: entries.prevPosition, config: clusterOf([id]), data };
      const hardState = { currentTerm: lastTerm(entries), votedFor: null };
      const write = { type: 'persist', sequence: 1, hardState, entries, snapshot } as const;
      await lastValueFrom(of(write).pipe(store.storage));
    } finally {
      await store.close();
    }
    return await replaceStore(folder, part);
  } catch (error) {
    await rm(part, { recursive: true, force: true });
    throw error;
  }
}

/**
 * The log begins far after the old one, and later each time. Otherwise fencing tokens would be
 * given twice, and a client that follows the state would not notice the loss of entries.
 */
function laterIndex(old: LogIndex): LogIndex {
  const millisecondsSince2020 = Date.now() - Date.UTC(2020);
  return Math.max(old + 1e9, millisecondsSince2020);
}

const skippedTerms = 1e6;

/** The same entries at later positions, in a cluster that had no other node. */
function entriesOfOne({ id, entries }: NewCluster): LogEntries<Bytes> {
  const skipped = laterIndex(entries.prevPosition.index) - entries.prevPosition.index;
  const move = ({ index, term }: LogPosition): LogPosition => ({
    index: index + skipped,
    term: term + skippedTerms,
  });
  const config = clusterOf([id]);
  return {
    ...entries,
    prevPosition: move(entries.prevPosition),
    terms: entries.terms.map(move),
    configs: entries.configs.map(({ index }) => ({ index: index + skipped, config })),
  };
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
async function replaceStore(folder: string, part: string): Promise<string | null> {
  const { old, copy } = await keepOldFiles(folder);
  const made = (await readdir(part)).filter((name) => /^(snapshot-|acknowledged$)/.test(name));
  for (const name of made) await rename(join(part, name), join(folder, name));
  await syncFolder(folder);
  // Segments before a gap in the numbers are no part of the log, so this step replaces the old one.
  const last = (await segmentsIn(folder)).at(-1) ?? 0;
  await rename(segmentPath(part, 1), segmentPath(folder, last + 2));
  await syncFolder(folder);
  for (const name of old) if (!made.includes(name)) await rm(join(folder, name));
  await rm(part, { recursive: true });
  return copy;
}

/** What a stopped node has left in its folder. */
export interface StoppedNode {
  readonly id: NodeId;
  readonly cluster: string;
  readonly last: LogPosition;
  /** The newest members that its log has. */
  readonly config: ClusterConfig;
  readonly writtenAt: Date;
  /** The snapshot, and the entries after it. */
  readonly state: Pick<NewCluster, 'pieces' | 'entries'>;
}

/**
 * Reads the folder of a stopped node, and locks it while `use` runs. Rejects with a StoreError if
 * the node runs, or if its folder has no log or is damaged.
 */
export async function withStoppedNode<T>(
  folder: string,
  use: (node: StoppedNode) => Promise<T>,
  commands: Codec<Uint8Array> = byteCodec,
): Promise<T> {
  const owner = await ownerOf(folder);
  if (owner === null) throw noData(folder);
  const lock = await lockFolder(folder);
  try {
    const segment = (await segmentsIn(folder)).at(-1) ?? 0;
    const { mtime: writtenAt } = await stat(segmentPath(folder, segment));
    const place = { ...owner, folder, commands };
    const { number } = await readAcknowledged(folder);
    const { content } = await recoverLog(place, number);
    const { snapshot, last } = content;
    const entries = content.log.entries();
    const config = entries.configs.at(-1)?.config ?? snapshot?.config;
    if (config === undefined) throw noData(folder);
    const pieces = snapshot ? new SnapshotFiles(folder).read(snapshot.data) : initialSnapshot;
    const { cluster, node: id } = owner;
    return await use({ id, cluster, last, config, writtenAt, state: { pieces, entries } });
  } finally {
    await lock.release();
  }
}

export function noData(folder: string): StoreError {
  const text = 'it has no data of a node: give the folder that the node had as --data';
  return new StoreError('missing', folder, text);
}
