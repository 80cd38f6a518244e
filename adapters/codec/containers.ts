/** The containers that `encodePieces` can split, and how they are built again. */
import type { ImmutableCollection } from './immutable.js';
import { immutableTypeOf } from './immutable.js';
import { isMap, isRecord, isSet } from './realms.js';
import { DecodeError, refusal } from './values.js';

/** The code of each kind of container in a piece. */
export const kinds = {
  list: 1,
  record: 2,
  map: 3,
  set: 4,
  text: 5,
  bytes: 6,
  OrderedMap: 7,
  OrderedSet: 8,
  List: 9,
} as const;

/** The number of entries that are taken from a Map or a Set at once. */
const batchLength = 512;

/** The error text if `initialState` has no immutable collection to derive others from. */
export const noImmutable =
  'an immutable collection: put one into initialState too, so that the state can be read again';

/** The items of a container, in order. In a Map, keys and values alternate. */
export interface Container {
  readonly kind: number;
  /** All items; the keys, if there is a record; or none, if there are batches. */
  readonly items: readonly unknown[];
  readonly record: Readonly<Record<string, unknown>> | null;
  readonly batches: Iterator<readonly unknown[]> | null;
}

/**
 * Returns null for a value that is not split. Longer texts and byte strings are containers of parts
 * of `maxLength`.
 */
export function containerOf(value: unknown, maxLength: number): Container | null {
  if (typeof value === 'string') {
    return value.length > maxLength ? inBatches(kinds.text, partsOfText(value, maxLength)) : null;
  }
  if (typeof value !== 'object' || value === null) return null;
  if (Array.isArray(value)) return { kind: kinds.list, items: value, record: null, batches: null };
  if (isRecord(value)) {
    const record = value as Readonly<Record<string, unknown>>;
    return { kind: kinds.record, items: Object.keys(record), record, batches: null };
  }
  if (isMap(value)) return inBatches(kinds.map, entriesOf(value));
  if (isSet(value)) return inBatches(kinds.set, itemsOf(value));
  if (value instanceof Uint8Array && value.length > maxLength) {
    return inBatches(kinds.bytes, partsOfBytes(value, maxLength));
  }
  const type = immutableTypeOf(value);
  if (type === null) return null;
  const hasKeys = type === 'OrderedMap';
  return inBatches(kinds[type], hasKeys ? entriesOf(value as Pairs) : itemsOf(value as Items));
}

function inBatches(kind: number, batches: Iterator<readonly unknown[]>): Container {
  return { kind, items: [], record: null, batches };
}

type Items = Iterable<unknown>;
type Pairs = Iterable<readonly [unknown, unknown]>;

function* entriesOf(entries: Pairs): Generator<unknown[]> {
  let batch: unknown[] = [];
  for (const [key, value] of entries) {
    // Decoding creates a new object, so a lookup by the original key would fail.
    if (typeof key === 'object' && key !== null) throw refusal('a key of a Map is an object');
    if (batch.push(key, value) < batchLength) continue;
    yield batch;
    batch = [];
  }
  yield batch;
}

function* itemsOf(items: Items): Generator<unknown[]> {
  let batch: unknown[] = [];
  for (const item of items) {
    if (batch.push(item) < batchLength) continue;
    yield batch;
    batch = [];
  }
  yield batch;
}

function* partsOfBytes(bytes: Uint8Array, maxLength: number): Generator<Uint8Array[]> {
  for (let at = 0; at < bytes.length; at += maxLength) {
    yield [bytes.subarray(at, at + maxLength)];
  }
}

function* partsOfText(text: string, maxLength: number): Generator<string[]> {
  let end = 0;
  for (let at = 0; at < text.length; at = end) {
    end = at + maxLength;
    // A pair of surrogates stays together.
    if ((text.charCodeAt(end - 1) & 0xfc00) === 0xd800) end -= 1;
    yield [text.slice(at, end)];
  }
}

/** Makes a container of its items, which arrive in lists. Both methods throw a DecodeError. */
export interface Builder {
  add(items: readonly unknown[]): void;
  end(): unknown;
}

/** `immutable` is a collection of the program: the immutable ones in pieces are made from it. */
export function builderOf(kind: unknown, immutable: ImmutableCollection | null = null): Builder {
  if (kind === kinds.list) return listBuilder((list) => list);
  if (kind === kinds.record) return recordBuilder();
  if (kind === kinds.map) return mapBuilder(new Map(), (map) => map);
  if (kind === kinds.set) return setBuilder(new Set(), (set) => set);
  if (kind === kinds.text) return listBuilder(joinText);
  if (kind === kinds.bytes) return listBuilder(joinBytes);
  if (kind !== kinds.OrderedMap && kind !== kinds.OrderedSet && kind !== kinds.List) {
    throw new DecodeError('a container of an unknown kind');
  }
  if (immutable === null) throw new DecodeError(noImmutable);
  const empty = immutable.clear();
  if (kind === kinds.OrderedMap) {
    return mapBuilder(empty.toOrderedMap().asMutable(), (map) => map.asImmutable());
  }
  if (kind === kinds.List) {
    const list = empty.toList().asMutable();
    return itemBuilder(
      (item) => list.push(item),
      () => list.asImmutable(),
    );
  }
  return setBuilder(empty.toOrderedSet().asMutable(), (set) => set.asImmutable());
}

function setBuilder<S extends { add(item: unknown): unknown }>(
  set: S,
  finish: (set: S) => unknown,
): Builder {
  return itemBuilder(
    (item) => set.add(item),
    () => finish(set),
  );
}

function itemBuilder(add: (item: unknown) => unknown, end: () => unknown): Builder {
  return {
    add: (items) => {
      for (const item of items) add(item);
    },
    end,
  };
}

function listBuilder(finish: (list: unknown[]) => unknown): Builder {
  const list: unknown[] = [];
  return itemBuilder(
    (item) => list.push(item),
    () => finish(list),
  );
}

function recordBuilder(): Builder {
  const record: Record<string, unknown> = {};
  return pairBuilder(
    (key, value) => {
      if (typeof key !== 'string' || key === '__proto__') throw new DecodeError('an invalid key');
      record[key] = value;
    },
    () => record,
  );
}

function mapBuilder<M extends { set(key: unknown, value: unknown): unknown }>(
  map: M,
  finish: (map: M) => unknown,
): Builder {
  return pairBuilder(
    (key, value) => map.set(key, value),
    () => finish(map),
  );
}

function pairBuilder(
  set: (key: unknown, value: unknown) => unknown,
  finish: () => unknown,
): Builder {
  /** A key whose value follows in the next list. */
  let rest: readonly unknown[] = [];
  return {
    add: (items) => {
      const all = rest.length === 0 ? items : [...rest, ...items];
      const length = all.length - (all.length % 2);
      for (let at = 0; at < length; at += 2) set(all[at], all[at + 1]);
      rest = all.slice(length);
    },
    end: () => {
      if (rest.length > 0) throw new DecodeError('a key without a value');
      return finish();
    },
  };
}

function joinText(parts: readonly unknown[]): string {
  if (!parts.every((part) => typeof part === 'string')) throw new DecodeError('expected texts');
  return parts.join('');
}

export function joinBytes(parts: readonly unknown[]): Uint8Array {
  let length = 0;
  for (const part of parts) {
    if (!(part instanceof Uint8Array)) throw new DecodeError('expected bytes');
    length += part.length;
  }
  const bytes = new Uint8Array(length);
  let at = 0;
  for (const part of parts as readonly Uint8Array[]) {
    bytes.set(part, at);
    at += part.length;
  }
  return bytes;
}
