/** `rxraft/adapters/trace-file` of the first release. */
export {
  /** @deprecated Import it from `rxraft/trace/file`. */
  type TraceFile,
  /** @deprecated Import it from `rxraft/trace/file`. */
  traceFile,
  /** @deprecated Import it from `rxraft/trace/file`. */
  TraceFileError,
  /** @deprecated Import it from `rxraft/trace/file`. */
  type TraceFileOptions,
} from '../../trace/file.js';
