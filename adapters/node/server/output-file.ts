/** Writes the result of a command to a file, a pipe, a device, or standard output. */
import { randomBytes } from 'node:crypto';
import { closeSync, fsyncSync, openSync, rmSync, writeSync } from 'node:fs';
import { lstat, readlink, realpath, stat } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import { fileMode, renameFile, syncFolder } from '../../storage/disk/internal.js';
import { interruptible } from './interrupt.js';

/** Is synchronous, so that the source waits while a slow target takes the bytes. */
export type Write = (bytes: Uint8Array) => void;

type Body<T> = (write: Write) => Promise<T>;

export function isStandardOutput(path: string): boolean {
  return ['-', '/dev/stdout', '/dev/fd/1', '/proc/self/fd/1'].includes(path);
}

/** Whether the path is `-`, a pipe or a character device, so that it holds no data. */
export async function isStream(path: string): Promise<boolean> {
  const found = await stat(path).catch(() => null);
  if (isStandardOutput(path)) return true;
  return found !== null && !found.isFile() && (found.isFIFO() || found.isCharacterDevice());
}

/** Replaces a file when the disk has all of it. Links, pipes and devices stay what they are. */
export async function writeOutputFile<T>(path: string, body: Body<T>): Promise<T> {
  if (isStandardOutput(path)) return body((bytes) => writeAll(1, bytes));
  const found = await stat(path).catch((error: unknown) => {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return null;
    throw error;
  });
  if (found?.isFile() !== false) return replaceFile(await linkTarget(path), body);
  const file = openSync(path, 'w');
  return body((bytes) => writeAll(file, bytes)).finally(() => closeSync(file));
}

/** Unlike `realpath`, it also follows a link to a missing file. The links must not loop. */
async function linkTarget(path: string): Promise<string> {
  const found = await lstat(path).catch(() => null);
  if (found === null || found.isFile()) return path;
  return linkTarget(resolve(await realpath(dirname(path)), await readlink(path)));
}

function replaceFile<T>(path: string, body: Body<T>): Promise<T> {
  return interruptible(async (signal) => {
    const part = `${path}.${randomBytes(4).toString('hex')}.part`;
    const file = openSync(part, 'wx', fileMode);
    try {
      const result = await new Promise<T>((done, fail) => {
        signal.addEventListener('abort', () => fail(new Error('interrupted')));
        body((bytes) => writeAll(file, bytes)).then(done, fail);
      });
      fsyncSync(file);
      await renameFile(part, path);
      await syncFolder(dirname(path));
      return result;
    } finally {
      closeSync(file);
      rmSync(part, { force: true });
    }
  });
}

function writeAll(file: number, bytes: Uint8Array): void {
  for (let at = 0; at < bytes.length;) {
    try {
      at += writeSync(file, bytes, at);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EAGAIN') throw error;
      // Standard output is a full pipe that does not block: sleep for a millisecond.
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1);
    }
  }
}
