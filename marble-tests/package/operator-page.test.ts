/** Compiles and runs docs/guides/operator.md, its adapters, and the example of `Node`. */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Observable, ObservableInput } from 'rxjs';
import { firstValueFrom, from, interval, lastValueFrom, map, Subject, zip } from 'rxjs';
import { marbles } from 'rxjs-marbles';
import { afterAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { clock } from '../../adapters/clock/clock.js';
import { textCodec } from '../../adapters/codec/index.js';
import type { PeerChannel } from '../../adapters/network/channel/channel-network.js';
import { channelNetwork } from '../../adapters/network/channel/channel-network.js';
import { memoryNetwork } from '../../adapters/network/memory-network.js';
import { stateMachine } from '../../adapters/state-machine/state-machine.js';
import type { Store } from '../../adapters/storage/index.js';
import { MemoryDisk, memoryStore } from '../../adapters/storage/memory-store.js';
import { networkAcceptance, storageAcceptance } from '../../adapters/tools/index.js';
import type { Action, Adapters, Input } from '../../lib/index.js';
import { clusterOf, loop, raft, selectRole } from '../../lib/index.js';
import { freeAddresses } from '../free-addresses.js';
import { Snippets } from '../snippets.js';

const page = new Snippets('docs/guides/operator.md', 'operator');
// leader-work.test.ts runs the second program.
const [parts = '', , compose = '', members = '', ...later] = page.programs;
// browser/tabs.test.ts runs the program for browsers.
const [, rtc = ''] = later;
const example = (name: string) =>
  readFileSync(new URL(`../../examples/${name}.ts`, import.meta.url), 'utf8');
const [store, network] = [example('file-store'), example('bus-network')];

afterAll(() => page.remove());

it('has six programs that compile', () => {
  expect(page.programs).toHaveLength(6);
  expect(page.compileErrors()).toEqual([]);
});

it('replicates a command without streams', async () => {
  const source = readFileSync(new URL('../../lib/node.ts', import.meta.url), 'utf8');
  const [, bare = ''] = /```ts\n([^]*?)```/.exec(source.replace(/^ \* ?/gm, '')) ?? [];
  const { applied } = await page.start<{ applied: string[] }>(bare, 'bare');
  expect(applied).toEqual(['a: hello', 'b: hello', 'c: hello']);
});

it('runs three nodes from their parts', async () => {
  interface Node {
    readonly counter: {
      readonly dispatch: (by: number) => Promise<number>;
      readonly state: number;
    };
    readonly server: { readonly close: () => void; readonly closeAllConnections: () => void };
    readonly store: { readonly close: () => Promise<void> };
    readonly running: { readonly unsubscribe: () => void };
  }
  const { startNode } = await page.start<{
    readonly startNode: (id: string, folder: string, addresses: object) => Promise<Node>;
  }>(parts, 'parts');
  const folder = mkdtempSync(join(tmpdir(), 'rxraft-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const [a, b, c] = await freeAddresses(3);
  const addresses = { a, b, c };
  // The second run goes on from the folders of the first.
  for (const sum of [7, 14]) {
    const nodes = await Promise.all(
      Object.keys(addresses).map((id) => startNode(id, join(folder, id), addresses)),
    );
    const dispatched = (): Promise<number> =>
      Promise.any(nodes.map(({ counter }) => counter.dispatch(7)));
    expect(await vi.waitFor(dispatched, { timeout: 15_000, interval: 100 })).toBe(sum);
    await vi.waitFor(
      () => expect(nodes.map(({ counter }) => counter.state)).toEqual([sum, sum, sum]),
      5000,
    );
    for (const { running, server } of nodes) {
      running.unsubscribe();
      server.close();
      server.closeAllConnections();
    }
    await Promise.all(nodes.map(({ store }) => store.close()));
  }
});

it('runs a node twice on its data, and gives a late selector the role', async () => {
  type Program = { run: (...parts: unknown[]) => Observable<Action> };
  const { run } = await page.start<Program>(compose, 'compose');
  const disk = new MemoryDisk();
  const hardState = { currentTerm: 7, votedFor: 'b' };
  disk.write({ type: 'persist', sequence: 1, hardState, entries: null, snapshot: null });
  const adapters = () => ({
    clock: clock(),
    network: memoryNetwork().node('a'),
    stateMachine: stateMachine({ reducer: () => ({ state: 0, result: 0 }), initialState: 0 })
      .adapter,
  });
  const stop$ = new Subject<void>();
  const role$ = run(() => Promise.resolve(memoryStore(disk)), adapters, stop$).pipe(selectRole());
  for (const generation of [1, 2]) {
    const ended = lastValueFrom(role$);
    await firstValueFrom(role$);
    expect(await firstValueFrom(role$)).toBe('follower');
    stop$.next();
    await ended;
    expect(disk.recovered).toMatchObject({ generation, ...hardState });
  }
});

it('adds a learner, replaces a voter by it, and hands it the leadership', async () => {
  type Step = (...given: unknown[]) => ObservableInput<unknown>;
  type Program = Record<'addLearner' | 'replaceVoter' | 'handOver', Step>;
  const { addLearner, replaceVoter, handOver } = await page.start<Program>(members, 'members');
  const network = memoryNetwork<readonly number[], number>();
  const nodes = ['a', 'b', 'c', 'd'].map((id) => {
    const reducer = (sum: number, by: number) => ({ state: sum + by, result: sum + by });
    const machine = stateMachine({ reducer, initialState: 0 });
    const voters = id === 'd' ? {} : { initialVoters: ['a', 'b', 'c'] };
    const { recovered, storage } = memoryStore<readonly number[], number>();
    const core = raft({ id, ...voters, ...recovered });
    const adapters = {
      clock: clock(),
      storage,
      network: network.node(id),
      stateMachine: machine.adapter,
    };
    const node = { id, machine, role: 'follower', config: clusterOf([]) };
    const running = loop(core, adapters).subscribe((action) => {
      if (action.type === 'roleChanged') node.role = action.role;
      if (action.type === 'configChanged') node.config = action.config;
    });
    onTestFinished(() => running.unsubscribe());
    return node;
  });
  const leader = await vi.waitUntil(() => nodes.find(({ role }) => role === 'leader'), 60_000);
  const [leaving, staying] = nodes.filter((node) => node !== leader).map(({ id }) => id);
  await leader.machine.dispatch(40);
  await lastValueFrom(from(addLearner(leader.machine, leader.config, 'd')));
  expect(leader.config.nonVoters).toEqual(['d']);
  await lastValueFrom(from(replaceVoter(leader.machine, () => leader.config, leaving, 'd')));
  expect(await lastValueFrom(from(handOver(leader.machine, 'd')))).toBe('d');
  expect(await nodes[3]?.machine.dispatch(2)).toBe(42);
  expect(nodes[3]?.config.voters.toSorted()).toEqual([leader.id, staying, 'd'].sort());
});

it('rxjs-marbles draws an election without test tools of rxraft, and fails for another diagram', () => {
  const preVote = { type: 'preVoteReply', from: 'b', term: 0, round: 1 } as const;
  const vote = { type: 'requestVoteReply', from: 'b', term: 1, voteGranted: true } as const;
  const inputs: Record<string, Input> = {
    t: { type: 'timedOut' },
    w: { type: 'received', message: preVote },
    p: { type: 'persisted', sequence: 2 },
    v: { type: 'received', message: vote },
  };
  const election = (expected: string) =>
    marbles((m) => {
      const node = raft({ id: 'a', initialVoters: ['a', 'b', 'c'] });
      const role$ = m.hot('-t-w-p-v-', inputs).pipe(node, selectRole());
      m.expect(role$).toBeObservable(expected, { f: 'follower', c: 'candidate', l: 'leader' });
    });
  expect(election('f--c---l-')).not.toThrow();
  expect(election('f--c-l---')).toThrow(/l/);
});

describe('the store', () => {
  storageAcceptance(it, async () => {
    type Program = { fileStore: (path: string) => Promise<Store<Uint8Array, Uint8Array>> };
    const { fileStore } = await page.start<Program>(store, 'store');
    const folder = mkdtempSync(join(tmpdir(), 'rxraft-'));
    return {
      open: () => fileStore(join(folder, 'log')),
      remove: () => rmSync(folder, { recursive: true }),
    };
  });
});

describe('the network', () => {
  networkAcceptance(it, async () => {
    type Program = { busNetwork: (id: string, bus$: unknown) => Adapters['network'] };
    const { busNetwork } = await page.start<Program>(network, 'network');
    const bus$ = new Subject();
    return {
      adapter: (id) => busNetwork(id, bus$),
      command: (number): unknown => ({ number }),
      data: (number): unknown => [number],
      held: () => Number(bus$.observed),
    };
  });
});

it('the WebRTC channel carries messages once it is open', async () => {
  type Program = { rtcChannel: (peer: string, channel: unknown) => Observable<PeerChannel> };
  const { rtcChannel } = await page.start<Program>(rtc, 'rtc');
  const ends = { a: new EventTarget(), b: new EventTarget() };
  let tries = 0;
  const received = (id: 'a' | 'b', to: 'a' | 'b') => {
    const send = (data: string) => {
      tries += 1;
      if (tries < 4) throw new Error('still connecting');
      ends[to].dispatchEvent(new MessageEvent('message', { data }));
    };
    const channels = rtcChannel(to, Object.assign(ends[id], { send }));
    const message = { type: 'timeoutNow', from: id, term: 1 } as const;
    return interval(10).pipe(
      map(() => ({ type: 'sendMessage', to, message }) as const),
      channelNetwork({ cluster: 'ours', id, channels, commands: textCodec, snapshots: textCodec }),
    );
  };
  const inputs = await firstValueFrom(zip(received('a', 'b'), received('b', 'a')));
  expect(inputs).toMatchObject([{ message: { from: 'b' } }, { message: { from: 'a' } }]);
});
