/**
 * Converts a LevelDB folder in place, because it may be a mount point.
 *
 * The new store is written into a subfolder. Moving LevelDB's file `CURRENT` commits the migration:
 * before that, a repetition starts over; after it, a repetition moves the remaining files. The old
 * release refuses the folder from the commit on, and this one until the subfolder is gone.
 */
import { constants, existsSync, lstatSync } from 'node:fs';
import { copyFile, open, readdir, rm, rmdir, stat } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { noData } from '../../../node/server/internal.js';
import { ownerOf } from '../../../storage/disk/disk-store.js';
import {
  hasCode,
  hasDiskStore,
  isIncidental,
  keyValueMark,
  lockFolder,
  makeFolder,
  migrationPart,
  needsMigration,
  originalName,
  rejectUnmigrated,
  renameFile,
  syncFolder,
} from '../../../storage/disk/internal.js';
import { changeOwner, stablePath } from '../shell/ownership.js';
import type { Identity } from '../../../storage/internal.js';
import { StoreError } from '../../../storage/index.js';
import { levelErrorOf, openDatabase, readDatabase } from './database.js';
import type { Kind } from './write-store.js';
import { writeStore } from './write-store.js';

export type { Kind };

export interface Migrated extends Identity {
  readonly kind: Kind;
  /** The subfolder that keeps the database. */
  readonly original: string;
}

const levelFile = /^(LOCK|LOG(\.old)?|MANIFEST-\d+|\d+\.(log|ldb|sst|dbtmp))$/;

/** The folder itself if it is a node's, or else the folders of nodes in it. */
async function nodeFolders(folder: string): Promise<string[]> {
  const isOfNode = (names: readonly string[]): boolean =>
    names.some(
      (name) => name === migrationPart || /^(CURRENT|acknowledged|MANIFEST-\d+)$/.test(name),
    );
  const names = await namesIn(folder);
  if (isOfNode(names)) return [folder];
  const folders: string[] = [];
  for (const name of names.filter((each) => !isIncidental(each))) {
    if (isOfNode(await namesIn(join(folder, name)))) folders.push(join(folder, name));
  }
  return folders;
}

/** Rejects if `--data` names no folder of a node. */
export async function requireFolders(data: string): Promise<string[]> {
  const folders = data === '' ? [] : await nodeFolders(resolve(data));
  if (folders.length === 0) throw noData(data);
  return folders;
}

/** Rejects for a folder that can't be read, because it may be a node's. */
function namesIn(path: string): Promise<string[]> {
  return readdir(path).catch((error: unknown) => {
    if (hasCode(error, 'ENOENT', 'ENOTDIR')) return [];
    throw levelErrorOf(path, error);
  });
}

/**
 * Keeps the term, the vote, the members and their addresses, the request ids, the snapshot, and
 * each log entry at its index. Refuses a folder that a running node has open.
 *
 * Resolves with null if the folder has the present format. Rejects with a StoreError.
 */
export async function migrate(folder: string, kind?: Kind): Promise<Migrated | null> {
  try {
    const names = await readdir(folder);
    const isDue = needsMigration(names);
    if (isDue) await convertAndMove(folder, kind);
    else rejectIncomplete(folder, names);
    await rejectUnmigrated(folder, kind === 'program');
    const owner = isDue ? await ownerOf(folder) : null;
    const found = existsSync(join(folder, keyValueMark)) ? 'key-value' : 'program';
    return owner && { ...owner, kind: found, original: join(folder, originalName) };
  } catch (cause) {
    throw levelErrorOf(folder, cause);
  }
}

/** Throws unless the folder has a store of the present format, and no database beside it. */
function rejectIncomplete(folder: string, names: readonly string[]): void {
  if (hasDiskStore(names) && !names.some((name) => name.startsWith('MANIFEST-'))) return;
  const text = names.includes('CURRENT')
    ? 'a resync has replaced its old data: to convert that, copy CURRENT, MANIFEST-*, *.log ' +
      'and *.ldb to an empty folder'
    : 'the file CURRENT of its database is missing: use a complete copy of the folder';
  throw new StoreError('failed', folder, text);
}

async function convertAndMove(folder: string, kind: Kind | undefined): Promise<void> {
  for (const name of [migrationPart, originalName, 'acknowledged']) rejectLink(join(folder, name));
  const lock = await lockFolder(folder);
  try {
    if (existsSync(join(folder, 'CURRENT'))) await convert(folder, kind);
    if (existsSync(join(folder, migrationPart))) await moveFiles(folder);
  } finally {
    await lock.release();
  }
}

/** Files outside of the folder must not be moved, or get another owner. */
function rejectLink(path: string): void {
  if (lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink() !== true) return;
  throw new StoreError('failed', path, 'it is a link: remove it, and try again');
}

/** Holds LevelDB's lock until the commit, so that no old node writes meanwhile. */
async function convert(folder: string, kind: Kind | undefined): Promise<void> {
  const [part, original] = [join(folder, migrationPart), join(folder, originalName)];
  if (existsSync(join(original, 'CURRENT'))) {
    throw new StoreError('failed', original, 'it is from an earlier migration: move it elsewhere');
  }
  const removePart = (): Promise<void> => rm(part, { recursive: true, force: true });
  const database = await openDatabase(folder);
  try {
    await removePart();
    const content = await readDatabase(database, folder);
    await writeStore(content, { where: folder, part, kind }).catch(async (error: unknown) => {
      await removePart();
      throw error;
    });
    await makeFolder(original);
    const acknowledged = join(folder, 'acknowledged');
    const copy = join(original, 'acknowledged');
    await rm(copy, { force: true });
    if (existsSync(acknowledged)) await copyFile(acknowledged, copy, constants.COPYFILE_EXCL);
    await move(['CURRENT'], folder, original);
  } finally {
    await database.close();
  }
}

async function moveFiles(folder: string): Promise<void> {
  const [part, original] = [join(folder, migrationPart), join(folder, originalName)];
  if (!existsSync(join(original, 'CURRENT'))) {
    const text = 'the file CURRENT of an interrupted migration is missing: put it back';
    throw new StoreError('failed', folder, text);
  }
  if (!hasDiskStore([...(await readdir(part)), ...(await readdir(folder))])) {
    const text = `an interrupted migration has lost its log: move CURRENT back from ${original}`;
    throw new StoreError('failed', folder, text);
  }
  // An earlier run may have been killed before it synced its commit or its moves.
  for (const each of [original, folder]) await syncFolder(each);
  await keepOwner(folder, part);
  await move(await readdir(part), part, folder);
  const old = (await readdir(folder)).filter((name) => levelFile.test(name));
  await move(old, folder, original);
  await keepOwner(folder, original);
  await rmdir(part);
  await syncFolder(folder);
}

async function move(names: readonly string[], from: string, to: string): Promise<void> {
  for (const name of names) await renameFile(join(from, name), join(to, name));
  await syncFolder(to);
  await syncFolder(from);
}

/** After sudo, the node's own user must still be able to open the files. */
async function keepOwner(folder: string, subfolder: string): Promise<void> {
  const { uid, gid } = await stat(folder);
  if (process.getuid?.() !== 0 || uid === 0) return;
  const handle = await open(subfolder, constants.O_DIRECTORY | constants.O_NOFOLLOW);
  try {
    const path = stablePath(subfolder, handle.fd);
    for (const entry of await readdir(path, { withFileTypes: true })) {
      if (entry.isFile()) changeOwner(join(path, entry.name), uid, gid);
    }
    await handle.chown(uid, gid);
  } finally {
    await handle.close();
  }
}
