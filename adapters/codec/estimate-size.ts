import { isCollection, isLazy } from './immutable.js';
import { isMap, isObject, isSet } from './realms.js';
import { headerBytes, ownBytes } from './values.js';

/** The items that are measured in one container. */
const maxSample = 64;

/**
 * Estimates the bytes of an encoded state from a sample of about `budget` values. It passes over
 * the other items of a Map or a Set, which takes much less time than to encode them.
 */
export function estimateSize(value: unknown, budget = 32_768): number {
  if (typeof value === 'string') return headerBytes + value.length;
  if (!isObject(value) || ArrayBuffer.isView(value) || budget < 1) return ownBytes(value);
  const { count, sample, keys } = sampleOf(value);
  const share = budget / Math.max(sample.length, 2);
  const sizes = sample.map((item, at) => estimateSize(item, share) + (keys[at]?.length ?? 0));
  const sum = sizes.reduce((all, size) => all + size, 0);
  if (count === sample.length) return headerBytes + sum;
  // A single large item must not stand for many: that would postpone the next snapshot too long.
  const largest = Math.max(...sizes);
  return Math.round(largest + ((sum - largest) * (count - 1)) / (sample.length - 1));
}

interface Sample {
  /** The number of all items. */
  readonly count: number;
  readonly sample: readonly unknown[];
  /** Empty unless the container is an object with fields. */
  readonly keys: readonly string[];
}

function sampleOf(value: Record<string, unknown>): Sample {
  const hasItems = isMap(value) || isSet(value) || (isCollection(value) && !isLazy(value));
  const { size } = value;
  if (hasItems && typeof size === 'number') {
    const stride = Math.ceil(size / maxSample);
    const sample: unknown[] = [];
    let at = 0;
    for (const item of value as unknown as Iterable<unknown>) {
      if (at++ % stride === 0) sample.push(item);
    }
    return { count: size, sample, keys: [] };
  }
  if (Array.isArray(value)) return { count: value.length, sample: someOf(value), keys: [] };
  const all = Object.keys(value);
  const keys = someOf(all);
  return { count: all.length, sample: keys.map((key) => value[key]), keys };
}

function someOf<T>(items: readonly T[]): T[] {
  const length = Math.min(items.length, maxSample);
  return Array.from({ length }, (_, at) => items[Math.floor((at * items.length) / length)] as T);
}
