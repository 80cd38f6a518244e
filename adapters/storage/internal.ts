/** What the upper wings use of the stores. What needs Node is in `disk/internal.ts`. */
export { openStore, type Readable } from './durable-store.js';
export { openIndexedDb } from './indexed-db.js';
export { MutableLog } from './mutable-log.js';
export type { OpenPageFile, PageBatch, PageFile } from './page-file.js';
export {
  headKey,
  type Identity,
  identityKey,
  openHead,
  openIdentity,
  readNumber,
  rejectOtherOwner,
  replaceNode,
} from './records.js';
export type { CommandReader } from './store.js';
