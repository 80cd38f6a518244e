/**
 * Storage in a browser: each batch of actions is one IndexedDB transaction with strict durability.
 * A Web Lock ensures that only one page or worker has a database open.
 * A browser can delete the database: see "Keep the data" in docs/guides/operator.md.
 */
import type { NodeId } from '../../lib/position.js';
import { snapshotCodec } from '../codec/state-codec.js';
import type { Codec, WithoutCodecs } from '../codec/values.js';
import { withCodecs } from '../codec/values.js';
import { openIndexedDb } from './indexed-db.js';
import type { WithId } from './owner.js';
import { ownerIn } from './owner.js';
import type { Store } from './store.js';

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
  return openIndexedDb(() => {
    const all = withCodecs<IndexedDbStoreOptions<C, S>>({ ...options, node: ownerIn(options) });
    return { ...all, snapshots: snapshotCodec(all.snapshots) };
  });
}
