/**
 * Notices that a state is changed in place. It keeps a sample of an earlier state, which must stay
 * as it was, and compares a few of its values after each batch of commands. So it finds a rare
 * change too, but none outside the sample: the values that are nearest to the root.
 */
import { isImmutable } from '../codec/immutable.js';
import { isDate, isMap, isSet } from '../codec/realms.js';

/** Taking or comparing a whole sample lasts about ten milliseconds. */
const sampleLength = 30_000;

/** Of one array, Map or Set, so that the sample also reaches the objects in it. */
const itemsPerObject = 5000;

const valuesPerBatch = 32;

interface Seen {
  readonly value: object;
  readonly items: readonly unknown[];
}

export class MutationWatch {
  hasNoticed = false;
  private sample: readonly Seen[] = [];
  private next = 0;
  private credit = 0;
  private states = 0;
  /** Listing the keys of these objects takes long. */
  private readonly large = new WeakSet();

  /** The 1st, 2nd, 4th … state renews the sample, so that a short test finds most changes. */
  onState(state: unknown): void {
    this.states += 1;
    if (Number.isInteger(Math.log2(this.states))) return this.renew(state);
    this.credit = Math.min(this.credit, 0) + valuesPerBatch;
    for (let left = this.sample.length; left > 0 && this.credit > 0; left -= 1) {
      this.next = (this.next + 1) % this.sample.length;
      const seen = this.sample[this.next] as Seen;
      this.credit -= seen.items.length + 1;
      this.hasNoticed ||= hasChanged(seen);
    }
  }

  /** Compares the whole sample, and takes a new one from this state. */
  renew(state: unknown): void {
    this.hasNoticed ||= this.sample.some(hasChanged);
    this.sample = this.hasNoticed ? [] : this.sampleOf(state);
  }

  private sampleOf(state: unknown): Seen[] {
    const sample: Seen[] = [];
    const values = new Set([state]);
    let length = 0;
    for (const value of values) {
      if (typeof value !== 'object' || value === null || this.large.has(value)) continue;
      const items = itemsOf(value);
      if (items.length > sampleLength) this.large.add(value);
      else sample.push({ value, items });
      for (const item of items.slice(0, itemsPerObject)) values.add(item);
      length += items.length + 1;
      if (length > sampleLength) break;
    }
    return sample;
  }
}

function hasChanged({ value, items }: Seen): boolean {
  const now = itemsOf(value);
  return now.length !== items.length || now.some((item, at) => !Object.is(item, items[at]));
}

/** What a change in place would alter. Never throws. */
function itemsOf(value: object): unknown[] {
  try {
    if (Array.isArray(value) || ArrayBuffer.isView(value)) {
      const list = value as unknown[];
      return [list.length, ...list.slice(0, itemsPerObject)];
    }
    if (isMap(value) || isSet(value)) return [value.size, ...firstOf(value.values())];
    if (isDate(value)) return [value.getTime()];
    // Immutable collections change their caches.
    if (isImmutable(value)) return [];
    const keys = Object.keys(value);
    if (keys.length > sampleLength) return keys;
    // A getter may return a new value each time.
    return keys.map((key) => Object.getOwnPropertyDescriptor(value, key)?.value as unknown);
  } catch {
    return [];
  }
}

function* firstOf(items: Iterable<unknown>): Generator {
  let count = 0;
  for (const item of items) {
    if (++count > itemsPerObject) return;
    yield item;
  }
}
