/**
 * Storage in a browser: each batch of actions is one IndexedDB transaction with strict durability.
 * A Web Lock ensures that only one page or worker has a database open.
 * A browser can delete the database: see "Keep the data" in docs/guides/operator.md.
 */
import type { NodeId } from '../../lib/position.js';
import type { Codec, WithoutCodecs } from '../codec/values.js';
import { withCodecs } from '../codec/values.js';
import { errorOf } from './browser-errors.js';
import type { KeyValueBackend } from './durable-store.js';
import { openStore } from './durable-store.js';
import { released } from './group-commit.js';
import { lockingOpenings } from './locking.js';
import type { WithId } from './owner.js';
import { ownerIn } from './owner.js';
import { damaged } from './records.js';
import type { Store } from './store.js';
import { StoreError } from './store.js';
import type { HeldLock } from './web-lock.js';
import { holdLock } from './web-lock.js';
import type { IDBPDatabase } from 'idb';
import { openDB } from 'idb';

export { ConfigError } from '../../lib/config.js';
export type { StoreFault } from './store.js';
export { StoreError } from './store.js';

export interface IndexedDbStoreOptions<C, S> {
  /** The name of the node's own database in this origin. It is created if it does not exist. */
  readonly database: string;
  /** The name of the cluster. A database of another cluster or node is refused. */
  readonly cluster: string;
  readonly node: NodeId;
  readonly commands: Codec<C>;
  readonly snapshots: Codec<S>;
  /**
   * How long to wait for another tab or worker to close the database: a page that is reloaded needs
   * a moment. A time in which this page is busy counts as at most a quarter of the wait. 0 does not
   * wait. Milliseconds. Default 1,000.
   */
  readonly waitMs?: number;
}

/** The name of the only object store. Its keys and values are bytes. */
const records = 'records';

/** The version of the object store. Each value has its own format version. */
const layoutVersion = 1;

/** IndexedDB refuses keys in shared memory. */
type Key = Uint8Array<ArrayBuffer>;

const recordsPerRead = 128;

type Given<C, S> =
  WithId<IndexedDbStoreOptions<C, S>> | WithId<WithoutCodecs<IndexedDbStoreOptions<C, S>>>;

/** The store of a `customReplica`, in a browser. It holds bytes, so it needs no codecs. */
export function indexedDbStore(
  options: WithId<WithoutCodecs<IndexedDbStoreOptions<Uint8Array, Uint8Array>>>,
): Promise<Store<Uint8Array, Uint8Array>>;
/**
 * Opens a database and durably increments its generation. Rejects with a StoreError if it can't be
 * opened or is not complete (see `StoreFault`), and leaves the data unchanged. Rejects with a
 * ConfigError without Web Locks, which browsers only have on https and localhost.
 *
 * A browser whose IndexedDB lacks `durability: 'strict'` is refused with a StoreError. After a
 * reload, `state$` emits the stored state, even while no majority is online. After a power loss,
 * that state may be older than before, until the cluster has a leader again.
 *
 * @example
 * ```ts
 * import { loop, raft, type Adapters } from 'rxraft';
 * import { valueCodec } from 'rxraft/codec';
 * import { indexedDbStore } from 'rxraft/storage/indexed-db';
 *
 * declare const others: Omit<Adapters<readonly number[], number>, 'storage'>;
 *
 * const { recovered, storage } = await indexedDbStore({
 *   database: 'counter a',
 *   cluster: 'counter',
 *   id: 'a',
 *   commands: valueCodec<readonly number[]>(),
 *   snapshots: valueCodec<number>(),
 * });
 * const core = raft({ id: 'a', initialVoters: ['a', 'b', 'c'], ...recovered });
 * loop(core, { ...others, storage }).subscribe();
 * ```
 */
export function indexedDbStore<C, S>(
  options: WithId<IndexedDbStoreOptions<C, S>>,
): Promise<Store<C, S>>;
export function indexedDbStore<C, S>(options: Given<C, S>): Promise<Store<C, S>> {
  const opening = open(options);
  lockingOpenings.add(opening);
  return opening;
}

async function open<C, S>(given: Given<C, S>): Promise<Store<C, S>> {
  const options = withCodecs<IndexedDbStoreOptions<C, S>>({ ...given, node: ownerIn(given) });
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
