import { trusted } from '../../codec/internal.js';
import type { Codec } from '../../codec/index.js';
import { unpackBatch } from '../replica/requests/command-log.js';

/**
 * The batches between nodes. Refuses an invalid batch before it is stored, where it would end the
 * node at every start.
 */
export const batchCodec: Codec<Uint8Array> = trusted({
  encode: (batch) => batch,
  decode: (bytes) => {
    unpackBatch(bytes);
    // Copy unless the batch is most of its frame: a view keeps the whole frame in memory.
    return bytes.length > 0.9 * bytes.buffer.byteLength ? bytes : new Uint8Array(bytes);
  },
});
