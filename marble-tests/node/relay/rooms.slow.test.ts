/** Rooms through the relay, through the plain relay that programs have copied, and the manual. */
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import type { Server } from 'node:http';
import type { Observable, Subscription } from 'rxjs';
import { firstValueFrom, ReplaySubject } from 'rxjs';
import { afterAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { WebSocket } from 'ws';
import { webSocketChannel } from '../../../adapters/network/channel/channel-network.js';
import type { PeerChannel } from '../../../adapters/network/channel/options.js';
import type { RelayEvent } from '../../../adapters/node/relay/relay.js';
import type { Room } from '../../../adapters/node/room/room.js';
import { room } from '../../../adapters/node/room/room.js';
import { memoryStore } from '../../../adapters/storage/memory-store.js';
import { freeAddresses } from '../../free-addresses.js';
import { Snippets } from '../../snippets.js';
import { answer, join, TestRelay, userServer } from './clients.js';

type Notes = Room<string, string, number>;

function enter(channels: Observable<PeerChannel>, create: boolean): Promise<Notes> {
  const reducer = (all: string, more: string) => ({ state: all + more, result: all.length });
  const options = { name: 'notes', channels, reducer, initialState: '', create, timeoutMs: 60_000 };
  const member$ = new ReplaySubject<Notes>(1);
  const running = room({ ...options, store: () => memoryStore() }).subscribe(member$);
  onTestFinished(() => running.unsubscribe());
  return firstValueFrom(member$);
}

/** The host writes `parts` of 500 kB, and then a guest joins. */
async function play(channels: Observable<PeerChannel>, parts = 0): Promise<void> {
  const host = await enter(channels, true);
  for (let part = 0; part < parts; part += 1) await host.dispatch('x'.repeat(500_000));
  const guest = await enter(channels, false);
  await firstValueFrom(guest.state$);
  expect(await guest.dispatch('!')).toBe(parts * 500_000);
}

const channelTo = (url: string): Observable<PeerChannel> =>
  webSocketChannel(url, { webSocket: WebSocket });

it('a guest joins a room of 4 MB', async () => {
  const at = await TestRelay.start();
  await play(channelTo(`${at.url}/notes`), 8);
  expect(at.reasons).toEqual([]);
});

describe('the relay of the example', () => {
  const file = '../../../examples/tabs/relay.mjs';

  it('serves a room, and only the pages of its origins', async () => {
    type Module = { relay: (where: object, origins: string[]) => void };
    const { relay } = (await import(
      /* @vite-ignore */ new URL(file, import.meta.url).href
    )) as Module;
    const { server, address } = await userServer();
    relay({ server }, ['null', 'https://game.example']);
    const origins = ['null', 'https://game.example', 'http://localhost:5173', `http://${address}`];
    const answers = await Promise.all(
      origins.map((origin) => answer(`ws://${address}`, { origin })),
    );
    expect(answers.map((text) => text.split(' ')[0])).toEqual(['open', 'open', '401', '401']);
    await play(channelTo(`ws://${address}/notes`));
  });
});

describe('docs/guides/rooms.md', () => {
  const page = new Snippets('docs/guides/rooms.md', 'relay-guide');
  const [deploying = '', admitting = '', fetching = ''] = page.programs.slice(-3);
  afterAll(() => page.remove());

  it('serves pages and the relay with TLS', async () => {
    type Serve = (cert: string, key: string, port: number, admit: () => string) => Subscription;
    type Module = { serve: Serve };
    // Only this machine may reach the server of a test.
    const onLoopback = deploying.replace('listen(port)', "listen(port, '127.0.0.1')");
    const { serve } = await page.start<Module>(onLoopback, 'deploying');
    const file = page.write('', 'certificate', 'pem');
    const request = 'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=a';
    const more = ['-addext', 'subjectAltName=IP:127.0.0.1', '-keyout', file];
    const ca = String(execFileSync('openssl', [...request.split(' '), ...more], { stdio: 'pipe' }));
    const [address = ''] = await freeAddresses(1);
    const running = serve(
      ca,
      readFileSync(file, 'utf8'),
      Number(address.split(':')[1]),
      () => 'game-7',
    );
    onTestFinished(() => running.unsubscribe());
    const [url, options] = [`wss://${address}/relay/game-7`, { ca, origin: `https://${address}` }];
    const [a, b] = [await join(url, options), await join(url, options)];
    a.send('hello');
    expect(await b.received(1)).toEqual(['hello']);
    running.unsubscribe();
    expect(await a.closed).toBe('1001 the relay is stopping');
  });

  async function withTickets() {
    type Tickets = { ticketFor: (...args: string[]) => string; event$: Observable<RelayEvent> };
    type Module = { relayWithTickets: (server: Server, secret: string) => Tickets };
    const { relayWithTickets } = await page.start<Module>(admitting, 'admitting');
    const { server, address } = await userServer(({ url = '' }, response) => {
      response.end(ticketFor(url.split('=')[1] ?? ''));
    });
    const { ticketFor, event$ } = relayWithTickets(server, 'secret');
    const running = event$.subscribe();
    onTestFinished(() => running.unsubscribe());
    return { ticketFor, address };
  }

  it('admits a ticket only to its room, and only in time', async () => {
    const { ticketFor, address } = await withTickets();
    const url = `ws://${address}/relay?`;
    const [a, b] = [await join(url + ticketFor('one')), await join(url + ticketFor('one'))];
    a.send('hello');
    await once(b, 'message');
    const wrong = [
      '',
      ticketFor('one').replace('one', 'two'),
      ticketFor('one', '1'),
      'signature=ä',
    ];
    for (const query of wrong) expect(await answer(url + query)).toMatch(/^401/);
  });

  it('fetches a ticket for each page', async () => {
    vi.stubGlobal('WebSocket', WebSocket);
    onTestFinished(() => void vi.unstubAllGlobals());
    type Module = { channelsOf: (site: string, room: string) => Observable<PeerChannel> };
    const { channelsOf } = await page.start<Module>(fetching, 'fetching');
    await play(channelsOf(`http://${(await withTickets()).address}`, 'notes'));
  });
});
