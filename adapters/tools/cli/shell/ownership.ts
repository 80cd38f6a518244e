/** Lets root give files to the owner of a folder, who could point its names at any file. */
import { closeSync, constants, fchownSync, fstatSync, openSync, realpathSync } from 'node:fs';
import { hasProc } from '../../../storage/disk/internal.js';

/** A path of the open folder that stays valid if a link to it changes. */
export function stablePath(folder: string, fd: number): string {
  return hasProc() ? `/proc/self/fd/${fd}` : realpathSync(folder);
}

/** Throws for a symbolic link, and skips a file that has a second name. */
export function changeOwner(path: string, uid: number, gid: number): void {
  const file = openSync(path, constants.O_NOFOLLOW | constants.O_NONBLOCK);
  try {
    const found = fstatSync(file);
    if (found.isDirectory() || found.nlink === 1) fchownSync(file, uid, gid);
  } finally {
    closeSync(file);
  }
}
