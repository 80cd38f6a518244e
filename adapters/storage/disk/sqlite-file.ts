/** Pages as the rows of an SQLite file. This thread reads them, and another one writes. */
import { open } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { ConfigError } from '../../../lib/config.js';
import { errorMessage } from '../../errors.js';
import type { OpenPageFile, PageFile } from '../page-file.js';
import { StoreError } from '../store.js';
import { fileMode, storeErrorOf } from './folder.js';
import { recordsFileName, removeRecordsFile } from './records-file.js';
import { SqliteWriter } from './sqlite-writer.js';

/** The part of `node:sqlite` that this thread uses. The types of Node 20 lack the module. */
interface Sqlite {
  readonly DatabaseSync: new (path: string, options: { readOnly: boolean }) => Database;
}

interface Database {
  exec(sql: string): void;
  prepare(sql: string): { get(id: number): { readonly bytes: unknown } | undefined };
  close(): void;
}

/** The result codes of SQLite that a fresh file would get, too. */
const outerFaults = { permission: 3, busy: 5, memory: 7, io: 10, full: 13, cantOpen: 14 };
/** Extended codes of `io` that mean unreadable blocks. */
const readFaults = [266, 522, 8458];

export function hasSqlite(): boolean {
  return process.getBuiltinModule?.('node:sqlite') !== undefined;
}

/** Throws a ConfigError if the runtime has no SQLite. */
export function sqliteFile(folder: string): OpenPageFile {
  const sqlite = process.getBuiltinModule?.('node:sqlite') as Sqlite | undefined;
  if (sqlite === undefined) {
    const text =
      `it needs node:sqlite, which this runtime (Node ${process.versions.node}) lacks: use Node ` +
      '22.13 or later, or keep the data in memory';
    throw new ConfigError('onDisk', text);
  }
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
    return connect(sqlite, path);
  };
}

async function connect({ DatabaseSync }: Sqlite, path: string): Promise<PageFile> {
  const writer = new SqliteWriter();
  let reader: Database | undefined;
  const close = (): Promise<void> => {
    // The writer must be last: it then moves SQLite's own log into the file.
    reader?.close();
    return writer.close();
  };
  const fail = (cause: unknown): never => {
    throw faultOf(path, cause);
  };
  try {
    const retired = (await writer.call('open', path)) as number[];
    reader = new DatabaseSync(path, { readOnly: true });
    reader.exec('pragma busy_timeout = 5000');
    const select = reader.prepare('select bytes from pages where id = ?');
    return {
      retired,
      close,
      read: (id) => {
        try {
          const bytes = select.get(id)?.bytes;
          return ArrayBuffer.isView(bytes) ? (bytes as Uint8Array) : null;
        } catch (error) {
          // A stack overflow says nothing about the file.
          if (error instanceof RangeError && !('code' in error)) throw error;
          return fail(error);
        }
      },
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

function faultOf(path: string, cause: unknown): StoreError {
  const { errcode = 0 } = cause as { readonly errcode?: number };
  const message = errorMessage(cause);
  if (readFaults.includes(errcode) || !Object.values(outerFaults).includes(errcode & 0xff)) {
    return new StoreError('damaged', path, message, { cause });
  }
  const code = errcode === outerFaults.full ? 'ENOSPC' : 'EIO';
  return storeErrorOf(path, Object.assign(new Error(message, { cause }), { code }));
}
