/**
 * Estimates the memory of a state after a restore from a snapshot, by adding up flat weights. A
 * value counts for each reference, because each becomes a copy.
 *
 * Only records have further rules. The same bytes take ten times more heap with keys that no other
 * record has, and sixty times more with sparse indices. One weight would overfill the heap, or
 * refuse usual states.
 */
import { maxSparseIndex, weights } from '../../codec/heap-bytes.js';
import { immutableTypeOf } from '../../codec/immutable.js';
import { isMap, isSet } from '../../codec/realms.js';

export interface Size {
  readonly heap: number;
  readonly buffers: number;
}

/** A record or a collection has room for this many items from the start. */
const minItems = 4;
/** A record with more keys counts as a collection. */
const maxFields = 19;
const sparse = { spareIndices: 8, maxGap: 1050, maxMeanGap: 16 };
const minSliceLength = 13;
/** Further or longer keys count as new each time. */
const maxKnown = { keys: 10_000, alternatives: 1500, length: 200 };
/** Deeper values can't be in a snapshot, or are circular. */
const maxDepth = 1024;
const valuesPerStep = 2000;

/** The keys of earlier records, each with the keys that have followed it. */
type Keys = Map<string, Keys>;
type Fields = Readonly<Record<string, unknown>>;

/** Adds up the memory of values. */
export class Tally implements Size {
  heap = 0;
  buffers = 0;
  /** The texts that are long enough to be slices, which keep a longer text in the heap. */
  slices = 0;
  longestTextBytes = 0;
  private readonly fieldKeys: Keys = new Map();
  private readonly entryKeys = new Set<string>();
  private knownKeys = 0;

  /** Yields after each small step. Throws a TypeError for some values that no snapshot can hold. */
  *count(value: unknown): Generator<void, void> {
    const path: Iterator<unknown>[] = [];
    for (let count = 1, level = this.add(value); level !== null; count += 1) {
      const next: IteratorResult<unknown> = level.next();
      const items = next.done === true ? null : this.add(next.value);
      if (items !== null && path.push(level) > maxDepth) throw new TypeError('nested too deeply');
      level = next.done === true ? (path.pop() ?? null) : (items ?? level);
      if (count % valuesPerStep === 0) yield;
    }
  }

  /** Counts a value, and returns the items that are still to be counted. */
  private add(value: unknown): Iterator<unknown> | null {
    this.heap += weights.reference;
    if (typeof value === 'string') this.addText(value);
    else if (typeof value === 'number') this.heap += (value | 0) === value ? 0 : weights.number;
    else if (typeof value === 'bigint') this.heap += weights.number + value.toString(16).length / 2;
    else if (typeof value !== 'object' || value === null) return null;
    else if (value instanceof Date) this.heap += weights.date;
    else if (ArrayBuffer.isView(value)) {
      this.heap += weights.byteArray;
      this.buffers += value.byteLength;
    } else return this.addContainer(value);
    return null;
  }

  private addText(text: string): void {
    const bytes = textBytes(text);
    this.heap += bytes;
    if (text.length < minSliceLength) return;
    this.heap += weights.slice;
    this.slices += 1;
    this.longestTextBytes = Math.max(this.longestTextBytes, bytes);
  }

  private addContainer(value: object): Iterator<unknown> {
    if (Array.isArray(value)) {
      this.heap += weights.array;
      return value.values();
    }
    const builtIn = isMap(value) ? 'Map' : isSet(value) ? 'Set' : null;
    const type = builtIn ?? (Symbol.iterator in value ? immutableTypeOf(value) : null);
    if (type === null) return this.addRecord(value as Fields);
    const collection = value as ReadonlyMap<unknown, unknown>;
    const entries = builtIn === null ? collection.size : Math.max(collection.size, minItems);
    this.heap += weights.collection[type] + weights.entry[type] * entries;
    return type.endsWith('Map') ? keysAndValues(collection) : collection.values();
  }

  private addRecord(record: Fields): Iterator<unknown> {
    const keys = Object.keys(record);
    if (keys.length > maxFields || isIndex(keys[0])) return this.addEntries(record, keys);
    this.heap += weights.record - (keys.length > minItems ? 0 : weights.reference * keys.length);
    let known = this.fieldKeys;
    for (const key of keys) known = known.get(key) ?? this.addKey(known, key);
    return Object.values(record).values();
  }

  private *addEntries(record: Fields, keys: readonly string[]): Generator {
    const indices: number[] = [];
    for (const key of keys) {
      if (isIndex(key)) indices.push(Number(key));
      else this.heap += weights.entry.record + (this.entryKeys.has(key) ? 0 : textBytes(key));
      const hasRoom = this.entryKeys.size < maxKnown.keys && key.length <= maxKnown.length;
      if (hasRoom && !isIndex(key)) this.entryKeys.add(key);
      yield record[key];
    }
    this.heap += weights.collection.record + (indices.length > 0 ? indexBytes(indices) : 0);
  }

  private addKey(known: Keys, key: string): Keys {
    const next: Keys = new Map();
    this.heap += weights.newKey + textBytes(key);
    const hasRoom = this.knownKeys < maxKnown.keys && known.size < maxKnown.alternatives;
    if (hasRoom && key.length <= maxKnown.length) {
      known.set(key, next);
      this.knownKeys += 1;
    }
    return next;
  }
}

function* keysAndValues(map: ReadonlyMap<unknown, unknown>): Generator {
  for (const entry of map) yield* entry;
}

function isIndex(key = ''): boolean {
  return key.charCodeAt(0) <= 0x39 && String(Number(key) >>> 0) === key;
}

/** Missing indices count too, unless the given ones, which ascend, are far apart. */
function indexBytes(indices: readonly number[]): number {
  const { length } = indices;
  const highest = indices.at(-1) ?? 0;
  const bytes = weights.index * (highest + sparse.spareIndices) - weights.reference * length;
  const isFarApart =
    highest > Math.max(maxSparseIndex, sparse.maxMeanGap * length) ||
    indices.some((index, at) => index > 1.5 * (indices[at - 1] ?? 0) + sparse.maxGap);
  return isFarApart ? Math.min(bytes, weights.entry.record * length) : bytes;
}

function textBytes(text: string): number {
  const length = /[\u0100-\uffff]/.test(text) ? 2 * text.length : text.length;
  return length < 2 ? 0 : weights.text + length;
}
