/** Reducers that only the first release allows. Each keeps a list of numbers. */
import type { Codec } from '../../adapters/codec/values.js';

export interface Items {
  readonly items: number[];
}

interface Program {
  readonly initialState: Items;
  readonly reducer: (state: Items, items: number[]) => { state: Items; result: unknown };
  readonly codecs?: { readonly states: Codec<Items> };
}

class Basket {
  readonly #items: number[];

  constructor(items: number[]) {
    this.#items = items;
  }

  get items(): number[] {
    return this.#items;
  }

  with(items: number[]): Basket {
    return new Basket([...this.#items, ...items]);
  }
}

/** The result of the command `[0]` can't be encoded. */
const resultOf = ([first]: number[]): unknown => (first === 0 ? Symbol() : first);

export const withClass = (): Program => ({
  initialState: new Basket([]),
  reducer: (state, items) => {
    if (!(state instanceof Basket)) throw new TypeError('the state has lost its class');
    return { state: state.with(items), result: resultOf(items) };
  },
  codecs: {
    states: {
      encode: ({ items }) => Uint8Array.from(items),
      decode: (bytes) => new Basket([...bytes]),
    },
  },
});

export const inPlace = (): Program => ({
  initialState: { items: [] },
  reducer: (state, items) => {
    const result = resultOf(items);
    state.items.push(...items.splice(0));
    return { state, result };
  },
});

export const programs = [
  ['a class', withClass],
  ['changes in place', inPlace],
] as const;
