import { StoreError } from './store.js';

/**
 * A snapshot can't be read, but no data is lost: a newer one has replaced it, or the process has
 * too many open files. Any other StoreError of a read ends the node.
 */
export class SnapshotUnavailable extends StoreError {}
