/** The snapshots that one version encodes with a codec, in the stores and nodes of another. */
import 'fake-indexeddb/auto';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pipe, Subject, Subscription, tap } from 'rxjs';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import type { Codec } from '../../adapters/codec/values.js';
import type { Room } from '../../adapters/node/room/room.js';
import type { Action } from '../../lib/index.js';
import { freeAddresses } from '../free-addresses.js';
import { fakeLocks } from '../storage/fake-locks.js';
import { partsOf } from './parts.js';
import { expectedAfter, type Sample, samples, stateAfter, withOrder, words } from './states.js';
import { baseline, bothWays, current, releasesWithStateCodec, type Version } from './versions.js';

const scratch = mkdtempSync(join(tmpdir(), 'rxraft-'));
const newPlace = (): string => mkdtempSync(join(scratch, 'node-'));
beforeAll(() => void vi.stubGlobal('navigator', { locks: fakeLocks() }));
afterAll(() => rmSync(scratch, { recursive: true }));

type Store =
  | 'diskStore'
  | 'diskStore, no codec'
  | 'diskStore, saveAndLoad'
  | 'diskStore, saveAndLoad, no codec'
  | 'indexedDbStore';

interface Setup {
  readonly state: keyof typeof samples;
  readonly store: Store;
  readonly network: 'websocketNetwork' | 'channelNetwork';
}

const overSockets: readonly (readonly [Setup['state'], Store])[] = [
  ['Maps and Sets', 'diskStore'],
  ['Maps and Sets', 'diskStore, no codec'],
  ['Maps and Sets', 'diskStore, saveAndLoad'],
  ['Maps and Sets', 'diskStore, saveAndLoad, no codec'],
  ['Maps and Sets', 'indexedDbStore'],
  ['a Map of several pieces', 'diskStore'],
  ['collections of immutable', 'diskStore'],
  ['collections of immutable', 'diskStore, saveAndLoad, no codec'],
  ['collections of immutable', 'indexedDbStore'],
  ['a state with its own codec', 'diskStore'],
];

const socketSetups = overSockets.map(([state, store]): Setup => ({
  state,
  store,
  network: 'websocketNetwork',
}));

/** A channel can't send the files of `saveAndLoad`. */
const channelSetups = socketSetups
  .filter(({ store }) => !store.includes('saveAndLoad'))
  .map((setup): Setup => ({ ...setup, network: 'channelNetwork' }));

/** Returns a function that starts the only voter `a` or the learner `b`, on the data in `place`. */
async function groupOf(setup: Setup) {
  const [a = '', b = ''] = await freeAddresses(2);
  const addresses: Record<string, string> = { a, b };
  const relay$ = new Subject<string>();
  const { codec, ...sample }: Sample = samples[setup.state];
  const hasFiles = setup.store.includes('saveAndLoad');
  const hasCodec = !setup.store.includes('no codec');

  return async (version: Version, id: 'a' | 'b', place: string) => {
    const parts = await partsOf(version);
    const common = { cluster: 'words', commands: parts.valueCodec<readonly string[]>() };
    const snapshots = codec ?? parts.valueCodec();
    // The types allow no codec only with `saveAndLoad`, but JavaScript allows it in each case.
    const given = (hasCodec ? snapshots : undefined) as Codec<unknown>;
    const disk =
      setup.store === 'indexedDbStore'
        ? null
        : await parts.diskStore({ ...common, snapshots: given, node: id, folder: place });
    const store =
      disk ?? (await parts.indexedDbStore({ ...common, snapshots, node: id, database: place }));

    const server = createServer().listen(Number(addresses[id]?.split(':')[1]), '127.0.0.1');
    await once(server, 'listening');
    const network =
      setup.network === 'channelNetwork'
        ? parts.channelNetwork({ ...common, id, snapshots, channels: parts.subjectChannel(relay$) })
        : parts.websocketNetwork({
            ...common,
            id,
            snapshots: disk && (hasFiles || !hasCodec) ? disk.snapshots : snapshots,
            peers: (peer) => addresses[peer],
            sockets: parts.acceptPeers(server),
          });

    const files = disk && hasFiles ? parts.saveAndLoad(disk.snapshots) : {};
    const machine = parts.stateMachine({ ...sample, ...files });
    const core = parts.raft<readonly string[]>({
      id,
      ...(id === 'a' && { initialVoters: ['a'] }),
      // With the default, a write that takes 200 ms on a busy machine deposes the leader.
      limits: { trailingEntries: 0, maxHeartbeatsWithoutQuorum: 3000 },
      ...store.recovered,
    });
    const clock = parts.clock({ electionTimeoutMs: { minimum: 50, jitter: 10 }, heartbeatMs: 20 });
    const adapters = { clock, storage: store.storage, network, stateMachine: machine.adapter };
    const actions: Action[] = [];
    // Without an error handler, a failure of the node fails the run.
    const running = parts.loop(core, adapters).subscribe((action) => actions.push(action));
    const stop = async (): Promise<void> => {
      running.unsubscribe();
      await store.close();
      await new Promise((resolve) => server.close(resolve));
    };
    onTestFinished(stop);
    if (id === 'a') await vi.waitFor(machine.read, { timeout: 60_000, interval: 10 });
    return { machine, actions, recovered: store.recovered, stop };
  };
}

interface Move {
  readonly word: string;
  readonly padding?: string;
}

const often = { interval: 10 };

/** Dispatches the last word when the store has got a snapshot, which is thus durable afterwards. */
async function dispatchWords(
  dispatch: (word: string) => Promise<unknown>,
  actions: readonly Action[],
  takeSnapshot?: () => void,
): Promise<void> {
  for (const word of words.slice(0, -1)) await dispatch(word);
  takeSnapshot?.();
  const hasSnapshot = () => actions.some((each) => each.type === 'persist' && each.snapshot);
  await expect.poll(hasSnapshot, often).toBe(true);
  await dispatch(words.at(-1) ?? '');
}

/** A store for `customReplica` and rooms, and the actions that it gets. */
async function openDisk(version: Version, node: string, folder: string) {
  const { byteCodec, diskStore } = await partsOf(version);
  const codecs = { commands: byteCodec, snapshots: byteCodec };
  const disk = await diskStore({ ...codecs, cluster: 'words', node, folder });
  const actions: Action[] = [];
  const storage: typeof disk.storage = (action$) =>
    action$.pipe(
      tap((action) => actions.push(action)),
      disk.storage,
    );
  return { store: { ...disk, storage }, actions };
}

/** The data of each release opens, and the baseline also opens that of this version. */
const openings = [
  ...releasesWithStateCodec.map((from) => ({ from, to: current })),
  { from: current, to: baseline },
];

describe.each(openings)('stored by $from.number, opened by $to.number', ({ from, to }) => {
  /** The version of the other nodes afterwards. */
  const peer = from === baseline || from === current ? from : to;

  it.each(socketSetups)('$state in $store: the store opens, and continues', async (setup) => {
    const start = await groupOf(setup);
    const place = newPlace();
    const writer = await start(from, 'a', place);
    await dispatchWords(writer.machine.dispatch, writer.actions, writer.machine.takeSnapshot);
    await writer.stop();

    const { machine, recovered } = await start(to, 'a', place);
    expect(recovered.snapshot).toBeTruthy();
    expect(await machine.dispatch('honey')).toBe(5);
    expect(withOrder(machine.state)).toEqual(
      expectedAfter(samples[setup.state], [...words, 'honey']),
    );
  });

  it.each(['Maps and Sets', 'a Map of several pieces'] as const)(
    '%s: stateCodec decodes the bytes',
    async (name) => {
      const [writer, reader] = [await partsOf(from), await partsOf(to)];
      const bytes = writer.stateCodec(writer.valueCodec()).encode(stateAfter(samples[name], words));
      const state = reader.stateCodec(reader.valueCodec()).decode(bytes);
      expect(withOrder(state)).toEqual(expectedAfter(samples[name], words));
    },
  );

  const sample = samples['Maps and Sets'];
  const options = { ...sample, snapshotEvery: { commands: 4 }, timeoutMs: 60_000 };

  it('a customReplica on diskStore opens, and forwards to its leader', async () => {
    const relay$ = new Subject<string>();
    const folders = { a: newPlace(), b: newPlace() };
    const start = async (version: Version, id: 'a' | 'b') => {
      const { byteCodec, channelNetwork, customReplica, subjectChannel } = await partsOf(version);
      const { store, actions } = await openDisk(version, id, folders[id]);
      const network = channelNetwork({
        cluster: 'words',
        id,
        commands: byteCodec,
        snapshots: byteCodec,
        channels: subjectChannel(relay$),
      });
      const node = customReplica({
        ...options,
        id,
        initialVoters: ['a', 'b'],
        priority: id === 'a' ? 1 : 'never',
        store,
        network: pipe(
          tap(() => undefined),
          network,
        ),
        streams: network.streams,
      });
      onTestFinished(() => node.stop());
      return { node, actions, recovered: store.recovered };
    };
    const [leader, follower] = [await start(from, 'a'), await start(from, 'b')];
    await dispatchWords((word) => follower.node.dispatch(word), follower.actions);
    await Promise.all([leader.node.stop(), follower.node.stop()]);

    const other = await start(peer, 'a');
    const { node, recovered } = await start(to, 'b');
    expect(recovered.snapshot).toBeTruthy();
    expect(await node.dispatch('honey')).toBe(5);
    const expected = expectedAfter(sample, [...words, 'honey']);
    expect([await node.read(withOrder), await other.node.read(withOrder)]).toEqual([
      expected,
      expected,
    ]);
  });

  it('a room on diskStore opens, and sends its snapshot to a newcomer', async () => {
    const relay$ = new Subject<string>();
    const enter = async (version: Version, folder: string, create: boolean) => {
      const { room, subjectChannel } = await partsOf(version);
      const { store, actions } = await openDisk(version, 'member', folder);
      const applied = new Set<string>();
      const reducer = (state: unknown, { word }: Move) => {
        applied.add(word);
        return sample.reducer(state, word);
      };
      const own = { name: 'words', create, mayVote: create, channels: subjectChannel(relay$) };
      const tab = new Subscription();
      const close = async (): Promise<void> => {
        tab.unsubscribe();
        await store.close();
      };
      onTestFinished(close);
      const game = await new Promise<Room<unknown, Move, number>>((next, error) =>
        tab.add(room({ ...options, ...own, reducer, store }).subscribe({ next, error })),
      );
      return { game, applied, actions, recovered: store.recovered, close };
    };
    const folder = newPlace();
    const founder = await enter(from, folder, true);
    // A room keeps 256 KiB of its log, so a newcomer can't get the first move from there.
    const move = (word: string) =>
      founder.game.dispatch({ word, padding: word === words[0] ? '.'.repeat(300_000) : '' });
    await dispatchWords(move, founder.actions);
    await founder.close();

    const host = await enter(to, folder, true);
    expect(host.recovered.snapshot).toBeTruthy();
    expect(host.game.id).toBe(founder.game.id);
    const newcomer = await enter(peer, newPlace(), false);
    expect(await newcomer.game.dispatch({ word: 'honey' })).toBe(5);
    const expected = expectedAfter(sample, [...words, 'honey']);
    for (const { game } of [host, newcomer]) expect(await game.read(withOrder)).toEqual(expected);
    expect(newcomer.applied).not.toContain(words[0]);
  });
});

describe.each(bothWays)('sent by $from.number to $to.number', ({ from, to }) => {
  it.each([...socketSetups, ...channelSetups])(
    '$state in $store: a late node gets the snapshot over $network',
    async (setup) => {
      const start = await groupOf(setup);
      const leader = await start(from, 'a', newPlace());
      await dispatchWords(leader.machine.dispatch, leader.actions, leader.machine.takeSnapshot);
      const late = await start(to, 'b', newPlace());
      const { clusterOf } = await partsOf(from);
      await leader.machine.changeConfig({ ...clusterOf(['a']), nonVoters: ['b'] });

      await expect.poll(() => late.machine.appliedIndex, often).toBe(leader.machine.appliedIndex);
      expect(late.actions.map(({ type }) => type)).toContain('restore');
      expect(withOrder(late.machine.state)).toEqual(expectedAfter(samples[setup.state], words));
    },
  );
});
