/** The network over WebSockets: the acceptance suite, lost connections and slow peers. */
import type { LookupOptions } from 'node:dns';
import dns from 'node:dns';
import { createServer } from 'node:http';
import { createServer as createRawServer, type Socket } from 'node:net';
import { Subject, throwError, VirtualTimeScheduler } from 'rxjs';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { WebSocket } from 'ws';
import { networkAcceptance } from '../../adapters/tools/testing/network-acceptance.js';
import type { NetworkEvent } from '../../adapters/network/websocket/websocket-network.js';
import { acceptPeers } from '../../adapters/network/websocket/websocket-network.js';
import { memoryInUse } from '../memory.js';
import { advance } from '../stepped-time.js';
import type { Options } from './websocket-nodes.js';
import {
  cleanups,
  cleanUp,
  until,
  listen,
  closed,
  Site,
  Node,
  vote,
  largeAppend,
  countingScheduler,
  hello,
  Client,
  fakeServer,
  welcome,
  open,
  pair,
} from './websocket-nodes.js';

afterEach(cleanUp);

describe('websocketNetwork', () => {
  networkAcceptance<Uint8Array, Uint8Array>(
    (name, body) => it(name, () => expect(Promise.resolve().then(body)).resolves.toBeUndefined()),
    async () => {
      const servers = new Site();
      for (const id of ['a', 'b', 'c', 'nowhere']) await servers.open(id);
      await servers.shut('nowhere');
      const connections = new Set<Socket>();
      for (const server of servers.servers.values()) {
        server.on('connection', (socket) => {
          connections.add(socket);
          socket.on('close', () => connections.delete(socket));
        });
      }
      const { scheduler, pending } = countingScheduler();
      return {
        adapter: (id) => servers.adapter(id, { scheduler, pingMs: 60_000 }),
        command: (number) => Uint8Array.of(number),
        data: (number) => new Uint8Array(700_000).fill(number),
        held: () => connections.size + pending.size,
      };
    },
  );

  it('sends the message that waited for the connection, so that the first election succeeds', async () => {
    const { a, b } = await pair();
    a.send('b', vote('a', 1));
    a.send('b', vote('a', 2));
    await until(() => b.inputs.length > 0, 'b receives it');
    expect(b.inputs).toEqual([{ type: 'received', message: vote('a', 2) }]);
    b.subscription.unsubscribe();
    await until(() => a.of('disconnected').length > 0, 'the connection is lost');
    expect(a.of('unsent')).toEqual([{ type: 'unsent', to: 'b', reason: 'disconnected' }]);
  });

  it('drops the message that waited for a connection that failed', async () => {
    const { servers, a } = await open({ reconnectDelayMs: { minimum: 300, maximum: 300 } });
    await servers.open('b');
    await servers.shut('b');
    a.send('b', vote('a', 1));
    await until(() => a.of('disconnected').length > 0, 'the connection attempt fails');
    a.send('b', vote('a', 2));
    await servers.open('b');
    const b = new Node(servers, 'b');
    await until(() => a.of('connected').length > 0, 'the next one succeeds');
    a.send('b', vote('a', 3));
    await until(() => b.inputs.length > 0, 'b receives it');
    expect(b.inputs).toEqual([{ type: 'received', message: vote('a', 3) }]);
    expect(a.of('unsent')).toHaveLength(2);
  });

  it('connects on request, without a message, and without waiting after a failure', async () => {
    const connect$ = new Subject<string>();
    const reconnectDelayMs = { minimum: 60_000, maximum: 60_000 };
    const { servers, a } = await open({ connect$, reconnectDelayMs });
    connect$.next('b');
    await until(() => a.of('disconnected').length > 0, 'the first attempt fails');
    servers.ports.delete('b');
    await servers.open('b');
    const b = new Node(servers, 'b');
    for (const id of ['a', 'b', 'b', 'unknown']) connect$.next(id);
    await until(() => a.of('connected').length > 0, 'the second one succeeds');
    expect(b.of('accepted')).toHaveLength(1);
    a.subscription.unsubscribe();
    expect(connect$.observed).toBe(false);
  });

  it('delivers the messages of one turn in order', async () => {
    const { a, b } = await pair();
    await a.reaches('b', b, 'a');
    const terms = (): number[] =>
      b.inputs.flatMap((input) => (input.type === 'received' ? [input.message.term] : []));
    for (let term = 2; term <= 100; term += 1) a.send('b', vote('a', term));
    await until(() => terms().includes(100), 'the last arrives');
    const expected = Array.from({ length: 99 }, (_, at) => at + 2);
    expect(terms().filter((term) => term > 1)).toEqual(expected);
  });

  it('sends nothing to itself (B20) or to an unknown node', async () => {
    const { a } = await open();
    a.send('a', vote('a'));
    a.send('z', vote('a'));
    expect(a.of('unsent').map(({ to, reason }) => [to, reason])).toEqual([
      ['a', 'toSelf'],
      ['z', 'unknownPeer'],
    ]);
  });

  it('refuses an option out of range, by its name', () => {
    const servers = new Site();
    servers.servers.set('a', createServer());
    const wrong: [string, Options][] = [
      ['pingMs', { pingMs: 0 }],
      ['handshakeTimeoutMs', { handshakeTimeoutMs: 2 ** 31 }],
      ['maxFrameBytes', { maxFrameBytes: Number.NaN }],
      ['reconnectDelayMs.minimum', { reconnectDelayMs: { minimum: 0, maximum: 1 } }],
      ['id', { id: '' }],
      ['cluster', { cluster: 'x'.repeat(257) }],
    ];
    for (const [name, options] of wrong) {
      expect(() => servers.adapter('a', options), name).toThrow(name);
    }
  });
});

describe('a connection', () => {
  it('to a server that never answers is closed (H15)', async () => {
    const raw: Socket[] = [];
    const server = createRawServer((socket) => raw.push(socket.resume()));
    const port = await listen(server as never);
    cleanups.push(() => closed(server));
    cleanups.push(() => raw.forEach((socket) => socket.destroy()));
    const { servers, a } = await open({ handshakeTimeoutMs: 50 });
    servers.ports.set('b', port);
    await until(() => {
      a.send('b', largeAppend('a', 1000));
      return a.of('disconnected').length >= 2;
    }, 'two timeouts');
    expect(a.of('disconnected')[0]?.cause).toBe('no answer to the handshake in time');
    expect(a.of('connected')).toEqual([]);
    expect(a.of('unsent').length).toBeGreaterThan(0);
    a.subscription.unsubscribe();
    await until(() => raw.every((socket) => socket.destroyed || socket.readableEnded), 'all cut');
  });

  it.each([
    ['is made if dialling and the handshake each keep the limit', 2999, 'connected'],
    ['is closed if the welcome is late', 3000, 'disconnected'],
  ] as const)('%s', async (_, welcomeMs, outcome) => {
    const scheduler = new VirtualTimeScheduler();
    const { servers, a } = await open({ scheduler });
    const verifyClient = (): boolean => {
      advance(scheduler, 2400);
      return true;
    };
    const server = await fakeServer(servers, { verifyClient });
    server.on('connection', (socket) => {
      socket.once('message', () => {
        advance(scheduler, welcomeMs);
        socket.send(welcome);
      });
    });
    a.send('b', vote('a', 1));
    await until(() => a.of('connected').length + a.of('disconnected').length > 0, 'an outcome');
    expect(a.of(outcome)).toHaveLength(1);
  });

  it('without traffic is closed by the node that opened it (H15)', async () => {
    const { servers, a } = await open({ pingMs: 30 });
    const server = await fakeServer(servers, { autoPong: false });
    server.on('connection', (socket) => {
      socket.on('message', () => socket.send(welcome));
    });
    a.send('b', vote('a'));
    await until(() => a.of('disconnected').length > 0, 'it is noticed');
    expect(a.of('connected')).toHaveLength(1);
    expect(a.of('disconnected')[0]?.cause).toBe('silent');
  });

  it('without traffic is closed by the node that accepted it (H15)', async () => {
    const { servers } = await open({ pingMs: 30 });
    const client = new Client(servers, hello, { autoPong: false });
    await until(() => client.ended !== null, 'it was cut');
    expect(client.received).toHaveLength(1);
    expect(client.ended?.[0]).toBe(1006);
  });

  it('that only answers pings stays open', async () => {
    const { a, b } = await pair({ pingMs: 300 });
    await a.reaches('b', b, 'a');
    await new Promise((resolve) => setTimeout(resolve, 1000));
    expect([a.of('disconnected'), b.of('disconnected')]).toEqual([[], []]);
    expect(b.of('accepted')).toHaveLength(1);
  });

  it('is opened again after the peer has restarted, when there is a message (H17)', async () => {
    const { servers, a, b } = await pair();
    await a.reaches('b', b, 'a');
    b.subscription.unsubscribe();
    await servers.shut('b');
    await until(() => a.of('disconnected').length > 0, 'the loss is noticed');
    await new Promise((resolve) => setTimeout(resolve, 150));
    expect(a.of('disconnected')).toHaveLength(1);
    a.send('b', vote('a'));
    await until(() => a.of('disconnected').length > 1, 'a failed connection attempt');
    await servers.open('b');
    const again = new Node(servers, 'b');
    await a.reaches('b', again, 'a');
    expect(a.of('connected')).toHaveLength(2);
    expect(a.errors).toEqual([]);
  });

  it('is opened again after delays that double, with jitter (H17)', async () => {
    const { scheduler, delays } = countingScheduler();
    const reconnectDelayMs = { minimum: 4, maximum: 20 };
    const { servers, a } = await open({ scheduler, reconnectDelayMs, random: () => 0.5 });
    servers.ports.delete('b');
    await servers.open('b');
    await servers.shut('b');
    const reconnectDelays = (): number[] => delays.filter((delay) => delay < 100);
    const fails = (times: number): Promise<void> =>
      until(() => {
        a.send('b', vote('a'));
        return a.of('disconnected').length >= times;
      }, `failure ${times}`);
    await fails(5);
    expect(reconnectDelays()).toEqual([3, 6, 12, 15, 15]);
    await servers.open('b');
    const b = new Node(servers, 'b');
    await a.reaches('b', b, 'a');
    delays.length = 0;
    b.subscription.unsubscribe();
    await until(() => reconnectDelays().length > 0, 'the connection is lost');
    expect(reconnectDelays()[0]).toBe(3);
  });

  it('follows a changed address of the peer', async () => {
    const { servers, a, b } = await pair();
    await a.reaches('b', b, 'a');
    const port = servers.ports.get('b');
    await servers.open('c');
    servers.ports.set('b', servers.ports.get('c') ?? 0);
    const moved = new Node(servers, 'c', { id: 'b' });
    await a.reaches('b', moved, 'a');
    expect(a.of('connected').map(({ address }) => address)).toEqual([
      `127.0.0.1:${port}`,
      `127.0.0.1:${servers.ports.get('c')}`,
    ]);
    await expect.poll(() => servers.connections('b')).toBe(0);
    servers.ports.delete('b');
    a.send('b', vote('a'));
    expect(a.of('unsent').at(-1)?.reason).toBe('unknownPeer');
  });

  it('resolves the host name of the peer each time that it is opened', async () => {
    const { a, b, servers } = await pair({ peers: (id) => `${id}.test:${servers.ports.get(id)}` });
    const found = new Map<string, string>();
    const lookup = vi.spyOn(dns, 'lookup').mockImplementation(((
      name: string,
      { all }: LookupOptions,
      done: (error: Error | null, ...found: unknown[]) => void,
    ) => {
      const address = found.get(name);
      if (address === undefined) return done(new Error(`${name} is not known`));
      if (all === true) return done(null, [{ address, family: 4 }]);
      done(null, address, 4);
    }) as never);
    cleanups.push(() => lookup.mockRestore());
    a.send('b', vote('a'));
    await until(() => a.of('disconnected').length > 0, 'the name is not known');
    expect(a.of('disconnected')[0]?.address).toMatch(/^b\.test:/);
    found.set('b.test', '127.0.0.1');
    await a.reaches('b', b, 'a');
  });

  it('keeps its delay while the peer is tried at one address after the other', async () => {
    const { scheduler, delays } = countingScheduler();
    const reconnectDelayMs = { minimum: 4, maximum: 20 };
    const servers = new Site();
    await servers.open('a');
    await servers.open('b');
    await servers.shut('b');
    const port = servers.ports.get('b');
    let attempts = 0;
    const peers = (): string => `127.0.0.${1 + (attempts % 2)}:${port}`;
    const onEvent = ({ type }: NetworkEvent): void =>
      void (attempts += Number(type === 'disconnected'));
    const options = { peers, onEvent, scheduler, reconnectDelayMs, random: () => 0.5 };
    const a = new Node(servers, 'a', options);
    await until(() => {
      a.send('b', vote('a'));
      return attempts >= 5;
    }, 'five failures');
    expect(delays.filter((delay) => delay < 100)).toEqual([3, 6, 12, 15, 15]);
  });

  it('to a peer that does not read buffers no more than its limit (H13)', async () => {
    // A peer that does not read answers no ping either.
    const { servers, a } = await open({ maxBufferedBytes: 1_000_000, pingMs: 60_000 });
    const server = await fakeServer(servers);
    server.on('connection', (socket) => {
      socket.once('message', () => {
        socket.send(welcome);
        socket.pause();
      });
    });
    a.send('b', vote('a'));
    await until(() => a.of('connected').length > 0, 'the connection');
    const before = await memoryInUse();
    const message = largeAppend('a', 100_000);
    for (let turn = 0; turn < 50; turn += 1) {
      for (let each = 0; each < 10; each += 1) a.send('b', message);
      await new Promise((resolve) => setImmediate(resolve));
    }
    expect(a.of('unsent').length).toBeGreaterThan(300);
    expect(a.of('unsent').every(({ reason }) => reason === 'overloaded')).toBe(true);
    // 50 MB were sent. The memory after garbage collection is the buffer of the connection.
    expect((await memoryInUse()) - before).toBeLessThan(10);
  });
});

describe('the end', () => {
  it('closes all opened and accepted connections (I15)', async () => {
    const { servers, a, b } = await pair();
    await a.reaches('b', b, 'a');
    await b.reaches('a', a, 'b');
    a.action$.complete();
    expect(a.completed).toBe(true);
    await until(() => b.of('disconnected').length > 0, 'b notices');
    await expect.poll(() => servers.connections('a')).toBe(0);
    await expect.poll(() => servers.connections('b')).toBe(0);
    expect(servers.servers.get('a')?.listenerCount('upgrade')).toBe(0);
    expect(b.completed).toBe(false);
  });

  it('comes with an error of the sockets, or of onEvent', async () => {
    const { servers, a } = await open();
    const error = new Error('the server failed');
    const failing = new Node(servers, 'a', { sockets: throwError(() => error) });
    expect(failing.errors).toEqual([error]);
    const onEvent = (): never => {
      throw error;
    };
    const thrown = new Node(servers, 'a', { onEvent, sockets: new Subject() });
    thrown.send('z', vote('a'));
    expect(thrown.errors).toEqual([error]);
    expect(a.errors).toEqual([]);
  });
});

describe('acceptPeers', () => {
  async function status(port: number, path: string): Promise<string> {
    const socket = new WebSocket(`ws://127.0.0.1:${port}${path}`);
    return new Promise((resolve) => {
      socket.on('error', (error) => resolve(error.message));
      socket.on('open', () => {
        resolve('open');
        socket.terminate();
      });
    });
  }

  it('takes the path /peer, and leaves other paths to other listeners (H20)', async () => {
    const servers = new Site();
    const server = await servers.open('a');
    const port = servers.ports.get('a') ?? 0;
    const subscription = acceptPeers(server).subscribe();
    expect(await status(port, '/peer')).toBe('open');
    expect(await status(port, '/peer?x=1')).toBe('open');
    expect(await status(port, '/peers')).toContain('404');
    server.on('upgrade', (request, socket) => {
      if (request.url === '/other') socket.end('HTTP/1.1 418 Teapot\r\n\r\n');
    });
    expect(await status(port, '/other')).toContain('418');
    expect(await status(port, '/peer')).toBe('open');
    subscription.unsubscribe();
    expect(server.listenerCount('upgrade')).toBe(1);
  });

  it('closes its connections when it is unsubscribed', async () => {
    const servers = new Site();
    const server = await servers.open('a');
    const peers$ = acceptPeers(server);
    const subscriptions = [peers$.subscribe(), peers$.subscribe()];
    const client = new Client(servers, hello);
    await until(() => client.socket.readyState === WebSocket.OPEN, 'it is open');
    expect(server.listenerCount('upgrade')).toBe(1);
    for (const each of subscriptions) each.unsubscribe();
    await until(() => client.ended !== null, 'the end');
    expect(server.listenerCount('upgrade')).toBe(0);
  });
});
