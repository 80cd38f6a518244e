/** The contract of a store, and parts for implementations of it. */
export { ConfigError } from '../../lib/config.js';
export type { Store, StoreFault } from './store.js';
export { StoreError } from './store.js';
export { applyPersist } from './apply-persist.js';
export { groupCommit } from './group-commit.js';
export { seedStore } from './seed-store.js';
export { usingStore } from './using-store.js';
export type { SnapshotStore, SnapshotWriter } from '../codec/snapshot-store.js';
export { encodedSnapshots, saveAndLoad } from '../codec/snapshot-store.js';
