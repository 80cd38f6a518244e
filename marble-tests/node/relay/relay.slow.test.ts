/** The relay on real sockets: forwarding, admission, servers and teardown. */
import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { request } from 'node:http';
import { connect } from 'node:net';
import { setImmediate } from 'node:timers/promises';
import { inspect } from 'node:util';
import * as fc from 'fast-check';
import { firstValueFrom, lastValueFrom, VirtualTimeScheduler } from 'rxjs';
import { webSocket } from 'rxjs/webSocket';
import { describe, expect, it } from 'vitest';
import { WebSocket, WebSocketServer } from 'ws';
import { acceptPeers } from '../../../adapters/network/websocket/websocket-network.js';
import type { Admission, RelayOptions } from '../../../adapters/node/relay/relay.js';
import { ConfigError, ListenError, relay } from '../../../adapters/node/relay/relay.js';
import { freeAddresses } from '../../free-addresses.js';
import { advance } from '../../stepped-time.js';
import { answer, Client, join, TestRelay, until, userServer } from './clients.js';

describe('forwarding', () => {
  it('keeps the order and the kind of frames, and keeps rooms apart', async () => {
    const at = await TestRelay.start();
    const [a, b] = [await at.join('/one?ticket=a'), await at.join('/one?ticket=b')];
    const [c, d] = [await at.join('/two'), await at.join('/two')];
    const frames = ['ä', Buffer.from([0xff, 0]), '', 'x'.repeat((16 << 10) + 2), Buffer.from('b')];
    for (const frame of frames) a.send(frame);
    expect(await b.received(frames.length)).toEqual(frames);
    b.send('answer');
    c.send('two');
    expect([await a.received(1), await d.received(1)]).toEqual([['answer'], ['two']]);
  });

  it('answers only the ping of a channel', async () => {
    const at = await TestRelay.start();
    const [a, b] = [await at.join(), await at.join()];
    const pings = ['rxraft1 k3 ping', '"rxraft1 k3 ping"'];
    const others = ['ping', 'rxraft1 k3 pong ping', 'rxraft2 k3 ping', 'rxraft1 ping piece 0 1 0'];
    for (const text of [...others, ...pings]) a.send(text);
    expect(await b.received(6)).toEqual([...others, ...pings]);
    expect(await a.received(2)).toEqual(['rxraft1 relay pong k3', '"rxraft1 relay pong k3"']);
  });

  it('serves plain clients of rxjs/webSocket', async () => {
    const at = await TestRelay.start();
    const config = { url: at.url, WebSocketCtor: WebSocket as never };
    const first = firstValueFrom(webSocket(config));
    await until(() => at.count('connected') === 1);
    const sender$ = webSocket(config);
    sender$.subscribe({ error: () => undefined });
    sender$.next({ term: 1 });
    expect(await first).toEqual({ term: 1 });
  });

  it('delivers the last frames of a client that closes', async () => {
    const at = await TestRelay.start();
    const [a, b] = [await at.join(), await at.join()];
    const texts = Array.from({ length: 500 }, (_, index) => String(index));
    for (const text of texts) a.send(text);
    a.close(1000);
    expect(await b.received(500)).toEqual(texts);
  });

  it('reports each connection, and never its query', async () => {
    const admit = ({ url = '' }: IncomingMessage): boolean => url.startsWith('/in');
    const at = await TestRelay.start({ admit });
    await at.answer('/out?SECRET');
    await at.answer('/in?SECRET', { origin: 'https://other.example' });
    (await at.join('/in?SECRET')).close(1000);
    await until(() => at.count('closed') === 1);
    expect(at.events).toMatchObject([
      { type: 'listening' },
      { type: 'refused', text: 'refused 127.0.0.1 in "/out": the client is not admitted' },
      { type: 'refused', reason: 'origin' },
      { type: 'connected', address: '127.0.0.1', room: '/in' },
      { type: 'closed', room: '/in', code: 1000 },
    ]);
    expect(inspect(at.events)).not.toContain('SECRET');
  });

  it('outlives any bytes as a handshake or as frames', async () => {
    const at = await TestRelay.start();
    const [a, b] = [await at.join('/calm'), await at.join('/calm')];
    const headers = [
      'Host: x',
      'Sec-WebSocket-Version: 13',
      `Sec-WebSocket-Key: ${'A'.repeat(22)}==`,
    ];
    const header = fc.tuple(fc.constantFrom('Origin', 'Host', 'X-Forwarded-Host'), fc.string());
    const parts = [fc.string(), fc.subarray(headers, { minLength: 2 }), fc.option(header)] as const;
    const property = fc.property(...parts, fc.uint8Array(), async (path, own, more, bytes) => {
      const lines = [`GET /${path} HTTP/1.1`, 'Connection: Upgrade', 'Upgrade: websocket', ...own];
      const socket = connect(Number(new URL(at.url).port), '127.0.0.1');
      socket.write([...lines, ...(more ? [more.join(': ')] : []), '\r\n'].join('\r\n'));
      socket.on('error', () => undefined).end(bytes);
      await new Promise((resolve) => socket.resume().on('close', resolve));
    });
    await fc.assert(property, { numRuns: 300 });
    await until(() => at.count('closed') === at.count('connected') - 2);
    expect(at.reasons).toContain('protocol');
    a.send('still here');
    expect(await b.received(1)).toEqual(['still here']);
  });
});

describe('origins', () => {
  it('admits local pages on loopback, and says how to admit others', async () => {
    const at = await TestRelay.start({ origins: ['https://game.example'] });
    expect(await at.answer('/', { origin: 'http://localhost:5173' })).toBe('open');
    expect(await at.answer('/', { origin: 'https://game.example' })).toBe('open');
    const refusal = await at.answer('/', { origin: `https://\x9b${'x'.repeat(200)}` });
    expect(refusal).toBe('403 pages of this origin are not allowed');
    expect(at.events.at(-1)).toMatchObject({
      text: expect.stringMatching(/ "https:\/\/\\u009bx{91}…" are not .* --origin /) as unknown,
    });
  });

  it('admits only its own pages on a server that does not listen on loopback', async () => {
    const { server, address } = await userServer();
    server.address = () => ({ address: '0.0.0.0', family: 'IPv4', port: 1 });
    await TestRelay.start({ server, insecure: true });
    expect(await answer(`ws://${address}`, { origin: `http://${address}` })).toBe('open');
    expect(await answer(`ws://${address}`, { origin: 'http://localhost:5173' })).toMatch(/^403/);
  });
});

describe('on a public address', () => {
  /** A server on loopback that reports this address. */
  async function serverAt(address: string) {
    const started = await userServer();
    started.server.address = () => ({ address, family: 'IPv4', port: 1 });
    return started;
  }

  it.each(['0.0.0.0:8081', '[::]:8081', '192.0.2.1:8081', 'relay.example:8081'])(
    'throws for %s, unless it has admit or insecure',
    (listen) => {
      expect(() => relay({ listen })).toThrow(ConfigError);
      expect(() => relay({ listen, insecure: false })).toThrow(/^listen: .* admit.* insecure/);
      expect(() => relay({ listen, insecure: true })).not.toThrow();
      expect(() => relay({ listen, admit: () => true })).not.toThrow();
    },
  );

  it('errors when a server of the user listens there, and leaves that server', async () => {
    const { server } = await serverAt('::');
    await expect(firstValueFrom(relay({ server }))).rejects.toThrow(/^server: .*\[::\]:1 .*admit/);
    expect([server.listening, server.listenerCount('upgrade')]).toEqual([true, 0]);
  });

  it('errors when that server begins to listen later', async () => {
    const { server } = await serverAt('0.0.0.0');
    await once(server.close(), 'close');
    const first = firstValueFrom(relay({ server }));
    server.listen(0, '127.0.0.1');
    await expect(first).rejects.toThrow(ConfigError);
  });

  it.each<[string, string, RelayOptions, string]>([
    ['0.0.0.0', '192.0.2.7', { admit: () => true }, 'open'],
    ['0.0.0.0', '192.0.2.7', { insecure: true }, 'open'],
    ['::1', '::1', {}, 'open'],
    ['::ffff:127.0.0.1', '::ffff:127.0.0.1', {}, 'open'],
    // Another server has passed the connection on.
    ['127.0.0.1', '192.0.2.7', {}, '401 the client is not admitted'],
  ])('on %s, a client at %s with %o gets: %s', async (host, value, options, expected) => {
    const { server, address } = await serverAt(host);
    server.on('connection', (socket) => Object.defineProperty(socket, 'remoteAddress', { value }));
    await TestRelay.start({ server, ...options });
    expect(await answer(`ws://${address}`)).toBe(expected);
  });
});

describe('admit', () => {
  it.each([false, null, undefined, '', 1, {}])('refuses with %j', async (result) => {
    const at = await TestRelay.start({ admit: async () => result as Admission });
    expect([await at.answer(), at.reasons]).toEqual(['401 the client is not admitted', ['admit']]);
  });

  it('names the room', async () => {
    const at = await TestRelay.start({ admit: ({ url = '' }) => url.split('?')[1] });
    const [a, b, c] = [await at.join('/a?one'), await at.join('/b?one'), await at.join('/a?two')];
    a.send('one');
    expect(await b.received(1)).toEqual(['one']);
    c.send('rxraft1 c ping');
    expect(await c.received(1)).toEqual(['rxraft1 relay pong c']);
  });

  const error = new Error('SECRET');
  const throwing = (): never => {
    throw error;
  };

  it.each([
    ['throws', throwing],
    ['rejects', () => Promise.reject(error)],
  ])('refuses if it %s, and gives the error only to the event', async (_, admit) => {
    const at = await TestRelay.start({ admit });
    expect(await at.answer()).toBe('500 the relay failed to check the admission');
    const text = expect.not.stringContaining('SECRET') as unknown;
    expect(at.events.at(-1)).toMatchObject({ reason: 'admitFailed', error, text });
  });

  it('counts as a connection until it times out, also if its client has gone', async () => {
    const scheduler = new VirtualTimeScheduler();
    const requests: IncomingMessage[] = [];
    const admit = (request: IncomingMessage): Promise<boolean> | boolean =>
      requests.push(request) > 2 || new Promise(() => undefined);
    const at = await TestRelay.start({ admit, scheduler, limits: { connections: 2 } });
    const waiting = at.answer();
    await until(() => requests.length === 1);
    const gone = connect(Number(new URL(at.url).port), '127.0.0.1');
    gone.write('GET / HTTP/1.1\r\nHost: x\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n');
    await until(() => requests.length === 2);
    gone.resetAndDestroy();
    await until(() => requests[1]?.socket.closed === true);
    advance(scheduler, 9999);
    expect(await at.answer()).toBe('503 the relay has its limit of 2 connections');
    advance(scheduler, 1);
    expect(await waiting).toBe('503 the check of the admission took more than 10000 ms');
    expect([await at.answer(), await at.answer()]).toEqual(['open', 'open']);
    expect(at.reasons).toEqual(['connections', 'admitMs', 'admitMs']);
  });
});

describe('on a server of the user', () => {
  it.each(['before', 'after'])('keeps its routes, and an endpoint added %s it', async (when) => {
    const { server, address } = await userServer();
    const addChat = (): unknown => new WebSocketServer({ server, path: '/relay-chat' });
    if (when === 'before') addChat();
    const at = await TestRelay.start({ server, path: '/relay' });
    if (when === 'after') addChat();
    await setImmediate();
    expect(at.url).toBe(`ws://${address}/relay`);
    const answers = [await at.answer(''), await at.answer('/a?b'), await at.answer('-chat')];
    expect([answers, at.count('connected')]).toEqual([['open', 'open', 'open'], 2]);
    expect(await (await fetch(`http://${address}/relay`)).text()).toBe('a page');
  });

  it('leaves the paths of a node and of a nearer relay to them', async () => {
    const { server, address } = await userServer();
    const [outer, inner] = [
      await TestRelay.start({ server }),
      await TestRelay.start({ server, path: '/inner/' }),
    ];
    const peers = acceptPeers(server).subscribe();
    for (const path of ['/peer', '/inner/a', '/inner/b', '/a'])
      await join(`ws://${address}${path}`);
    peers.unsubscribe();
    expect([outer.count('connected'), inner.count('connected')]).toEqual([1, 2]);
  });

  it.each(['before', 'after'])('asks for a path if an endpoint is added %s it', async (when) => {
    const { server } = await userServer();
    if (when === 'before') new WebSocketServer({ server });
    const ended = lastValueFrom(relay({ server }));
    if (when === 'after') new WebSocketServer({ server });
    await expect(ended).rejects.toThrow(/^path: the server has another WebSocket endpoint/);
    expect(server.listenerCount('upgrade')).toBe(1);
  });

  it('refuses the path of another relay', async () => {
    const { server } = await userServer();
    await TestRelay.start({ server });
    await expect(lastValueFrom(relay({ server }))).rejects.toThrow('path: another relay has it');
  });

  it('leaves no timer, socket or listener, and the server open', async () => {
    const { server, address } = await userServer();
    const listeners = (): unknown => server.eventNames().map((name) => server.listeners(name));
    const before = listeners();
    const scheduler = new VirtualTimeScheduler();
    let admissions = 0;
    const admit = (): Promise<boolean> | boolean =>
      ++admissions < 2 || new Promise(() => undefined);
    const at = await TestRelay.start({
      server,
      admit,
      scheduler,
      limits: { roomBytesPerSecond: 1 },
    });
    const client = await at.join();
    client.send('beyond the pace');
    const waiting = at.answer();
    await until(() => admissions === 2 && at.count('paused') === 1);
    at.running.unsubscribe();
    expect([scheduler.actions, listeners()]).toEqual([[], before]);
    expect([await client.closed, await waiting]).toEqual(['1001 the relay is stopping', 'cut']);
    expect(await (await fetch(`http://${address}`)).text()).toBe('a page');
  });

  it('does not wait for a client that does not answer its close frame', async () => {
    const { server } = await userServer();
    const sockets: IncomingMessage['socket'][] = [];
    const at = await TestRelay.start({ server, admit: ({ socket }) => sockets.push(socket) > 0 });
    (await at.join()).pause();
    at.running.unsubscribe();
    expect(sockets.map(({ destroyed }) => destroyed)).toEqual([true]);
  });
});

describe('with its own server', () => {
  it('is cold, frees its port, and explains a port in use', async () => {
    const [listen = ''] = await freeAddresses(1);
    const event$ = relay({ listen });
    event$.subscribe().unsubscribe();
    expect(await firstValueFrom(event$)).toEqual({ type: 'listening', url: `ws://${listen}` });
    await once(new Client(`ws://${listen}`), 'error');
    await TestRelay.start({ listen });
    const failure = firstValueFrom(event$);
    await expect(failure).rejects.toThrow(ListenError);
    await expect(failure).rejects.toThrow(`${listen} is in use: is this relay running already?`);
    expect(await (await fetch(`http://${listen}`)).text()).toContain('with a WebSocket');
  });

  it.each<[string, string, number, Record<string, string>?]>([
    ['GET', '/', 200],
    ['HEAD', '/', 200],
    ['OPTIONS', '/', 200],
    ['GET', '/livez', 200],
    ['GET', '/readyz?exclude=migrations', 200],
    ['GET', '/health', 200],
    ['GET', '/healthz', 200],
    ['HEAD', '/ready', 200],
    ['GET', '/', 200, { connection: 'Upgrade', upgrade: 'h2c' }],
    ['GET', '/game-7', 426],
    ['POST', '/', 426],
    // A proxy has dropped the header Upgrade.
    ['GET', '/', 426, { 'sec-websocket-key': 'dGhlIHNhbXBsZSBub25jZQ==' }],
  ])('answers %s %s with %i, given the headers %j', async (method, path, status, headers = {}) => {
    const [listen = ''] = await freeAddresses(1);
    await TestRelay.start({ listen });
    const asking = request(`http://${listen}${path}`, { method, headers }).end();
    const [response] = (await once(asking, 'response')) as [IncomingMessage];
    expect(response.resume().statusCode).toBe(status);
  });

  it('has rooms at the paths of health checks', async () => {
    const [listen = ''] = await freeAddresses(1);
    await TestRelay.start({ listen });
    expect(await answer(`ws://${listen}/livez`)).toBe('open');
  });

  it.each<[string, object]>([
    ['listen: "8081" is not an address', { listen: 8081 }],
    ['listen: give either', { listen: '127.0.0.1:0', server: true }],
    ['server: give the HTTP server', { server: {} }],
    ['path: write it as in /relay', { path: 'relay' }],
    ['admit: give a function', { admit: true }],
    ['origins: patterns are not supported', { origins: ['https://*.a.example'] }],
    ['origins: give a list', { origins: 'https://a.example' }],
    ['origins: "https://a.example/" is not an origin', { origins: ['https://a.example/'] }],
    ['limits: "room" is not one of connections, ', { limits: { room: 1 } }],
    ['limits: rooms must be a whole number', { limits: { rooms: 0 } }],
    ['limits: rooms must be a whole number', { limits: { rooms: '5' } }],
    ['limits: frameBytes must be a whole number', { limits: { frameBytes: 2 ** 32 } }],
  ])('throws %s', async (message, given) => {
    const isOnServer = 'server' in given && given.server === true;
    const options = { ...given, ...(isOnServer && (await userServer())) } as RelayOptions;
    expect(() => relay(options)).toThrow(ConfigError);
    expect(() => relay(options)).toThrow(message);
  });
});
