/**
 * Writes the content of a database into a `diskStore`. Only the data of the key-value store is
 * converted. All other data keeps its bytes, because only its program knows what they mean.
 */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { lastValueFrom, of } from 'rxjs';
import { writeSnapshot } from '../../../codec/internal.js';
import { byteCodec, DecodeError } from '../../../codec/index.js';
import { isFirstSnapshot, piecesOfFirstSnapshot } from '../../../node/reducer/internal.js';
import { unpackBatch } from '../../../node/replica/internal.js';
import type { DiskStore, SnapshotFile } from '../../../storage/disk/disk-store.js';
import { diskStore } from '../../../storage/disk/disk-store.js';
import {
  fileMode,
  keyValueMark,
  packRawSnapshot,
  rawSnapshotPath,
  syncFolder,
} from '../../../storage/disk/internal.js';
import { StoreError } from '../../../storage/index.js';
import type { Content } from './database.js';
import { convertBatch, convertSnapshot } from './formats.js';

type Bytes = Uint8Array;

/** `program`: `replica()`, or a program that has opened the store itself. */
export type Kind = 'key-value' | 'program';

interface Target {
  /** The node's folder, for errors. */
  readonly where: string;
  /** The new folder. */
  readonly part: string;
  readonly kind: Kind | undefined;
}

interface KeyValueData {
  readonly commands: readonly (Bytes | undefined)[] | null;
  readonly pieces: readonly Bytes[] | null;
}

/** Rejects with a StoreError. */
export async function writeStore(content: Content, target: Target): Promise<void> {
  const { owner, recovered, marks } = content;
  const { currentTerm, votedFor, snapshot: old, entries: log } = recovered;
  const { where, part: folder } = target;
  rejectLostData(content, where);
  const keys = keyValueDataOf(content, target);
  const entries = log?.length ? { ...log, commands: keys?.commands ?? log.commands } : null;
  const codecs = { commands: byteCodec, snapshots: byteCodec };
  const store = await diskStore<Bytes, Bytes | SnapshotFile>({ ...owner, ...codecs, folder });
  try {
    const data = keys?.pieces
      ? await writeSnapshot(keys.pieces, store.snapshots)
      : old && (await keepSnapshot(old.data, store, folder));
    const snapshot = old && data && { ...old, data };
    const hardState = { currentTerm, votedFor };
    const write = { type: 'persist', sequence: 1, hardState, snapshot, entries } as const;
    if (keys !== null) await appendDurably(join(folder, keyValueMark), new Uint8Array());
    else if (marks?.saved) store.marks?.note(marks.saved, true);
    await lastValueFrom(of(write).pipe(store.storage));
  } finally {
    await store.close();
  }
  // The store does not sync its marks.
  await appendDurably(join(folder, 'acknowledged'), new Uint8Array());
  await syncFolder(folder);
}

/** The new folder would vote although it lacks what its node has acknowledged. */
function rejectLostData({ recovered }: Content, where: string): void {
  if (recovered.lostPosition === undefined && recovered.isCopy !== true) return;
  const text =
    'its node has lost data, and has not caught up yet: run it with its old release first';
  throw new StoreError('missing', where, text);
}

/** Null unless the snapshot and each entry have the format of the key-value store. */
function keyValueDataOf({ recovered }: Content, { where, kind }: Target): KeyValueData | null {
  const { snapshot, entries } = recovered;
  const batches = entries?.commands ?? null;
  if (kind === 'program' || (snapshot === null && batches === null)) return null;
  const data = unlessUndecodable(() => ({
    commands: batches?.map((batch) => batch && convertBatch(batch)) ?? null,
    pieces: snapshot && [...convertSnapshot(snapshot.data)],
  }));
  if (data === null && kind === 'key-value') {
    throw new StoreError('foreign', where, 'it is not of a key-value store: leave out --kind');
  }
  // Three commands of a replica, each after its request id, also read as two commands with keys.
  const isUnsure = data !== null && kind === undefined && snapshot === null;
  if (isUnsure && unlessUndecodable(() => batches?.every(unpackBatch))) {
    const text =
      'its log fits both a key-value store and a replica: add "--kind key-value" for a folder of ' +
      'rxraft start or rxraft node, or else "--kind program"';
    throw new StoreError('foreign', where, text);
  }
  return data;
}

/** See `rawSnapshotPath`. */
async function keepSnapshot(
  data: Bytes,
  { snapshots }: DiskStore<Bytes, Bytes | SnapshotFile>,
  folder: string,
): Promise<Bytes | SnapshotFile> {
  const pieces = isFirstSnapshot(data) && unlessUndecodable(() => [...piecesOfFirstSnapshot(data)]);
  if (!pieces) return data;
  const file = await writeSnapshot(pieces, snapshots);
  const { digest } = snapshots.describe(file);
  await appendDurably(rawSnapshotPath(folder, digest), packRawSnapshot(data));
  return file;
}

function appendDurably(path: string, bytes: Bytes): Promise<void> {
  return writeFile(path, bytes, { flag: 'a', mode: fileMode, flush: true });
}

function unlessUndecodable<T>(decode: () => T): T | null {
  try {
    return decode();
  } catch (error) {
    if (error instanceof DecodeError) return null;
    throw error;
  }
}
