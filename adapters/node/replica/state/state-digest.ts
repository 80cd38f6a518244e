/**
 * A 32-bit hash of a state that changes: the sum over all its parts, each mixed with its path. What
 * two states share cancels out, so an update skips it. The hash depends only on values and their
 * order, and not on earlier states. Nodes send it to observers, so the numbers must never change.
 */
import {
  fingerprintOf,
  immutableTypeOf,
  isDate,
  isMap,
  isSet,
  kinds,
  mix,
  unsharedEntries,
  withoutSharedRuns,
} from '../../../codec/internal.js';

/** A slice takes about a millisecond. */
const workPerSlice = 8192;
const maxDepth = 1024;

/** Stands for the value at a path that only the other state has. */
const absent = Symbol('absent');

/** A Map, or a view of a record or a set. */
interface Keyed {
  keys(): Iterable<unknown>;
  has(key: unknown): boolean;
  get(key: unknown): unknown;
}

const noKeys: Keyed = new Map();

type Slices = Generator<void, void>;

export class StateDigest {
  /** The hash of the last state whose update has ended, from 0 to 2^32 - 1. */
  value = 0;
  private state: unknown = absent;
  private sum = 0;
  private work = 0;

  /** Yields after each slice. Throws for a state that no snapshot could hold, such as a cycle. */
  *update(state: unknown): Slices {
    this.sum = this.value;
    this.work = 0;
    if (this.visit(0, this.state, state)) yield* this.compare(0, this.state, state, 0);
    this.value = this.sum >>> 0;
    this.state = state;
  }

  /** Replaces the term of one path. Returns whether there are items to compare. */
  private visit(path: number, before: unknown, after: unknown): boolean {
    if (Object.is(before, after)) return false;
    this.sum = (this.sum + this.termOf(path, after) - this.termOf(path, before)) | 0;
    return isContainer(before) || isContainer(after);
  }

  private termOf(path: number, value: unknown): number {
    if (value === absent) return 0;
    const isLong = typeof value === 'string' || value instanceof Uint8Array;
    this.work += isLong ? 1 + (value.length >> 5) : 1;
    return mix(~path, kindOf(value) ?? fingerprintOf(value));
  }

  private *compare(path: number, before: unknown, after: unknown, depth: number): Slices {
    if (depth > maxDepth) throw new RangeError('the state is nested too deeply, or circular');
    const [old, kind] = [kindOf(before), kindOf(after)];
    if (old !== null && kind !== null && old !== kind) {
      yield* this.compare(path, before, absent, depth);
      yield* this.compare(path, absent, after, depth);
    } else if ((kind ?? old) === kinds.list || (kind ?? old) === kinds.List) {
      yield* this.compareLists(path, listOf(before), listOf(after), depth + 1);
    } else {
      const unshared = unsharedEntries(before, after) ?? withoutSharedRuns(before, after);
      const [from, to] = unshared ?? [keyedOf(before), keyedOf(after)];
      yield* this.compareKeys(path, from, to, depth + 1);
    }
  }

  private *compareLists(path: number, from: unknown[], to: unknown[], depth: number): Slices {
    for (let at = Math.max(from.length, to.length) - 1; at >= 0; at -= 1) {
      const before = at < from.length ? from[at] : absent;
      const after = at < to.length ? to[at] : absent;
      if (Object.is(before, after)) continue;
      const inner = mix(path, at);
      if (this.visit(inner, before, after)) yield* this.compare(inner, before, after, depth);
      if (this.endsSlice()) yield;
    }
  }

  /** Each key adds a term with the key before it. So the order counts, and a removal is local. */
  private *compareKeys(path: number, from: Keyed, to: Keyed, depth: number): Slices {
    for (const sign of [-1, 1]) {
      let previous = 0;
      for (const key of (sign < 0 ? from : to).keys()) {
        const inner = mix(path, fingerprintOf(key));
        this.sum = (this.sum + sign * mix(previous, inner)) | 0;
        previous = inner;
        if (this.endsSlice()) yield;
        if (sign < 0 && to.has(key)) continue;
        const before = from.has(key) ? from.get(key) : absent;
        const after = sign < 0 ? absent : to.get(key);
        if (this.visit(inner, before, after)) yield* this.compare(inner, before, after, depth);
      }
    }
  }

  private endsSlice(): boolean {
    this.work += 1;
    if (this.work < workPerSlice) return false;
    this.work = 0;
    return true;
  }
}

function isContainer(value: unknown): value is object {
  if (typeof value !== 'object' || value === null) return false;
  return !ArrayBuffer.isView(value) && !isDate(value);
}

function kindOf(value: unknown): number | null {
  if (!isContainer(value)) return null;
  if (Array.isArray(value)) return kinds.list;
  if (isMap(value)) return kinds.map;
  if (isSet(value)) return kinds.set;
  // Data can imitate the marks of an immutable collection, but can't have a function.
  return kinds[(Symbol.iterator in value ? immutableTypeOf(value) : null) ?? 'record'];
}

function listOf(value: unknown): unknown[] {
  if (!isContainer(value)) return [];
  return Array.isArray(value) ? value : (value as { toArray(): unknown[] }).toArray();
}

function keyedOf(value: unknown): Keyed {
  const kind = kindOf(value);
  if (kind === null) return noKeys;
  if (kind === kinds.map || kind === kinds.OrderedMap) return value as Keyed;
  if (kind === kinds.record) {
    const record = value as Readonly<Record<string, unknown>>;
    return {
      keys: () => Object.keys(record),
      has: (key: string) => Object.hasOwn(record, key),
      get: (key: string) => record[key],
    };
  }
  const set = value as ReadonlySet<unknown>;
  return { keys: () => set.keys(), has: (key) => set.has(key), get: (key) => key };
}
