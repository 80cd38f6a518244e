/** Creates an SQLite file that only its owner can read. It appears when it is complete. */
import { randomBytes } from 'node:crypto';
import { closeSync, fsyncSync, lstatSync, openSync, rmSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import type { DatabaseSync } from 'node:sqlite';
import { interruptible, isStandardOutput } from '../../../node/server/internal.js';
import { fileMode, renameFile, syncFolder } from '../../../storage/disk/internal.js';
import { UsageError } from '../shell/input.js';

export type Cell = null | number | bigint | string | Uint8Array;

/** Throws a UsageError if the path is not that of a new file. */
export function requireNewDatabase(path: string): void {
  if (path === '' || isStandardOutput(path)) {
    throw new UsageError('--sqlite: give the name of a new file, such as shop.db');
  }
  // SQLite would apply the journal of a deleted database to the new one.
  for (const name of [path, `${path}-wal`, `${path}-journal`]) {
    if (lstatSync(name, { throwIfNoEntry: false }) === undefined) continue;
    throw new UsageError(`--sqlite: ${name} exists: delete it, or choose another name`);
  }
}

/** An error or Ctrl-C leaves no file. */
export function createDatabase(
  path: string,
  fill: (database: DatabaseSync) => Promise<void>,
): Promise<void> {
  return interruptible(async (signal) => {
    const part = resolve(`${path}.${randomBytes(4).toString('hex')}.part`);
    const file = openSync(part, 'wx', fileMode);
    try {
      await fillFile(part, fill, signal);
      fsyncSync(file);
      // Another program may have taken the name during a long export.
      requireNewDatabase(path);
      await renameFile(part, path);
      await syncFolder(dirname(path));
    } finally {
      closeSync(file);
      rmSync(part, { force: true });
    }
  });
}

async function fillFile(
  path: string,
  fill: (database: DatabaseSync) => Promise<void>,
  signal: AbortSignal,
): Promise<void> {
  const { DatabaseSync } = process.getBuiltinModule('node:sqlite');
  const database = new DatabaseSync(path);
  try {
    // Without row ids, a row takes a page of its own once it exceeds a quarter of one.
    database.exec('pragma page_size = 65536');
    // The journal stays empty, because a new file has no old pages.
    database.exec('pragma journal_mode = memory; pragma synchronous = off; begin');
    await new Promise((done, fail) => {
      signal.addEventListener('abort', () => fail(new Error('interrupted')));
      fill(database).then(done, fail);
    });
    database.exec('commit');
  } finally {
    database.close();
  }
}
