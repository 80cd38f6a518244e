/** What differs between Linux, macOS and Windows. */
import { createHash } from 'node:crypto';
import { constants } from 'node:fs';
import { mkdtemp, open, realpath, rename, rm, symlink } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

const isWindows = (): boolean => process.platform === 'win32';

/** Only Linux describes descriptors, mounts and boots in `/proc`. */
export const hasProc = (): boolean => process.platform === 'linux';

/** Windows has no process groups, and no signal that suspends a process. */
export const hasJobControl = (): boolean => !isWindows();

/** On Windows, a local socket is a named pipe, which is in no folder. */
export const hasSocketFiles = (): boolean => !isWindows();

/** Other users must not read the data. On Windows, a file inherits the rights of its folder. */
export const fileMode = 0o600;
export const folderMode = 0o700;

/**
 * On Linux, `O_DSYNC` saves a call of `fdatasync`. On macOS the flag does not flush the disk's
 * cache, so the call is needed.
 */
export const synchronous: number = process.platform === 'linux' ? constants.O_DSYNC : 0;

/** With libuv's `UV_FS_O_EXLOCK`, Windows refuses each other `open` with EBUSY, also over SMB. */
export const unshared: number = constants.O_RDWR | constants.O_CREAT | 0x10000000;

const incidentalNames: readonly string[] = [
  ...['lost+found', '.snapshot', '.snapshots', '.zfs', '.gitkeep', '.keep', '.gitignore'],
  ...['.DS_Store', '.fseventsd', '.Spotlight-V100', '.Trashes', '.TemporaryItems'],
  ...['desktop.ini', 'Thumbs.db', 'System Volume Information', '$RECYCLE.BIN'],
];

/** Whether systems or tools put this name into folders that count as empty. */
export function isIncidental(name: string): boolean {
  return incidentalNames.includes(name);
}

export function hasCode(error: unknown, ...codes: readonly string[]): boolean {
  return codes.includes((error as NodeJS.ErrnoException).code ?? '');
}

/**
 * Makes the names in a folder durable: of created, renamed and deleted files. Windows syncs only
 * handles that may write, and not all of its file systems and folders allow one.
 */
export async function syncFolder(folder: string): Promise<void> {
  try {
    const handle = await (isWindows() ? open(folder, 'r+') : open(folder));
    await handle.sync().finally(() => handle.close());
  } catch (error) {
    const isRefused = hasCode(error, 'EISDIR', 'EPERM', 'EACCES', 'EBUSY', 'EINVAL', 'ENOTSUP');
    if (!isWindows() || !isRefused) throw error;
  }
}

/** Windows replaces no open file, and moves or deletes none that a virus scanner has open. */
export function isInUse(error: unknown): boolean {
  return isWindows() && hasCode(error, 'EPERM', 'EACCES', 'EBUSY');
}

/** Replaces `to`. Waits up to 2.5 s for a file that is in use. */
export function renameFile(from: string, to: string): Promise<void> {
  return retryWhileInUse(() => rename(from, to));
}

/** Ignores a missing file. Waits up to 2.5 s for a file that is in use. */
export function removeFile(path: string): Promise<void> {
  return retryWhileInUse(() => rm(path, { force: true }));
}

async function retryWhileInUse(change: () => Promise<void>): Promise<void> {
  for (let pauseMs = 10; ; pauseMs *= 2) {
    try {
      await change();
      return;
    } catch (error) {
      if (!isInUse(error) || pauseMs > 2000) throw error;
    }
    await sleep(pauseMs);
  }
}

/** A named pipe that is the same for each spelling of the folder's path. */
export async function pipeOf(folder: string): Promise<string> {
  const path = await realpath(folder);
  return `\\\\.\\pipe\\rxraft-${createHash('sha256').update(path).digest('hex')}`;
}

/** macOS allows 103 bytes, and longer paths of sockets are truncated silently. */
const maxSocketPathBytes = 100;

/** Calls `use` with a path of the open folder that is short enough for the socket `name`. */
export async function withShortPath<R>(
  { folder, fd, name }: { readonly folder: string; readonly fd: number; readonly name: string },
  use: (path: string) => Promise<R>,
): Promise<R> {
  if (hasProc()) return use(`/proc/self/fd/${fd}`);
  const fits = (path: string): boolean => Buffer.byteLength(join(path, name)) <= maxSocketPathBytes;
  if (fits(folder)) return use(folder);
  const base = fits(join(tmpdir(), 'rxraft-123456', 'f')) ? tmpdir() : '/tmp';
  const parent = await mkdtemp(join(base, 'rxraft-'));
  try {
    await symlink(resolve(folder), join(parent, 'f'));
    return await use(join(parent, 'f'));
  } finally {
    // A failure here must not lose the result, which may be a lock.
    await rm(parent, { recursive: true }).catch(() => undefined);
  }
}
