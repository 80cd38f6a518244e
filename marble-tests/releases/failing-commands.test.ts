/** The baseline logs commands that fail. This version must tell them from its own failures. */
import 'fake-indexeddb/auto';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { filter, firstValueFrom, lastValueFrom, of, Subject } from 'rxjs';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { memoryNetwork } from '../../adapters/network/memory-network.js';
import { at, entriesAfter, logOf } from '../../adapters/tools/testing/alphabet.js';
import type { RaftStatus, StorageAction } from '../../lib/index.js';
import { Node } from '../../lib/node.js';
import { freeAddresses } from '../free-addresses.js';
import { fakeLocks } from '../storage/fake-locks.js';
import { partsOf } from './parts.js';
import { baseline, current, type Version } from './versions.js';

const scratch = mkdtempSync(join(tmpdir(), 'rxraft-'));
const newPlace = (): string => mkdtempSync(join(scratch, 'node-'));
beforeAll(() => void vi.stubGlobal('navigator', { locks: fakeLocks() }));
afterAll(() => rmSync(scratch, { recursive: true }));

const stores = ['diskStore', 'indexedDbStore'] as const;
type StoreName = (typeof stores)[number];

async function openStore<C, S>(version: Version, name: StoreName, node: string, place: string) {
  const parts = await partsOf(version);
  const codecs = { commands: parts.valueCodec<C>(), snapshots: parts.valueCodec<S>() };
  const options = { ...codecs, cluster: 'sums', node };
  return name === 'diskStore'
    ? parts.diskStore<C, S>({ ...options, folder: place })
    : parts.indexedDbStore<C, S>({ ...options, database: place });
}

describe('triedAfter expires when the baseline appends in the same term', () => {
  const none = { type: 'persist', sequence: 1, hardState: null, snapshot: null } as const;
  const vote = { currentTerm: 2, votedFor: 'b' };
  const tried = { ...none, hardState: { ...vote, triedAfter: 1 }, entries: logOf(1, 2) };
  const untried = { ...none, entries: entriesAfter(at(2, 2), [2]) };

  it.each(stores)('in %s', async (name) => {
    const place = newPlace();
    const run = async (version: Version, ...actions: StorageAction<string, string>[]) => {
      const store = await openStore<string, string>(version, name, 'a', place);
      await lastValueFrom(of(...actions).pipe(store.storage), { defaultValue: null });
      await store.close();
      return store.recovered;
    };
    await run(current, tried);
    expect(await run(current)).toHaveProperty('triedAfter', 1);
    expect(await run(baseline, untried)).toMatchObject({ ...vote, entries: logOf(1, 2) });
    for (const recovered of [await run(current), await run(current)]) {
      expect(recovered).not.toHaveProperty('triedAfter');
      expect(recovered.entries).toEqual(logOf(1, 2, 2));
    }
  });

  it('in a store on applyPersist', async () => {
    const saved = (await partsOf(current)).applyPersist({}, tried);
    expect(new Node({ id: 'a', ...saved }).triedAfter).toBe(1);
    const later = (await partsOf(baseline)).applyPersist(saved, untried);
    expect(new Node({ id: 'a', ...later }).triedAfter).toBe(Infinity);
  });
});

type Reducer = (sum: number, command: string) => { state: number; result: number };

const oldReducer: Reducer = (sum, command) => {
  if (command !== 'add') throw new Error(`unknown command ${command}`);
  return { state: sum + 1, result: sum + 1 };
};
const newReducer: Reducer = (sum, command) =>
  command === 'double' ? { state: 2 * sum, result: 2 * sum } : oldReducer(sum, command);

const ids = ['a', 'b', 'c'] as const;
type Id = (typeof ids)[number];

const often = { interval: 5, timeout: 60_000 };
const failure = { name: 'CommandFailed' };
const timing = { electionTimeoutMs: { minimum: 1000, jitter: 500 }, heartbeatMs: 100 };

type NetworkName = 'websocketNetwork' | 'channelNetwork' | 'memoryNetwork';

/** Three nodes on `loop`. `start` replaces the running node of that id. */
async function clusterOn(networkName: NetworkName, storeName: StoreName) {
  const addresses = await freeAddresses(ids.length);
  const peers = (id: string) => addresses[ids.indexOf(id as Id)];
  const places = { a: newPlace(), b: newPlace(), c: newPlace() };
  const [relay$, memory] = [new Subject<string>(), memoryNetwork<readonly string[], number>()];
  const faults: unknown[] = [];
  const onEvent = (event: { type: string }): void => {
    if (event.type === 'dropped' || event.type === 'refused') faults.push(event);
  };

  async function launch(version: Version, id: Id, reducer: Reducer) {
    const parts = await partsOf(version);
    const store = await openStore<readonly string[], number>(version, storeName, id, places[id]);
    const server = createServer().listen(Number(peers(id)?.split(':')[1]), '127.0.0.1');
    await once(server, 'listening');
    const commands = parts.valueCodec<readonly string[]>();
    const common = {
      cluster: 'sums',
      id,
      onEvent,
      commands,
      snapshots: parts.valueCodec<number>(),
    };
    const reconnectDelayMs = { minimum: 5, maximum: 20 };
    const network = {
      websocketNetwork: () =>
        parts.websocketNetwork({
          ...common,
          peers,
          reconnectDelayMs,
          sockets: parts.acceptPeers(server),
        }),
      channelNetwork: () =>
        parts.channelNetwork({ ...common, channels: parts.subjectChannel(relay$) }),
      memoryNetwork: () => memory.node(id),
    }[networkName]();
    const machine = parts.stateMachine({ initialState: 0, reducer });
    const core = parts.raft<readonly string[], number>({
      id,
      initialVoters: ids,
      ...store.recovered,
    });
    const clock = parts.clock(timing);
    const seen: { status?: RaftStatus; error?: unknown } = {};
    const running = parts
      .loop(core, { clock, storage: store.storage, network, stateMachine: machine.adapter })
      .pipe(parts.selectStatus())
      .subscribe({
        next: (status) => (seen.status = status),
        error: (error: unknown) => (seen.error = error),
      });
    const stop = async (): Promise<void> => {
      running.unsubscribe();
      await store.close();
      await new Promise((resolve) => server.close(resolve));
    };
    onTestFinished(stop);
    return { machine, seen, stop };
  }

  const nodes = new Map<Id, Awaited<ReturnType<typeof launch>>>();
  const stop = async (id: Id): Promise<void> => {
    await nodes.get(id)?.stop();
    nodes.delete(id);
  };
  const start = async (version: Version, id: Id, reducer: Reducer) => {
    await stop(id);
    const node = await launch(version, id, reducer);
    nodes.set(id, node);
    return node;
  };
  /** Returns the state machine of this node when it leads. */
  const lead = (id: Id) =>
    vi.waitFor(async () => {
      const leader = [...nodes.values()].find(({ seen }) => seen.status?.role === 'leader');
      if (leader !== nodes.get(id)) await leader?.machine.transferLeadership(id);
      const { machine } = nodes.get(id) ?? expect.unreachable();
      await machine.read();
      return machine;
    }, often);
  return { start, stop, lead, nodes, faults };
}

it.each<[NetworkName, StoreName]>([
  ['websocketNetwork', 'indexedDbStore'],
  ['channelNetwork', 'diskStore'],
  ['memoryNetwork', 'indexedDbStore'],
])(
  'after an upgrade on %s and %s, only the node with an old reducer ends',
  async (network, store) => {
    const { start, stop, lead, nodes, faults } = await clusterOn(network, store);
    const addAndFail = async (leader: Id): Promise<void> => {
      const machine = await lead(leader);
      await expect(machine.dispatch('unknown')).rejects.toMatchObject(failure);
      await machine.dispatch('add');
    };
    const expectState = async (sum: number): Promise<void> => {
      for (const { machine, seen } of nodes.values()) {
        await expect.poll(() => seen.error ?? machine.state, often).toBe(sum);
      }
    };
    for (const id of ids) await start(baseline, id, oldReducer);
    await addAndFail('a');
    await start(current, 'b', newReducer);
    await addAndFail('b');
    await expectState(2);

    await stop('c');
    await addAndFail('a');
    await start(current, 'a', newReducer);
    expect(await (await lead('b')).dispatch('double')).toBe(6);
    await addAndFail('a');

    for (const run of ['first', 'second']) {
      const { seen, machine } = await start(current, 'c', oldReducer);
      await expect.poll(() => seen.error, often).toMatchObject({ name: 'StateDiffers' });
      expect(machine.state, `the ${run} run`).toBeLessThanOrEqual(3);
    }
    await start(current, 'c', newReducer);
    await addAndFail('c');
    await expectState(8);
    expect(faults).toEqual([]);
  },
);

it('a customReplica is upgraded node by node, and back, while commands fail', async () => {
  const relay$ = new Subject<string>();
  const folders = { a: newPlace(), b: newPlace(), c: newPlace() };
  const errors: unknown[] = [];
  let starts = 0;
  const start = async (version: Version, id: Id) => {
    const parts = await partsOf(version);
    const common = { cluster: 'sums', commands: parts.byteCodec, snapshots: parts.byteCodec };
    const node = parts.customReplica({
      id,
      initialVoters: ids,
      store: parts.diskStore({ ...common, node: id, folder: folders[id] }),
      network: parts.channelNetwork({ ...common, id, channels: parts.subjectChannel(relay$) }),
      // The node that has started last takes over.
      priority: (starts += 1),
      electionTimeoutMs: timing.electionTimeoutMs,
      timeoutMs: 60_000,
      initialState: 0,
      reducer: oldReducer,
    });
    node.state$.subscribe({ error: (error: unknown) => errors.push(error) });
    onTestFinished(() => node.stop());
    return node;
  };
  const nodes = {
    a: await start(baseline, 'a'),
    b: await start(baseline, 'b'),
    c: await start(baseline, 'c'),
  };
  let sum = 0;
  const writeUnder = async (leader: Id): Promise<void> => {
    await firstValueFrom(nodes[leader].isLeader$.pipe(filter(Boolean)));
    for (const node of Object.values(nodes)) {
      await expect(node.dispatch('unknown')).rejects.toMatchObject(failure);
      expect(await node.dispatch('add')).toBe((sum += 1));
    }
  };
  await writeUnder('c');
  for (const version of [current, baseline]) {
    for (const id of ids) {
      await nodes[id].stop();
      nodes[id] = await start(version, id);
      await writeUnder(id);
    }
  }
  for (const node of Object.values(nodes)) await expect.poll(() => node.state, often).toBe(sum);
  expect(errors).toEqual([]);
});
