/** `rxraft/adapters/storage` of the first release. */
export {
  /** @deprecated Import it from `rxraft/storage`. */
  type Store,
  /** @deprecated Import it from `rxraft/storage`. */
  StoreError,
  /** @deprecated Import it from `rxraft/storage`. */
  type StoreFault,
} from '../../storage/index.js';
