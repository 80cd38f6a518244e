/** Copies a command, and measures and validates it in the same pass. */
import { copyIfBytes } from '../codec/isolation.js';
import { isRecord } from '../codec/realms.js';
import {
  headerBytes,
  ownBytes,
  sizeOfValue,
  textBytes,
  validateValue,
  valueCodec,
} from '../codec/values.js';

/** With the list of a batch, 16 less than `valueCodec` allows: a state can contain commands. */
export const maxCommandDepth = 47;

/** Ends the measuring of a batch that is circular, or shares its parts many times. */
const maxPackedBytes = 16 << 20;

const values = /* @__PURE__ */ valueCodec<unknown>({ bytes: Infinity });

/** What the other nodes get. Throws what `valueCodec` throws. */
export function asDecoded<T>(value: T): T {
  return values.decode(values.encode(value)) as T;
}

export interface CopiedCommand<T> {
  readonly copy: T;
  /** False if the copy shares an object with the command. */
  readonly isComplete: boolean;
  /** What `sizeOfValue` returns for the command, or null if this pass can't tell. */
  readonly bytes: number | null;
  /** True only if `valueCodec` accepts the copy, and decodes it exactly as it is. */
  readonly isPlain: boolean;
}

/**
 * Copies the arrays, plain objects, dates and bytes of a command. Other objects stay in the copy as
 * they are, and make `isComplete` false. `structuredClone` would strip their classes, and throws
 * for the proxies of Vue. A command of more than `maxBytes` may be returned as it is.
 */
export function copyCommand<T>(
  command: T,
  maxBytes = Infinity,
  validates = true,
): CopiedCommand<T> {
  const pass = new CopyPass(maxBytes);
  pass.isPlain = validates;
  try {
    const copy = pass.copy(command, maxCommandDepth) as T;
    // `sizeOfValue` counts no header for a text or for bytes that are the whole command.
    const isMeasured = pass.isTree && typeof command !== 'string' && !ArrayBuffer.isView(command);
    const bytes = isMeasured ? pass.bytes : null;
    return { copy, isComplete: pass.isComplete, bytes, isPlain: pass.isTree && pass.isPlain };
  } catch {
    // The command is too large or too deep, or a getter has thrown. `sizeOf` or `pack` reports it.
    return { copy: command, isComplete: false, bytes: null, isPlain: false };
  }
}

/**
 * Copies what a user's `pack` has returned. If `valueCodec` accepts it, the copy is what that codec
 * decodes: a Buffer is a Uint8Array, as it is on the other nodes.
 */
export function copyPacked<T>(batch: T): T {
  if (ArrayBuffer.isView(batch) && 'readUInt8' in batch) {
    return new Uint8Array(batch as unknown as Uint8Array) as T;
  }
  if (ArrayBuffer.isView(batch) || batch instanceof ArrayBuffer) return copyIfBytes(batch);
  if (typeof batch === 'string') return batch;
  const { copy, isPlain } = copyCommand(batch);
  if (isPlain || sizeOfValue(copy, maxPackedBytes) > maxPackedBytes) return copy;
  try {
    return asDecoded(copy);
  } catch {
    // Only a codec of the user can send this batch, and `encodeBatch` checks that one.
    return copy;
  }
}

/** Up to this many objects, searching a list is faster than creating a Map. */
const maxListed = 32;

class CopyPass {
  bytes = 0;
  isComplete = true;
  isPlain = true;
  /** The pass has visited all parts, and has met none of them twice. */
  isTree = true;
  /** The first objects, each followed by its copy. */
  private readonly listed: object[] = [];
  private later: Map<object, object> | null = null;

  constructor(private readonly maxBytes: number) {}

  copy(value: unknown, depth: number): unknown {
    if (typeof value !== 'object' || value === null) {
      this.addLeaf(value);
      return value;
    }
    if (Array.isArray(value)) return this.knownCopy(value) ?? this.copyList(value, depth);
    if (isRecord(value)) return this.knownCopy(value) ?? this.copyRecord(value, depth);
    if (value instanceof Uint8Array) {
      this.isPlain &&= value.constructor === Uint8Array;
      this.add(ownBytes(value));
      // A Buffer stays a Buffer, but its own `slice` does not copy.
      return Uint8Array.prototype.slice.call(value);
    }
    if (value instanceof Date && value.constructor.name === 'Date') {
      this.addLeaf(value);
      return new Date(value);
    }
    this.isComplete = this.isTree = false;
    return value;
  }

  private copyList(list: readonly unknown[], depth: number): unknown[] {
    const copy = list.slice();
    this.enter(list, copy, depth);
    this.isPlain &&= copy.constructor === Array;
    for (let at = 0; at < copy.length; at += 1) {
      const item = copy[at];
      if (typeof item === 'object' && item !== null) copy[at] = this.copy(item, depth - 1);
      else this.addLeaf(item);
      if (item === undefined) this.isPlain &&= at in copy;
    }
    return copy;
  }

  private copyRecord(record: object, depth: number): object {
    const copy: Record<string, unknown> = { ...record };
    this.enter(record, copy, depth);
    this.isPlain &&= Object.getOwnPropertySymbols(copy).length === 0;
    for (const key in copy) {
      if (!Object.prototype.hasOwnProperty.call(copy, key)) continue;
      if (key === '__proto__') this.isPlain = false;
      this.addText(key);
      const item = copy[key];
      if (typeof item === 'object' && item !== null) copy[key] = this.copy(item, depth - 1);
      else this.addLeaf(item);
    }
    return copy;
  }

  private addLeaf(value: unknown): void {
    if (typeof value === 'string') return this.addText(value);
    this.add(ownBytes(value));
    this.isPlain &&=
      typeof value === 'number' ? !Object.is(value, -0) : validateValue(value, 0) === null;
  }

  private addText(text: string): void {
    const bytes = textBytes(text);
    this.add(headerBytes + bytes);
    // ASCII has no surrogates.
    this.isPlain &&= bytes === text.length || validateValue(text, 0) === null;
  }

  private add(bytes: number): void {
    this.bytes += bytes;
    if (this.bytes > this.maxBytes) throw new RangeError('the command is too large');
  }

  private enter(original: object, copy: object, depth: number): void {
    this.add(ownBytes(original));
    if (depth <= 0) this.isPlain = false;
    if (this.listed.length < 2 * maxListed) this.listed.push(original, copy);
    else (this.later ??= new Map()).set(original, copy);
  }

  /** An object that occurs twice in the command is one object in the copy, too. */
  private knownCopy(original: object): object | undefined {
    const at = this.listed.indexOf(original);
    const copy = at < 0 ? this.later?.get(original) : this.listed[at + 1];
    if (copy !== undefined) this.isTree = false;
    return copy;
  }
}
