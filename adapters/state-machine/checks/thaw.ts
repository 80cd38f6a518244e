/**
 * Copies the top of a frozen state, so that a check can see a change in place that fails nothing:
 * one of bytes, one outside of strict mode, or one whose error the reducer catches.
 */
import { isOrderedImmutable } from '../../codec/immutable.js';
import { isDate, isMap, isObject, isRecord, isSet } from '../../codec/realms.js';

const maxBytes = 16 << 20;
const maxDepth = 32;

/** Of a part that is too large to copy, this many values are searched for bytes and instances. */
const searchedValues = 256;

/** The keys of large objects. Listing them again would be slow. */
const largeKeys = new WeakMap<object, readonly string[]>();

/** A further run of the reducer could change this part unnoticed. */
class Unprotected extends Error {}

/** Copies up to `maxValues`, and shares the rest. Null: a shared part can't be frozen. */
export function thaw<State>(state: State, maxValues: number): { readonly state: State } | null {
  try {
    return { state: new Thawing(maxValues).copy(state, maxDepth) as State };
  } catch {
    // A getter may throw, too.
    return null;
  }
}

class Thawing {
  private bytes = maxBytes;
  private searches = 0;

  constructor(private values: number) {}

  copy(value: unknown, depth: number): unknown {
    if (!isObject(value) || isDate(value)) return value;
    if (value instanceof Uint8Array && value.length <= this.bytes) {
      this.bytes -= value.length;
      return Uint8Array.prototype.slice.call(value);
    }
    const size = sizeOf(value);
    if (size > this.values || depth === 0) {
      this.searches = searchedValues;
      this.search(value, maxDepth);
      return value;
    }
    this.values -= size;
    const copy = (item: unknown): unknown => this.copy(item, depth - 1);
    if (Array.isArray(value)) return value.map(copy);
    if (isMap(value)) return new Map([...value].map(([key, item]) => [key, copy(item)]));
    if (isSet(value)) return new Set([...value].map(copy));
    if (isOrderedImmutable(value)) return (value as unknown as unknown[]).map(copy);
    return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, copy(item)]));
  }

  private search(value: unknown, depth: number): void {
    if (!isObject(value) || isDate(value) || depth === 0) return;
    sizeOf(value);
    const keys = isRecord(value) ? keysOf(value) : null;
    for (const each of keys ?? (value as unknown as unknown[]).values()) {
      if (this.searches === 0) return;
      this.searches -= 1;
      this.search(keys ? value[each as string] : each, depth - 1);
    }
  }
}

/** Throws for bytes, and for an instance, which may have private fields. */
function sizeOf(value: object): number {
  if (Array.isArray(value)) return value.length;
  if (isRecord(value)) return keysOf(value).length;
  if (isMap(value) || isSet(value) || isOrderedImmutable(value)) return (value as Set<never>).size;
  throw new Unprotected();
}

function keysOf(record: object): readonly string[] {
  const keys = largeKeys.get(record) ?? Object.keys(record);
  if (keys.length > searchedValues) largeKeys.set(record, keys);
  return keys;
}
