/**
 * Compiles the TypeScript of the README as a user would, and runs it. `cluster/readme.test.ts` runs
 * its commands, and its JavaScript.
 */
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { firstValueFrom, Subject, timer, toArray, type Observable } from 'rxjs';
import { afterAll, expect, it, vi } from 'vitest';
import { WebSocket, WebSocketServer } from 'ws';
import { clock } from '../../adapters/clock/clock.js';
import { memoryNetwork } from '../../adapters/network/memory-network.js';
import { stateMachine } from '../../adapters/state-machine/state-machine.js';
import { memoryStore } from '../../adapters/storage/memory-store.js';
import { loop, raft, type Adapters } from '../../lib/index.js';
import { Snippets } from '../snippets.js';

const readme = new Snippets('README.md', 'readme');
const [compose = '', diagram = '', relay = ''] = readme.programs;

const counter = () =>
  stateMachine({
    reducer: (sum: number, by: number) => ({ state: sum + by, result: sum + by }),
    initialState: 0,
  });

/** A node with its storage in memory. */
const adaptersOf = (network: Adapters['network'], sum = counter()) =>
  ({
    ...{ clock: clock(), storage: memoryStore().storage, network },
    stateMachine: sum.adapter,
  }) as Adapters;

afterAll(() => {
  vi.unstubAllGlobals();
  readme.remove();
});

it('has three programs, which compile', () => {
  expect(readme.programs).toHaveLength(3);
  expect(readme.compileErrors()).toEqual([]);
});

it('composes a node that stops with an observable', async () => {
  type Program = { run: (adapters: Adapters, stop$: Observable<unknown>) => Observable<string> };
  const { run } = await readme.start<Program>(compose, 'compose');
  const role$ = run(adaptersOf(memoryNetwork().node('a')), timer(1)).pipe(toArray());
  expect(await firstValueFrom(role$)).toEqual(['follower']);
});

it('draws an election, and fails for another diagram', async () => {
  type Program = { election: () => void };
  const { election } = await readme.start<Program>(diagram, 'diagram');
  expect(election).not.toThrow();
  const wrong = diagram.replace("'f--c---l-'", "'f--c-l---'");
  expect((await readme.start<Program>(wrong, 'wrong-diagram')).election).toThrow(/l/);
});

it('connects three nodes by rxjs/webSocket and a relay', async () => {
  type Program = { relayNetwork: (id: string, url: string) => Adapters['network'] };
  const { relayNetwork } = await readme.start<Program>(relay, 'relay');
  vi.stubGlobal('WebSocket', WebSocket);
  const server = new WebSocketServer({ host: '127.0.0.1', port: 0 });
  server.on('connection', (client) =>
    client.on('message', (frame, binary) => {
      for (const other of server.clients) {
        if (other !== client) other.send(frame as Buffer, { binary });
      }
    }),
  );
  await new Promise((resolve) => server.once('listening', resolve));
  const url = `ws://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const initialVoters = ['a', 'b', 'c'];
  const nodes = initialVoters.map((id) => {
    const sum = counter();
    const action$ = loop(raft({ id, initialVoters }), adaptersOf(relayNetwork(id, url), sum));
    return { sum, running: action$.subscribe() };
  });
  const dispatched = (): Promise<number> => Promise.any(nodes.map(({ sum }) => sum.dispatch(7)));
  expect(await vi.waitFor(dispatched, { timeout: 15_000, interval: 100 })).toBe(7);
  await vi.waitFor(() => expect(nodes.map(({ sum }) => sum.state)).toEqual([7, 7, 7]), 30_000);
  for (const { running } of nodes) running.unsubscribe();
  await vi.waitFor(() => expect(server.clients.size).toBe(0), 30_000);
  server.close();
});

it('connects again after a crash and an orderly close of the relay, until the node ends', async () => {
  type Program = { relayNetwork: (id: string, url: string) => Adapters['network'] };
  const { relayNetwork } = await readme.start<Program>(relay, 'relay');
  vi.stubGlobal('WebSocket', WebSocket);
  const server = new WebSocketServer({ host: '127.0.0.1', port: 0 });
  await once(server, 'listening');
  const url = `ws://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const connection = async (): Promise<WebSocket> =>
    (await once(server, 'connection'))[0] as WebSocket;
  const action$ = new Subject<never>();
  const running = relayNetwork('a', url)(action$).subscribe();
  (await connection()).terminate();
  (await connection()).close(1001);
  const closed = once(await connection(), 'close');
  action$.complete();
  await closed;
  expect(running.closed).toBe(true);
  server.close();
});

it('the programs of docs/TESTING.md compile', () => {
  const page = new Snippets('docs/TESTING.md', 'testing');
  const errors = page.compileErrors();
  page.remove();
  expect(errors).toEqual([]);
});
