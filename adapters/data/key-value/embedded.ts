/** A node of the key-value store in your own process. */
import { handleOf } from '../../node/replica/internal.js';
import { hostOptionsOf } from '../../node/server/internal.js';
import { createStore } from '../store/internal.js';
import { hostStore, storeSettingsOf } from './server/host.js';
import type { KeyValueNode } from './local.js';
import { localTransport } from './local.js';
import { keyValueMachine } from './machine.js';
import { storeMethods } from './methods.js';
import type { StoreNodeOptions } from './options.js';
import { refuseForeignOptions } from './options.js';
import type { KeyValueCodecs } from './typed-transactions.js';

export { ConfigError } from '../../../lib/index.js';
export { ListenError } from '../../node/server/internal.js';
export { StoreError } from '../../storage/index.js';
export type { Listing, WatchEvent } from './client-types.js';
export type { Entry, Lease, TransactionResult } from './typed-transactions.js';
export type { KeyValueNode } from './local.js';
export type { ArchiveOptions } from '../archive/options.js';
export type { ReplicaStatus } from '../../node/replica/internal.js';
export type { StoreNodeOptions } from './options.js';

/**
 * Starts a node with the methods of `keyValueClient`. Its port also serves clients, HTTP and the
 * command line, as that of `rxraft node` does. Throws a ConfigError.
 *
 * Unlike `replica`, it has no option `authorize`. Limit its clients by the roles and the prefixes
 * of keys in their certificates or tokens.
 *
 * @example
 * ```ts
 * import { keyValueNode } from 'rxraft/key-value/node';
 *
 * const store = keyValueNode({ id: 'a', nodes: { a: '127.0.0.1:7001' }, folder: './data/a' });
 * await store.put('session/1', 'ann', { ttlMs: 60_000 });
 * await store.get('session/1'); // 'ann'
 * await store.stop();
 * ```
 */
export function keyValueNode<Key = string, Value = string>(
  options: StoreNodeOptions & Partial<KeyValueCodecs<Key, Value>>,
): KeyValueNode<Key, Value> {
  refuseForeignOptions(options);
  const { maxStateBytes, warn, openFile } = storeSettingsOf(options);
  const store = createStore({ maxStateBytes, openFile });
  const { cluster = 'rxraft' } = options;
  const hostOptions = { ...options, ...hostOptionsOf(options, warn), cluster };
  const host = hostStore(hostOptions, store, keyValueMachine(store, warn));
  return { ...storeMethods(localTransport(host.node, store), options), ...handleOf(host) };
}
