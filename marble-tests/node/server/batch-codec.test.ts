/** A follower checks a batch when it arrives. */
import { expect, it } from 'vitest';
import { DecodeError } from '../../../adapters/codec/values.js';
import { packBatch } from '../../../adapters/node/replica/requests/command-log.js';
import { batchCodec } from '../../../adapters/node/server/batch-codec.js';

it('does not keep a long frame for a short batch', () => {
  const batch = packBatch([{ requestId: null, command: Uint8Array.of(1) }]);
  const frame = new Uint8Array(100_000);
  frame.set(batch);
  const decoded = batchCodec.decode(frame.subarray(0, batch.length));
  expect(new Uint8Array(decoded.buffer)).toEqual(batch);
});

it('refuses an invalid batch before it is stored', () => {
  expect(() => batchCodec.decode(Uint8Array.of(0x93, 1, 2, 3))).toThrow(DecodeError);
});
