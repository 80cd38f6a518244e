/**
 * MessagePack by msgpackr: the bytes of everything that goes over a wire or to a disk.
 *
 * Decoding can cost far more than receiving: one megabyte can describe a million objects. So the
 * structure of the bytes is checked first, in one pass that builds nothing.
 */
import { Packr } from 'msgpackr';
import { isInstance } from '../../lib/brand.js';

/** The longest bigint: converting one takes time in proportion to the square of its length. */
export const maxBigIntBytes = 1024;

/** The bytes are malformed, or exceed a limit. */
export class DecodeError extends Error {
  override readonly name = 'DecodeError';

  /** @internal */
  static 'rxraft.brand'(): string {
    return 'DecodeError';
  }

  /** @internal */
  static override [Symbol.hasInstance](value: unknown): boolean {
    return isInstance(value, this);
  }
}

const options = {
  useRecords: false,
  mapsAsObjects: true,
  useBigIntExtension: true,
  // A few bytes of references within a value could expand to more than fits into memory.
  structuredClone: false,
  // Encode a key `toJSON` like any other key.
  useToJSON: false,
};
const copying = new Packr({ ...options, copyBuffers: true });
const viewing = new Packr({ ...options, copyBuffers: false });
/** Supports objects of more than 65,535 keys. */
const largeMaps = new Packr({ ...options, variableMapSize: true });

/**
 * The bytes of a plain value. They are a copy, because all users of msgpackr in a process write to
 * one buffer, and a user's codec may rewind it. A short Buffer shares Node's pool.
 */
export function pack(value: unknown): Uint8Array {
  return keepTemporary(packTemporary(value));
}

/** Copies the bytes of `packTemporary`, as `pack` does. */
export function keepTemporary(bytes: Uint8Array): Uint8Array {
  return 'readUInt8' in bytes
    ? (bytes.constructor as Uint8ArrayConstructor).from(bytes)
    : bytes.slice();
}

/**
 * Like `pack`, but the bytes are valid only until the next call of any encoder. Use it for bytes
 * that are copied at once: new buffers trigger garbage collections.
 */
export function packTemporary(value: unknown): Uint8Array {
  const before = viewing.position;
  const bytes = packShared(value);
  // A getter can call this during another `pack`. Then msgpackr uses a separate buffer, and the
  // position is that of the outer call.
  if (viewing.position !== before) viewing.position -= bytes.length;
  return bytes;
}

function packShared(value: unknown): Uint8Array {
  try {
    return viewing.pack(value);
  } catch {
    return largeMaps.pack(value);
  }
}

export interface Limits {
  /** The deepest nesting of lists and maps. */
  readonly depth: number;
  /** The number of values in all lists and maps, keys included. Default: no limit. */
  readonly maxValues?: number;
}

/** A reused buffer for short values. A copy is faster than a new Uint8Array and DataView. */
const scratch = new Uint8Array(1024);

/** Decodes a value that does not alias the bytes. Throws a DecodeError. */
export function unpack(input: Uint8Array, limits: Limits): unknown {
  const bytes = new Structure(input, limits).bytesToDecode();
  if (bytes.length > scratch.length) return unpackBy(copying, plainView(bytes));
  scratch.set(bytes);
  return unpackBy(copying, scratch, bytes.length);
}

/**
 * Decodes a list. Byte strings in it alias the bytes. Throws a DecodeError. The default depth is
 * that of log entries, where a list of configurations has lists of node ids.
 */
export function unpackList(bytes: Uint8Array, limits: Limits = { depth: 3 }): readonly unknown[] {
  const list = unpackBy(viewing, new Structure(plainView(bytes), limits).bytesToDecode());
  if (!Array.isArray(list)) throw new DecodeError('expected a list');
  return list;
}

/** Without a plain view, msgpackr would return Buffers and add a property to its input. */
function plainView(bytes: Uint8Array): Uint8Array {
  return new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

/** The caller must check the structure. */
function unpackBy(packr: Packr, bytes: Uint8Array, length = bytes.length): unknown {
  try {
    return packr.unpack(bytes, length);
  } catch {
    // The error of msgpackr may quote the whole value, so it is not kept as the cause.
    throw new DecodeError('invalid MessagePack');
  }
}

/**
 * Without its optional addon, as in a browser, msgpackr drops a leading byte order mark (BOM) from
 * texts of at least this many bytes. Nodes with and without the addon would have different states.
 */
const longTextBytes = 65;
const textWithBom = '\ufeff'.padEnd(longTextBytes);
const dropsBom = copying.unpack(pack(textWithBom)) !== textWithBom;
const bom = [0xef, 0xbb, 0xbf];

/** The offsets of the header and the content of a text, and the length of the content. */
type TextPosition = readonly [header: number, content: number, length: number];

/** Returns a copy in which these texts begin with a second BOM, for msgpackr to drop. */
function withExtraBoms(bytes: Uint8Array, texts: readonly TextPosition[]): Uint8Array {
  const prefix = Uint8Array.of(0xdb, 0, 0, 0, 0, ...bom);
  const copy = new Uint8Array(bytes.length + texts.length * prefix.length);
  let [read, written] = [0, 0];
  const append = (part: Uint8Array): void => {
    copy.set(part, written);
    written += part.length;
  };
  for (const [header, content, length] of texts) {
    append(bytes.subarray(read, header));
    new DataView(prefix.buffer).setUint32(1, length + bom.length);
    append(prefix);
    read = content;
  }
  append(bytes.subarray(read));
  return copy.subarray(0, written);
}

/** Checks the structure of a value, in time proportional to its bytes. */
export class Structure {
  /** The number of values in the lists and maps scanned so far, keys included. */
  valueCount = 0;
  protected at = 0;
  private textsWithBom: TextPosition[] | null = null;

  constructor(
    protected readonly bytes: Uint8Array,
    private readonly limits: Limits,
  ) {}

  /** Throws a DecodeError unless the bytes are exactly one value, of types that `pack` writes. */
  scan(): void {
    this.value(this.limits.depth);
    const rest = this.bytes.length - this.at;
    if (rest > 0) throw new DecodeError(`${rest} bytes follow the value`);
  }

  /** Returns the bytes to give to msgpackr. Throws as `scan` does. */
  bytesToDecode(): Uint8Array {
    this.scan();
    return this.textsWithBom === null ? this.bytes : withExtraBoms(this.bytes, this.textsWithBom);
  }

  protected value(depth: number): void {
    const type = this.bytes[this.take(1)] as number;
    // Small integers
    if (type < 0x80 || type >= 0xe0) return;
    // Short maps, lists and texts
    if (type < 0x90) return this.map(type & 0x0f, depth);
    if (type < 0xa0) return this.list(type & 0x0f, depth);
    if (type < 0xc0) return void this.take(type & 0x1f);
    // null, false and true; 0xc1 is unused
    if (type === 0xc1) throw unknownType();
    if (type < 0xc4) return;
    // Bytes, extensions, numbers, extensions of a fixed length, texts
    if (type < 0xc7) return void this.take(this.integer(1 << (type - 0xc4)));
    if (type < 0xca) return this.extension(this.integer(1 << (type - 0xc7)));
    if (type < 0xd4) return void this.take(1 << (type & 3));
    if (type < 0xd9) return this.extension(1 << (type - 0xd4));
    if (type < 0xdc) return this.text(this.at - 1, this.integer(1 << (type - 0xd9)));
    // Lists and maps
    if (type < 0xde) return this.list(this.integer(2 << (type - 0xdc)), depth);
    this.map(this.integer(2 << (type - 0xde)), depth);
  }

  private text(header: number, length: number): void {
    const content = this.take(length);
    if (!dropsBom || length < longTextBytes) return;
    const hasBom = bom.every((byte, index) => this.bytes[content + index] === byte);
    if (hasBom) (this.textsWithBom ??= []).push([header, content, length]);
  }

  protected map(entries: number, depth: number): void {
    this.list(2 * entries, depth);
  }

  private list(values: number, depth: number): void {
    this.enter(values, depth);
    for (let left = values; left > 0; left -= 1) this.value(depth - 1);
  }

  /** Throws a DecodeError if a list or map with this many values exceeds a limit. */
  protected enter(values: number, depth: number): void {
    const { maxValues = Infinity } = this.limits;
    if (depth === 0) throw new DecodeError('the value is nested too deeply');
    this.valueCount += values;
    if (this.valueCount > maxValues) {
      throw new DecodeError(`${this.valueCount} values, and the limit is ${maxValues}`);
    }
  }

  /** 0: undefined. 0x42: an integer of more than eight bytes. 0xff: a date. */
  private extension(length: number): void {
    const type = this.integer(1);
    if (type === 0xff && length === 12) return this.longDate();
    if (type === 0x42 && length > maxBigIntBytes) {
      throw new DecodeError(`an integer of ${length} bytes, and the limit is ${maxBigIntBytes}`);
    }
    const isShortDate = type === 0xff && (length === 4 || length === 8);
    if (type !== 0x42 && !isShortDate && (type !== 0 || length !== 1)) throw unknownType();
    this.take(length);
  }

  /** Nanoseconds, and seconds, which can be more than a Date holds. */
  private longDate(): void {
    const milliseconds = this.integer(4) / 1e6;
    // msgpackr reads the sign and the last six bytes.
    const isNegative = this.integer(2) >= 0x8000;
    const seconds = this.integer(6) - (isNegative ? 2 ** 48 : 0);
    const isDate = milliseconds < 1000 && Math.abs(seconds * 1000 + milliseconds) <= 8.64e15;
    if (!isDate) throw new DecodeError('an invalid date');
  }

  private integer(size: number): number {
    let value = 0;
    for (let at = this.take(size); at < this.at; at += 1) {
      value = value * 256 + (this.bytes[at] as number);
    }
    return value;
  }

  /** Skips a number of bytes, and returns the index of the first. */
  private take(length: number): number {
    const start = this.at;
    this.at += length;
    if (this.at > this.bytes.length) throw new DecodeError('the bytes end within a value');
    return start;
  }
}

function unknownType(): DecodeError {
  return new DecodeError('the value has an unknown type');
}
