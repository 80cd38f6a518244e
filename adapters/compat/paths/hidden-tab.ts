/** `rxraft/adapters/hidden-tab` of the first release. */
export {
  /** @deprecated Import it from `rxraft/clock`. */
  pageHidden,
  /** @deprecated Import it from `rxraft/clock`. */
  withoutCandidacy,
} from '../../clock/index.js';
