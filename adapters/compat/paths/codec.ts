/** `rxraft/adapters/codec` of the first release. */
import * as current from '../../codec/index.js';

export * from '../../codec/index.js';
export {
  /** @deprecated Import it from `rxraft/codec`. */
  byteCodec,
  /** @deprecated Import it from `rxraft/codec`. */
  textCodec,
  /** @deprecated Import it from `rxraft/codec`. */
  valueCodec,
} from '../../codec/index.js';
export { packEntries, packSnapshot, unpackEntries, unpackSnapshot } from '../../codec/entries.js';

/** @deprecated Write a `Codec` of your own. This one takes only bytes that `read` accepts. */
export function readable(read: (bytes: Uint8Array) => unknown): current.Codec<Uint8Array> {
  return {
    encode: (bytes) => bytes,
    decode: (bytes) => {
      const copy = current.byteCodec.decode(bytes);
      read(copy);
      return copy;
    },
  };
}
