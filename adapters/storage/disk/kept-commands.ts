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
  if (!Object.is(command, parts[0])) return false;
  for (let at = 1; at < parts.length; at += 1) {
    const object = parts[at++] as object;
    if (Object.getPrototypeOf(object) !== parts[at++]) return false;
    if (Array.isArray(object)) {
      if (object.length !== parts[at++]) return false;
      for (let item = 0; item < object.length; item += 1) {
        if (!Object.is(object[item], parts[at++])) return false;
      }
    } else if (parts[at] === whole) {
      if (!Object.is(contentOf(object), parts[at + 1])) return false;
      at += 2;
    } else {
      for (const key in object) {
        if (key !== parts[at++] || !Object.is(object[key as never], parts[at++])) return false;
      }
    }
    if (parts[at] !== end) return false;
  }
  return true;
}

const [whole, end] = [Symbol('whole'), Symbol('end')];

/**
 * The command, and then for each object in it: the object, its prototype, its content, and `end`.
 * Null if it has an instance of a class, which may hide its parts, or far more parts than bytes, as
 * a circular command does.
 */
function partsOf(command: unknown, bytes: Uint8Array): unknown[] | null {
  const parts = [command];
  const objects: object[] = isObject(command) ? [command] : [];
  for (let object = objects.pop(); object !== undefined; object = objects.pop()) {
    if (parts.length > 16 * bytes.length) return null;
    const type: unknown = Object.getPrototypeOf(object);
    parts.push(object, type);
    if (type === Array.prototype && Array.isArray(object)) {
      parts.push(object.length);
      for (let at = 0; at < object.length; at += 1) {
        const item: unknown = object[at];
        parts.push(item);
        if (isObject(item)) objects.push(item);
      }
    } else if (type === Object.prototype || isRecord(object)) {
      for (const key in object) {
        const item: unknown = object[key as never];
        parts.push(key, item);
        if (isObject(item)) objects.push(item);
      }
    } else if ([Date.prototype, Uint8Array.prototype, Buffer.prototype].includes(type)) {
      parts.push(whole, contentOf(object));
    } else {
      return null;
    }
    parts.push(end);
  }
  return parts;
}

function isObject(value: unknown): value is object {
  return typeof value === 'object' && value !== null;
}

/** Of a Date or a byte array. */
function contentOf(object: object): number | string {
  if (object instanceof Date) return object.getTime();
  const { buffer, byteOffset, length } = object as Uint8Array;
  return Buffer.from(buffer, byteOffset, length).toString('latin1');
}
