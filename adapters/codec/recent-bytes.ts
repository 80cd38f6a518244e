/**
 * Lets `diskStore` reuse the work of the network, if both have the same codec object. The network
 * keeps the bytes of each command that it encodes or decodes. The store takes them if it gets the
 * same command at the same position, and otherwise encodes the command itself.
 *
 *     leader:     encode ─► frame          follower:   frame ─► decode
 *                   └─► disk                             └─► disk
 */
import type { LogEntries } from '../../lib/entries.js';
import { termAt } from '../../lib/entries.js';
import type { LogIndex, Term } from '../../lib/position.js';
import type { Codec } from './values.js';
import { byteCodec } from './values.js';

/** The store never takes the entries of a repeated message. Beyond this size, all are dropped. */
const maxBytes = 4 << 20;

/** What an entry needs beside its bytes. */
const entryBytes = 256;

export interface RecentBytes<C> {
  /** Keeps the bytes of the commands, which `copyCommands` has returned. */
  add(entries: LogEntries<C>, copies: readonly unknown[]): void;
  /** The bytes of `entries.commands[at]`. Throws what the codec throws. */
  take(entries: LogEntries<C>, at: number): Uint8Array | undefined;
  clear(): void;
}

interface Kept {
  readonly command: unknown;
  readonly index: LogIndex;
  readonly term: Term | null;
  readonly bytes: Uint8Array;
}

/** Networks only look here, so that pages do not load `newRecentBytes`. */
const byCodec = new WeakMap<object, unknown>();

/** Undefined if no store has this codec. */
export function recentBytesOf<C>(codec: Codec<C>): RecentBytes<C> | undefined {
  return byCodec.get(codec) as RecentBytes<C> | undefined;
}

/** For a store: from now on, the networks with this codec keep their bytes. */
export function requestBytes<C>(codec: Codec<C>): RecentBytes<C> {
  const recent = recentBytesOf(codec) ?? newRecentBytes(codec);
  // The commands of `byteCodec` need no encoding. JavaScript may pass no codec at all.
  if ((codec as object) !== byteCodec && Object(codec) === codec) byCodec.set(codec, recent);
  return recent;
}

/**
 * Copies the encoded commands in the result of `fieldsOfEntries`. A socket or a codec may use its
 * buffer again, and a codec may decode in place.
 */
export function copyCommands(fields: readonly unknown[]): readonly unknown[] {
  const column = fields.at(-1);
  if (!Array.isArray(column)) return [];
  return column.map((slot) => slot instanceof Uint8Array && new Uint8Array(slot));
}

function newRecentBytes<C>(codec: Codec<C>): RecentBytes<C> {
  const all = new Map<unknown, Kept>();
  let size = 0;
  const clear = (): void => {
    all.clear();
    size = 0;
  };
  const remove = (key: unknown): Kept | undefined => {
    const kept = all.get(key);
    all.delete(key);
    if (kept) size -= entryBytes + kept.bytes.length;
    return kept;
  };
  return {
    clear,
    add(entries, copies) {
      if (size > maxBytes) clear();
      entries.commands?.forEach((command, at) => {
        const bytes = copies[at];
        if (!(bytes instanceof Uint8Array)) return;
        const index = entries.prevPosition.index + at + 1;
        remove(keyOf(command, index));
        all.set(keyOf(command, index), { command, index, term: termAt(entries, index), bytes });
        size += entryBytes + bytes.length;
      });
    },
    take(entries, at) {
      const command = entries.commands?.[at];
      if (command === undefined) return undefined;
      const index = entries.prevPosition.index + at + 1;
      const kept = remove(keyOf(command, index));
      // A program may change an object, and propose it again.
      const isSame = kept?.index === index && kept.term === termAt(entries, index);
      return isSame && Object.is(kept.command, command) ? kept.bytes : codec.encode(command);
    },
  };
}

/** Several nodes of a process can have the same index, and several entries the same text. */
function keyOf(command: unknown, index: LogIndex): unknown {
  return Object(command) === command ? command : index;
}
