/** Reducers whose states need more than plain values in a snapshot. */
import { isCollection, List, OrderedMap, OrderedSet } from 'immutable';
import type { Codec } from '../../adapters/codec/values.js';

export interface Sample {
  readonly initialState: unknown;
  readonly reducer: (state: unknown, word: string) => { state: unknown; result: number };
  /** Default: `valueCodec()`. */
  readonly codec?: Codec<unknown>;
}

/** They are not sorted, so a decoder that sorts keys gives another state. */
export const words = ['tea', 'milk', 'café', '10', '9', 'bread'];

function sampleOf<State>(initialState: State, add: (state: State, word: string) => State): Sample {
  const reducer = (state: unknown, word: string) => ({
    state: add(state as State, word),
    result: word.length,
  });
  return { initialState, reducer };
}

const detailsOf = (word: string) => ({
  at: new Date(word.length),
  bytes: new TextEncoder().encode(word),
  cents: 2n ** 60n + BigInt(word.length),
  letters: new Set(word),
});

export const samples = {
  'Maps and Sets': sampleOf(
    { details: new Map<string, unknown>(), lengths: new Set<number>() },
    ({ details, lengths }, word) => ({
      details: new Map(details).set(word, detailsOf(word)),
      lengths: new Set(lengths).add(word.length),
    }),
  ),
  'a Map of several pieces': sampleOf(new Map<string, string>(), (texts, word) =>
    new Map(texts).set(word, word.repeat(50_000)),
  ),
  'collections of immutable': sampleOf(OrderedMap<string, unknown>(), (all, word) =>
    all.set(word, List([OrderedSet(new Set(word)), new Map([[word.length, null]])])),
  ),
  'a state with its own codec': {
    ...sampleOf<readonly string[]>([], (all, word) => [...all, word]),
    codec: {
      encode: (all) => new TextEncoder().encode((all as string[]).join('\n')),
      decode: (bytes) => new TextDecoder().decode(bytes).split('\n'),
    },
  },
} satisfies Record<string, Sample>;

/** Turns each collection into its class and entries, because `toEqual` ignores a Map's order. */
export function withOrder(value: unknown): unknown {
  if (isCollection(value) || value instanceof Map || value instanceof Set) {
    return [value.constructor.name, ...Array.from<unknown, unknown>(value, withOrder)];
  }
  if (Array.isArray(value)) return value.map(withOrder);
  const isRecord = value instanceof Object && value.constructor === Object;
  return isRecord ? { fields: Object.entries(value).map(withOrder) } : value;
}

export function stateAfter({ initialState, reducer }: Sample, all: readonly string[]): unknown {
  return all.reduce((state, word) => reducer(state, word).state, initialState);
}

/** The state after these commands, in the form of `withOrder`. */
export function expectedAfter(sample: Sample, all: readonly string[]): unknown {
  return withOrder(stateAfter(sample, all));
}
