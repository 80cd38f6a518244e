/** `rxraft/adapters/trace` of the first release. */
export {
  /** @deprecated Import it from `rxraft/trace`. */
  traced,
  /** @deprecated Import it from `rxraft/trace`. */
  type TraceOptions,
} from '../../trace/index.js';
