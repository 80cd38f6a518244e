/** `rxraft/adapters/idb-store` of the first release. */
export {
  /** @deprecated Import it from `rxraft/storage/indexed-db`. */
  ConfigError,
  /** @deprecated Import it from `rxraft/storage/indexed-db`. */
  indexedDbStore,
  /** @deprecated Import it from `rxraft/storage/indexed-db`. */
  type IndexedDbStoreOptions,
  /** @deprecated Import it from `rxraft/storage/indexed-db`. */
  StoreError,
  /** @deprecated Import it from `rxraft/storage/indexed-db`. */
  type StoreFault,
} from '../../storage/indexed-db-store.js';
