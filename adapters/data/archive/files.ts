/**
 * The files of an archive. Each appears complete, and never changes.
 *
 *     HISTORY/NODE/base-INDEX-TIME                             a snapshot, as a backup
 *     HISTORY/NODE/base-INDEX-TIME-gap-from-FIRST              the same, after a gap
 *     HISTORY/NODE/entries-FIRST/FIRST-LAST-EARLIEST-LATEST    a range: see `range-file.ts`
 *
 * Times are milliseconds since 1970. With them in the names, a reader finds a moment without
 * opening the files of a week.
 */
import { mkdir, open, readdir, rm } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import type { LogIndex } from '../../../lib/index.js';
import { crc32 } from '../../codec/internal.js';
import type { Pieces } from '../../node/replica/internal.js';
import {
  fileMode,
  folderMode,
  hasCode,
  renameFile,
  syncFolder,
  writeWhole,
} from '../../storage/disk/internal.js';
import type { Base, EntryRange, Span } from './source.js';

export type RangeFile = Omit<EntryRange, 'open'>;

export interface BaseFile extends Omit<Base, 'open'> {
  readonly gap: Span | null;
}

/** A subfolder with ranges. */
export interface Group {
  readonly path: string;
  readonly first: LogIndex;
}

/** The folder of one node. Both lists are sorted by index. */
export interface Listing {
  readonly path: string;
  readonly bases: readonly BaseFile[];
  readonly groups: readonly Group[];
}

/** A long file is synced in steps, so that the syncs of a log on the same disk stay short. */
const bytesPerSync = 8 << 20;

const padded = (index: LogIndex): string => String(index).padStart(13, '0');

export function baseName(index: LogIndex, time: number, gapFrom?: LogIndex): string {
  return `base-${padded(index)}-${time}${gapFrom === undefined ? '' : `-gap-from-${gapFrom}`}`;
}

export function groupName(first: LogIndex): string {
  return `entries-${padded(first)}`;
}

export function rangeName({ first, last, earliest, latest }: Omit<RangeFile, 'path'>): string {
  return `${padded(first)}-${padded(last)}-${earliest}-${latest}`;
}

/** An id may have any characters, but must not lead out of the archive. */
export function folderName(id: string): string {
  const name = id.replace(/^\.|[^\w.-]|\.$/g, '_');
  return name === id ? id : `${name}-${crc32(Buffer.from(id)).toString(16)}`;
}

/** Sorted. A missing folder has none. */
export async function namesIn(folder: string): Promise<string[]> {
  try {
    return (await readdir(folder)).sort();
  } catch (error) {
    if (hasCode(error, 'ENOENT', 'ENOTDIR')) return [];
    throw error;
  }
}

export async function listNode(folder: string): Promise<Listing> {
  const bases: BaseFile[] = [];
  const groups: Group[] = [];
  for (const name of await namesIn(folder)) {
    const path = join(folder, name);
    const group = /^entries-(\d{13})$/.exec(name);
    if (group !== null) groups.push({ path, first: Number(group[1]) });
    const base = /^base-(\d{13})-(\d{1,15})(?:-gap-from-(\d{1,13}))?$/.exec(name);
    if (base === null) continue;
    const index = Number(base[1]);
    const gap = base[3] === undefined ? null : { first: Number(base[3]), last: index };
    bases.push({ path, index, time: Number(base[2]), gap });
  }
  return { path: folder, bases, groups };
}

export async function listGroup({ path }: Group): Promise<RangeFile[]> {
  const names = await namesIn(path);
  return names
    .filter((name) => /^\d{13}-\d{13}-\d{1,15}-\d{1,15}$/.test(name))
    .map((name) => {
      const [first = 0, last = 0, earliest = 0, latest = 0] = name.split('-').map(Number);
      return { path: join(path, name), first, last, earliest, latest };
    });
}

/** A gap before the oldest file is outside of the archive. */
export function gapsOf({ bases, groups }: Listing): Span[] {
  const start = Math.min(bases[0]?.index ?? 0, groups[0]?.first ?? Infinity);
  return bases.flatMap(({ gap }) => (gap !== null && gap.first > start ? gap : []));
}

/** Rejects if the folder of the node was removed: a new one has to begin with a base. */
export async function addGroup(path: string): Promise<void> {
  await mkdir(path, { mode: folderMode }).catch((error: unknown) => {
    if (!hasCode(error, 'EEXIST')) throw error;
  });
  await syncFolder(dirname(path));
}

/** Adds a file at a path within the folder of a node. Resolves when it survives a power loss. */
export async function addFile(
  folder: string,
  path: string,
  chunks: Pieces,
  signal: AbortSignal,
): Promise<void> {
  const part = join(folder, `.${basename(path)}.part`);
  signal.throwIfAborted();
  const file = await open(part, 'w', fileMode);
  try {
    try {
      let written = 0;
      let synced = 0;
      for await (const chunk of chunks) {
        signal.throwIfAborted();
        await writeWhole(file, chunk, written);
        written += chunk.length;
        if (written - synced < bytesPerSync) continue;
        await file.datasync();
        synced = written;
      }
      await file.datasync();
    } finally {
      await file.close();
    }
    signal.throwIfAborted();
    await renameFile(part, path);
  } catch (error) {
    await rm(part, { force: true }).catch(() => undefined);
    throw error;
  }
  await syncFolder(dirname(path));
}

/** Removes the unfinished files that a crash has left. */
export async function removeParts(folder: string): Promise<void> {
  for (const name of await namesIn(folder)) {
    if (/^\.(base-)?\d{13}-.*\.part$/.test(name)) await rm(join(folder, name), { force: true });
  }
}
