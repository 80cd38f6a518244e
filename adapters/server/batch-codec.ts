/** Packs and unpacks batches. Has a pool for short batches, and a cache of decoded batches. */
import type { Codec } from '../codec/values.js';
import type { LogItem } from '../replica/requests/command-log.js';
import { packBatch, unpackBatch } from '../replica/requests/command-log.js';

const maxPooledBytes = 8 << 10;

/** Caches at most this many decoded batches. Their items keep the whole frame in memory. */
const maxDecoded = { batches: 4, bytesPerFrame: 64 << 10 };

/** `pack` and `unpack` serve the state machine. `encode` and `decode` serve the network. */
export class BatchCodec implements Codec<Uint8Array> {
  private buffer = new Uint8Array();
  private used = 0;
  /** The newest batches from the leader, oldest first. */
  private readonly decoded: { readonly batch: Uint8Array; readonly items: readonly LogItem[] }[] =
    [];

  pack(items: readonly LogItem[]): Uint8Array {
    return packBatch(items, (bytes) => this.copy(bytes));
  }

  /** See `unpackBatch`. */
  unpack(batch: Uint8Array | undefined): readonly LogItem[] {
    const at = this.decoded.findIndex((each) => each.batch === batch);
    const cached = at < 0 ? undefined : this.decoded[at];
    if (cached === undefined) return unpackBatch(batch);
    // Batches are applied in order, so the older ones are not needed any more.
    this.decoded.splice(0, at + 1);
    return cached.items;
  }

  encode(batch: Uint8Array): Uint8Array {
    return batch;
  }

  /**
   * Decodes a batch from a peer. The result may alias the frame. Refuses an invalid batch before it
   * is stored, where it would end the node at every start.
   */
  decode(bytes: Uint8Array): Uint8Array {
    const items = unpackBatch(bytes);
    // Copy unless the batch is most of its frame: a view keeps the whole frame in memory.
    const fillsMostOfFrame = bytes.length > Math.max(maxPooledBytes, 0.9 * bytes.buffer.byteLength);
    const batch = fillsMostOfFrame ? bytes : this.copy(bytes);
    if (bytes.buffer.byteLength <= maxDecoded.bytesPerFrame) this.decoded.push({ batch, items });
    if (this.decoded.length > maxDecoded.batches) this.decoded.shift();
    return batch;
  }

  /**
   * Lets short batches share buffers, because each buffer costs time in each garbage collection.
   * One batch in use keeps its whole buffer in memory, and cloning it copies that buffer.
   */
  copy(bytes: Uint8Array): Uint8Array {
    if (bytes.length > maxPooledBytes) return new Uint8Array(bytes);
    if (this.used + bytes.length > this.buffer.length) {
      this.buffer = new Uint8Array(8 * maxPooledBytes);
      this.used = 0;
    }
    this.buffer.set(bytes, this.used);
    return this.buffer.subarray(this.used, (this.used += bytes.length));
  }
}
