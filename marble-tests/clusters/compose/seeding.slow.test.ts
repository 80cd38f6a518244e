/** Clusters that start on what `seedStore` has written. */
import { List, OrderedMap } from 'immutable';
import { describe, expect, it } from 'vitest';
import { stateCodec, valueCodec } from '../../../adapters/codec/index.js';
import { saveAndLoad, seedStore } from '../../../adapters/storage/index.js';
import { origin } from '../../../lib/index.js';
import type { Open } from './parts.js';
import { composable } from './parts.js';
import type { Program } from './trio.js';
import { range, Trio } from './trio.js';

const { stores, networks } = await composable();

type Lots = OrderedMap<number, List<number>>;

const lots = {
  initialState: OrderedMap<number, List<number>>(),
  reducer: (state: Lots, lot: number) => ({ state: state.set(lot, List([lot])), result: null }),
};
const lotsOf = (numbers: number[]): Lots => OrderedMap(numbers.map((lot) => [lot, List([lot])]));
const values = valueCodec<never>();
const programs = {
  plain: () => lots,
  'no snapshots': () => ({ ...lots, snapshotEvery: { entries: 1000 } }),
  pack: () => ({
    ...lots,
    pack: (commands: unknown) => values.encode(commands as never),
    unpack: (bytes: Uint8Array) => values.decode(bytes),
  }),
  saveAndLoad: ({ snapshots }) => ({ ...lots, ...saveAndLoad(snapshots as never) }),
} satisfies Record<string, (...store: Parameters<Program<Lots>>) => unknown>;

type Wiring = readonly [
  host: 'loop' | 'customReplica',
  store: keyof typeof stores,
  program: keyof typeof programs,
];

async function newTrio([host, store, program]: Wiring) {
  const places = [stores[store](), stores[store](), stores[store]()] as const;
  const rest = [...places];
  const network = program === 'saveAndLoad' ? networks.websocketNetwork : networks.memoryNetwork;
  const next = (): Open => rest.shift() as Open;
  const trio = new Trio(host, next, await network(), programs[program] as Program<Lots>);
  const expectAll = (numbers: number[], nodes: number) =>
    expect
      .poll(() => trio.states().map((state) => state.equals(lotsOf(numbers))))
      .toEqual(new Array(nodes).fill(true));
  return { trio, places, expectAll };
}

/** Node a has the commands 0 to 12. It is a voter of a, b and c. */
async function lostCluster(wiring: Wiring) {
  const { trio, places, expectAll } = await newTrio(wiring);
  await trio.start('a', 'b', 'c');
  await trio.dispatch(range(0, 13));
  await expectAll(range(0, 13), 3);
  await trio.stop('a', 'b', 'c');
  return places[0]();
}

describe.each<Wiring>([
  ...Object.keys(stores).map((store) => ['loop', store, 'plain'] as Wiring),
  ['loop', 'diskStore', 'no snapshots'],
  ['loop', 'diskStore', 'pack'],
  ['loop', 'diskStore without a codec', 'saveAndLoad'],
  ['customReplica', 'memoryStore', 'plain'],
  ['customReplica', 'diskStore', 'plain'],
])('%s on %s, %s', (...wiring) => {
  it('goes on from a survivor, alone in spite of initialVoters, and as three', async () => {
    const survivor = await lostCluster(wiring);
    for (const voters of [['a'], ['a', 'b', 'c']] as const) {
      const { trio, places, expectAll } = await newTrio(wiring);
      for (const open of places.slice(0, voters.length)) {
        await seedStore(await open(), survivor, voters);
      }
      await trio.start(...voters);
      await trio.dispatch([13]);
      await expectAll(range(0, 14), voters.length);
      await trio.stop(...voters);
    }
    await survivor.close();
  });
});

describe.each<Wiring>([
  ...Object.keys(stores).map((store) => ['loop', store, 'plain'] as Wiring),
  ['loop', 'diskStore without a codec', 'saveAndLoad'],
])('%s on %s, %s', (...wiring) => {
  it.each([{ term: 2, index: 30 }, origin, { term: 0, index: 1 }])(
    'goes on from an encoded state at %o, and sends it to an empty node',
    async (position) => {
      const old = await newTrio(wiring);
      await old.trio.found('c');
      await old.trio.dispatch([0, 1]);
      await old.expectAll([0, 1], 2);
      const bytes = stateCodec(values).encode(old.trio.states()[0] as never);
      await old.trio.stop('a', 'b');

      const { trio, places, expectAll } = await newTrio(wiring);
      for (const open of places.slice(0, 2)) {
        // Also collections that no state machine has seen, as in an import.
        const data =
          position === origin ? (lotsOf([0, 1]) as never) : stateCodec(values).decode(bytes);
        await seedStore(await open(), { position, data }, ['a', 'b']);
      }
      await trio.start('a', 'b');
      await trio.dispatch([2]);
      await trio.addLearner('c');
      await expectAll([0, 1, 2], 3);
      expect(trio.installed).toContain('c');
    },
  );
});
