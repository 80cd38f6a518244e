/**
 * Notices that a state is changed in place. It records the values of an earlier state, beginning at
 * the root. They must stay as they were, so it compares a few of them after each batch of commands.
 * It can't see `#private` fields.
 */
import { immutableItemsOf } from '../codec/immutable.js';
import { isDate, isMap, isRecord, isSet } from '../codec/realms.js';

/** How many keys and values are recorded, in all and of one array, Map or Set. */
export interface Extent {
  readonly values: number;
  readonly items: number;
}

/** Takes about ten milliseconds. It cuts long lists, so that it reaches the objects in them. */
export const sample: Extent = { values: 30_000, items: 5000 };

/** Takes about a tenth of a second. Much more could cause an election. */
export const whole: Extent = { values: 250_000, items: 250_000 };

/** The numbers of a typed array are much cheaper than other values. */
const numbersPerValue = 32;

const valuesPerBatch = 32;

interface Seen {
  readonly value: object;
  readonly items: ArrayLike<unknown>;
  /** It is an instance of a class, or within one, so `copyState` would not copy it. */
  readonly isInInstance: boolean;
}

export class MutationWatch {
  hasNoticed = false;
  /** It has noticed a change that a copy would keep from a snapshot. That ends the watch. */
  needsCopy = false;
  /** The last state had more values than the extent of its record. */
  isPartial = false;
  private seen: Seen[] = [];
  /** The objects of the last renewal. They are the first ones of `seen`. */
  private readonly base = new Set<object>();
  /** Batches pay for renewals, so that frequent snapshots of a large state stay cheap. */
  private budget = whole.values;
  private extent = sample;
  private next = 0;
  private credit = 0;
  private states = 0;
  /** Listing the keys of these objects takes too long for a sample. */
  private readonly large = new WeakSet();

  /** The 1st, 2nd, 4th … state renews a sample, so that a short test finds most changes. */
  onState(state: unknown): void {
    this.states += 1;
    const isDue = this.extent === sample && Number.isInteger(Math.log2(this.states));
    if (isDue) return this.renew(state, sample);
    this.compareSome();
  }

  /** Without the budget for a renewal, it replaces only the record of what is new since then. */
  onSnapshot(data: unknown, extent: Extent): void {
    if (this.budget > 0 || extent !== this.extent || this.needsCopy) {
      this.renew(data, extent);
      for (const { items } of this.seen) this.budget -= costOf(items);
    } else {
      for (const seen of this.seen.splice(this.base.size)) this.compare(seen);
      for (const seen of this.record(data)) this.seen.push(seen);
    }
  }

  compareSome(): void {
    this.budget = Math.min(this.budget + valuesPerBatch, whole.values);
    this.credit = Math.min(this.credit, 0) + valuesPerBatch;
    for (let left = this.seen.length; left > 0 && this.credit > 0; left -= 1) {
      this.next = (this.next + 1) % this.seen.length;
      const seen = this.seen[this.next] as Seen;
      this.credit -= seen.items.length + 1;
      this.compare(seen);
    }
  }

  /** Compares all that is recorded, and then records this state. */
  private renew(state: unknown, extent: Extent): void {
    for (const seen of this.seen) this.compare(seen);
    this.extent = extent;
    this.isPartial = false;
    this.base.clear();
    this.seen = this.needsCopy ? [] : this.record(state);
    for (const { value } of this.seen) this.base.add(value);
  }

  private record(state: unknown): Seen[] {
    const seen: Seen[] = [];
    const values = new Map<object, boolean>(isObject(state) ? [[state, false]] : []);
    let length = 0;
    for (const [value, isWithin] of values) {
      if (this.base.has(value)) continue;
      const items =
        this.extent === sample && this.large.has(value) ? null : itemsOf(value, this.extent);
      if (items === null) {
        this.large.add(value);
        this.isPartial = true;
        continue;
      }
      const isInInstance = isWithin || (items.length > 0 && isInstance(value));
      seen.push({ value, items, isInInstance });
      if (Array.isArray(items)) {
        for (const item of items) if (isObject(item)) values.set(item, isInInstance);
      }
      length += costOf(items);
      if (length > this.extent.values) break;
    }
    this.isPartial ||= length > this.extent.values;
    return seen;
  }

  private compare(seen: Seen): void {
    if (!this.hasChanged(seen)) return;
    this.hasNoticed = true;
    this.needsCopy ||= !seen.isInInstance;
  }

  private hasChanged({ value, items }: Seen): boolean {
    const now = itemsOf(value, this.extent) ?? [];
    for (let at = 0; at < items.length; at += 1) if (!Object.is(now[at], items[at])) return true;
    return now.length !== items.length;
  }
}

/** What a change in place would alter, or null for an object with too many keys. Never throws. */
function itemsOf(value: object, { values, items }: Extent): ArrayLike<unknown> | null {
  try {
    if (Array.isArray(value)) return [value.length, ...(value as unknown[]).slice(0, items)];
    // The `slice` of a Buffer does not copy.
    if (ArrayBuffer.isView(value))
      return Uint8Array.prototype.slice.call(value, 0, items * numbersPerValue);
    if (isMap(value))
      return [value.size, ...first(value.keys(), items), ...first(value.values(), items)];
    if (isSet(value)) return [value.size, ...first(value, items)];
    if (isDate(value)) return [value.getTime()];
    // The fields of an immutable collection include caches.
    const collection = immutableItemsOf(value);
    if (collection !== null) return first(collection, items);
    const keys = Object.keys(value);
    if (keys.length > values) return null;
    // A getter may return a new value each time.
    const fields = keys.map((key) => Object.getOwnPropertyDescriptor(value, key)?.value as unknown);
    return fields.concat(keys);
  } catch {
    return [];
  }
}

function costOf(items: ArrayLike<unknown>): number {
  return 1 + items.length / (Array.isArray(items) ? 1 : numbersPerValue);
}

function isInstance(value: object): boolean {
  if (isRecord(value) || Array.isArray(value) || ArrayBuffer.isView(value)) return false;
  return !isMap(value) && !isSet(value) && !isDate(value);
}

function first(items: Iterable<unknown>, limit: number): unknown[] {
  const list: unknown[] = [];
  for (const item of items) if (list.push(item) >= limit) break;
  return list;
}

export function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null;
}
