/**
 * Lets a store reuse the work of the network, if both have the same codec object. The network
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

/** The bytes of each entry in a range. Null for an entry that has none. */
export type EncodedCommands = readonly (Uint8Array | null)[];

interface Kept<C> {
  readonly command: C;
  readonly index: LogIndex;
  readonly term: Term | null;
  readonly bytes: Uint8Array;
}

const byCodec = new WeakMap<object, unknown>();

export class RecentBytes<C> {
  private readonly kept = new Map<unknown, Kept<C>>();
  private size = 0;

  private constructor(private readonly codec: Codec<C>) {}

  /** From now on, the networks with this codec keep their bytes. */
  static forStore<C>(codec: Codec<C>): RecentBytes<C> {
    const recent = RecentBytes.forNetwork(codec) ?? new RecentBytes(codec);
    // The commands of `byteCodec` need no encoding. A store that only votes needs no codec.
    if ((codec as object) !== byteCodec && Object(codec) === codec) byCodec.set(codec, recent);
    return recent;
  }

  /** Undefined if no store has this codec. */
  static forNetwork<C>(codec: Codec<C>): RecentBytes<C> | undefined {
    return byCodec.get(codec) as RecentBytes<C> | undefined;
  }

  /** The bytes must not change afterwards. */
  keep(entries: LogEntries<C>, encoded: EncodedCommands): void {
    if (this.size > maxBytes) this.clear();
    entries.commands?.forEach((command, at) => {
      const bytes = encoded[at];
      if (command === undefined || !bytes) return;
      const index = entries.prevPosition.index + 1 + at;
      const key = keyOf(command, index);
      this.remove(key);
      this.kept.set(key, { command, index, term: termAt(entries, index), bytes });
      this.size += entryBytes + bytes.length;
    });
  }

  /** The bytes of `entries.commands[at]`. Throws what the codec throws. */
  take(entries: LogEntries<C>, at: number): Uint8Array | undefined {
    const command = entries.commands?.[at];
    if (command === undefined) return undefined;
    const index = entries.prevPosition.index + 1 + at;
    const key = keyOf(command, index);
    const kept = this.kept.get(key);
    // A program may change an object, and propose it again.
    const isSame = kept?.index === index && kept.term === termAt(entries, index);
    if (!isSame || !Object.is(kept.command, command)) return this.codec.encode(command);
    this.remove(key);
    return kept.bytes;
  }

  clear(): void {
    this.kept.clear();
    this.size = 0;
  }

  private remove(key: unknown): void {
    const kept = this.kept.get(key);
    if (kept === undefined) return;
    this.kept.delete(key);
    this.size -= entryBytes + kept.bytes.length;
  }
}

/** Several nodes of a process can have the same index, and several entries the same text. */
function keyOf(command: unknown, index: LogIndex): unknown {
  return typeof command === 'object' && command !== null ? command : index;
}
