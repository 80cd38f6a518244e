/** The state of a store or an app, outside of any node and without the program. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { noop } from 'rxjs';
import { DecodeError } from '../../codec/index.js';
import { errorMessage } from '../../errors.js';
import type { Machine } from '../../node/replica/internal.js';
import { logFormats, plainService } from '../../node/replica/internal.js';
import { hasSqlite, sqliteFile } from '../../storage/disk/internal.js';
import type { OpenPageFile } from '../../storage/internal.js';
import type { Store } from '../store/internal.js';
import {
  createStore,
  decodeTransaction,
  isTransaction,
  isWriteOfApp,
  stateOf,
} from '../store/internal.js';
import { ArchiveError } from './source.js';

/** Keeps the records in a temporary file where Node has SQLite, and otherwise in memory. */
export async function withPrivateStore<T>(
  use: (store: Store) => Promise<T>,
  create: (options: { openFile?: OpenPageFile }) => Store = createStore,
): Promise<T> {
  if (!hasSqlite()) return use(create({}));
  const failed = (cause: unknown): never => {
    const reason = errorMessage((cause as Error).cause ?? cause);
    const text = `the data can't be copied here (${reason}): set TMPDIR`;
    throw new ArchiveError(tmpdir(), `${text} to a folder with room for it`, { cause });
  };
  const folder = await mkdtemp(join(tmpdir(), 'rxraft-past-')).catch(failed);
  const store = create({ openFile: sqliteFile(folder) });
  let fault: unknown;
  const watch = store.file?.fault$.subscribe((error) => (fault ??= error));
  try {
    return await use(store);
  } catch (error) {
    if (fault !== undefined) failed(fault);
    throw error;
  } finally {
    watch?.unsubscribe();
    await store.file?.close();
    await rm(folder, { recursive: true, force: true });
  }
}

/** Applies the commands of both stores and apps. Only those of a reducer throw a DecodeError. */
export function readingMachine(store: Store): Machine {
  return {
    ...stateOf(store),
    apply: (command, at) => {
      if (store.hasTransactions || !isTransaction(command)) return store.apply(command, at);
      // An app has transactions from its first entry on. A store refuses them before its upgrade.
      if (isWriteOfApp(decodeTransaction(command))) store.format.active = logFormats.transactions;
      try {
        return store.apply(command, at);
      } catch (cause) {
        throw cause instanceof DecodeError ? new Error(cause.message, { cause }) : cause;
      }
    },
    validate: () => null,
    queries: { refusal: 'no node runs this machine' },
    start: plainService,
    status: () => ({}),
    describe: () => '',
    warn: noop,
  };
}
