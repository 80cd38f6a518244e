/**
 * V8 copies a frozen array item by item in these methods, which is about 40 times slower than for
 * another array. A spread has no such penalty, so a large array gets methods that spread it first.
 */
const minItems = 256;

type List = readonly unknown[];
type Name = 'with' | 'toSpliced' | 'toReversed' | 'slice';

const methods: PropertyDescriptorMap = {
  with: /* @__PURE__ */ onSpread('with'),
  toSpliced: /* @__PURE__ */ onSpread('toSpliced'),
  toReversed: /* @__PURE__ */ onSpread('toReversed'),
  slice: /* @__PURE__ */ onSpread('slice'),
};

function onSpread(name: Name): PropertyDescriptor {
  const native = Reflect.get(Array.prototype, name) as () => unknown;
  function method(this: List, ...args: unknown[]): unknown {
    // A draft of immer is extensible, and makes a draft of each item that is read.
    const gains = !Object.isExtensible(this) && (name !== 'slice' || isLongSlice(this, args));
    const items = gains ? [...this] : this;
    // Unlike a spread, `slice` keeps holes.
    const mayHaveHoles = gains && name === 'slice' && items.includes(undefined);
    return Reflect.apply(native, mayHaveHoles ? this : items, args);
  }
  // A Proxy may wrap the value of a getter, but not that of a frozen field.
  return { get: () => method };
}

function isLongSlice({ length }: List, [start = 0, end = length]: unknown[]): boolean {
  const placeOf = (at: number): number => (at < 0 ? length + at : Math.min(at, length));
  return placeOf(end as number) - placeOf(start as number) > length >> 3;
}

/** Call it before the array is frozen. The methods are not enumerable. */
export function addFastCopies(array: object, items: number): void {
  const isPlain = items >= minItems && Object.getPrototypeOf(array) === Array.prototype;
  if (!isPlain || !Object.isExtensible(array)) return;
  const first: unknown = Reflect.get(array, 0);
  // V8 would freeze an array with fields that has only ever held numbers as a slow dictionary.
  if (typeof first === 'number' && Reflect.set(array, 0, null)) Reflect.set(array, 0, first);
  Object.defineProperties(array, methods);
}
