/** Any codec whose `decode` undoes its `encode` works. See also `pairs.slow.test.ts`. */
import * as fc from 'fast-check';
import { OrderedMap } from 'immutable';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { Codec } from '../../../adapters/codec/values.js';
import { byteCodec, valueCodec } from '../../../adapters/codec/values.js';
import { plainValue } from '../../codec/arbitraries.js';
import { awkward, worst } from '../../codec/awkward.js';
import { sized } from '../../search.js';
import { composable } from './parts.js';
import type { Program } from './trio.js';
import { range, Trio } from './trio.js';

let codec: Codec<never> = valueCodec();
const { stores, networks } = await composable(() => codec);

type Wiring = readonly [keyof typeof stores, keyof typeof networks];

/**
 * Node c starts after a restart of the others, so it needs a snapshot and the entries after it.
 * Then all three restart. A command may be applied twice.
 */
async function expectOneState<State, Command>(
  [store, network]: Wiring,
  program: Program<State, Command>,
  commands: Command[],
  expected: unknown,
  shown = (state: State): unknown => state,
) {
  const trio = new Trio(
    'loop',
    () => stores[store](),
    await networks[network](),
    program,
    onTestFinished,
  );
  const expectAll = () =>
    expect.poll(() => trio.states().map(shown)).toEqual([expected, expected, expected]);
  await trio.found('c');
  await trio.dispatch(commands.slice(0, -3));
  await trio.stop('a', 'b');
  await trio.start('a', 'b');
  await trio.dispatch(commands.slice(-3));
  await trio.start('c');
  await expectAll();
  expect(trio.installed).toContain('c');
  await trio.stop('a', 'b', 'c');
  await trio.start('a', 'b', 'c');
  await expectAll();
  await trio.stop('a', 'b', 'c');
}

type Put = { readonly key: string; readonly value: unknown };
type Values = Readonly<Record<string, unknown>>;
const putting = (initial: unknown) => ({
  initialState: { initial } as Values,
  reducer: (state: Values, { key, value }: Put) => ({
    state: { ...state, [key]: value },
    result: null,
  }),
});

/** A codec may return a Buffer for a Uint8Array. */
const plainCopy = <T>(value: T): T => valueCodec<T>().decode(valueCodec<T>().encode(value));

describe.each(Object.entries(awkward))(
  'random commands and states, with a codec %s,',
  (_, newCodec) => {
    const expectRandomRuns = (wiring: Wiring, options: () => object) =>
      fc.assert(
        fc.property(
          plainValue,
          fc.array(plainValue, { minLength: 10, maxLength: 16 }),
          (initial, values) => {
            const commands = values.map((value, at) => ({ key: `k${at}`, value }));
            const { reducer, initialState } = putting(initial);
            const expected = commands.reduce(
              (state, put) => reducer(state, put).state,
              initialState,
            );
            return expectOneState(
              wiring,
              () => ({ reducer, initialState, ...options() }),
              commands,
              plainCopy(expected),
              plainCopy,
            );
          },
        ),
        { numRuns: sized({ gate: 1, campaign: 8 }), endOnFailure: true },
      );

    it.each<Wiring>([
      ['diskStore', 'websocketNetwork'],
      ['indexedDbStore', 'rxjs/webSocket'],
    ])('reach all nodes through %s and %s', async (...wiring) => {
      codec = newCodec();
      await expectRandomRuns(wiring, () => ({}));
    });

    it('reach all nodes through pack, unpack, save and load', async () => {
      codec = byteCodec as Codec<never>;
      const own = newCodec();
      const [encode, decode] = [
        (value: never) => own.encode(value),
        (bytes: Uint8Array) => own.decode(bytes),
      ];
      await expectRandomRuns(['memoryStore', 'broadcastChannel'], () => ({
        pack: encode,
        unpack: decode,
        save: encode,
        load: decode,
      }));
    });
  },
);

it('a snapshot of no bytes at all is stored and sent', async () => {
  const inner = worst();
  codec = {
    encode: (value) => (value === 0 ? new Uint8Array() : inner.encode(value)),
    decode: (bytes) => (bytes.length === 0 ? (0 as never) : inner.decode(bytes)),
  };
  const program = () => ({ initialState: 1, reducer: () => ({ state: 0, result: null }) });
  await expectOneState(['diskStore', 'websocketNetwork'], program, range(1, 13), 0);
});

describe('load gets what save returned, with an OrderedMap,', () => {
  type Lots = { readonly lots: OrderedMap<number, number>; readonly isLoaded?: boolean };
  const lots = {
    initialState: { lots: OrderedMap() } as Lots,
    reducer: (state: Lots, lot: number) => ({
      state: { ...state, lots: state.lots.set(-lot, lot) },
      result: null,
    }),
  };
  const converting = {
    save: (state: Lots) => ({ saved: state.lots }) as never,
    load: ({ saved }: { saved: Lots['lots'] }): Lots => ({ lots: saved }),
  };
  const shown = (state: Lots) => OrderedMap.isOrderedMap(state.lots) && [...state.lots.values()];

  it.each<Wiring>([
    ['memoryStore', 'memoryNetwork'],
    ['diskStore', 'memoryNetwork'],
    ['diskStore', 'websocketNetwork'],
    ['diskStore without a codec', 'broadcastChannel'],
    ['indexedDbStore', 'rxjs/webSocket'],
    ["the guide's store", "the guide's network"],
  ])('through %s and %s', async (...wiring) => {
    codec = valueCodec();
    await expectOneState(
      wiring,
      () => ({ ...lots, ...converting }),
      range(1, 13),
      range(1, 13),
      shown,
    );
  });

  it.each(['memoryNetwork', 'websocketNetwork'] as const)(
    'through a codec that converts the OrderedMap, and %s',
    async (network) => {
      const values = valueCodec<{ commands?: unknown; pairs?: [number, number][] }>();
      codec = {
        encode: (value: Lots) =>
          values.encode(Array.isArray(value) ? { commands: value } : { pairs: [...value.lots] }),
        decode: (bytes) => {
          const { commands, pairs } = values.decode(bytes);
          return (commands ?? { lots: OrderedMap(pairs) }) as never;
        },
      };
      await expectOneState(['diskStore', network], () => lots, range(1, 13), range(1, 13), shown);
    },
  );
});
