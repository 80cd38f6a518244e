/** Replicas on the paths of the first release behave as they did then. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { firstValueFrom, NEVER, of, skip, VirtualTimeScheduler } from 'rxjs';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { WebSocket } from 'ws';
import { fingerprintOf } from '../../adapters/codec/fingerprint.js';
import { decodePieces } from '../../adapters/codec/pieces.js';
import { type BareReplica, bareReplica } from '../../adapters/compat/paths/bare-replica.js';
import { client } from '../../adapters/compat/paths/client.js';
import { FirstMachine } from '../../adapters/compat/first-machine.js';
import { observe } from '../../adapters/compat/paths/observe.js';
import { replica } from '../../adapters/compat/paths/replica.js';
import { memoryNetwork } from '../../adapters/network/memory-network.js';
import { reducerMachine } from '../../adapters/reducer/machine.js';
import { compareStates } from '../../adapters/replica/duties/state-checks.js';
import { observe as currentObserve } from '../../adapters/reducer/observe.js';
import { sharedStateSize } from '../../adapters/reducer/memory/heap.js';
import { MemoryDisk, memoryStore } from '../../adapters/storage/memory-store.js';
import { freeAddresses } from '../free-addresses.js';
import { inPlace, type Items, programs, withClass } from './states.js';

type Bytes = Uint8Array;
const patience = { timeout: 50_000 };
const itemsOf = ({ items }: Items): number[] => [...items];
const common = { snapshotEvery: { entries: 4 }, patienceMs: patience.timeout };

/** The node `a` founds the cluster. */
function cluster(program = withClass) {
  const network = memoryNetwork<Bytes, Bytes>();
  const nodes = new Map<string, BareReplica<Items, number[], unknown>>();
  const carried: unknown[] = [];
  const onWarning = vi.fn();
  const start = (id: string, disk = new MemoryDisk<Bytes, Bytes>()) => {
    const node = bareReplica({
      ...program(),
      ...common,
      id,
      initialVoters: id === 'a' ? ['a'] : [],
      onWarning,
      store: memoryStore(disk),
      network: network.node(id),
      connect: async (address) => ({
        address,
        isOpen: true,
        answers: () => NEVER,
        close: vi.fn(),
        ask: async (request) => {
          const answer = await nodes.get(address)?.requests.answer(request, true);
          carried.push(request, answer);
          return answer ?? { type: 'unknown', text: 'no such node' };
        },
      }),
    });
    nodes.set(id, node);
    onTestFinished(node.stop);
    return node;
  };
  return { start, carried, onWarning };
}

function newFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'rxraft-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  return folder;
}

describe.each(programs)('a state with %s', (_, program) => {
  it('survives a restart, and reaches a new node as a snapshot', async () => {
    const { start, onWarning } = cluster(program);
    const disk = new MemoryDisk<Bytes, Bytes>();
    const before = start('a', disk);
    const items = [1, 2, 3, 4, 5, 6, 7, 8];
    for (const item of items) await before.dispatch([item]);
    await before.stop();
    const store = memoryStore(disk);
    expect(store.recovered.snapshot).not.toBeNull();
    await store.close();
    const [a, b] = [start('a', disk), start('b')];
    const early = [
      a.state,
      firstValueFrom(a.state$),
      a.read((state) => state, { consistency: 'stale' }),
    ];
    for (const state of early) expect(itemsOf(await state)).toEqual([]);
    await a.changeVoters(['a', 'b']);
    await b.dispatch([9]);
    for (const node of [a, b]) expect(await node.read(itemsOf)).toEqual([...items, 9]);
    expect(onWarning).not.toHaveBeenCalled();
  });

  it('reaches an observer, which takes a new cluster after setBackMs', async () => {
    const urls = await freeAddresses(1);
    const start = () => {
      const node = replica({
        ...program(),
        ...common,
        id: 'a',
        nodes: { a: urls.join() },
        folder: newFolder(),
      });
      onTestFinished(node.stop);
      return node;
    };
    const node = start();
    await node.dispatch([1]);
    const options = { ...program(), webSocket: WebSocket, reconnectMs: { minimum: 5, maximum: 5 } };
    // The clock of the observer stands still, so the default of setBackMs never elapses.
    const scheduler = { now: () => 0, schedule: node.scheduler.schedule.bind(node.scheduler) };
    let seen: number[] = [];
    const following = observe(urls, { ...options, scheduler, setBackMs: 0 }).state$.subscribe(
      (state) => (seen = itemsOf(state)),
    );
    onTestFinished(() => following.unsubscribe());
    await expect.poll(() => seen, patience).toEqual([1]);
    const { dispatch, close } = client(urls, { webSocket: WebSocket });
    await expect(dispatch([0]).finally(close)).rejects.toMatchObject({ outcome: 'unknown' });
    await expect.poll(() => seen, patience).toEqual([1, 0]);
    await node.stop();
    await start().dispatch([7]);
    await expect.poll(() => seen, patience).toEqual([7]);
  });
});

it('onRequest gets all requests from any origin, also /status and /metrics', async () => {
  const [a = ''] = await freeAddresses(1);
  const node = replica({
    ...inPlace(),
    id: 'a',
    nodes: { a },
    folder: newFolder(),
    onRequest: ({ url }, response) => response.end(url),
  });
  onTestFinished(node.stop);
  await node.started;
  for (const path of ['/status', '/health', '/metrics', '/orders']) {
    const reply = await fetch(`http://${a}${path}`, {
      headers: { origin: 'https://shop.example' },
    });
    expect(await reply.text()).toBe(path);
  }
});

it('a snapshot and a checksum lack later changes in place', async () => {
  const application = reducerMachine({ ...inPlace(), id: 'a' }, null, FirstMachine);
  const expected = [...application.checksums()];
  const [pieces, checksums] = [application.snapshot(), application.checksums()];
  application.state.items.push(1);
  expect(await decodePieces(pieces)).toEqual({ items: [] });
  expect([...checksums]).toEqual(expected);
});

it('the fingerprint that nodes compare lacks later changes in place', () => {
  const application = reducerMachine({ ...inPlace(), id: 'a' }, null, FirstMachine);
  const scheduler = new VirtualTimeScheduler(undefined, 0);
  application.replay.open(undefined, scheduler);
  const current = { id: 'a', config: { voters: ['a'] } };
  const tracker = { current, whileLeader: () => NEVER };
  const report = { onChecksum: vi.fn() };
  const node = { machine: application, scheduler, tracker, report, replicated: { check$: of(1) } };
  const comparing = compareStates({ ...node, isSnapshotAwaited$: of(false) } as never).subscribe();
  application.state.items.push(1);
  scheduler.flush();
  comparing.unsubscribe();
  expect(report.onChecksum.mock.lastCall?.[0]).toMatchObject({
    fingerprint: fingerprintOf({ items: [] }) >>> 0,
  });
});

describe('a state with its own codec', () => {
  async function start(program = withClass) {
    const [a = ''] = await freeAddresses(1);
    const node = replica({ ...program(), ...common, id: 'a', nodes: { a }, folder: newFolder() });
    onTestFinished(node.stop);
    await node.dispatch([1]);
    return [a];
  }

  it('reaches an observer on the new path', async () => {
    const { state$ } = currentObserve(await start(), {
      ...withClass(),
      webSocket: WebSocket,
    });
    expect(itemsOf(await firstValueFrom(state$.pipe(skip(1))))).toEqual([1]);
  });

  it('refuses maxStateBytes', async () => {
    const limited = async () => start(() => ({ ...withClass(), maxStateBytes: 1e6 }));
    await expect(limited()).rejects.toThrow("codecs.states can't be measured");
  });

  it('stays out of the budget of the process, unlike a plain one', async () => {
    const track = vi.spyOn(sharedStateSize(), 'track');
    onTestFinished(() => track.mockRestore());
    await start(withClass);
    expect(track).not.toHaveBeenCalled();
    await start(inPlace);
    expect(track).toHaveBeenCalledOnce();
  });
});

it('a node keeps running while its codec refuses the state', async () => {
  const encode = ({ items }: Items): Bytes => {
    if (items.length > 0) throw new Error('too many');
    return new Uint8Array();
  };
  const a = cluster(() => ({
    ...inPlace(),
    codecs: { states: { encode, decode: vi.fn() } },
  })).start('a');
  for (const item of [1, 2, 3, 4, 5]) await a.dispatch([item]);
  expect(await firstValueFrom(a.status$)).toMatchObject({ snapshotFault: 'too many' });
});

describe('two nodes', () => {
  async function pair() {
    const { start, carried } = cluster();
    const [a, b] = [start('a'), start('b')];
    await a.changeVoters(['a', 'b']);
    return { a, b, carried };
  }

  it('apply a command with a refused result as `unknown`, but not with a request id', async () => {
    const { a, b, carried } = await pair();
    for (const { id: requestId, dispatch } of [a, b]) {
      await expect(dispatch([0])).rejects.toMatchObject({ outcome: 'unknown' });
      await expect(dispatch([0], { requestId })).rejects.toMatchObject({ outcome: 'failed' });
    }
    expect(carried).toHaveLength(4);
    expect(await b.read(itemsOf)).toEqual([0, 0]);
  });

  it('exchange the old requests, answers and updates', async () => {
    const { a, b, carried } = await pair();
    await b.dispatch([5]);
    await b.changeVoters(['a', 'b']);
    expect(carried).toMatchObject([
      { type: 'dispatch', requestId: expect.any(String) as unknown },
      { type: 'result', result: 5 },
      { type: 'changeVoters' },
      { type: 'votersChanged' },
    ]);
    const updates: unknown[] = [];
    const { signal } = new AbortController();
    for await (const update of a.requests.watch({ type: 'watch', after: null }, signal) ?? []) {
      if (updates.push(update) === 2) break;
      await a.dispatch([6]);
    }
    expect(updates).toMatchObject([{ state: Uint8Array.of(5) }, { blocks: { length: 1 } }]);
  });

  it('end the leadership within the call of stop', async () => {
    const { a } = await pair();
    const seen: boolean[] = [];
    a.isLeader$.subscribe((isLeader) => seen.push(isLeader));
    void a.stop();
    expect(seen).toEqual([true, false]);
  });
});
