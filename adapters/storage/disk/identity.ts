/**
 * Tells a folder from a copy of it. The file `identity` has the inode number and the creation time
 * of another file, and programs that copy files change these. A snapshot of a whole file system
 * keeps them, so it is not noticed here.
 */
import { open, readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { fileMode, syncFolder, writeWhole } from './folder.js';

/** Compares only what was saved: a folder without the file is not a copy. */
export async function isCopy(folder: string): Promise<boolean> {
  const saved = await savedIdentity(folder);
  return !(await identityOf(folder)).startsWith(saved);
}

export async function saveIdentity(folder: string): Promise<void> {
  const identity = await identityOf(folder);
  if (identity === (await savedIdentity(folder))) return;
  const file = await open(join(folder, 'identity'), 'w', fileMode);
  try {
    await writeWhole(file, Buffer.from(identity), 0);
    await file.sync();
  } finally {
    await file.close();
  }
  await syncFolder(folder);
}

function savedIdentity(folder: string): Promise<string> {
  return readFile(join(folder, 'identity')).then(String, () => '');
}

async function identityOf(folder: string): Promise<string> {
  // This file changes with each write, so `rsync` replaces it when it restores an older state.
  const { ino, birthtimeMs } = await stat(join(folder, 'acknowledged'));
  // Where Node can't get creation times, it reports the time of the last change instead.
  const parent = await stat(folder);
  return parent.birthtimeMs === parent.ctimeMs
    ? `${ino}\n`
    : `${ino}\n${Math.floor(birthtimeMs)}\n`;
}
