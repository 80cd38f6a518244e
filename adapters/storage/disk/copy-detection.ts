/**
 * Tells a folder from a copy of it, by an empty file `identity-INODE-CREATED-GENERATION-SAVED`.
 *
 * New files have another inode number or creation time. If the files of an earlier run are written
 * over the present ones, the folder has two identities. A snapshot of a whole file system changes
 * neither, so it is not noticed here.
 *
 * Some file systems number their files anew at each mount, and copies on macOS, Windows and SMB can
 * keep creation times. The ctime of the identity tells these apart: no copy keeps it.
 *
 * The name has the further part `-0` unless the start rules of `replica()` have saved it.
 */
import { open, readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { fileMode, removeFile, renameFile, syncFolder } from './system.js';

/** After a slower renaming, new inode numbers count as a copy. */
const maxRenameMs = 500;

/** Whether the files were copied since `saveIdentity`. False if that was never called. */
export async function isCopy(folder: string): Promise<boolean> {
  const [name, ...others] = await identitiesIn(folder);
  if (name === undefined) return false;
  if (!(await readdir(folder)).includes('acknowledged')) return true;
  const [, savedInode, savedCreated, , savedAt] = name.split('-');
  const { inode, created } = await fileIdOf(folder);
  const areTimesKnown = savedCreated !== '0' && created !== '0';
  if (others.length > 0 || (areTimesKnown && created !== savedCreated)) return true;
  if (inode === savedInode) return false;
  const { ctimeMs } = await stat(join(folder, name));
  return !(areTimesKnown && Math.abs(ctimeMs - Number(savedAt)) < maxRenameMs);
}

/** Adds an identity that matches no file. */
export async function markAsCopy(folder: string): Promise<void> {
  await (await open(join(folder, 'identity-0-0-0'), 'a', fileMode)).close();
  await syncFolder(folder);
}

/**
 * Makes this folder the original. Call it at each start, so that each run has its own identity.
 * The folder of a replica stays one.
 */
export async function saveIdentity(
  folder: string,
  generation: number,
  by: 'replica' | 'store' = 'replica',
): Promise<void> {
  const { inode, created } = await fileIdOf(folder);
  const names = await identitiesIn(folder);
  const end = by === 'replica' || names.some(isReplicaMark) ? '' : '-0';
  const path = join(folder, `identity-${inode}-${created}-${generation}-${Date.now()}${end}`);
  const [name, ...others] = names;
  for (const each of others) await removeFile(join(folder, each));
  // A rename, because a crash must not leave two identities.
  if (name === undefined) await (await open(path, 'a', fileMode)).close();
  else await renameFile(join(folder, name), path);
  await syncFolder(folder);
}

/** For a folder whose data is deleted. */
export async function removeIdentities(folder: string): Promise<void> {
  for (const name of await identitiesIn(folder)) await removeFile(join(folder, name));
  await syncFolder(folder);
}

/** Only `replica()` and the nodes built on it save these marks. `markAsCopy` alone is no sign. */
export async function hasReplicaMarks(folder: string): Promise<boolean> {
  return (await readdir(folder)).some(isReplicaMark);
}

function isReplicaMark(name: string): boolean {
  return /^(identity(?!-0-0-0$)(-\d+){1,4}$|incarnation-)/.test(name);
}

async function identitiesIn(folder: string): Promise<string[]> {
  return (await readdir(folder)).filter((name) => name.startsWith('identity-'));
}

/** `created` is 0 if it is not known. */
async function fileIdOf(folder: string): Promise<{ inode: string; created: string }> {
  // This file changes with each write, so `rsync` replaces it when it restores an older state.
  const { ino, birthtimeMs } = await stat(join(folder, 'acknowledged'));
  // Where Node can't get creation times, it reports the time of the last change instead.
  const parent = await stat(folder);
  const isKnown = birthtimeMs > 0 && parent.birthtimeMs !== parent.ctimeMs;
  return { inode: `${ino}`, created: `${isKnown ? Math.floor(birthtimeMs) : 0}` };
}
