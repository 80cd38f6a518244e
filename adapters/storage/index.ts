/** The contract of a store, and parts for implementations of it. */
export type { Store, StoreFault } from './store.js';
export { StoreError } from './store.js';
export { applyPersist } from './apply-persist.js';
export { groupCommit } from './group-commit.js';
export { usingStore } from './using-store.js';
export type { SnapshotStore, SnapshotWriter } from '../codec/snapshot-store.js';
export { encodedSnapshots, saveAndLoad } from '../codec/snapshot-store.js';
