/** The WebSockets of the dashboard: which pages may connect (H3), invalid requests, and limits. */
import type { Server } from 'node:http';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { Subscription } from 'rxjs';
import { NEVER, Subject } from 'rxjs';
import { afterEach, describe, expect, it } from 'vitest';
import { WebSocket } from 'ws';
import type { DashboardServerOptions } from '../../../../adapters/node/server/dashboard/server.js';
import { dashboardServer } from '../../../../adapters/node/server/dashboard/server.js';
import { refusePage, validateAllowedOrigin } from '../../../../adapters/node/server/access.js';
import { dashboardProtocol } from '../../../../adapters/node/server/dashboard/protocol.js';
import type {
  PageAnswer,
  PageRequest,
} from '../../../../adapters/node/server/dashboard/requests.js';
import { maxRequestBytes } from '../../../../adapters/node/server/dashboard/requests.js';

let server: Server;
let serving: Subscription;
let port: number;
const sockets: WebSocket[] = [];

async function open(
  options: Partial<DashboardServerOptions> = {},
  origins: readonly string[] = [],
): Promise<void> {
  const addresses = (): string[] => [`127.0.0.1:${port}`, 'n2.example:7102'];
  server = createServer();
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  ({ port } = server.address() as AddressInfo);
  serving = dashboardServer(server, {
    frame$: () => NEVER,
    answer: async () => ({ outcome: 'done', text: '' }),
    refusePage: (headers) => refusePage(headers, { origins, addresses }),
    ...options,
  }).subscribe();
}

interface PageOptions {
  readonly origin?: string;
  readonly path?: string;
  readonly protocol?: string;
}

function connectPage({
  origin,
  path = '/live',
  protocol = dashboardProtocol,
}: PageOptions = {}): WebSocket {
  const headers = origin === undefined ? {} : { origin };
  const socket = new WebSocket(`ws://127.0.0.1:${port}${path}`, protocol, { headers });
  sockets.push(socket);
  return socket;
}

/** `open`, or the status or error of the refused connection. */
function outcomeOf(socket: WebSocket): Promise<string> {
  return new Promise((resolve) => {
    socket.on('open', () => resolve('open'));
    socket.on('unexpected-response', (_, response) => resolve(String(response.statusCode)));
    socket.on('error', (error) => resolve(error.message));
  });
}

function closeOf(socket: WebSocket): Promise<string> {
  return new Promise((resolve) => {
    socket.on('close', (code, reason) => resolve(`${code} ${reason.toString()}`));
  });
}

function frame(socket: WebSocket): Promise<unknown> {
  return new Promise((resolve) => {
    socket.once('message', (data) => resolve(JSON.parse((data as Buffer).toString())));
  });
}

afterEach(async () => {
  for (const socket of sockets.splice(0)) {
    socket.on('error', () => undefined);
    socket.terminate();
  }
  serving.unsubscribe();
  expect(server.listenerCount('upgrade')).toBe(0);
  await new Promise((resolve) => server.close(resolve));
});

describe('the dashboard server accepts', () => {
  it('pages of the nodes, by address or as localhost', async () => {
    await open();
    const origins = [
      `http://127.0.0.1:${port}`,
      `http://localhost:${port}`,
      'http://n2.example:7102',
    ];
    for (const origin of origins)
      expect(await outcomeOf(connectPage({ origin })), origin).toBe('open');
  });

  it('no pages of other sites (H3)', async () => {
    await open();
    const otherOrigins = [
      'http://evil.example',
      `http://evil.example:${port}`,
      `http://127.0.0.1:${port + 1}`,
      `http://127.0.0.1:${port}.evil.example`,
      'http://127.0.0.1',
      'http://localhost',
      'http://n2.example',
      'null',
      '',
    ];
    for (const origin of otherOrigins)
      expect(await outcomeOf(connectPage({ origin })), origin).toBe('403');
  });

  it('pages of an allowed origin', async () => {
    await open({}, ['https://cluster.example.org']);
    expect(await outcomeOf(connectPage({ origin: 'https://cluster.example.org' }))).toBe('open');
    expect(await outcomeOf(connectPage({ origin: 'https://cluster.example.org:444' }))).toBe('403');
    expect(await outcomeOf(connectPage({ origin: 'http://cluster.example.org' }))).toBe('403');
  });

  it('programs without an origin', async () => {
    await open();
    expect(await outcomeOf(connectPage())).toBe('open');
  });

  it('only its own protocol version, and a limited number of pages', async () => {
    await open({ limits: { pages: 4 } });
    expect(await outcomeOf(connectPage({ protocol: 'rxraft.live.0' }))).toBe('400');
    expect(await outcomeOf(connectPage())).toBe('open');
    expect(await outcomeOf(connectPage())).toBe('open');
    expect(await outcomeOf(connectPage())).toBe('503');
  });
});

it('validateAllowedOrigin refuses invalid origins', () => {
  expect(validateAllowedOrigin('https://a.example:8443')).toBe(null);
  expect(validateAllowedOrigin('capacitor://localhost')).toBe(null);
  for (const text of [
    'ws://a.example',
    'a.example:80',
    'a.example',
    'https://a.example/',
    'https://a.example/x',
    'file://x',
    '*',
  ]) {
    expect(validateAllowedOrigin(text), text).toContain('is not an origin');
  }
});

describe('a page', () => {
  it('receives the frames until it disconnects', async () => {
    const frame$ = new Subject<string>();
    await open({ frame$: () => frame$ });
    const socket = connectPage();
    await outcomeOf(socket);
    await expect.poll(() => frame$.observed).toBe(true);
    frame$.next('{"a":1}');
    expect(await frame(socket)).toEqual({ a: 1 });
    socket.close();
    await expect.poll(() => frame$.observed).toBe(false);
  });

  it('gets an answer with the id of each request', async () => {
    const requests: PageRequest[] = [];
    await open({
      answer: async (request) => {
        requests.push(request);
        return { outcome: 'value', text: String(requests.length) };
      },
    });
    const socket = connectPage();
    await outcomeOf(socket);
    const received: unknown[] = [];
    socket.on('message', (data) => received.push(JSON.parse((data as Buffer).toString())));
    socket.send(JSON.stringify({ type: 'put', id: 7, key: 'ä', value: 'blü' }));
    socket.send(JSON.stringify({ type: 'get', id: 9, key: 'ä' }));
    await expect
      .poll(() => received)
      .toEqual([
        { type: 'answer', id: 7, outcome: 'value', text: '1' },
        { type: 'answer', id: 9, outcome: 'value', text: '2' },
      ]);
    expect(requests[1]).toEqual({ type: 'get', key: 'ä' });
  });

  it.each([
    ['invalid JSON', '{'],
    ['not an object', '7'],
    ['an unknown kind', '{"type":"stop","id":1}'],
    ['an unknown field', '{"type":"get","id":1,"key":"k","x":1}'],
    ['an invalid id', '{"type":"get","id":"1","key":"k"}'],
    ['a key that is not text', '{"type":"get","id":1,"key":{"__proto__":1}}'],
    ['bytes', Buffer.from('{"type":"get","id":1,"key":"k"}')],
    ['a long unknown kind that is not ASCII', `{"type":"${'中'.repeat(99)}"}`],
  ])('is disconnected with a reason after an invalid request: %s', async (_, received) => {
    await open();
    const socket = connectPage();
    await outcomeOf(socket);
    socket.send(received);
    expect(await closeOf(socket)).toMatch(/^1007 not rxraft\.live\.1: ./);
  });

  it('is disconnected after a frame over the limit', async () => {
    await open();
    const socket = connectPage();
    await outcomeOf(socket);
    const key = 'k'.repeat(maxRequestBytes);
    socket.send(JSON.stringify({ type: 'get', id: 1, key }));
    expect(await closeOf(socket)).toMatch(/^1009/);
  });

  it('gets a refusal for each request over the limit', async () => {
    const waiting: ((answer: PageAnswer) => void)[] = [];
    const answer = (): Promise<PageAnswer> => new Promise((resolve) => waiting.push(resolve));
    await open({ answer, limits: { requests: 2 } });
    const socket = connectPage();
    await outcomeOf(socket);
    for (const id of [1, 2, 3]) socket.send(JSON.stringify({ type: 'get', id, key: 'k' }));
    expect(await frame(socket)).toMatchObject({ id: 3, outcome: 'refused' });
    waiting.forEach((resolve) => resolve({ outcome: 'missing', text: '' }));
    expect(await frame(socket)).toMatchObject({ id: 1, outcome: 'missing' });
  });

  it('is disconnected with a reason if it does not read', async () => {
    const frame$ = new Subject<string>();
    await open({ frame$: () => frame$, limits: { unreadBytes: 100_000 } });
    const socket = connectPage();
    await outcomeOf(socket);
    await expect.poll(() => frame$.observed).toBe(true);
    socket.pause();
    const text = JSON.stringify('x'.repeat(60_000));
    // Sends until the buffers of the system are full.
    for (let each = 0; each < 10_000 && frame$.observed; each += 1) {
      frame$.next(text);
      await new Promise((resolve) => setImmediate(resolve));
    }
    expect(frame$.observed).toBe(false);
    socket.resume();
    expect(await closeOf(socket)).toMatch(/^(1013 the page reads too slowly|1006)/);
  });
});

it('all pages are disconnected when the server stops', async () => {
  await open();
  const socket = connectPage();
  await outcomeOf(socket);
  serving.unsubscribe();
  expect(await closeOf(socket)).toBe('1001 the node is stopping');
});
