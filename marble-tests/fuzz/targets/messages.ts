/** Messages of other nodes, decoded and handled by a node of each role. */
import { byteCodec, DecodeError } from '../../../adapters/codec/values.js';
import { messageCodec } from '../../../adapters/codec/messages.js';
import { neverPriority } from '../../../lib/config.js';
import type { Message } from '../../../lib/message.js';
import { type Bytes, NodesUnderTest } from '../core.js';
import type { FuzzTarget } from '../target.js';
import { forBytes, Violation } from '../target.js';
import { mutateBytes } from '../mutate.js';
import { pack, packMutated } from '../packed.js';
import { messages } from '../samples.js';
import { Unpackr } from 'msgpackr';

const codec = messageCodec(byteCodec);
const unpackr = new Unpackr({ useRecords: false });

/** Headers and entries as values, so that each can be mutated alone. */
const parts = messages.map((message) => {
  const frame = codec.encode(message);
  const length = ((frame[0] ?? 0) << 8) | (frame[1] ?? 0);
  const tail = frame.slice(2 + length);
  return {
    frame,
    header: unpackr.unpack(frame.slice(2, 2 + length)) as unknown,
    tail: tail.length === 0 ? null : (unpackr.unpack(tail) as unknown),
  };
});

/** Whether all numbers in a value are safe integers from 0 on, or the priority `'never'`. */
function hasValidNumbers(value: unknown): boolean {
  if (typeof value === 'number') return Number.isSafeInteger(value) && value >= 0;
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return true;
  return Object.entries(value).every(
    ([key, field]) => (key === 'priority' && field === neverPriority) || hasValidNumbers(field),
  );
}

const cores = new NodesUnderTest();

export const messagesTarget: FuzzTarget<Uint8Array> = {
  ...forBytes,
  name: 'messages of peers',
  weight: 35,
  generate(random) {
    const part = random.pick(parts) ?? parts[0];
    if (part === undefined || random.chance(0.2)) {
      return mutateBytes(random, part?.frame ?? new Uint8Array(0));
    }
    const { header, tail } = part;
    const isHead = tail === null || random.chance(0.4);
    const head = isHead ? packMutated(random, [header]) : pack(header);
    const body =
      tail === null ? new Uint8Array(0) : isHead ? pack(tail) : packMutated(random, [tail]);
    const length = random.chance(0.03) ? random.below(600) : head.length;
    return Buffer.concat([Uint8Array.of(length >> 8, length & 0xff), head, body]);
  },
  run(frame) {
    let message: Message<Bytes>;
    try {
      message = codec.decode(frame);
    } catch (error) {
      if (error instanceof DecodeError) return 'refused';
      throw error;
    }
    if (!hasValidNumbers(message)) throw new Violation('the message has an invalid number');
    return cores.message(message) ? 'accepted' : 'refused';
  },
};
