/**
 * Warns of a reducer that changes its state in place, in the first commands of a test instead of at
 * the first snapshot. It compares samples, so it only chooses a warning.
 */
import { isImmutable } from '../codec/immutable.js';
import { isDate, isMap, isSet } from '../codec/realms.js';
import type { Reducer } from './options.js';

/** After this many commands, only the 64th, 128th … is checked. */
const firstCommands = 32;

/** A sample has the values that are nearest to the root of the state. */
const sampleLength = 1000;

const text =
  'rxraft: the reducer changes its state in place, so a node that starts from a snapshot, or from ' +
  'the same initialState object, may get another state. Return a changed copy, or write your own ' +
  'save and load';

export function warningOfMutation<State, Command, Result>(
  reducer: Reducer<State, Command, Result>,
): Reducer<State, Command, Result> {
  /** Listing the keys of these objects takes long. */
  const large = new WeakSet();
  let count = 0;
  let hasWarned = false;
  return (state, command, at) => {
    count += 1;
    const isDue = !hasWarned && (count <= firstCommands || Number.isInteger(Math.log2(count)));
    if (!isDue) return reducer(state, command, at);
    const before = sampleOf(state, large);
    try {
      return reducer(state, command, at);
    } finally {
      hasWarned = before.some(({ value, items }) => !areSame(items, itemsOf(value)));
      if (hasWarned) console.warn(text);
    }
  };
}

interface Seen {
  readonly value: object;
  readonly items: readonly unknown[];
}

function sampleOf(state: unknown, large: WeakSet<object>): Seen[] {
  const sample: Seen[] = [];
  const queue = [state];
  for (const value of queue) {
    if (typeof value !== 'object' || value === null || large.has(value)) continue;
    const items = itemsOf(value);
    if (items.length > 2 * sampleLength + 1) large.add(value);
    sample.push({ value, items });
    if (queue.length + items.length > sampleLength) break;
    queue.push(...items);
  }
  return sample;
}

/** What a change in place would alter. Never throws. */
function itemsOf(value: object): unknown[] {
  try {
    // Immutable collections change their caches.
    if (isImmutable(value) || ArrayBuffer.isView(value)) return [];
    if (isDate(value)) return [value.getTime()];
    if (Array.isArray(value)) return [value.length, ...value.slice(0, sampleLength)];
    if (isMap(value) || isSet(value)) return [value.size, ...firstOf(value.values())];
    // A getter may return a new value each time.
    const fields = Object.keys(value).map((key) => Object.getOwnPropertyDescriptor(value, key));
    return fields.map((field) => field?.value as unknown);
  } catch {
    return [];
  }
}

function* firstOf(items: Iterable<unknown>): Generator<unknown> {
  let count = 0;
  for (const item of items) {
    if (++count > sampleLength) return;
    yield item;
  }
}

function areSame(one: readonly unknown[], other: readonly unknown[]): boolean {
  return one.length === other.length && one.every((item, at) => Object.is(item, other[at]));
}
