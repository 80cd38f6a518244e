/**
 * Values of any size as pieces, so that neither encoding nor decoding blocks the event loop.
 *
 * A piece is a MessagePack list of lists and numbers. A list holds the next items of the innermost
 * open container. A number opens a container of that kind, and 0 closes the innermost one. A
 * container that fits into a piece is an item like any other, so MessagePack does most of the work.
 */
import { errorMessage } from '../errors.js';
import type { Builder, Container } from './containers.js';
import { builderOf, containerOf, kinds, noImmutable } from './containers.js';
import { freeze, freezeContainer } from './freeze.js';
import type { ImmutableCollection } from './immutable.js';
import { DecodeError, packTemporary, unpack } from './message-pack.js';
import { packWithNegativeZeros } from './negative-zero.js';
import { inThisRealm, isForeign, isObject } from './realms.js';
import { aBuffer, classNameOf, pathAlong, validateForSnapshot } from './restorable.js';
import { isRefusal, refusal, sizeOfValue, validateValue } from './values.js';

export interface PiecesOptions {
  /** The deepest nesting of containers. Default 512. */
  readonly depth?: number;
  /** The approximate size of a piece, if it has long texts or byte strings. Default 256 kB. */
  readonly pieceBytes?: number;
  /**
   * Any collection of the program's copy of `immutable`, see `findImmutable`. Default null: values
   * with such collections are refused.
   */
  readonly immutable?: ImmutableCollection | null;
  /**
   * Which values that come back as something else are encoded. Default 'none'. 'all' is for
   * checksums, and also writes 0 for -0, as each release does there.
   */
  readonly converts?: 'none' | 'buffers' | 'all';
}

const defaultDepth = 512;
const end = 0;

/**
 * Each value counts as this many extra bytes, which limits the time that a piece takes. Do not
 * change the weights: nodes of different versions compare the checksums of their pieces.
 */
const valueWeight = 32;
const containerWeight = 64;

/**
 * Yields the pieces of a value, which must not change meanwhile. It may contain the types that
 * `valueCodec` supports, Maps, Sets, and the ordered collections of `immutable`. Throws a TypeError
 * with the path when it finds another type, or a value that it would restore as something else.
 *
 * Each step takes about a millisecond. Only the keys of a plain object are listed in one step: a
 * million take 0.4 s.
 */
export function* encodePieces(
  value: unknown,
  options: PiecesOptions = {},
): Generator<Uint8Array, void, undefined> {
  const { depth = defaultDepth, pieceBytes = 256 << 10, immutable = null } = options;
  const { converts = 'none' } = options;
  const path = new Path(value, { depth, pieceBytes, immutable, converts });
  while (!path.isDone) yield path.nextPiece();
}

/** A container whose items are being encoded. */
interface Level extends Container {
  readonly value: unknown;
  items: readonly unknown[];
  /** The next item. */
  at: number;
  /** The first item that is not written to a piece yet. */
  from: number;
}

/** The containers from the root to the next item. Each item is visited once. */
class Path {
  isDone = false;
  private readonly levels: Level[];
  /** The number of levels that a piece has opened. Deeper ones may still be written whole. */
  private begun = 1;
  private parts: unknown[] = [];
  private hasForeignDate = false;
  private hasNegativeZero = false;

  constructor(
    root: unknown,
    private readonly options: Required<PiecesOptions>,
  ) {
    const items = [root];
    this.levels = [
      { value: items, kind: kinds.list, items, record: null, batches: null, at: 0, from: 0 },
    ];
  }

  nextPiece(): Uint8Array {
    try {
      for (let weight = 0; weight < this.options.pieceBytes && !this.isDone;) {
        const level = this.levels[this.levels.length - 1] as Level;
        if (level.at < level.items.length) weight += this.onItem(level);
        else if (!this.hasNextBatch(level)) this.onEnd();
      }
    } catch (error) {
      throw isRefusal(error) ? new TypeError(`${errorMessage(error)} (at ${this.path()})`) : error;
    }
    this.write();
    const parts = this.hasForeignDate ? inThisRealm(this.parts, Infinity) : this.parts;
    const pack = this.hasNegativeZero ? packWithNegativeZeros : packTemporary;
    this.parts = [];
    this.hasNegativeZero = false;
    return new Uint8Array(pack(parts));
  }

  /** The path of the next item. */
  private path(): string {
    const { items, record, at } = this.levels[this.levels.length - 1] as Level;
    const chain = this.levels.slice(1).map(({ value }) => value);
    if (at < items.length) chain.push(record === null ? items[at] : record[items[at] as string]);
    return pathAlong(chain);
  }

  /** Returns the weight. */
  private onItem(level: Level): number {
    const item = level.items[level.at];
    if (level.record === null) return this.onValue(level, item);
    if (item === '__proto__') throw refusal('a key __proto__');
    return weightOf(item) + this.onValue(level, level.record[item as string]);
  }

  private onValue(level: Level, value: unknown): number {
    const { depth, pieceBytes, immutable, converts } = this.options;
    if (converts !== 'all') {
      const fault = isObject(value) ? validateForSnapshot(value) : null;
      if (fault !== null && (fault !== aBuffer || converts === 'none')) throw refusal(fault);
      this.hasNegativeZero ||= Object.is(value, -0);
    }
    const container = containerOf(value, pieceBytes / 2);
    if (container === null) {
      const isForeignDate = isForeign(value, 'Date');
      const weight = weightOf(isForeignDate ? new Date(value as Date) : value);
      this.hasForeignDate ||= isForeignDate;
      level.at += 1;
      return weight;
    }
    const { kind, items, record, batches } = container;
    const isText = kind === kinds.text || kind === kinds.bytes;
    if (this.levels.length > depth && !isText) throw refusal('nested too deeply, or circular');
    if (kind > kinds.bytes && immutable === null) throw refusal(noImmutable);
    this.levels.push({ value, kind, items, record, batches, at: 0, from: 0 });
    return containerWeight;
  }

  private hasNextBatch(level: Level): boolean {
    if (level.batches === null) return false;
    this.write();
    const batch = level.batches.next();
    if (batch.done) return false;
    level.items = batch.value;
    level.at = level.from = 0;
    return true;
  }

  private onEnd(): void {
    if (this.levels.length === this.begun) {
      this.write();
      if (this.levels.length === 1) {
        this.isDone = true;
        return;
      }
      this.parts.push(end);
      this.begun -= 1;
    }
    this.levels.pop();
    (this.levels[this.levels.length - 1] as Level).at += 1;
  }

  /** Adds what was visited since the last time to the piece. */
  private write(): void {
    const { levels, parts } = this;
    const last = levels.length - 1;
    for (let index = this.begun - 1; index <= last; index += 1) {
      const level = levels[index] as Level;
      if (index >= this.begun) parts.push(level.kind);
      const items = itemsToWrite(level, index < last);
      if (items.length > 0) parts.push(items);
    }
    this.begun = levels.length;
  }
}

function itemsToWrite(level: Level, hasOpenItem: boolean): readonly unknown[] {
  const { record, items, from, at } = level;
  level.from = hasOpenItem ? at + 1 : at;
  if (record === null) return items.slice(from, at);
  const pairs: unknown[] = [];
  for (let index = from; index < at; index += 1) {
    pairs.push(items[index], record[items[index] as string]);
  }
  if (hasOpenItem) pairs.push(items[at]);
  return pairs;
}

/** Throws a TypeError for a value that can't be encoded. */
function weightOf(value: unknown): number {
  if (typeof value === 'number') return valueWeight;
  if (isObject(value) && !(value instanceof Uint8Array || value instanceof Date)) {
    throw refusal(`an instance of ${classNameOf(value)} is not a plain object`);
  }
  const fault = validateValue(value, 1);
  if (fault !== null) throw refusal(fault);
  // Shorter bigints can't make a piece too large for a store.
  if (typeof value === 'bigint' && sizeOfValue(value) > 256) return sizeOfValue(value);
  const length = typeof value === 'string' || value instanceof Uint8Array ? value.length : 0;
  return valueWeight + length;
}

/** Decodes the pieces into a frozen value. Invalid pieces throw only a DecodeError. */
export async function decodePieces<T>(
  pieces: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  options: PiecesOptions = {},
): Promise<T> {
  const decoder = new PiecesDecoder<T>(options);
  for await (const piece of pieces) decoder.add(piece);
  return decoder.end();
}

/** For pieces that arrive one by one. Both methods throw a DecodeError. */
export class PiecesDecoder<T> {
  /** The containers that have begun, the innermost last. */
  private readonly builders: Builder[] = [builderOf(kinds.list)];

  constructor(
    private readonly options: PiecesOptions = {},
    private readonly freezes = true,
  ) {}

  add(piece: Uint8Array): void {
    const { depth = defaultDepth, immutable = null } = this.options;
    const parts = unpack(piece, { depth: depth + 2 });
    if (!Array.isArray(parts)) throw new DecodeError('expected a list');
    for (const part of parts as readonly unknown[]) {
      if (Array.isArray(part)) this.addItems(part);
      else if (part === end) this.onEnd();
      else if (this.builders.length <= depth + 1) this.builders.push(builderOf(part, immutable));
      else throw new DecodeError('the value is nested too deeply');
    }
  }

  /** The value. */
  end(): T {
    const values = this.builders.length === 1 ? this.top.end() : [];
    if ((values as readonly unknown[]).length !== 1)
      throw new DecodeError('the value is incomplete');
    return (values as readonly T[])[0] as T;
  }

  private addItems(items: readonly unknown[]): void {
    if (this.freezes) for (const item of items) freeze(item);
    this.top.add(items);
  }

  private get top(): Builder {
    return this.builders[this.builders.length - 1] as Builder;
  }

  private onEnd(): void {
    if (this.builders.length === 1) throw new DecodeError('a container ends that did not begin');
    const value = this.top.end();
    if (this.freezes) freezeContainer(value);
    this.builders.pop();
    this.top.add([value]);
  }
}
