/**
 * Each store works with each network, snapshots included. A restart leaves no entries before the
 * snapshot, so the late node needs that snapshot. The state has a Set, which is no plain value.
 */
import { firstValueFrom, ReplaySubject, share } from 'rxjs';
import type { TestContext } from 'vitest';
import { describe, it } from 'vitest';
import { room } from '../../../adapters/node/room/room.js';
import { worst } from '../../codec/awkward.js';
import { inCampaign } from '../../search.js';
import type { Connect, Open } from './parts.js';
import { composable } from './parts.js';
import { range, Trio } from './trio.js';

const { stores, networks, channels } = await composable();
const oddCodec = worst();
const odd = await composable(() => oddCodec);

type State = { readonly seen: ReadonlySet<number> };
const program = {
  initialState: { seen: new Set<number>() } as State,
  reducer: ({ seen }: State, command: number) => ({
    state: { seen: new Set([...seen, command]) },
    result: null,
  }),
};
const after = (count: number): State => ({ seen: new Set(range(0, count)) });

async function expectLateNode(
  host: 'loop' | 'customReplica',
  newPlace: () => Open,
  newNetwork: () => Promise<Connect>,
  { expect, onTestFinished }: TestContext,
) {
  const trio = new Trio(
    host,
    () => newPlace(),
    await newNetwork(),
    () => program,
    onTestFinished,
  );
  await trio.found('c');
  await trio.dispatch(range(0, 12));
  await trio.stop('a', 'b');
  await trio.start('a', 'b');
  await trio.dispatch([12]);
  await trio.start('c');
  await expect.poll(() => trio.states()).toEqual([after(13), after(13), after(13)]);
  expect(trio.installed).toContain('c');

  await trio.stop('a', 'b', 'c');
  await trio.start('c');
  await expect.poll(() => trio.states()[0]?.seen.size).toBeGreaterThan(0);
  await trio.start('a');
  await trio.dispatch([13]);
  await expect.poll(() => trio.states()).toEqual([after(14), after(14)]);
}

describe.concurrent.each(Object.entries(stores))('%s', (_, newPlace) => {
  describe.concurrent.each(Object.entries(networks))('on %s', (_, newNetwork) => {
    it.concurrent.for(['loop', 'customReplica'] as const)(
      'in a %s: a late node gets a snapshot, and restarts from it',
      (host, context) => expectLateNode(host, newPlace, newNetwork, context),
    );
  });

  it.concurrent.for(Object.entries(channels))(
    'in a room on $0: a newcomer gets a snapshot, and restarts from it',
    async ([, newChannel], { expect, onTestFinished }) => {
      const open = await newChannel();
      const enter = async (place: Open, create: boolean) => {
        const store = await place();
        const options = {
          name: 'r',
          create,
          mayVote: false,
          snapshotEvery: { entries: 5 },
          timeoutMs: 60_000,
        };
        const room$ = room({
          ...program,
          ...options,
          channels: open(),
          store: store as never,
        }).pipe(share({ connector: () => new ReplaySubject(1) }));
        const running = room$.subscribe();
        const close = () => (running.unsubscribe(), store.close());
        onTestFinished(close);
        return { ...(await firstValueFrom(room$)), close, snapshot: store.recovered.snapshot };
      };
      const [ofHost, ofGuest] = [newPlace(), newPlace()];
      const first = await enter(ofHost, true);
      for (const command of range(0, 12)) await first.dispatch(command);
      await first.close();

      const host = await enter(ofHost, true);
      const guest = await enter(ofGuest, false);
      expect(await guest.read((state) => state)).toEqual(after(12));
      await guest.close();

      const returned = await enter(ofGuest, false);
      await returned.dispatch(12);
      expect([host.snapshot, returned.snapshot]).not.toContain(null);
      expect(await returned.read((state) => state)).toEqual(after(13));
    },
  );
});

/** The parts of the guide, and a `diskStore` without a codec, always use `valueCodec`. */
describe.concurrent.each(['memoryStore', 'diskStore', 'indexedDbStore'] as const)(
  '%s with an awkward codec',
  (store) => {
    describe.concurrent.each([
      'memoryNetwork',
      'rxjs/webSocket',
      'broadcastChannel',
      'websocketNetwork',
    ] as const)('on %s', (network) => {
      it.concurrent.for(['loop', ...inCampaign('customReplica' as const)] as const)(
        'in a %s: a late node gets a snapshot, and restarts from it',
        (host, context) => expectLateNode(host, odd.stores[store], odd.networks[network], context),
      );
    });
  },
);
