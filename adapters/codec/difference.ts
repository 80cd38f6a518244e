/** Compares two values by their content, and says where they differ. */
import { isOrderedImmutable } from './immutable.js';

export interface Difference {
  /** Such as `.items[2].price`. Empty for the values themselves. */
  readonly path: string;
  /** A missing field is undefined. */
  readonly one: unknown;
  readonly other: unknown;
}

export interface Rules {
  /** Whether two values that are not identical count as equal. Undefined: compare their content. */
  readonly judge?: (one: unknown, other: unknown) => boolean | undefined;
  /** `mayBeAdded`: only the fields count that the first value has, and that are not undefined. */
  readonly keys?: 'inOrder' | 'mayBeAdded' | 'withSymbols';
}

/**
 * Returns a place where two values differ, or null. It skips the parts that both share, so two
 * successors of a large state are compared quickly. By default, the order of items counts, but not
 * that of an object's keys, nor its class or private fields. Two functions count as equal.
 */
export function differenceOf(one: unknown, other: unknown, rules: Rules = {}): Difference | null {
  const pair = new Comparison(rules).run(one, other);
  if (pair === null) return null;
  let path = '';
  for (let each = pair; each.parent !== null; each = each.parent) path = stepTo(each.key) + path;
  return { path, one: pair.one, other: pair.other };
}

/** A step of a path, such as `.price`, `[2]` or `["first name"]`. */
export function stepTo(key: unknown): string {
  if (typeof key !== 'string') return `[${String(key)}]`;
  return /^[a-z_$][\w$]*$/i.test(key) ? `.${key}` : `[${JSON.stringify(key.slice(0, 80))}]`;
}

/** Such as `Date`, for an object of any realm. */
export function tagOf(value: object): string {
  return Object.prototype.toString.call(value).slice(8, -1);
}

interface Pair {
  readonly one: unknown;
  readonly other: unknown;
  readonly key: unknown;
  readonly parent: Pair | null;
  /** Only one of the objects has this key. */
  readonly isMissing: boolean;
}

/** A Map, a Set, or a collection of `immutable`. */
interface Collection {
  readonly size: number | undefined;
  entries(): Iterable<readonly [unknown, unknown]>;
  has(key: unknown): boolean;
  get(key: unknown): unknown;
}

/** Most values have fewer objects, and need no table of visited pairs. */
const maxUnlisted = 256;

const boxes = ['Date', 'Number', 'String', 'Boolean', 'BigInt', 'Symbol'];

class Comparison {
  private readonly rest: Pair[] = [];
  private objects = 0;
  private partners: Map<object, object> | undefined;
  private morePartners: Map<object, Set<object>> | undefined;

  /** `byLayout`: compares the collections of `immutable` by their fields, not by their items. */
  constructor(
    private readonly rules: Rules,
    private readonly byLayout = false,
  ) {}

  run(one: unknown, other: unknown): Pair | null {
    this.add(null, null, one, other);
    for (let pair = this.rest.pop(); pair !== undefined; pair = this.rest.pop()) {
      if (pair.isMissing || !this.addParts(pair)) return pair;
    }
    return null;
  }

  private add(parent: Pair | null, key: unknown, one: unknown, other: unknown): void {
    if (!Object.is(one, other)) this.rest.push({ one, other, key, parent, isMissing: false });
  }

  /** Returns false if the two differ at this level. */
  private addParts(pair: Pair): boolean {
    const { one, other } = pair;
    const verdict = this.rules.judge?.(one, other);
    if (verdict !== undefined) return verdict;
    if (typeof one === 'function') return typeof other === 'function';
    if (typeof one !== 'object' || typeof other !== 'object' || !one || !other) return false;
    if (this.isVisited(one, other)) return true;
    if (Array.isArray(one)) return Array.isArray(other) && this.addItems(pair, one, other);
    if (one.constructor === Object && other.constructor === Object) {
      return this.addFields(pair, one, other);
    }
    const [marks, otherMarks] = [marksOf(one), marksOf(other)];
    if (marks.length + otherMarks.length > 0) {
      return marks.join() === otherMarks.join() && this.addImmutable(pair, one, other, marks);
    }
    const tag = tagOf(one);
    if (tag !== tagOf(other)) return false;
    if (ArrayBuffer.isView(one) || tag.endsWith('ArrayBuffer')) return hasSameBytes(one, other);
    if (boxes.includes(tag)) return Object.is(one.valueOf(), other.valueOf());
    if (tag === 'RegExp' || tag === 'URL' || tag === 'URLSearchParams') {
      return (one as RegExp).toString() === (other as RegExp).toString();
    }
    if (tag === 'Error' || tag === 'DOMException') {
      for (const key of ['name', 'message', 'cause', 'errors']) {
        this.add(pair, key, one[key as never], other[key as never]);
      }
    }
    const isCollection = tag === 'Map' || tag === 'Set';
    if (isCollection && !this.addEntries(pair, one as Collection, other as Collection))
      return false;
    return this.addFields(pair, one, other);
  }

  /** Ends the walk through cycles, and through parts that occur many times. */
  private isVisited(one: object, other: object): boolean {
    this.objects += 1;
    if (this.objects <= maxUnlisted) return false;
    const first = (this.partners ??= new Map<object, object>()).get(one);
    if (first === undefined) this.partners.set(one, other);
    if (first === undefined || first === other) return first === other;
    const more = (this.morePartners ??= new Map<object, Set<object>>()).get(one) ?? new Set();
    this.morePartners.set(one, more);
    return more.size === more.add(other).size;
  }

  private addItems(pair: Pair, one: readonly unknown[], other: readonly unknown[]): boolean {
    if (one.length !== other.length) return false;
    for (let at = one.length - 1; at >= 0; at -= 1) this.add(pair, at, one[at], other[at]);
    return true;
  }

  private addFields(parent: Pair, one: object, other: object): boolean {
    const keys = this.keysOf(one);
    const mayBeAdded = this.rules.keys === 'mayBeAdded';
    const others = mayBeAdded ? keys : this.keysOf(other);
    if (keys.length !== others.length || keys.some((key, at) => key !== others[at])) {
      const key =
        keys.find((each) => !isField(other, each)) ?? others.find((each) => !isField(one, each));
      if (key !== undefined) {
        const values = { one: one[key as never], other: other[key as never] };
        this.rest.push({ ...values, key, parent, isMissing: true });
        return true;
      }
      if (this.rules.keys === 'inOrder') return false;
    }
    for (let at = keys.length - 1; at >= 0; at -= 1) {
      const key = keys[at] as never;
      const field: unknown = one[key];
      if (!mayBeAdded || field !== undefined) this.add(parent, key, field, other[key]);
    }
    return true;
  }

  private keysOf(value: object): readonly (string | symbol)[] {
    if (this.rules.keys !== 'withSymbols') return Object.keys(value);
    return Reflect.ownKeys(value).filter((key) => isField(value, key));
  }

  private addEntries(pair: Pair, one: Collection, other: Collection): boolean {
    if ((one.size ?? other.size) !== (other.size ?? one.size)) return false;
    const others = other.entries()[Symbol.iterator]();
    let at = 0;
    for (const [key, value] of one.entries()) {
      const next = others.next();
      if (next.done === true) return false;
      this.add(pair, Object(key) === key ? at : key, value, next.value[1]);
      this.add(pair, at, key, next.value[0]);
      at += 1;
    }
    return others.next().done === true;
  }

  /**
   * Two successors of a collection share most of their inner objects, so their layout is compared
   * first. Equal layouts have equal items. Other layouts may have them too.
   */
  private addImmutable(pair: Pair, one: object, other: object, marks: string[]): boolean {
    const isEndless = (one as Collection).size === Infinity;
    const isLazy = marks.includes('SEQ') && !isEndless;
    const layouts = [layoutOf(one), layoutOf(other)] as const;
    if (this.byLayout) return !isLazy && this.addFields(pair, ...layouts);
    if (!isLazy && new Comparison(this.rules, true).run(one, other) === null) return true;
    if (isEndless) return false;
    if (marks.includes('ORDERED') || marks.includes('SEQ') || marks.includes('RECORD')) {
      return this.addEntries(pair, one as Collection, other as Collection);
    }
    return this.addUnordered(pair, one as Collection, other as Collection);
  }

  private addUnordered(pair: Pair, one: Collection, other: Collection): boolean {
    if (one.size !== other.size) return false;
    const unmatched = [...other.entries()].filter(([key]) => !one.has(key));
    for (const entry of one.entries()) {
      const [key, value] = entry;
      if (other.has(key)) {
        this.add(pair, Object(key) === key ? '…' : key, value, other.get(key));
        continue;
      }
      const at = unmatched.findIndex((each) => differenceOf(entry, each, this.rules) === null);
      if (at < 0) return false;
      unmatched.splice(at, 1);
    }
    return true;
  }
}

function isField(value: object, key: string | symbol): boolean {
  return Object.prototype.propertyIsEnumerable.call(value, key);
}

const allMarks = ['RECORD', 'SEQ', 'ORDERED', 'KEYED', 'INDEXED', 'LIST', 'STACK', 'MAP', 'SET'];

/** The marker properties by which `immutable` tells its types apart. None for other objects. */
export function marksOf(value: object): string[] {
  if (!('@@__IMMUTABLE_ITERABLE__@@' in value || '@@__IMMUTABLE_RECORD__@@' in value)) return [];
  return allMarks.filter((mark) => Reflect.get(value, `@@__IMMUTABLE_${mark}__@@`) === true);
}

/**
 * An OrderedMap or OrderedSet has a List with all its entries. Its other part is a hash table, in
 * which the place of an object depends on its identity.
 */
function layoutOf(collection: object): object {
  if (!isOrderedImmutable(collection) || '@@__IMMUTABLE_LIST__@@' in collection) return collection;
  const inner = Object.values(collection).find(
    (part): part is object => Object(part) === part && isOrderedImmutable(part as object),
  );
  return inner === undefined ? collection : layoutOf(inner);
}

function hasSameBytes(one: object, other: object): boolean {
  const [a, b] = [viewOf(one), viewOf(other)];
  const { byteLength } = a;
  if (byteLength !== b.byteLength) return false;
  let at = 0;
  while (at + 4 <= byteLength && a.getInt32(at, true) === b.getInt32(at, true)) at += 4;
  while (at < byteLength && a.getUint8(at) === b.getUint8(at)) at += 1;
  if (at === byteLength || !tagOf(one).startsWith('Float')) return at === byteLength;
  // The bytes of NaN depend on how it was computed.
  return (one as Float64Array).every((each, index) => Object.is(each, other[index as never]));
}

function viewOf(bytes: object): DataView {
  return ArrayBuffer.isView(bytes)
    ? new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
    : new DataView(bytes as ArrayBuffer);
}
