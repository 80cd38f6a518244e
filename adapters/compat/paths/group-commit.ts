/** `rxraft/adapters/group-commit` of the first release. */
export {
  /** @deprecated Import it from `rxraft/storage`. */
  groupCommit,
} from '../../storage/index.js';
