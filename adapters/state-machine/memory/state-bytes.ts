/**
 * Estimates the memory of a state after a restore from a snapshot, as V8 stores it on 64 bits. A
 * value counts for each reference, because each becomes a copy.
 *
 * Never raise the estimate of a value: a state that fits would be full after the upgrade. That is
 * why spare room, as in a hash table that has just grown, counts only up to its average.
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
/** An array of indices grows by half and `spare`. Larger gaps make it a hash table. */
const sparse = { spare: 16, maxGap: 1024, maxMeanGap: 16 };
/** The bytes of a hash table for each slot, and on average for each entry. */
const hashTables = {
  record: { slot: 24, entry: 54 },
  Map: { slot: 28, entry: 44 },
  Set: { slot: 20, entry: 30 },
};
/** The contents of a short byte array are in the heap. */
const byteArray = { emptyBytes: 200, maxInlineLength: 64 };
const collectionBytes = { Map: 120, Set: 120, OrderedMap: 520, OrderedSet: 560, List: 350 };
const immutableEntryBytes = { OrderedMap: 250, OrderedSet: 200, List: 14 };
const headerBytes = 16;
const minSliceLength = 13;
/** Further or longer keys count as new each time. */
const maxKnown = { keys: 10_000, alternatives: 1536, length: 200 };
/** Deeper values can't be in a snapshot, or are circular. */
const maxDepth = 1024;
const valuesPerStep = 2000;
const beyondLatin1 = /[\u0100-\uffff]/;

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
  private readonly keyTexts = { fields: new Set<string>(), entries: new Set<string>() };
  private knownKeys = 0;

  /** Yields after each small step. Throws a TypeError for some values that no snapshot can hold. */
  *count(value: unknown): Generator<void, void> {
    const path: Iterator<unknown>[] = [];
    this.heap += weights.reference;
    for (let count = 1, level = this.add(value); level !== null; count += 1) {
      const next: IteratorResult<unknown> = level.next();
      const items = next.done === true ? null : this.add(next.value);
      if (items !== null && path.push(level) > maxDepth) throw new TypeError('nested too deeply');
      level = next.done === true ? (path.pop() ?? null) : (items ?? level);
      if (count % valuesPerStep === 0) yield;
    }
  }

  /** `count` in one step, which is much faster for a small value such as a command. */
  countAtOnce(value: unknown, times = 1): void {
    const { heap, buffers } = this;
    this.heap += weights.reference;
    this.addWhole(value, maxDepth);
    this.heap += (times - 1) * (this.heap - heap);
    this.buffers += (times - 1) * (this.buffers - buffers);
  }

  private addWhole(value: unknown, depth: number): void {
    if (depth < 0) throw new TypeError('nested too deeply');
    if (typeof value !== 'object' || value === null) return void this.add(value);
    if (Array.isArray(value)) {
      this.heap += arrayBytes(value.length);
      for (const item of value) this.addWhole(item, depth - 1);
    } else if (Object.getPrototypeOf(value) === Object.prototype && this.addFields(value)) {
      for (const key in value) this.addWhole((value as Fields)[key], depth - 1);
    } else {
      const items = this.add(value);
      for (let next = items?.next(); next && next.done !== true; next = items?.next()) {
        this.addWhole(next.value, depth - 1);
      }
    }
  }

  /** Counts a value, and returns the items that are still to be counted. */
  private add(value: unknown): Iterator<unknown> | null {
    if (typeof value === 'string') this.addText(value);
    else if (typeof value === 'number') this.heap += (value | 0) === value ? 0 : weights.number;
    else if (typeof value === 'bigint') this.heap += weights.number + value.toString(16).length / 2;
    else if (typeof value !== 'object' || value === null) return null;
    else if (value instanceof Date) this.heap += weights.date;
    else if (ArrayBuffer.isView(value)) this.addBytes(value.byteLength);
    else return this.addContainer(value);
    return null;
  }

  private addBytes(length: number): void {
    const inline = length > byteArray.maxInlineLength ? 0 : length;
    this.heap += Math.min(byteArray.emptyBytes + inline, weights.byteArray);
    this.buffers += length - inline;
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
      this.heap += arrayBytes(value.length);
      return value.values();
    }
    const builtIn = isMap(value) ? 'Map' : isSet(value) ? 'Set' : null;
    const type = builtIn ?? (Symbol.iterator in value ? immutableTypeOf(value) : null);
    if (type === null) return this.addRecord(value as Fields);
    const collection = value as ReadonlyMap<unknown, unknown>;
    const { size } = collection;
    this.heap += collectionBytes[type];
    this.heap +=
      type === 'Map' || type === 'Set' ? tableBytes(type, size) : immutableEntryBytes[type] * size;
    return type.endsWith('Map') ? keysAndValues(collection) : collection.values();
  }

  private addRecord(record: Fields): Iterator<unknown> {
    const keys = Object.keys(record);
    const hasFields = this.addFields(record, keys);
    return hasFields ? Object.values(record).values() : this.addEntries(record, keys);
  }

  /** Counts a record without its values. Returns false, and counts nothing, for a collection. */
  private addFields(record: object, keys = Object.keys(record)): boolean {
    if (keys.length > maxFields || isIndex(keys[0])) return false;
    this.heap += recordBytes(keys.length);
    let known = this.fieldKeys;
    for (const key of keys) known = known.get(key) ?? this.addKey(known, key);
    return true;
  }

  private *addEntries(record: Fields, keys: readonly string[]): Generator {
    const indices: number[] = [];
    for (const key of keys) {
      if (isIndex(key)) indices.push(Number(key));
      else this.addKeyText(key, this.keyTexts.entries);
      yield record[key];
    }
    this.heap += recordBytes(keys.length - indices.length) + indexBytes(indices);
  }

  /** Records share the text of a key. */
  private addKeyText(key: string, known: Set<string>): void {
    const { fields, entries } = this.keyTexts;
    if (!fields.has(key) && !entries.has(key)) this.heap += textBytes(key);
    if (known.size < maxKnown.keys && key.length <= maxKnown.length) known.add(key);
  }

  private addKey(known: Keys, key: string): Keys {
    const next: Keys = new Map();
    this.heap += weights.newKey;
    this.addKeyText(key, this.keyTexts.fields);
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

function slotBytes(count: number): number {
  return count === 0 ? 0 : headerBytes + weights.reference * count;
}

function arrayBytes(length: number): number {
  return weights.array - headerBytes + slotBytes(length);
}

function slotsFor(entries: number): number {
  return 2 ** Math.ceil(Math.log2(Math.max(entries, minItems)));
}

/** A record keeps a third of its slots free. */
function tableBytes(type: keyof typeof hashTables, entries: number): number {
  const { slot, entry } = hashTables[type];
  if (type === 'record') return Math.min(slot * slotsFor(1.5 * entries), entry * entries);
  return Math.min(slot * slotsFor(entries), entry * Math.max(entries, minItems));
}

/** `names` is the number of keys that are not indices. */
function recordBytes(names: number): number {
  if (names > maxFields) return weights.record + tableBytes('record', names);
  return weights.record + (names > minItems ? weights.reference * names : 0);
}

/** Missing indices count too, unless the given ones, which ascend, are far apart. */
function indexBytes(indices: readonly number[]): number {
  const highest = indices.at(-1) ?? 0;
  const asTable = weights.record + tableBytes('record', indices.length);
  if (highest > Math.max(maxSparseIndex, sparse.maxMeanGap * indices.length)) return asTable;
  let slots = 0;
  for (const index of indices) {
    if (index - slots >= sparse.maxGap) return Math.min(asTable, weights.index * highest);
    if (index >= slots) slots = Math.floor(1.5 * (index + 1)) + sparse.spare;
  }
  const fullTable = weights.record + hashTables.record.slot * slotsFor(1.5 * indices.length);
  return slots > maxSparseIndex && slotBytes(slots) > 3 * fullTable ? asTable : slotBytes(slots);
}

function textBytes(text: string): number {
  const length = beyondLatin1.test(text) ? 2 * text.length : text.length;
  const padded = slotBytes(Math.ceil(length / weights.reference));
  return length < 2 ? 0 : Math.min(padded, weights.text + length);
}
