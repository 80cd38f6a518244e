/**
 * The folder of a stopped node as a source: its snapshot, and the committed entries after it. It
 * takes no lock and repairs nothing, so the folder may be read-only.
 * A copy needs `cp -a`: the modification time of the snapshot tells which moments it covers.
 */
import { stat } from 'node:fs/promises';
import { origin, uniqueNodes } from '../../../lib/index.js';
import type { LogIndex, NodeId, Snapshot } from '../../../lib/index.js';
import { errorMessage } from '../../errors.js';
import { initialSnapshot } from '../../node/replica/internal.js';
import {
  isUnreadable,
  kindOfFolder,
  lengthsOnly,
  streamEntries,
  unreadableText,
} from '../../node/server/internal.js';
import {
  holderOf,
  ownerOf,
  readAcknowledged,
  recoverLog,
  SnapshotFiles,
  snapshotPath,
} from '../../storage/disk/internal.js';
import type { LogContent, SnapshotFile } from '../../storage/disk/internal.js';
import { replaceNode } from '../../storage/internal.js';
import { StoreError } from '../../storage/index.js';
import type { Base, EntryRange, Source } from './source.js';
import { ArchiveError } from './source.js';

type Warn = (text: string) => void;

const useAnother = "use another node's folder, an archive or a backup";

/** Rejects with an ArchiveError if the node runs, or if the folder has no log or is damaged. */
export async function openStoppedFolder(
  folder: string,
  warn: Warn,
  takesAll = false,
): Promise<Source> {
  try {
    return await readFolder(folder, warn, takesAll);
  } catch (error) {
    throw archiveErrorOf(folder, error);
  }
}

async function readFolder(folder: string, warn: Warn, takesAll: boolean): Promise<Source> {
  const holder = await holderOf(folder);
  if (holder === 'running') {
    throw new ArchiveError(folder, 'its node is running: stop it, or use an archive or a backup');
  }
  if (holder === 'unknown') {
    warn(`${folder} has a lock of another user or machine, so its node may still be writing.`);
  }
  const owner = await ownerOf(folder);
  if (owner === null) {
    throw new ArchiveError(folder, `the log of the node is missing or damaged: ${useAnother}`);
  }
  const { number, commitIndex } = await readAcknowledged(folder);
  const { content, reader } = await recoverLog({ ...owner, folder, commands: lengthsOnly }, number);
  const entries = content.log.entries();
  const kind = await kindOfFolder(folder, content.snapshot?.data, streamEntries(entries, reader));
  if (isUnreadable(kind)) throw new ArchiveError(folder, unreadableText);
  const base = await baseOf(folder, owner.cluster, content.snapshot);
  const last = takesAll
    ? content.last.index
    : lastCommitted(content, Math.max(commitIndex, base.index), owner.node);
  if (last < content.last.index) {
    warn(
      `${folder} has the entries ${last + 1} to ${content.last.index}, which are left out, ` +
        "because they may not be committed. Another node's folder may reach further.",
    );
  }
  const committed = { ...entries, length: last - base.index };
  const range: EntryRange = {
    path: folder,
    first: base.index + 1,
    last,
    earliest: 0,
    latest: Infinity,
    open: async () => ({ entries: withArchiveErrors(folder, streamEntries(committed, reader)) }),
  };
  const groups = committed.length > 0 ? [{ first: range.first, list: async () => [range] }] : [];
  const end = { lastEntry: committed.length > 0 ? last : 0, lastTime: 0 };
  const log = { path: folder, bases: [base], groups, mayOverlap: false, ...end, gaps: [] };
  return { kind: 'folder', path: folder, logs: [log] };
}

/**
 * After a crash, the stored index may lack the last 100 ms. The only voter commits an entry by
 * storing it.
 */
function lastCommitted(
  { log, snapshot, last }: LogContent<number>,
  stored: LogIndex,
  node: NodeId,
): LogIndex {
  const known = log.configs.filter(({ index }) => index <= stored).at(-1) ?? snapshot;
  const later = log.configs.filter(({ index }) => index > stored);
  const voters = (known === null ? later : [known, ...later]).flatMap(({ config }) =>
    uniqueNodes({ ...config, nonVoters: [] }),
  );
  const isOnlyVoter = voters.length > 0 && voters.every((voter) => voter === node);
  return isOnlyVoter ? last.index : Math.min(stored, last.index);
}

async function baseOf(
  folder: string,
  cluster: string,
  snapshot: Snapshot<SnapshotFile> | null,
): Promise<Base> {
  if (snapshot === null) {
    const empty = { cluster, position: origin, pieces: initialSnapshot, bytes: 0 };
    return { path: folder, index: 0, time: Infinity, open: async () => empty };
  }
  const { position, data } = snapshot;
  const files = new SnapshotFiles(folder);
  await files.begin(data);
  const path = snapshotPath(folder, data);
  const { mtimeMs } = await stat(path);
  return {
    path,
    index: position.index,
    // tar and some file systems drop the fraction of the second.
    time: mtimeMs % 1000 === 0 ? mtimeMs + 1000 : Math.ceil(mtimeMs),
    open: async () => ({
      cluster,
      position,
      bytes: data.bytes,
      pieces: withArchiveErrors(path, files.read(data)),
    }),
  };
}

async function* withArchiveErrors<T>(path: string, items: AsyncIterable<T>): AsyncGenerator<T> {
  try {
    yield* items;
  } catch (error) {
    throw archiveErrorOf(path, error);
  }
}

/** A store advises to empty the folder, which here may have the last copy of the data. */
function archiveErrorOf(path: string, cause: unknown): ArchiveError {
  if (cause instanceof ArchiveError) return cause;
  if (cause instanceof StoreError && cause.reason !== 'failed') {
    const text = cause.message.slice(`${cause.location}: `.length).replace(replaceNode, useAnother);
    return new ArchiveError(cause.location, text, { cause });
  }
  const reason = errorMessage(cause instanceof StoreError ? (cause.cause ?? cause) : cause);
  return new ArchiveError(path, `it can't be read: ${reason}`, { cause });
}
