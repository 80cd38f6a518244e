/** Codecs for commands, snapshots and Raft messages. */
export type { Codec, ValueCodecOptions } from './values.js';
export { byteCodec, DecodeError, textCodec, valueCodec } from './values.js';
export { stateCodec } from './state-codec.js';
export { EntryTooLarge, messageCodec } from './messages.js';
