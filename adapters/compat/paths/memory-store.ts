/** `rxraft/adapters/memory-store` of the first release. */
export {
  /** @deprecated Import it from `rxraft/storage/memory`. */
  MemoryDisk,
  /** @deprecated Import it from `rxraft/storage/memory`. */
  memoryStore,
  /** @deprecated Import it from `rxraft/storage/memory`. */
  type MemoryStoreOptions,
  /** @deprecated Import it from `rxraft/storage/memory`. */
  StoreError,
  /** @deprecated Import it from `rxraft/storage/memory`. */
  type StoreFault,
} from '../../storage/memory-store.js';
