/**
 * Encodes and decodes the large snapshots of a `valueCodec` in steps of about a millisecond. The
 * bytes are those that `snapshotCodec` has for a state with a Map: a head, and a list of pieces.
 */
import { joinBytes } from './containers.js';
import { DecodeError } from './message-pack.js';
import type { PiecesOptions } from './pieces.js';
import { encodePieces, PiecesDecoder } from './pieces.js';
import { isObject } from './realms.js';
import type { SealedState } from './sealed-state.js';
import { isSealed, largeStates, sealsWith } from './sealed-state.js';
import { headOf, heads, takesBuffers } from './state-codec.js';
import type { Codec, ValueCodecOptions } from './values.js';
import { optionsOfValueCodec } from './values.js';

/** Work that can pause at each `yield`. */
export type Steps<T> = Generator<void, T, void>;

/** Up to these limits, a state takes a few milliseconds, and is handled in one step. */
const small = { pieces: 8, bytes: 1 << 20 };

/** A transfer continues by the number of a chunk, so all nodes must cut at the same places. */
const chunkBytes = 256 << 10;

/** The types of MessagePack for lists and byte strings, by the width of their length. */
const listTypes = new Map([
  [0xdc, 2],
  [0xdd, 4],
]);
/** The type of a list of up to 15 items also has its length. */
const shortList = 0x90;
const bytesTypes = new Map([
  [0xc4, 1],
  [0xc5, 2],
  [0xc6, 4],
]);

/**
 * Returns the steps that encode the data into parts, which `chunksOf` joins. Where this function or
 * the steps return null, use `snapshotCodec`: the data is small, or the codec is another one, or
 * the pieces refuse the data.
 */
export function encodeLarge<S>(data: S, codec: Codec<S>): Steps<Uint8Array[] | null> | null {
  const options = optionsOfValueCodec(codec);
  if (options === undefined || !isObject(data)) return null;
  const steps = partsOf(data, options);
  return steps.next().done === true ? null : steps;
}

/** It yields only for a large state. */
function* partsOf(data: object, options: ValueCodecOptions): Steps<Uint8Array[] | null> {
  const { bytes: limit = Infinity } = options;
  if (isSealed(data)) {
    const { length } = data.$sealedState;
    if (length <= small.bytes || length > limit) return null;
    yield;
    return [data.$sealedState];
  }
  const converts = takesBuffers(data) ? 'buffers' : 'none';
  const immutable = sealsWith.get(data);
  const parts =
    (yield* listOf(data, { ...options, converts }, heads.open)) ??
    (immutable ? yield* listOf(data, { immutable, converts }, heads.sealed) : null);
  return parts !== null && lengthOf(parts) <= limit ? parts : null;
}

function* listOf(
  data: object,
  options: PiecesOptions,
  head: readonly number[],
): Steps<Uint8Array[] | null> {
  const parts: Uint8Array[] = [];
  try {
    for (const piece of encodePieces(data, options)) {
      parts.push(headerOf(bytesTypes, piece.length), piece);
      if (parts.length > 2 * small.pieces) yield;
    }
  } catch {
    // `snapshotCodec` takes a few more values, and reports the others.
    return null;
  }
  return [new Uint8Array(head), headerOf(listTypes, parts.length / 2), ...parts];
}

function headerOf(types: ReadonlyMap<number, number>, length: number): Uint8Array {
  if (types === listTypes && length < 16) return Uint8Array.of(shortList | length);
  const [type = 0, width = 0] = [...types].find(([, each]) => length < 256 ** each) ?? [];
  const digits = [24, 16, 8, 0].slice(-width).map((shift) => length >>> shift);
  return Uint8Array.of(type, ...digits);
}

/** Whether a `ChunksDecoder` is worth its steps. */
export function isLarge(bytes: Uint8Array): boolean {
  return bytes.length > small.bytes;
}

export function lengthOf(parts: readonly Uint8Array[]): number {
  return parts.reduce((sum, { length }) => sum + length, 0);
}

/** Yields the joined parts in chunks of equal length, starting with number `from`. */
export function* chunksOf(parts: readonly Uint8Array[], from = 0): Generator<Uint8Array> {
  let chunk: Uint8Array[] = [];
  const take = (): Uint8Array => (chunk.length === 1 && chunk[0]) || joinBytes(chunk);
  let [skipped, room] = [from * chunkBytes, chunkBytes];
  for (const part of parts) {
    for (let at = skipped; at < part.length;) {
      const slice = part.subarray(at, at + room);
      chunk.push(slice);
      at += slice.length;
      room -= slice.length;
      if (room > 0) continue;
      yield take();
      [chunk, room] = [[], chunkBytes];
    }
    skipped = Math.max(0, skipped - part.length);
  }
  if (chunk.length > 0) yield take();
}

/**
 * Decodes a snapshot while its chunks arrive, wherever they are cut. The methods throw what the
 * codec throws.
 */
export class ChunksDecoder<S> {
  /** What is not decoded yet. */
  private chunks: Uint8Array[] = [];
  private length = 0;
  private list: ListDecoder | null = null;
  private readonly options: ValueCodecOptions | undefined;

  /** `whole` is the `snapshotCodec` of `codec`. */
  constructor(
    codec: Codec<S>,
    private readonly whole: Codec<S>,
  ) {
    this.options = optionsOfValueCodec(codec);
  }

  /** The chunk must not change afterwards. */
  add(chunk: Uint8Array): void {
    const { options } = this;
    const wasSmall = this.length <= small.bytes;
    this.length += chunk.length;
    this.chunks.push(chunk);
    if (options === undefined || this.length <= small.bytes) return;
    if (this.length > (options.bytes ?? Infinity)) {
      throw new DecodeError(`the value is larger than ${options.bytes} bytes`);
    }
    if (wasSmall) {
      const start = joinBytes(this.chunks);
      const isOpen = headOf(start) === heads.open;
      if (isOpen) this.list = new ListDecoder(options, false);
      this.chunks = [isOpen ? start.subarray(heads.open.length) : start];
    }
    if (this.list !== null) for (const each of this.chunks.splice(0)) this.list.add(each);
  }

  end(): S {
    const { chunks, length, list, options } = this;
    if (list !== null) return asLarge(list.end()) as S;
    const bytes = joinBytes(chunks);
    const isLargeSeal = options !== undefined && length > small.bytes && headOf(bytes) !== null;
    return isLargeSeal ? (asLarge({ $sealedState: bytes }) as S) : this.whole.decode(bytes);
  }
}

function asLarge(data: unknown): unknown {
  if (isObject(data)) largeStates.add(data);
  return data;
}

/** `unseal` in steps, with a frozen result. Throws a DecodeError. */
export function* unsealLarge(sealed: SealedState, options: PiecesOptions): Steps<unknown> {
  const bytes = sealed.$sealedState;
  const list = new ListDecoder(options, true);
  for (const chunk of chunksOf([bytes.subarray(headOf(bytes)?.length)])) {
    list.add(chunk);
    yield;
  }
  return list.end();
}

/** Decodes each piece of a MessagePack list as soon as it is complete. */
class ListDecoder {
  private readonly decoder: PiecesDecoder<unknown>;
  private rest: Uint8Array[] = [];
  /** What `rest` is known to lack of the next piece. */
  private missingBytes = 0;
  /** Null before the header of the list. */
  private piecesLeft: number | null = null;

  constructor(options: PiecesOptions, freezes: boolean) {
    this.decoder = new PiecesDecoder(options, freezes);
  }

  add(chunk: Uint8Array): void {
    this.rest.push(chunk);
    this.missingBytes -= chunk.length;
    if (this.missingBytes > 0) return;
    let bytes = joinBytes(this.rest);
    for (let used = this.take(bytes); used > 0; used = this.take(bytes)) {
      bytes = bytes.subarray(used);
    }
    this.rest = [bytes];
  }

  end(): unknown {
    if (this.piecesLeft !== 0) throw new DecodeError('the bytes end within a value');
    return this.decoder.end();
  }

  /** Takes the header of the list, or a piece. Returns its length, or 0 if it is incomplete. */
  private take(bytes: Uint8Array): number {
    const { piecesLeft } = this;
    const [type] = bytes;
    if (type === undefined) return 0;
    if (piecesLeft === 0) throw new DecodeError('bytes follow the value');
    const isShortList = piecesLeft === null && (type & 0xf0) === shortList;
    const width = isShortList ? 0 : (piecesLeft === null ? listTypes : bytesTypes).get(type);
    if (width === undefined) throw new DecodeError('expected a list of byte strings');
    const start = 1 + width;
    if (bytes.length < start) return 0;
    const length = bytes.subarray(1, start).reduce((sum, byte) => 256 * sum + byte, 0);
    if (piecesLeft === null) {
      this.piecesLeft = isShortList ? type & 0x0f : length;
      return start;
    }
    this.missingBytes = start + length - bytes.length;
    if (this.missingBytes > 0) return 0;
    this.decoder.add(bytes.subarray(start, start + length));
    this.piecesLeft = piecesLeft - 1;
    return start + length;
  }
}
