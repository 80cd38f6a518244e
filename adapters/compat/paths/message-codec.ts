/** `rxraft/adapters/message-codec` of the first release. */
export type * from '../first-types.js';
export {
  /** @deprecated Import it from `rxraft/codec`. */
  DecodeError,
  /** @deprecated Import it from `rxraft/codec`. */
  messageCodec,
} from '../../codec/index.js';
