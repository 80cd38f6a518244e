/**
 * The commands that the network has just sent or received, with their bytes. The store takes the
 * bytes if it gets the same command and no part of it has changed. Otherwise it calls the codec.
 */
import type { LogEntries } from '../../../lib/entries.js';
import type { LogIndex } from '../../../lib/position.js';
import type { RecentBytes } from '../../codec/recent-bytes.js';
import { recentBytes } from '../../codec/recent-bytes.js';
import { encodeBatch } from '../../codec/round-trip.js';
import type { Codec } from '../../codec/values.js';
import { byteCodec } from '../../codec/values.js';
import { PendingMap } from '../../pending-map.js';
import { hasParts, partsOf } from './command-parts.js';

/** The store never takes the entries of a repeated message. Beyond this size, all are dropped. */
const maxBytes = 4 << 20;

/** A command with more parts is circular, or its codec skips most of them. */
const maxPartsPerByte = 16;

/** From now on, the networks with this codec pass on their bytes. */
export function keepCommands<C>(codec: Codec<C>): KeptCommands<C> {
  const kept = (recentBytes.get(codec) as KeptCommands<C> | undefined) ?? new KeptCommands(codec);
  // The commands of `byteCodec` need no encoding. JavaScript may pass no codec at all.
  if ((codec as object) !== byteCodec && Object(codec) === codec) recentBytes.set(codec, kept);
  return kept;
}

interface Kept {
  readonly parts: readonly unknown[];
  readonly bytes: Uint8Array;
  /** The commands of a message share its memory, so all count until the last one is taken. */
  readonly message: { holders: number; size: number };
}

export class KeptCommands<C> implements RecentBytes {
  private readonly all = new PendingMap<unknown, Kept>();
  private size = 0;

  constructor(private readonly codec: Codec<C>) {}

  add({ commands, prevPosition }: LogEntries, copies: readonly unknown[]): void {
    if (this.size > maxBytes) this.clear();
    const message = { holders: 1, size: 0 };
    commands?.forEach((command, at) => {
      const bytes = copies[at];
      if (!(bytes instanceof Uint8Array)) return;
      const key = keyOf(command, prevPosition.index + at);
      this.remove(key);
      const parts = partsOf(command, maxPartsPerByte * bytes.length);
      message.size += 256 + 8 * (parts?.length ?? 0) + bytes.length;
      if (parts === null) return;
      this.all.set(key, { parts, bytes, message });
      message.holders += 1;
    });
    if (--message.holders > 0) this.size += message.size;
  }

  /** The bytes of `commands[at]`. Throws what the codec throws. */
  take({ commands, prevPosition }: LogEntries<C>, at: number): Uint8Array | undefined {
    const command = commands?.[at];
    if (command === undefined) return undefined;
    const kept = this.remove(keyOf(command, prevPosition.index + at));
    return kept && hasParts(command, kept.parts) ? kept.bytes : encodeBatch(this.codec, command);
  }

  clear(): void {
    this.all.takeAll();
    this.size = 0;
  }

  private remove(key: unknown): Kept | undefined {
    const kept = this.all.get(key);
    if (kept === undefined) return undefined;
    this.all.delete(key);
    if (--kept.message.holders === 0) this.size -= kept.message.size;
    return kept;
  }
}

/** Several nodes of a process can have the same index, and several entries the same text. */
function keyOf(command: unknown, index: LogIndex): unknown {
  return Object(command) === command ? command : index;
}
