/** Pages as the rows of an SQLite file. This thread reads them, and another one writes. */
import { open } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import type { DatabaseSync } from 'node:sqlite';
import { pathToFileURL } from 'node:url';
import { errorMessage } from '../../errors.js';
import type { OpenPageFile, PageFile } from '../page-file.js';
import { StoreError } from '../store.js';
import { fileMode, storeErrorOf } from './folder.js';
import { recordsFileName, removeRecordsFile } from './records-file.js';
import { SqliteReaders } from './sqlite-readers.js';
import { SqliteWriter } from './sqlite-writer.js';

interface Opened {
  readonly location: string;
  readonly retired: readonly number[];
}

/** Past these, a fresh file replaces one that another program holds. See `Opening`. */
export const sharingLimits = { lockWaitMs: 10_000, walBytes: 64 << 20 };

/** The result code of SQLite for a lock of another connection. */
const busy = 5;
/** The result codes of SQLite that a fresh file would get, too. */
const outerFaults = { permission: 3, memory: 7, io: 10, full: 13, cantOpen: 14 };
/** Extended codes of `io` that mean unreadable blocks. */
const readFaults = [266, 522, 8458];

export function hasSqlite(): boolean {
  return process.getBuiltinModule('node:sqlite') !== undefined;
}

export function sqliteFile(folder: string): OpenPageFile {
  let home: string | undefined;
  return async (isFresh) => {
    home ??= resolve(folder);
    const path = join(home, recordsFileName);
    try {
      if (isFresh) await removeRecordsFile(home);
      // SQLite would let other users read the file. Its other files get the mode of this one.
      await (await open(path, 'a', fileMode)).close();
    } catch (error) {
      throw storeErrorOf(path, error);
    }
    return connect(path);
  };
}

async function connect(path: string): Promise<PageFile> {
  const { DatabaseSync } = process.getBuiltinModule('node:sqlite');
  const writer = new SqliteWriter();
  let reader: DatabaseSync | undefined;
  let readers: SqliteReaders | undefined;
  const close = async (): Promise<void> => {
    await readers?.close();
    // The writer must be last: it then moves SQLite's own log into the file.
    reader?.close();
    return writer.close();
  };
  const fail = (cause: unknown): never => {
    throw faultOf(path, cause);
  };
  try {
    const { location, retired } = await openForWriting(writer, path);
    reader = new DatabaseSync(location, { readOnly: true });
    reader.exec('pragma busy_timeout = 5000');
    const select = reader.prepare('select bytes from pages where id = ?');
    const read = (id: number): Uint8Array | null => {
      try {
        const bytes = select.get(id)?.['bytes'];
        return ArrayBuffer.isView(bytes) ? bytes : null;
      } catch (error) {
        // A stack overflow says nothing about the file.
        if (error instanceof RangeError && !('code' in error)) throw error;
        return fail(error);
      }
    };
    return {
      retired,
      close,
      read,
      readTogether: (ids) => (readers ??= new SqliteReaders(location, read)).read(ids),
      write: async (batch) => {
        const buffers = Array.from(batch.pages.values(), ({ buffer }) => buffer as ArrayBuffer);
        await writer.call('write', batch, [...new Set(buffers)]).catch(fail);
      },
    };
  } catch (error) {
    await close();
    return fail(error);
  }
}

/**
 * Locks other processes out with SQLite's `unix-excl`. Nothing else in this process may then open
 * the file, because closing any descriptor of a file drops its POSIX locks.
 *
 * The file stays shared on Windows, in a runtime without URIs, and if another program has it open.
 */
async function openForWriting(writer: SqliteWriter, path: string): Promise<Opened> {
  const openAt = async (location: string): Promise<Opened> => {
    const retired = await writer.call('open', { path, location, ...sharingLimits });
    return { location, retired: retired as number[] };
  };
  try {
    return await openAt(`${pathToFileURL(path).href}?vfs=unix-excl`);
  } catch {
    // The second attempt reports a fault of the file.
    await writer.call('close', null);
    return openAt(path);
  }
}

function faultOf(path: string, cause: unknown): StoreError {
  const { errcode = 0 } = cause as { readonly errcode?: number };
  const message = errorMessage(cause);
  if ((errcode & 0xff) === busy) {
    const text = `another program holds it: close that program, and use rxraft export (${message})`;
    return new StoreError('damaged', path, text, { cause });
  }
  if (readFaults.includes(errcode) || !Object.values(outerFaults).includes(errcode & 0xff)) {
    return new StoreError('damaged', path, message, { cause });
  }
  const code = errcode === outerFaults.full ? 'ENOSPC' : 'EIO';
  return storeErrorOf(path, Object.assign(new Error(message, { cause }), { code }));
}
