/**
 * The bytes of `messageCodec`, with fewer copies of a large entry. Each new buffer brings the next
 * garbage collection closer, so the frame is the only one, and the disk store gets a part of it.
 */
import type { AppendEntriesCall, Message } from '../../../lib/message.js';
import { trusted } from '../../codec/isolation.js';
import { decodeMessage, messageCodec } from '../../codec/messages.js';
import { recentBytes } from '../../codec/recent-bytes.js';
import { encodeBatch, uncheckedNote } from '../../codec/round-trip.js';
import type { Codec } from '../../codec/values.js';
import { encodeForCopy } from '../../codec/values.js';

/** Short messages share Node's pool: a new ArrayBuffer for each takes longer than encoding it. */
const allocate = (length: number): Buffer => Buffer.allocUnsafe(length);

/** Frames must not change after `encode` or `decode`. */
export function socketCodec<C>(commands: Codec<C>): Codec<Message<C>> {
  const codec = messageCodec(commands, allocate);
  return {
    encode: (message) =>
      (message.type === 'appendEntriesCall' ? encodeOneEntry(message, commands) : null) ??
      codec.encode(message),
    decode: (frame) => decodeMessage(frame, commands, keep),
  };
}

/** A short part is copied, because it would keep a much larger buffer in memory. */
function keep(part: Uint8Array): Uint8Array {
  return 2 * part.length >= part.buffer.byteLength ? part : new Uint8Array(part);
}

const noBytes = new Uint8Array(0);

/** Each command becomes an empty byte string, which takes two bytes. */
const withEmptyCommands = messageCodec<unknown>(
  trusted<unknown>({ encode: () => noBytes, decode: () => null }),
  allocate,
);

/**
 * The command is the last part of a frame. Returns null unless the call has exactly one, as it does
 * if that command is large.
 */
function encodeOneEntry<C>(call: AppendEntriesCall<C>, commands: Codec<C>): Uint8Array | null {
  const { entries } = call;
  const command = entries.commands?.length === 1 ? entries.commands[0] : undefined;
  if (command === undefined) return null;
  const head = withEmptyCommands.encode(call);
  const bytes = (uncheckedNote(commands, command) ? encodeBatch : encodeForCopy)(commands, command);
  // msgpackr also takes an ArrayBuffer from a codec that is written in JavaScript.
  if (!(bytes instanceof Uint8Array)) return null;
  // A byte string of MessagePack has its type, and its length in 1, 2 or 4 bytes.
  const [type, width] =
    bytes.length < 1 << 8 ? [0xc4, 1] : bytes.length < 1 << 16 ? [0xc5, 2] : [0xc6, 4];
  const typeAt = head.length - 2;
  const frame = allocate(typeAt + 1 + width + bytes.length);
  frame.set(head);
  frame[typeAt] = type;
  const commandAt = frame.writeUIntBE(bytes.length, typeAt + 1, width);
  frame.set(bytes, commandAt);
  recentBytes.get(commands)?.add(entries, [keep(frame.subarray(commandAt))]);
  return frame;
}
