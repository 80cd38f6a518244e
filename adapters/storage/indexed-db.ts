/** The database behind `indexedDbStore`. A room stores only bytes, so it opens one directly. */
import { errorOf } from './browser-errors.js';
import type { KeyValueBackend } from './durable-store.js';
import { openStore } from './durable-store.js';
import { released } from './group-commit.js';
import type { IndexedDbStoreOptions } from './indexed-db-store.js';
import { lockingOpenings } from './locking.js';
import { damaged } from './records.js';
import type { Store } from './store.js';
import { StoreError } from './store.js';
import type { HeldLock } from './web-lock.js';
import { holdLock } from './web-lock.js';
import type { IDBPDatabase } from 'idb';
import { openDB } from 'idb';

/** The name of the only object store. Its keys and values are bytes. */
const records = 'records';

/** The version of the object store. Each value has its own format version. */
const layoutVersion = 1;

/** IndexedDB refuses keys in shared memory. */
type Key = Uint8Array<ArrayBuffer>;

const recordsPerRead = 128;

/** Rejects as `indexedDbStore` does, and with what `optionsOf` throws. */
export function openIndexedDb<C, S>(
  optionsOf: () => IndexedDbStoreOptions<C, S>,
): Promise<Store<C, S>> {
  const opening = open(optionsOf);
  lockingOpenings.add(opening);
  return opening;
}

async function open<C, S>(optionsOf: () => IndexedDbStoreOptions<C, S>): Promise<Store<C, S>> {
  const options = optionsOf();
  const where = `database ${JSON.stringify(options.database)}`;
  await released(where);
  const lock = await holdLock(`rxraft ${options.database}`, where, options.waitMs ?? 1000);
  let database: IDBPDatabase;
  try {
    database = await openDatabase(options.database, where);
  } catch (error) {
    lock.release();
    throw errorOf(where, error);
  }
  return openStore(backendOf(database, lock, where), { ...options, where });
}

async function openDatabase(name: string, where: string): Promise<IDBPDatabase> {
  const database = await openDB(name, layoutVersion, {
    upgrade: (made) => void made.createObjectStore(records),
  });
  if (database.objectStoreNames.contains(records)) return database;
  database.close();
  const text = 'another program uses this database: give the node a database of its own';
  throw new StoreError('foreign', where, text);
}

function backendOf(database: IDBPDatabase, lock: HeldLock, where: string): KeyValueBackend {
  return {
    async get(key) {
      return bytesOf(await database.get(records, key as Key), where);
    },
    async *iterator({ gte, lt }) {
      for (let after: Uint8Array | null = null; ;) {
        const range = rangeOf(after ?? gte, after !== null, lt);
        const found = database.transaction(records);
        const [keys, values] = await Promise.all([
          found.store.getAllKeys(range, recordsPerRead),
          found.store.getAll(range, recordsPerRead) as Promise<unknown[]>,
        ]);
        for (const [at, key] of keys.entries()) {
          // `new Uint8Array` would take a number for a length.
          if (!(key instanceof ArrayBuffer)) throw damaged(where);
          after = new Uint8Array(key);
          yield [after, bytesOf(values[at], where) ?? new Uint8Array(0)];
        }
        if (keys.length < recordsPerRead) return;
      }
    },
    async batch(operations) {
      if (!lock.isHeld) throw new StoreError('locked', where, 'its Web Lock was taken away');
      // With the default, the transaction may complete before anything is on disk.
      const write = database.transaction(records, 'readwrite', { durability: 'strict' });
      if (write.durability !== 'strict') {
        write.abort();
        await write.done.catch(() => undefined);
        throw new StoreError('failed', where, 'this browser has no strict durability: update it');
      }
      for (const each of operations) {
        const { store } = write;
        const request =
          each.type === 'put'
            ? store.put(each.value, each.key as Key)
            : store.delete(each.key as Key);
        // An error also aborts the transaction, and `done` rejects.
        request.catch(() => undefined);
      }
      await write.done;
    },
    async putUnsynced(key, value) {
      if (!lock.isHeld) return;
      const write = database.transaction(records, 'readwrite', { durability: 'relaxed' });
      await Promise.all([write.done, write.store.put(value, key as Key)]);
    },
    async close() {
      database.close();
      lock.release();
    },
    errorOf: (cause) => errorOf(where, cause),
  };
}

function bytesOf(value: unknown, where: string): Uint8Array | undefined {
  if (value === undefined || value instanceof Uint8Array) return value;
  throw damaged(where);
}

function rangeOf(
  lower: Uint8Array | undefined,
  isLowerOut: boolean,
  upper: Uint8Array | undefined,
): IDBKeyRange | undefined {
  if (lower && upper) return IDBKeyRange.bound(lower, upper, isLowerOut, true);
  return lower ? IDBKeyRange.lowerBound(lower, isLowerOut) : undefined;
}
