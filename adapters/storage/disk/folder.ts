/** The folder of a store: its files, and the errors of the file system. */
import type { FileHandle } from 'node:fs/promises';
import { mkdir, open, readdir, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { LogPosition } from '../../../lib/position.js';
import { StoreError } from '../store.js';
import { fileMode, folderMode, isIncidental, removeFile, syncFolder } from './system.js';

export { fileMode, syncFolder };

/**
 * The files of a store. Names of segments sort by their numbers. The mark `archived` is not among
 * them, so that it outlasts a resync.
 */
export const storeFile = new RegExp(
  '^(log-\\d{10}|snapshot-[0-9a-f]+(\\.part)?|acknowledged|lock-[0-9a-f]+|' +
    '(lost|identity|cut|incarnation|clusterid)-[\\d-]+)$',
);

export const recordsFileName = 'records.sqlite';

/** Includes the files that SQLite keeps beside it. */
export function isRecordsFile(name: string): boolean {
  return ['', '-wal', '-shm', '-journal'].some((end) => name === recordsFileName + end);
}

/** The size of the log, the snapshots and the records. */
export async function ownBytes(folder: string): Promise<number> {
  let bytes = 0;
  for (const name of await readdir(folder)) {
    if (!storeFile.test(name) && !isRecordsFile(name)) continue;
    // The node may have deleted the file meanwhile.
    bytes += (await stat(join(folder, name)).catch(() => null))?.size ?? 0;
  }
  return bytes;
}

/** Rejects with a StoreError 'foreign' if the folder contains a user's files, but no store. */
export async function rejectForeignFolder(folder: string): Promise<void> {
  let names: string[];
  try {
    names = await readdir(folder);
  } catch (cause) {
    const { code, message } = cause as NodeJS.ErrnoException;
    if (code === 'ENOENT') return;
    const text = `choose a folder that this user may read and write (${message})`;
    throw new StoreError('failed', folder, text, { cause });
  }
  const other = names.find((name) => !isIncidental(name) && !isRecordsFile(name));
  if (other === undefined || names.some((name) => storeFile.test(name))) return;
  const text = `it holds other things, such as ${other}: choose a new or an empty folder`;
  throw new StoreError('foreign', folder, text);
}

/** Syncs the parents of a new folder: without that, a power loss could remove it. */
export async function makeFolder(folder: string): Promise<void> {
  const first = await mkdir(folder, { recursive: true, mode: folderMode });
  if (first === undefined) return;
  for (let each = folder; each.length >= first.length; each = dirname(each)) {
    await syncFolder(dirname(each));
  }
}

const freedBytesPerStep = 4 << 20;

/**
 * Deletes a file, and frees its blocks in steps. Freeing 600 MB at once can delay all writes to the
 * disk by 100 ms. Does not truncate a file that has a hard link, or for which `isBeingRead` returns
 * true: the last `close` frees such a file at once.
 */
export async function removeInSteps(path: string, isBeingRead = () => false): Promise<void> {
  const file = await open(path, 'r+').catch(() => null);
  try {
    await removeFile(path);
    // Ignore a failed truncation: `close` frees the remaining blocks.
    if (file !== null && !isBeingRead()) await shrink(file, dirname(path)).catch(() => undefined);
  } finally {
    await file?.close();
  }
}

async function shrink(deleted: FileHandle, folder: string): Promise<void> {
  const { size, nlink } = await deleted.stat();
  if (size <= freedBytesPerStep || nlink > 0) return;
  // Make the deletion durable first: a power loss must not restore a truncated file.
  await syncFolder(folder);
  for (let newSize = size - freedBytesPerStep; newSize > 0; newSize -= freedBytesPerStep) {
    await deleted.truncate(newSize);
  }
}

export async function readLostPosition(folder: string): Promise<LogPosition | null> {
  const marks = await readMarks(folder, 'lost');
  const positions = marks.map(([term = 0, index = 0]) => ({ term, index }));
  // A crash can leave an older file beside the newest one.
  return positions.sort((a, b) => b.index - a.index)[0] ?? null;
}

/** Resolves when a power loss can't undo it. */
export function writeLostPosition(folder: string, position: LogPosition | null): Promise<void> {
  return writeMark(folder, 'lost', position && [position.term, position.index]);
}

/** A mark is an empty file `KIND-NUMBER-…`. A name is never half written. */
type MarkKind = 'lost' | 'cut' | 'incarnation' | 'archived' | 'clusterid';

async function markFiles(folder: string, kind: MarkKind): Promise<string[]> {
  const form = new RegExp(`^${kind}(-\\d+)+$`);
  return (await readdir(folder)).filter((name) => form.test(name));
}

export async function readMarks(folder: string, kind: MarkKind): Promise<number[][]> {
  return (await markFiles(folder, kind)).map((name) => name.split('-').slice(1).map(Number));
}

/** Replaces the marks of a kind. Resolves when a power loss can't undo it. */
export async function writeMark(
  folder: string,
  kind: MarkKind,
  numbers: readonly number[] | null,
): Promise<void> {
  const old = await markFiles(folder, kind);
  const name = numbers && [kind, ...numbers].join('-');
  if (name !== null) {
    await (await open(join(folder, name), 'a')).close();
    await syncFolder(folder);
  }
  if (old.length === 0) return;
  for (const each of old) if (each !== name) await removeFile(join(folder, each));
  await syncFolder(folder);
}

/** Writes all bytes. A full disk may accept only a part of them, without an error. */
export async function writeWhole(
  file: FileHandle,
  bytes: Uint8Array,
  position: number,
): Promise<void> {
  const { bytesWritten } = await file.write(bytes, 0, bytes.length, position);
  if (bytesWritten === bytes.length) return;
  const text = `ENOSPC: only ${bytesWritten} of ${bytes.length} bytes were written`;
  throw Object.assign(new Error(text), { code: 'ENOSPC' });
}

const defaultHint = 'a read or a write failed: check this disk';
export const noSpace = 'no space left: make room on this disk';
const hints: Readonly<Record<string, string>> = {
  ENOSPC: noSpace,
  EDQUOT: noSpace,
  EMFILE: 'too many open files and connections: allow this process more (ulimit -n)',
};

/** Converts an error of the file system. */
export function storeErrorOf(location: string, cause: unknown): StoreError {
  if (cause instanceof StoreError) return cause;
  const { code, message } = cause as NodeJS.ErrnoException;
  const text = `${hints[code ?? ''] ?? defaultHint}, and start the node again (${message})`;
  return new StoreError('failed', location, text, { cause });
}

export function segmentPath(folder: string, segment: number): string {
  return join(folder, `log-${String(segment).padStart(10, '0')}`);
}

/** The numbers of the segments in a folder, in ascending order. */
export async function segmentsIn(folder: string): Promise<number[]> {
  const names = await readdir(folder);
  const segments = names.filter((name) => /^log-\d{10}$/.test(name));
  return segments.map((name) => Number(name.slice(4))).sort((a, b) => a - b);
}
