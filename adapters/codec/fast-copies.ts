/**
 * V8 copies a frozen array item by item in these methods, which is about 40 times slower than for
 * another array. A spread has no such penalty, so a large array gets methods that spread it first.
 */
const minItems = 256;

type Method = (this: readonly unknown[], ...args: unknown[]) => unknown;

const { slice } = Array.prototype;

const methods: PropertyDescriptorMap = {
  with: /* @__PURE__ */ onSpread('with'),
  toSpliced: /* @__PURE__ */ onSpread('toSpliced'),
  toReversed: /* @__PURE__ */ onSpread('toReversed'),
  slice: {
    value(this: readonly unknown[], start = 0, end = this.length): unknown {
      const count = end - start + (Number(end < 0) - Number(start < 0)) * this.length;
      const items = count > this.length >> 5 ? [...this] : null;
      // Unlike a spread, `slice` keeps holes.
      return slice.call(items?.includes(undefined) === false ? items : this, start, end);
    },
  },
};

function onSpread(name: 'with' | 'toSpliced' | 'toReversed'): { value: Method } {
  return {
    value(...args) {
      return (Array.prototype[name] as Method).apply([...this], args);
    },
  };
}

/** Call it before the array is frozen. The methods are not enumerable. */
export function addFastCopies(array: object, items: number): void {
  const isPlain = items >= minItems && Object.getPrototypeOf(array) === Array.prototype;
  if (isPlain && Object.isExtensible(array)) Object.defineProperties(array, methods);
}
