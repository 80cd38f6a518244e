/**
 * Converts a folder of the first release in place, because it may be a mount point.
 *
 * The new store is written into a subfolder. Moving LevelDB's file `CURRENT` commits the migration:
 * before that, a repetition starts over; after it, a repetition moves the remaining files. The old
 * release refuses the folder from the commit on, and this one until the subfolder is gone.
 */
import { constants, existsSync, lstatSync } from 'node:fs';
import { copyFile, open, readdir, rm, rmdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { lastValueFrom, of } from 'rxjs';
import { writeSnapshot } from '../../codec/snapshot-store.js';
import { byteCodec, DecodeError } from '../../codec/values.js';
import { diskStore } from '../../storage/disk/disk-store.js';
import { migrationPart, needsMigration } from '../../storage/disk/first-release.js';
import { lockFolder } from '../../storage/disk/folder-lock.js';
import { makeFolder, syncFolder } from '../../storage/disk/folder.js';
import { changeOwner, stablePath } from '../../storage/disk/ownership.js';
import { renameFile } from '../../storage/disk/system.js';
import { recover } from '../../storage/durable-store.js';
import { StoreError } from '../../storage/store.js';
import { requireAcknowledged } from './acknowledged.js';
import type { Database } from './database.js';
import { identityOf, levelErrorOf, openDatabase } from './database.js';
import { convertBatch, convertSnapshot } from './formats.js';

const originalName = 'before-migration';
const levelFile = /^(LOCK|LOG(\.old)?|MANIFEST-\d+|\d+\.(log|ldb|sst|dbtmp))$/;

/** The folder itself if it is a node's, or else the folders of nodes in it. */
export async function nodeFolders(folder: string): Promise<string[]> {
  const isOfNode = (path: string): boolean =>
    ['CURRENT', 'acknowledged', migrationPart].some((name) => existsSync(join(path, name)));
  if (isOfNode(folder)) return [folder];
  const names = existsSync(folder) ? await readdir(folder) : [];
  return names.map((name) => join(folder, name)).filter(isOfNode);
}

/**
 * Keeps the term, the vote, the members and their addresses, the request ids, the snapshot, and
 * each log entry at its index. Refuses a folder that a running node has open.
 *
 * Resolves with the subfolder that keeps the original, or with null if the folder has the present
 * format. Rejects with a StoreError.
 */
export async function migrate(folder: string): Promise<string | null> {
  try {
    const names = await readdir(folder);
    if (!needsMigration(names)) {
      if (!names.some((name) => name.startsWith('MANIFEST-'))) return null;
      const text = names.includes('CURRENT')
        ? 'a resync has replaced its old data: to convert that, copy CURRENT, MANIFEST-*, *.log ' +
          'and *.ldb to an empty folder'
        : 'the file CURRENT of its database is missing: use a complete copy of the folder';
      throw new StoreError('failed', folder, text);
    }
    for (const name of [migrationPart, originalName, 'acknowledged'])
      rejectLink(join(folder, name));
    const lock = await lockFolder(folder);
    try {
      if (existsSync(join(folder, 'CURRENT'))) await convert(folder);
      if (existsSync(join(folder, migrationPart))) await moveFiles(folder);
    } finally {
      await lock.release();
    }
    return join(folder, originalName);
  } catch (cause) {
    if (!(cause instanceof DecodeError)) throw levelErrorOf(folder, cause);
    const text = 'it is not of a key-value store or a replica: keep opening it with levelStore';
    throw new StoreError('foreign', folder, `${text} (${cause.message})`, { cause });
  }
}

/** Files outside of the folder must not be moved, or get another owner. */
function rejectLink(path: string): void {
  if (lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink() !== true) return;
  throw new StoreError('failed', path, 'it is a link: remove it, and try again');
}

/** Holds LevelDB's lock until the commit, so that no old node writes meanwhile. */
async function convert(folder: string): Promise<void> {
  const [part, original] = [join(folder, migrationPart), join(folder, originalName)];
  if (existsSync(join(original, 'CURRENT'))) {
    throw new StoreError('failed', original, 'it is from an earlier migration: move it elsewhere');
  }
  const removePart = (): Promise<void> => rm(part, { recursive: true, force: true });
  const database = await openDatabase(folder);
  try {
    await removePart();
    await writeStore(database, folder, part).catch(async (error: unknown) => {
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

async function writeStore(database: Database, where: string, part: string): Promise<void> {
  await requireAcknowledged(where, database);
  const owner = await identityOf(database, where);
  if (owner === null) throw new StoreError('foreign', where, 'its database has no data of a node');
  const place = { ...owner, where, commands: byteCodec, snapshots: byteCodec };
  const { recovered } = await recover(database, place);
  const { currentTerm, votedFor, snapshot: old, entries: log } = recovered;
  const commands = log?.commands?.map((batch) => batch && convertBatch(batch)) ?? null;
  const entries = log?.length ? { ...log, commands } : null;
  const store = await diskStore({ ...owner, folder: part, commands: byteCodec });
  try {
    const snapshot = old && {
      ...old,
      data: await writeSnapshot(convertSnapshot(old.data), store.snapshots),
    };
    const hardState = { currentTerm, votedFor };
    const write = { type: 'persist', sequence: 1, hardState, snapshot, entries } as const;
    await lastValueFrom(of(write).pipe(store.storage));
  } finally {
    await store.close();
  }
}

async function moveFiles(folder: string): Promise<void> {
  const [part, original] = [join(folder, migrationPart), join(folder, originalName)];
  if (!existsSync(join(original, 'CURRENT'))) {
    const text = 'the file CURRENT of an interrupted migration is missing: put it back';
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
