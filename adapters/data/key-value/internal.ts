/** What apps and the tools use of the store. What needs Node is in `server/internal.ts`. */
export { askStore, settleWith } from './ask.js';
export type { GetOptions, KeyValueStore } from './client-types.js';
export { secondsToMs, TooLarge } from './input.js';
export { type KeyValueNode, localTransport } from './local.js';
export { keyValueMachine } from './machine.js';
export { storeMethods, type Transport } from './methods.js';
export { refuseForeignOptions, type StoreNodeOptions } from './options.js';
export {
  type Answer,
  changeRequest,
  type NamedAnswer,
  type Request,
  type StoreAnswer,
  toNodeRequest,
  toStoreAnswer,
  type WatchRequest,
} from './protocol.js';
export { describeWrite, keyQueries, storeStatus } from './reads.js';
export { auditLabelsWith, rangesOfRequest, refuseKeys } from './rights.js';
export {
  type Entry,
  type KeyValueCodecs,
  type ListOptions,
  type TransactionRequest,
  TypedTransactions,
} from './typed-transactions.js';
export { type Lost, watchThroughReconnects } from './watch-client.js';
export { watchRequest } from './watch-request.js';
