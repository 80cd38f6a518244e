/** A client that follows the state through reconnects. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { filter, finalize, firstValueFrom } from 'rxjs';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { WebSocket } from 'ws';
import type { WebSocketClass } from '../../../adapters/node/rpc/connection.js';
import { SocketConnection, webDialer } from '../../../adapters/node/rpc/connection.js';
import { keyValueClient } from '../../../adapters/data/key-value/client.js';
import { nodeProtocol } from '../../../adapters/node/replica/protocol.js';
import type { CommandPosition } from '../../../adapters/state-machine/state-machine.js';
import type { ObserveOptions, ObserverStatus } from '../../../adapters/node/reducer/observe.js';
import { observe } from '../../../adapters/node/reducer/observe.js';
import type { Replica } from '../../../adapters/node/reducer/replica.js';
import { replica } from '../../../adapters/node/reducer/replica.js';
import { freeAddresses } from '../../free-addresses.js';

interface State {
  readonly words: readonly string[];
  readonly places: readonly string[];
}
type Options = ObserveOptions<State, string, null>;

/** The state has the positions of the commands, which must be the same for observers. */
const reducer = (state: State, word: string, at: CommandPosition) => {
  if (word === 'poison') throw new Error('no poison');
  const places = [...state.places, `${at.term}.${at.index}.${at.offset}`];
  return { state: { words: [...state.words, word], places }, result: null };
};
const initialState: State = { words: [], places: [] };

let folder: string;
let address: string;
let node: Replica<State, string, null>;

const start = (entries = 1000): void => {
  node = replica({
    id: 'a',
    nodes: { a: address },
    folder,
    reducer,
    initialState,
    snapshotEvery: { entries },
    timeoutMs: 20_000,
  });
};

const webSocket = WebSocket as unknown as WebSocketClass;
const follow = (options: Partial<Options> = {}, urls = [address]) =>
  observe(urls, { reducer, webSocket, reconnectDelayMs: { minimum: 10, maximum: 50 }, ...options });

const words = (count: number) => (state: State) => state.words.length === count;

beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'observe-'));
  [address = ''] = await freeAddresses(1);
  start();
});
afterEach(async () => {
  await node.stop();
  await rm(folder, { recursive: true, force: true });
});

describe('an observer', () => {
  it('gets the state and then every change, with the same positions', async () => {
    await node.dispatch('before');
    const states: State[] = [];
    const { state$ } = follow();
    const following = state$.subscribe((state) => states.push(state));
    await expect.poll(() => states.length).toBe(1);
    await Promise.all(['x', 'y', 'poison', 'z'].map((word) => node.dispatch(word).catch(() => 0)));
    await node.dispatch('w', { requestId: '1' });
    await node.dispatch('w', { requestId: '1' });
    await node.dispatch('end');
    await expect.poll(() => states.at(-1)).toEqual(node.state);
    expect(node.state.words).toEqual(['before', 'x', 'y', 'z', 'w', 'end']);
    expect(states[0]?.words).toEqual(['before']);
    following.unsubscribe();
  });

  it('continues after the last index when its node restarts', async () => {
    const { state$, status$ } = follow();
    const seen: State[] = [];
    const phases: string[] = [];
    status$.subscribe(({ phase }) => phases.push(phase));
    const following = state$.subscribe((state) => seen.push(state));
    for (const word of ['a', 'b']) await node.dispatch(word);
    await expect.poll(() => seen.at(-1)?.words.length).toBe(2);
    await node.stop();
    await firstValueFrom(status$.pipe(filter(({ phase }) => phase === 'waiting')));
    start();
    await node.dispatch('c');
    await expect.poll(() => seen.at(-1)).toEqual(node.state);
    // The state never goes back, and no change is repeated.
    expect(seen.map((state) => state.words.length)).toEqual(
      [...new Set(seen)].map((s) => s.words.length).sort(),
    );
    following.unsubscribe();
    expect([phases[0], phases.at(-1)]).toEqual(['idle', 'idle']);
    expect(phases).toEqual(expect.arrayContaining(['connecting', 'live', 'waiting']));
  });

  it('gets the state again if the missing entries are compacted', async () => {
    const { state$, status$ } = follow();
    const seen: State[] = [];
    const following = state$.subscribe((state) => seen.push(state));
    await node.dispatch('a');
    await expect.poll(() => seen.at(-1)?.words.length).toBe(1);
    await node.stop();
    await firstValueFrom(status$.pipe(filter(({ phase }) => phase === 'waiting')));
    // The node runs without the observer until its log begins with a snapshot.
    const port = address;
    [address = ''] = await freeAddresses(1);
    start(4);
    for (let i = 0; i < 20; i += 1) await node.dispatch(`${i}`);
    await node.stop();
    address = port;
    start(4);
    await node.read(() => null);
    await expect.poll(() => seen.at(-1)?.words.length).toBe(21);
    expect(seen.at(-1)).toEqual(node.state);
    following.unsubscribe();
  });

  it('accepts the shorter log of a cluster that was founded again', async () => {
    const { state$, status$ } = follow({ rollbackTimeoutMs: 200 });
    const seen: State[] = [];
    const following = state$.subscribe((state) => seen.push(state));
    for (let i = 0; i < 5; i += 1) await node.dispatch(`${i}`);
    await expect.poll(() => seen.at(-1)?.words.length).toBe(5);
    await node.stop();
    await rm(folder, { recursive: true, force: true });
    const errors: (string | null)[] = [];
    status$.subscribe(({ error }) => errors.push(error));
    start();
    await node.dispatch('new');
    await expect.poll(() => seen.at(-1)?.words).toEqual(['new']);
    expect(errors.join()).toContain('another history');
    following.unsubscribe();
  });

  it('tries one node after the other, and reports the errors', async () => {
    const [unreachable = ''] = await freeAddresses(1);
    const { state$, status$, select } = follow({ initialState }, [
      unreachable,
      `http://${address}`,
    ]);
    const statuses: ObserverStatus[] = [];
    status$.subscribe((status) => statuses.push(status));
    const lengths: number[] = [];
    const selecting = select(({ words: all }) => all.length).subscribe((n) => lengths.push(n));
    const firstWords: unknown[] = [];
    selecting.add(select('words', 0).subscribe((word) => firstWords.push(word)));
    await node.dispatch('x');
    await firstValueFrom(state$.pipe(filter(words(1))));
    selecting.unsubscribe();
    expect(lengths).toEqual([0, 1]);
    expect(firstWords).toEqual([undefined, 'x']);
    const waiting = statuses.find(({ phase }) => phase === 'waiting');
    expect(waiting).toMatchObject({
      url: unreachable,
      error: expect.stringContaining(unreachable) as string,
    });
    expect(statuses.at(-1)).toMatchObject({ phase: 'idle', url: `http://${address}` });
  });

  it('requests the state again if its reducer throws', async () => {
    let isBroken = true;
    const { state$ } = follow({
      reducer: (state, word, at) => {
        if (isBroken && word === 'x') throw new Error('not mine');
        return reducer(state, word, at);
      },
    });
    const seen: State[] = [];
    const following = state$.subscribe((state) => seen.push(state));
    await firstValueFrom(state$);
    await node.dispatch('x');
    await node.dispatch('y');
    await expect.poll(() => seen.at(-1)).toEqual(node.state);
    isBroken = false;
    following.unsubscribe();
  });

  it.each<[string, Options['reducer']]>([
    ['ignores a command', (state) => ({ state, result: null })],
    ['makes something else of it', (state, word, at) => reducer(state, word.toUpperCase(), at)],
    [
      'works in place',
      (state, word) => {
        (state.words as string[]).push(word);
        return { state: { ...state }, result: null };
      },
    ],
  ])('shows only frozen states of the nodes, if its reducer %s', async (_, old) => {
    const { state$ } = follow({
      reducer: (state, word, at) => (word === 'x' ? old : reducer)(state, word, at),
    });
    const [real, shown]: [State[], State[]] = [[initialState], []];
    const following = state$.subscribe((state) => shown.push(state));
    await firstValueFrom(state$);
    for (const word of ['a', 'x', 'y']) {
      await node.dispatch(word);
      real.push(node.state);
      await expect.poll(() => shown.at(-1)).toEqual(node.state);
    }
    following.unsubscribe();
    expect(shown).toEqual(real);
    expect(shown.every(({ words }) => Object.isFrozen(words))).toBe(true);
  });

  it('follows a state without a reload, also on a restarted node', async () => {
    const applied: string[] = [];
    const { state$ } = follow({
      reducer: (state, word, at) => (applied.push(word), reducer(state, word, at)),
    });
    const following = state$.subscribe();
    await firstValueFrom(state$);
    await node.dispatch('a');
    await firstValueFrom(state$.pipe(filter(words(1))));
    await node.stop();
    start();
    await node.dispatch('b');
    const after = await firstValueFrom(state$.pipe(filter(words(2))));
    following.unsubscribe();
    expect([applied, after]).toEqual([['a', 'b'], node.state]);
  });

  it('refuses an empty list, invalid addresses, and a missing WebSocket', () => {
    expect(() => follow({}, [])).toThrow('no urls');
    for (const none of ['ws://:::', 'nowhere', '127.0.0.1', '::1', 'ftp://127.0.0.1:1']) {
      expect(() => follow({}, [none]), none).toThrow(`"${none}" is not an address`);
    }
  });
});

it('a node sends commands to a client during a snapshot', async () => {
  // More than the buffers of the node and the socket hold.
  await Promise.all(Array.from({ length: 12 }, () => node.dispatch('x'.repeat(2e6))));
  class PausingSocket extends WebSocket {
    constructor(url: string, protocol: string) {
      super(url, protocol);
      this.once('message', () => {
        this.pause();
        void node.dispatch('new').then(() => this.resume());
      });
    }
  }
  const options = { webSocket: PausingSocket as unknown as WebSocketClass };
  const connection = new SocketConnection(address, nodeProtocol(), webDialer([address], options), {
    isPatient: () => true,
  });
  const lastPieceOrEntries$ = connection.answers({ type: 'watch', after: null }).pipe(
    finalize(() => connection.close()),
    filter((answer) => answer.type !== 'snapshot' || answer.isLast),
  );
  expect((await firstValueFrom(lastPieceOrEntries$)).type).toBe('entries');
});

it('a replica tells a client of the store that it has no keys', async () => {
  const { get, watch$, close } = keyValueClient([address], { webSocket, timeoutMs: 600_000 });
  await expect(get('k')).rejects.toThrow('has no keys');
  await expect(firstValueFrom(watch$({ key: 'k' }))).rejects.toThrow('has no keys');
  close();
});
