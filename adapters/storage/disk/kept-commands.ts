/**
 * The commands that the network has just sent or received, with their bytes. The store takes the
 * bytes if it gets the same command and no part of it has changed. Otherwise it calls the codec.
 */
import type { LogEntries } from '../../../lib/entries.js';
import type { LogIndex } from '../../../lib/position.js';
import { encodeApart } from '../../codec/isolation.js';
import { isRecord } from '../../codec/realms.js';
import type { RecentBytes } from '../../codec/recent-bytes.js';
import { recentBytes } from '../../codec/recent-bytes.js';
import type { Codec } from '../../codec/values.js';
import { byteCodec } from '../../codec/values.js';

/** The store never takes the entries of a repeated message. Beyond this size, all are dropped. */
const maxBytes = 4 << 20;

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
}

export class KeptCommands<C> implements RecentBytes {
  private readonly all = new Map<unknown, Kept>();
  private size = 0;

  constructor(private readonly codec: Codec<C>) {}

  add({ commands, prevPosition }: LogEntries, copies: readonly unknown[]): void {
    if (this.size > maxBytes) this.clear();
    commands?.forEach((command, at) => {
      const bytes = copies[at];
      if (!(bytes instanceof Uint8Array)) return;
      const key = keyOf(command, prevPosition.index + at);
      this.remove(key);
      const parts = partsOf(command, bytes);
      if (parts === null) return;
      this.all.set(key, { parts, bytes });
      this.size += sizeOf({ parts, bytes });
    });
  }

  /** The bytes of `commands[at]`. Throws what the codec throws. */
  take({ commands, prevPosition }: LogEntries<C>, at: number): Uint8Array | undefined {
    const command = commands?.[at];
    if (command === undefined) return undefined;
    const kept = this.remove(keyOf(command, prevPosition.index + at));
    return kept && isUnchanged(command, kept) ? kept.bytes : encodeApart(this.codec, command);
  }

  clear(): void {
    this.all.clear();
    this.size = 0;
  }

  private remove(key: unknown): Kept | undefined {
    const kept = this.all.get(key);
    this.all.delete(key);
    if (kept) this.size -= sizeOf(kept);
    return kept;
  }
}

/** Several nodes of a process can have the same index, and several entries the same text. */
function keyOf(command: unknown, index: LogIndex): unknown {
  return Object(command) === command ? command : index;
}

function sizeOf({ parts, bytes }: Kept): number {
  return 256 + 8 * parts.length + bytes.length;
}

/** An operator between the network and the store may change a command in place. */
function isUnchanged(command: unknown, { parts }: Kept): boolean {
  let at = 0;
  const isSame = everyPart(command, (part) => at < parts.length && Object.is(part, parts[at++]));
  return isSame && at === parts.length;
}

/** Null if `everyPart` fails, or if there are far more parts than bytes, as in a shared graph. */
function partsOf(command: unknown, bytes: Uint8Array): unknown[] | null {
  const parts: unknown[] = [];
  const maxParts = 8 * bytes.length + 1;
  return everyPart(command, (part) => parts.push(part) <= maxParts) ? parts : null;
}

/**
 * Tests a value, and all objects, keys and values within it. False also if it has an instance
 * of a class, which may hide its parts, or is deeper than `depth`, as a circular value is.
 */
function everyPart(value: unknown, test: (part: unknown) => boolean, depth = 256): boolean {
  if (!test(value)) return false;
  if (typeof value !== 'object' || value === null) return true;
  if (depth === 0) return false;
  const type: unknown = Object.getPrototypeOf(value);
  if (type === Array.prototype) {
    for (const item of value as unknown[]) if (!everyPart(item, test, depth - 1)) return false;
    return test(end);
  }
  if (type === Object.prototype || isRecord(value)) {
    for (const key in value) {
      if (!test(key) || !everyPart(value[key as never], test, depth - 1)) return false;
    }
    return test(end);
  }
  if (type === Date.prototype) return test((value as Date).getTime());
  if (type !== Uint8Array.prototype && type !== Buffer.prototype) return false;
  const { buffer, byteOffset, length } = value as Uint8Array;
  return test(Buffer.from(buffer, byteOffset, length).toString('latin1'));
}

/** The part that ends a list or a record. */
const end = Symbol('end');
