/** A follower decodes a batch when it arrives, and uses the result when it applies the batch. */
import { expect, it } from 'vitest';
import { DecodeError } from '../../adapters/codec/values.js';
import { packBatch, unpackBatch } from '../../adapters/replica/requests/command-log.js';
import { BatchCodec } from '../../adapters/server/batch-codec.js';

const batchOf = (byte: number): Uint8Array =>
  packBatch([{ requestId: null, command: Uint8Array.of(byte) }]);

/** The first decoding aliases the frame. A second one would alias the copy of the batch. */
function isDecodedOnce(codec: BatchCodec, frame: Uint8Array, batch: Uint8Array): boolean {
  const items = codec.unpack(batch);
  expect(items).toEqual(unpackBatch(frame));
  return items.every((item) => 'command' in item && item.command.buffer === frame.buffer);
}

it.each([
  ['in order', 3, [0, 1, 2], [true, true, true]],
  ['after another leader has replaced two', 3, [2], [true]],
  ['after many more have arrived', 6, [0, 1, 2, 5], [false, false, true, true]],
  ['twice', 1, [0, 0], [true, false]],
])('unpack returns the right items when a batch is applied %s', (_, count, order, expected) => {
  const codec = new BatchCodec();
  const frames = Array.from({ length: count }, (_, byte) => batchOf(byte));
  const batches = frames.map((frame) => codec.decode(frame));
  const isOnce = (at: number) =>
    isDecodedOnce(codec, frames[at] as Uint8Array, batches[at] as Uint8Array);
  expect(order.map(isOnce)).toEqual(expected);
});

it('does not keep the items of a long frame', () => {
  const codec = new BatchCodec();
  const batch = batchOf(1);
  const frame = new Uint8Array(100_000);
  frame.set(batch);
  const part = frame.subarray(0, batch.length);
  expect(isDecodedOnce(codec, part, codec.decode(part))).toBe(false);
});

it('refuses an invalid batch before it is stored', () => {
  expect(() => new BatchCodec().decode(Uint8Array.of(0x93, 1, 2, 3))).toThrow(DecodeError);
});
