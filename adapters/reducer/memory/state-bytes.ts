/**
 * The memory of a state that a new process has restored from a snapshot, computed from its values
 * as V8 stores them on 64 bits. A value counts for each reference, because each becomes a copy.
 */
import { immutableTypeOf } from '../../codec/immutable.js';
import { isMap, isSet } from '../../codec/realms.js';

export interface Size {
  readonly heap: number;
  readonly buffers: number;
}

const bytesOf = {
  ...{ slot: 8, header: 16, array: 32, record: 56, date: 112, byteArray: 200 },
  /** The decoder returns longer texts as slices of others. */
  slice: 32,
  hiddenClass: 224,
  collection: { Map: 120, Set: 120, OrderedMap: 520, OrderedSet: 560, List: 350 },
  entry: { record: 24, Map: 28, Set: 20, OrderedMap: 250, OrderedSet: 200, List: 14 },
};

const v8 = {
  inlineKeys: 4,
  maxSuccessors: 1536,
  maxFastKeys: 19,
  maxIndexGap: 1024,
  maxSparseSlots: 5000,
  minSlice: 13,
  inlineBytes: 64,
};

/** Further or longer keys, and their hidden classes, count for each object that has them. */
const maxKnown = 10_000;
const maxKnownLength = 200;
/** Deeper values can't be in a snapshot, or are circular. */
const maxDepth = 1024;
const valuesPerStep = 2000;

/** Objects with the same keys in the same order share a hidden class. */
type Classes = Map<string, Classes>;
type Fields = Readonly<Record<string, unknown>>;

/** Adds up the memory of values, which share their keys and hidden classes. */
export class Tally implements Size {
  heap = 0;
  buffers = 0;
  /** The texts that are long enough to be slices, which keep a longer text in the heap. */
  slices = 0;
  longestTextBytes = 0;
  private readonly classes: Classes = new Map();
  private readonly keys = new Set<string>();
  private knownClasses = 0;

  /** Yields after each small step. Throws a TypeError for some values that no snapshot can hold. */
  *count(value: unknown): Generator<void, void> {
    const path: Iterator<unknown>[] = [];
    this.heap += bytesOf.slot;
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
    if (typeof value !== 'object' || value === null) this.addPrimitive(value);
    else if (value instanceof Date) this.heap += bytesOf.date;
    else if (ArrayBuffer.isView(value)) {
      this.heap += bytesOf.byteArray;
      this[value.byteLength > v8.inlineBytes ? 'buffers' : 'heap'] += value.byteLength;
    } else return this.addContainer(value);
    return null;
  }

  private addPrimitive(value: unknown): void {
    const bytes = primitiveBytes(value);
    this.heap += bytes;
    if (typeof value !== 'string' || value.length < v8.minSlice) return;
    this.slices += 1;
    this.longestTextBytes = Math.max(this.longestTextBytes, bytes);
  }

  private addContainer(value: object): Iterator<unknown> | null {
    if (Array.isArray(value)) {
      this.heap += bytesOf.array + slotBytes(value.length);
      return value.values();
    }
    const builtIn = isMap(value) ? 'Map' : isSet(value) ? 'Set' : null;
    const type = builtIn ?? (Symbol.iterator in value ? immutableTypeOf(value) : null);
    if (type === null) return this.addRecord(value as Fields);
    const collection = value as ReadonlyMap<unknown, unknown>;
    const entries = builtIn === null ? collection.size : capacityFor(collection.size);
    this.heap += bytesOf.collection[type] + bytesOf.entry[type] * entries;
    return type.endsWith('Map') ? keysAndValues(collection) : collection.values();
  }

  private addRecord(record: Fields): Iterator<unknown> | null {
    const keys = Object.keys(record);
    // Keys that are array indices come first, in ascending order.
    let indices = 0;
    while (isIndex(keys[indices])) indices += 1;
    this.heap += bytesOf.record + propertyBytes(keys.length - indices);
    if (indices > 0) this.heap += elementBytes(keys.slice(0, indices).map(Number));
    if (indices > 0 || keys.length > v8.maxFastKeys) return this.addFields(record, keys, indices);
    let classes = this.classes;
    let rest: unknown[] | undefined;
    for (const key of keys) {
      classes = classes.get(key) ?? this.addClass(classes, key);
      const item = record[key];
      if (typeof item === 'object') (rest ??= []).push(item);
      else this.addPrimitive(item);
    }
    return rest?.values() ?? null;
  }

  private *addFields(record: Fields, keys: readonly string[], indices: number): Generator {
    for (const [at, key] of keys.entries()) {
      if (at >= indices) this.addKey(key);
      yield record[key];
    }
  }

  private addClass(classes: Classes, key: string): Classes {
    const next: Classes = new Map();
    // Beyond this number of successors, V8 no longer shares classes.
    const isShared = classes.size < v8.maxSuccessors && this.knownClasses < maxKnown;
    this.heap += bytesOf.hiddenClass;
    this.addKey(key);
    if (isShared && key.length <= maxKnownLength) {
      classes.set(key, next);
      this.knownClasses += 1;
    }
    return next;
  }

  private addKey(key: string): void {
    if (this.keys.has(key)) return;
    if (this.keys.size < maxKnown && key.length <= maxKnownLength) this.keys.add(key);
    this.heap += textBytes(key);
  }
}

function* keysAndValues(map: ReadonlyMap<unknown, unknown>): Generator {
  for (const entry of map) yield* entry;
}

function isIndex(key = ''): boolean {
  return key.charCodeAt(0) <= 0x39 && String(Number(key) >>> 0) === key;
}

function slotBytes(count: number): number {
  return count === 0 ? 0 : bytesOf.header + bytesOf.slot * count;
}

function capacityFor(entries: number): number {
  return 2 ** Math.ceil(Math.log2(Math.max(entries, 4)));
}

function dictionaryBytes(entries: number): number {
  return bytesOf.record + bytesOf.entry.record * capacityFor(1.5 * entries);
}

function propertyBytes(names: number): number {
  if (names > v8.maxFastKeys) return dictionaryBytes(names);
  return names > v8.inlineKeys ? slotBytes(names - v8.inlineKeys + 2) : 0;
}

/** V8 leaves holes for missing indices, unless there are very many. */
function elementBytes(indices: readonly number[]): number {
  const asDictionary = dictionaryBytes(indices.length);
  let capacity = 0;
  for (const index of indices) {
    if (index - capacity >= v8.maxIndexGap) {
      return Math.min(asDictionary, slotBytes(1.5 * (indices.at(-1) ?? 0)));
    }
    if (index >= capacity) capacity = Math.floor(1.5 * (index + 1)) + 16;
  }
  const isTooSparse = capacity > v8.maxSparseSlots && slotBytes(capacity) > 3 * asDictionary;
  return isTooSparse ? asDictionary : slotBytes(capacity);
}

function textBytes(text: string): number {
  const length = /[\u0100-\uffff]/.test(text) ? 2 * text.length : text.length;
  return length < 2 ? 0 : slotBytes(Math.ceil(length / bytesOf.slot));
}

function primitiveBytes(value: unknown): number {
  if (typeof value === 'string') {
    return textBytes(value) + (value.length < v8.minSlice ? 0 : bytesOf.slice);
  }
  if (typeof value === 'number') return (value | 0) === value ? 0 : bytesOf.header;
  return typeof value === 'bigint' ? slotBytes(Math.ceil(value.toString(16).length / 16)) : 0;
}
