/**
 * A store on disk, for Node: a log of segment files, and snapshots in pieces. Each batch of actions
 * is one write with one sync.
 */
import { resolve } from 'node:path';
import { recoveredOf } from '../../../lib/config.js';
import type { LogPosition, NodeId } from '../../../lib/position.js';
import { comparePositions, origin, samePosition } from '../../../lib/position.js';
import { warnOfExtensions } from '../../codec/extensions.js';
import { decodeApart } from '../../codec/isolation.js';
import type { Codec, WithoutCodecs } from '../../codec/values.js';
import { withCodecs } from '../../codec/values.js';
import { released, storeOf } from '../group-commit.js';
import type { WithId } from '../owner.js';
import { ownerIn } from '../owner.js';
import { damaged } from '../records.js';
import type { SnapshotStore } from '../../codec/snapshot-store.js';
import type { CommandReader, Store } from '../store.js';
import { generationsPerEntry } from '../store.js';
import type { PeerLog } from './acknowledged.js';
import { Acknowledged, readAcknowledged } from './acknowledged.js';
import { DiskLog, SegmentWriter } from './disk-log.js';
import type { FileOrBytes } from './encoded-files.js';
import { EncodedFiles, haveFiles } from './encoded-files.js';
import { rejectUnmigrated } from './first-release.js';
import { lockFolder } from './folder-lock.js';
import {
  makeFolder,
  readLostPosition,
  rejectForeignFolder,
  segmentPath,
  storeErrorOf,
  syncFolder,
  writeLostPosition,
} from './folder.js';
import { hasReplicaMarks, isCopy } from './copy-detection.js';
import type { SnapshotFile } from './log-blocks.js';
import { recoverLog } from './log-recovery.js';
import { OwnMarks } from './own-marks.js';
import type { VoteMarks } from './vote-marks.js';
import { markAsCut, openVoteMarks } from './vote-marks.js';
import { removeFile } from './system.js';

export { ConfigError } from '../../../lib/config.js';
export type { CommandReader, StoreFault } from '../store.js';
export { StoreError } from '../store.js';
export type { SnapshotFile } from './log-blocks.js';
export { ownerOf } from './log-recovery.js';

export interface DiskStoreOptions<C> {
  /** The node's own folder. It is created if it does not exist. */
  readonly folder: string;
  /** The name of the cluster. A folder of another cluster or node is refused. */
  readonly cluster: string;
  readonly node: NodeId;
  /** If the network has the same object, the store reuses its bytes for commands of plain data. */
  readonly commands: Codec<C>;
  /** The log starts a new file after this many bytes. Default 32 MiB. */
  readonly segmentBytes?: number;
}

type Options<C, S> = DiskStoreOptions<C> & { readonly snapshots?: Codec<S> };

export interface DiskStore<C, S = SnapshotFile> extends Store<C, S> {
  /**
   * Pass it to `websocketNetwork`. If snapshots are files, write each one here before a `persist`
   * action refers to it, as `saveAndLoad` does.
   */
  readonly snapshots: SnapshotStore<S>;
  /** Reads the commands that the option `unload` of `raft` has removed from memory. */
  readonly reader: CommandReader;
  /**
   * How long the logs of other nodes were. Change it in place: it is saved soon after each write.
   * A crash may lose the newest changes.
   */
  readonly peerLogs: Map<NodeId, PeerLog>;
  /** Saves `peerLogs` soon, also without a write. */
  readonly savePeerLogs: () => void;
  /** The last call was `setLostPosition(origin)`. */
  readonly isOutdated: boolean;
  /**
   * Marks a folder that lacks votes or entries of its node. Null removes the mark. The next opening
   * recovers the position as `lostPosition`. The origin: the position is not known yet. Rejects
   * with a StoreError.
   */
  readonly setLostPosition: (position: LogPosition | null) => Promise<void>;
  readonly voteMarks: VoteMarks;
  /** Whether the files were copied since the last `saveIdentity`. Rejects with a StoreError. */
  readonly isCopy: () => Promise<boolean>;
  /** Makes `isCopy` true. Rejects with a StoreError. */
  readonly markAsCopy: () => Promise<void>;
  /** Makes this folder the original, and that of a replica. Rejects with a StoreError. */
  readonly saveIdentity: () => Promise<void>;
  /** @internal Whether `replica()` has run on the folder. Rejects with a StoreError. */
  readonly isOfReplica?: () => Promise<boolean>;
}

/** The store of a `customReplica`, on disk. It holds bytes, so it needs no codecs. */
export function diskStore(
  options: WithId<WithoutCodecs<DiskStoreOptions<Uint8Array>>>,
): Promise<DiskStore<Uint8Array, Uint8Array>>;
/**
 * Opens a folder and durably increments its generation. Rejects with a StoreError if it can't be
 * opened or is not complete (see `StoreFault`), and leaves the data unchanged.
 *
 * `recovered.isCopy` is true for a folder that was copied, or moved to another disk, after a node
 * had run on it. It stays true until a node on that folder has caught up.
 *
 * With the codec `snapshots`, the store saves and recovers the state itself, so it fits each
 * network, `customReplica` and a room. A `valueCodec` encodes a large state in short steps, while
 * commands go on. Any other codec works in one step. Later writes wait for the file. If the codec
 * throws, the store warns, and keeps the log instead.
 *
 * @example
 * ```ts
 * import { loop, raft, type Adapters } from 'rxraft';
 * import { valueCodec } from 'rxraft/codec';
 * import { diskStore } from 'rxraft/storage/disk';
 *
 * declare const others: Omit<Adapters<readonly number[], number>, 'storage'>;
 *
 * const { recovered, storage } = await diskStore({
 *   folder: 'data/a',
 *   cluster: 'counter',
 *   id: 'a',
 *   commands: valueCodec<readonly number[]>(),
 *   snapshots: valueCodec<number>(),
 * });
 * const core = raft({ id: 'a', initialVoters: ['a', 'b', 'c'], ...recovered });
 * loop(core, { ...others, storage }).subscribe();
 * ```
 */
export function diskStore<C, S = SnapshotFile>(
  options: WithId<DiskStoreOptions<C>> & { readonly snapshots: Codec<S> },
): Promise<DiskStore<C, S>>;
/**
 * Opens a folder and durably increments its generation. Rejects with a StoreError if it can't be
 * opened or is not complete (see `StoreFault`), and leaves the data unchanged.
 *
 * Without the codec `snapshots`, a snapshot is a file that `saveAndLoad` writes in pieces. That
 * needs the least memory, but only `websocketNetwork` can send such a file.
 */
export function diskStore<C>(options: WithId<DiskStoreOptions<C>>): Promise<DiskStore<C>>;
export async function diskStore<C, S>(
  given: WithId<Options<C, S>> | WithId<WithoutCodecs<Options<C, S>>>,
): Promise<DiskStore<C, S>> {
  const options = withCodecs<Options<C, S>>({ ...given, node: ownerIn(given) });
  warnOfExtensions();
  const folder = resolve(options.folder);
  await released(folder);
  try {
    await rejectUnmigrated(folder, options.snapshots !== undefined);
    await rejectForeignFolder(folder);
    await makeFolder(folder);
    const lock = await lockFolder(folder);
    try {
      return await openStore({ ...options, folder }, () => lock.release());
    } catch (error) {
      await lock.release();
      throw error;
    }
  } catch (error) {
    throw storeErrorOf(folder, error);
  }
}

async function openStore<C, S>(
  options: Options<C, S>,
  release: () => Promise<void>,
): Promise<DiskStore<C, S>> {
  const { folder, cluster, node, commands, segmentBytes = 32 << 20 } = options;
  const { number, commitIndex, ...noted } = await readAcknowledged(folder);
  const peerLogs = new Map(noted.peerLogs);
  const { content, reader, end, obsolete, isCut } = await recoverLog(options, number);
  const { snapshot, head: before, last } = content;
  const lostPosition = await readLostPosition(folder);
  const lost = lostPosition ?? origin;
  const { currentTerm = 0, votedFor = null, triedAfter } = before ?? {};
  const { voteMarks, bound } = await openVoteMarks(folder, isCut);
  const term = Math.max(currentTerm, lost.term, bound.term);
  const hardState = {
    currentTerm: term,
    votedFor: term > currentTerm ? null : votedFor,
    ...(triedAfter !== undefined && { triedAfter }),
  };
  const isBound = [last, lost].every(
    (each) => each.index === 0 || comparePositions(bound.last, each) > 0,
  );
  const least = isBound ? bound.last : lost;
  const generation = Math.max(before?.generation ?? 0, lost.index * generationsPerEntry) + 1;
  const entries = content.log.entries();
  const ownMarks = await OwnMarks.read(folder, generation);
  const recovered = {
    generation,
    ...hardState,
    ...ownMarks.recovered(hardState),
    snapshot,
    entries,
    commitIndex,
    ...(least.index > 0 && { lostPosition: least }),
  };
  try {
    recoveredOf({ id: node, ...recovered });
  } catch (error) {
    throw damaged(folder, error);
  }
  const snapshots = new EncodedFiles(folder, options.snapshots);
  await snapshots.begin(snapshot?.data ?? null);
  const saved = snapshot && (await snapshots.recover(snapshot));

  // The checks are done. Nothing above this line writes to the log.
  if (isCut) await markAsCut(folder);
  const writer = await SegmentWriter.open(folder, segmentBytes, end);
  const log = new DiskLog({
    folder,
    commands,
    writer,
    reader,
    snapshots,
    content: content.withoutCommands(),
  });
  let acknowledged: Acknowledged | null = null;
  try {
    await log.begin({ cluster, node, generation, ...hardState, last });
    acknowledged = await Acknowledged.open(folder, {
      ...noted,
      number: log.number,
      commitIndex,
      peerLogs,
    });
    await syncFolder(folder);
    if (term > 0) await ownMarks.identify();
    for (const segment of obsolete) await removeFile(segmentPath(folder, segment));
    await snapshots.clean();
  } catch (error) {
    await acknowledged?.close();
    await log.close();
    throw error;
  }
  const fail = (error: unknown): never => {
    throw storeErrorOf(folder, error);
  };
  const store = storeOf<C, S, FileOrBytes>({
    where: folder,
    recovered: { ...recovered, snapshot: saved },
    snapshots: {
      encode: (data) => snapshots.encodeState(data),
      prepare: (data) => snapshots.prepare(data),
      prepareAll: (actions) => snapshots.prepareAll(actions),
      isInLog: (position) => log.has(position),
    },
    write: async (actions) => {
      const written = haveFiles(actions) ? actions : await snapshots.write(actions);
      await ownMarks.around(actions, () => log.write(written)).catch(fail);
      acknowledged.note({ number: log.number });
    },
    noteCommitted: (index) => {
      // Never lower the saved commit index: a restarted node applies old entries again.
      if (index >= Math.min(commitIndex, last.index)) acknowledged.note({ commitIndex: index });
    },
    marks: {
      saved: noted.marks ?? null,
      note: (marks, isUrgent) => acknowledged.note({ marks }, isUrgent),
    },
    commands,
    close: async () => {
      await snapshots.close();
      await log.close();
      await acknowledged.close();
      await ownMarks.close();
      await release();
    },
  });
  return {
    ...store,
    snapshots: snapshots as SnapshotStore<unknown> as SnapshotStore<S>,
    peerLogs,
    voteMarks,
    reader: {
      read: (entries) => reader.read(entries),
      decode: (bytes) => decodeApart(commands, bytes),
      retainAfter: (index) => log.retainAfter(index),
    },
    savePeerLogs: () => acknowledged.note({}),
    isOutdated: lostPosition !== null && samePosition(lostPosition, origin),
    setLostPosition: (position) => writeLostPosition(folder, position).catch(fail),
    isCopy: () => isCopy(folder).catch(fail),
    markAsCopy: () => ownMarks.markAsCopy().catch(fail),
    saveIdentity: () => ownMarks.saveIdentity('replica').catch(fail),
    isOfReplica: () => hasReplicaMarks(folder).catch(fail),
  };
}
