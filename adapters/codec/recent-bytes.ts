/**
 * Lets `diskStore` reuse the work of the network, if both have the same codec object. The network
 * passes on the bytes of each command that it encodes or decodes. See `KeptCommands` for the store.
 *
 *     leader:     encode ─► frame          follower:   frame ─► decode
 *                   └─► disk                             └─► disk
 */
import type { LogEntries } from '../../lib/entries.js';

export interface RecentBytes {
  /** Keeps the bytes of the commands. They must not change afterwards. */
  add(entries: LogEntries, copies: readonly unknown[]): void;
}

/** Has the codecs of the stores that want the bytes. */
export const recentBytes = /* @__PURE__ */ new WeakMap<object, RecentBytes>();

/** The encoded commands in the result of `fieldsOfEntries`. */
export function encodedCommands(fields: readonly unknown[]): readonly unknown[] {
  const column = fields.at(-1);
  return Array.isArray(column) ? column : [];
}

/** Turns a part of a frame into bytes that `RecentBytes` can keep. */
export type Keep = (part: Uint8Array) => Uint8Array;
