/** Clients can't end a node, block it, or fill its memory. */
import { once } from 'node:events';
import type { Server } from 'node:http';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { Subscription } from 'rxjs';
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { WebSocket, WebSocketServer } from 'ws';
import { keyValueClient } from '../../../adapters/data/key-value/client.js';
import { Admission } from '../../../adapters/node/rpc/admission.js';
import type { StateMachineLimits } from '../../../adapters/state-machine/options.js';
import { defaultLimits } from '../../../adapters/state-machine/options.js';
import type {
  RpcServerLimits,
  RpcServerOptions,
} from '../../../adapters/node/rpc/server-options.js';
import { rpcServer } from '../../../adapters/node/rpc/server.js';
import type { RpcRequest } from '../../../adapters/node/rpc/protocol.js';
import {
  decodeAnswers,
  encodeBatch,
  encodeRequest as encode,
  maxBatch,
} from '../../../adapters/node/rpc/protocol.js';
import { toNodeRequest } from '../../../adapters/data/key-value/protocol.js';
import type { NodeAnswer, NodeRequest } from '../../../adapters/node/replica/protocol.js';
import { maxQueryBytes, nodeProtocol } from '../../../adapters/node/replica/protocol.js';
import type { Answer } from './answers.js';
import { resultOf, valueReply, watchReply } from './answers.js';
import type { Connection } from '../../../adapters/node/rpc/connection.js';
import type { ConnectOptions } from '../../../adapters/node/server/node-connection.js';
import { connect } from '../../../adapters/node/server/node-connection.js';
import type { Identity } from '../../../adapters/node/rpc/identity.js';
import { encodeIdentity } from '../../../adapters/node/rpc/identity.js';
import { ConnectionLost } from '../../../adapters/errors.js';

const protocol = nodeProtocol();
const key = new Uint8Array(Buffer.from('color'));
const getOf = (key: Uint8Array) => toNodeRequest({ type: 'get', key, stale: false });
const get = getOf(key);
const remove = toNodeRequest({
  type: 'command',
  command: { type: 'delete', key, condition: null },
});
const missing = valueReply(undefined);
const done = resultOf('done');
const encodeRequest = (asked: RpcRequest<NodeRequest>): Uint8Array => encode(protocol, asked);

let server: Server;
let subscription: Subscription;
let address: string;
let connections: Connection<NodeRequest, NodeAnswer>[] = [];
const sockets: WebSocket[] = [];

interface Options extends Partial<Omit<RpcServerOptions<NodeRequest, NodeAnswer>, 'answer'>> {
  limits?: Partial<RpcServerLimits & StateMachineLimits>;
  /** A plain value is answered synchronously. */
  answer?: (request: NodeRequest, forwarded: boolean, who: Identity) => Answer | Promise<Answer>;
}

async function open({ answer = () => done, ...options }: Options = {}): Promise<void> {
  server = createServer();
  subscription = rpcServer(server, {
    cluster: () => 'x',
    refusePage: () => 'pages are not allowed',
    protocol,
    admission: new Admission(options.limits, { ...defaultLimits, ...options.limits }),
    answer: (request, forwarded, onAnswer, who) => {
      const result = answer(request, forwarded, who);
      if (result instanceof Promise) void result.then(onAnswer);
      else onAnswer(result);
    },
    ...options,
  }).subscribe();
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

async function connectClient(
  options: ConnectOptions = {},
): Promise<Connection<NodeRequest, NodeAnswer>> {
  const connection = await connect(address, protocol, options);
  connections.push(connection);
  return connection;
}

afterEach(async () => {
  for (const connection of connections) connection.close();
  connections = [];
  for (const socket of sockets.splice(0)) socket.terminate();
  subscription.unsubscribe();
  expect(server.listenerCount('upgrade')).toBe(0);
  await new Promise((resolve) => server.close(resolve));
});

/** Sends these frames. Resolves with the close code and reason, or the error. */
function closeOf(path: string, frames: readonly (Uint8Array | string)[] = []): Promise<string> {
  const socket = new WebSocket(`ws://${address}${path}`, protocol.name);
  return new Promise((resolve) => {
    socket.on('open', () => frames.forEach((each) => socket.send(each)));
    socket.on('error', (error) => resolve(error.message));
    socket.on('close', (code, reason) => resolve(`${code} ${reason.toString()}`));
  });
}

describe('a client', () => {
  it('may have many pending requests, which are answered in any order', async () => {
    const waiting: ((answer: Answer) => void)[] = [];
    await open({ answer: () => new Promise((resolve) => waiting.push(resolve)) });
    const client = await connectClient();
    const answers = [client.ask(get), client.ask(get), client.ask(get)];
    await expect.poll(() => waiting.length).toBe(3);
    waiting[2]?.(missing);
    waiting[0]?.(resultOf('conflict'));
    waiting[1]?.(done);
    expect(await Promise.all(answers)).toEqual([resultOf('conflict'), done, missing]);
  });

  it('can not use compression, so a few bytes can not expand to many (H10)', async () => {
    await open();
    const socket = new WebSocket(`ws://${address}/client`, protocol.name);
    sockets.push(socket);
    await new Promise((resolve) => socket.on('open', resolve));
    expect(socket.extensions).toBe('');
  });

  it('gets the error of an answer that fails, and later requests are answered', async () => {
    let asked = 0;
    const answer = (): Answer => {
      asked += 1;
      if (asked === 1) throw new Error('a fault');
      return done;
    };
    await open({ answer, limits: { maxPending: 1 } });
    const client = await connectClient();
    expect(await client.ask(get)).toEqual({ type: 'refused', reason: 'failed', text: 'a fault' });
    expect(await client.ask(get)).toEqual(done);
  });

  it('sends requests byte for byte, and whether they are forwarded', async () => {
    const asked: [NodeRequest, boolean][] = [];
    const answer = async (request: NodeRequest, forwarded: boolean): Promise<Answer> => {
      asked.push([request, forwarded]);
      return valueReply(key);
    };
    await open({ answer });
    expect(await (await connectClient()).ask(get)).toEqual(valueReply(key));
    await (await connectClient({ forwarded: true, cluster: 'x' })).ask(get);
    expect(asked).toEqual([
      [get, false],
      [get, true],
    ]);
  });

  it('loses its pending requests when the node stops', async () => {
    await open({ answer: () => new Promise(() => undefined) });
    const client = await connectClient();
    const answer = client.ask(get);
    await new Promise((resolve) => setTimeout(resolve, 20));
    subscription.unsubscribe();
    await expect(answer).rejects.toThrow(ConnectionLost);
    await expect(answer).rejects.toThrow('the node is stopping');
    await expect(client.ask(get)).rejects.toThrow(ConnectionLost);
  });

  it('that does not answer pings is disconnected', async () => {
    // Long enough for the correct client on a busy machine.
    await open({ pingMs: 1000 });
    const correct = await connectClient();
    const silent = new WebSocket(`ws://${address}/client`, protocol.name, { autoPong: false });
    expect(await new Promise((resolve) => silent.on('close', resolve))).toBe(1006);
    expect(await correct.ask(get)).toEqual(done);
  });

  it('ends its pending requests if the node does not answer pings', async () => {
    await open();
    const unresponsive = new WebSocketServer({ port: 0, host: '127.0.0.1', autoPong: false });
    await new Promise((resolve) => unresponsive.on('listening', resolve));
    const { port } = unresponsive.address() as AddressInfo;
    const client = await connect(`127.0.0.1:${port}`, protocol, { pingMs: 30 });
    await expect(client.ask(get)).rejects.toThrow('the node does not respond');
    expect(client.isOpen).toBe(false);
    for (const socket of unresponsive.clients) socket.terminate();
    await new Promise((resolve) => unresponsive.close(resolve));
  });
});

describe('a batch', () => {
  const batch = (...requests: readonly NodeRequest[]): Uint8Array[] =>
    requests.map((request, at) => encodeRequest({ id: at + 1, forwarded: false, request }));

  it('has all requests of one turn in one frame, and each gets its answer', async () => {
    const asked: NodeRequest[] = [];
    const answer = async (request: NodeRequest): Promise<Answer> => {
      asked.push(request);
      return request.type === 'query' ? missing : done;
    };
    await open({ answer });
    let bytes = 0;
    server.on('connection', (socket) => socket.on('close', () => (bytes = socket.bytesRead)));
    const client = await connectClient();
    const requests = Array.from({ length: 100 }, (_, i) => (i % 2 === 0 ? get : remove));
    const answers = await Promise.all(requests.map((request) => client.ask(request)));
    expect(answers).toEqual(requests.map((request) => (request === get ? missing : done)));
    expect(asked).toEqual(requests);
    client.close();
    await expect.poll(() => bytes).toBeGreaterThan(0);
    // Separate frames would have a mask of four bytes and a header of two bytes each.
    const alone = batch(...requests).reduce((sum, each) => sum + each.length, 0);
    expect(bytes).toBeLessThan(alone + 100 * 4 + 400);
  });

  it.each([
    ['one frame', 1, [[1, 2, 3]]],
    ['frames of at most 64 KiB', 30_000, [[1, 2], [3]]],
    ['a frame each, if they are long', 100_000, [[1], [2], [3]]],
  ])('gets its answers in %s', async (_, valueBytes, expected) => {
    await open({ answer: async () => valueReply(new Uint8Array(valueBytes)) });
    const socket = new WebSocket(`ws://${address}/client`, protocol.name);
    sockets.push(socket);
    await once(socket, 'open');
    const frames: number[][] = [];
    socket.on('message', (frame: Buffer) => {
      frames.push(decodeAnswers(protocol, frame).map(({ id }) => id));
    });
    socket.send(encodeBatch(batch(get, get, get)));
    await expect.poll(() => frames.flat().length).toBe(3);
    expect(frames).toEqual(expected);
  });

  it('with an invalid request is refused as a whole, and the error names the request', async () => {
    let asked = 0;
    const answer = async (): Promise<Answer> => {
      asked += 1;
      return done;
    };
    await open({ answer });
    const correct = batch(get, remove);
    const invalid = encodeBatch([...correct, Uint8Array.from([0x93, 3, 0xc2, 99])]);
    const expected = 'request 3 of 3: the request has an unknown kind or invalid fields';
    expect(await closeOf('/client', [invalid])).toBe(`1007 not ${protocol.name}: ${expected}`);
    const nested = encodeBatch([...correct, encodeBatch(correct)]);
    expect(await closeOf('/client', [nested])).toContain('request 3 of 3: a request without an id');
    const tooLong = encodeBatch(Array.from({ length: maxBatch + 1 }, () => correct[0] ?? key));
    expect(await closeOf('/client', [tooLong])).toContain('the limit is 1024');
    expect(asked).toBe(0);
  });

  it('counts each of its requests towards the limit, of which one address gets half', async () => {
    const limits = { maxPending: 4 };
    await open({ limits, answer: () => new Promise(() => undefined) });
    const client = await connectClient();
    const answers = [1, 2, 3, 4].map(() => client.ask(get));
    for (const last of answers.slice(2)) {
      expect(await last).toMatchObject({ type: 'refused', reason: 'overloaded' });
    }
    for (const first of answers.slice(0, 2)) first.catch(() => undefined);
  });
});

describe('a connection that is not from a client', () => {
  it('is refused with a reason', async () => {
    await open();
    const page = { origin: 'http://evil.example' };
    const socket = new WebSocket(`ws://${address}/client`, protocol.name, page);
    const error = await new Promise<Error>((resolve) => socket.on('error', resolve));
    expect(error.message).toContain('403');
    const invalid = new WebSocket(`ws://${address}/client`, 'rxraft.999');
    const answer = await new Promise<string>((resolve) =>
      invalid.on('unexpected-response', (_, response) => {
        let text = '';
        response.on('data', (chunk) => (text += String(chunk)));
        response.on('end', () => resolve(`${response.statusCode} ${text}`));
      }),
    );
    invalid.on('error', () => undefined);
    invalid.terminate();
    expect(answer).toBe(
      `400 this node speaks ${protocol.name}. Use a client of the same version\n`,
    );
    expect(await closeOf('/elsewhere')).toContain('404');
    await expect(connectClient({ cluster: 'y' })).rejects.toThrow(
      'belongs to the cluster x, not to y',
    );
  });

  it('is ignored on the path of peers', async () => {
    await open();
    let count = 0;
    server.on('upgrade', (request, stream) => {
      if (request.url === '/peer') count += 1;
      stream.destroy();
    });
    await closeOf('/peer');
    expect(count).toBe(1);
    server.removeAllListeners('upgrade');
  });

  it('is refused on the path of peers if nothing else serves it', async () => {
    await open();
    expect(await closeOf('/peer')).toContain('404');
  });

  it('is closed after an invalid frame, without harm to others', async () => {
    await open();
    const correct = await connectClient();
    expect(await closeOf('/client', ['words'])).toMatch(/^1007 not rxraft.1: /);
    expect(await closeOf('/client', [new Uint8Array([1, 2, 3])])).toMatch(/^1007 /);
    expect(await closeOf('/client', [new Uint8Array(3 << 20)])).toMatch(/^1009|reset|EPIPE/);
    expect(await correct.ask(get)).toEqual(done);
  });
});

describe('a limit', () => {
  it('on keys refuses the request and keeps the connection', async () => {
    await open();
    const client = await connectClient();
    const long = getOf(new Uint8Array(maxQueryBytes + 1));
    expect(await client.ask(long)).toMatchObject({ type: 'refused', reason: 'tooLarge' });
    expect(await client.ask(get)).toEqual(done);
  });

  it('on clients refuses new ones until one has disconnected', async () => {
    await open({ limits: { clients: 1 } });
    const first = await connectClient();
    await expect(connectClient()).rejects.toThrow('too many connections of this client');
    first.close();
    await expect
      .poll(() =>
        connectClient().then(
          () => true,
          () => false,
        ),
      )
      .toBe(true);
  });

  it.each([
    ['requests', { maxPending: 1 }],
    ['bytes', { maxPendingBytes: encodeRequest({ id: 1, forwarded: false, request: get }).length }],
  ])('on %s refuses new requests until one is answered', async (_, limits) => {
    const waiting: ((answer: Answer) => void)[] = [];
    const onRefused = vi.fn();
    await open({
      limits,
      onRefused,
      answer: () => new Promise((resolve) => waiting.push(resolve)),
    });
    const client = await connectClient();
    const first = client.ask(get);
    await expect.poll(() => waiting.length).toBe(1);
    expect(await client.ask(get)).toMatchObject({ type: 'refused', reason: 'overloaded' });
    expect(onRefused.mock.calls).toEqual([['overloaded']]);
    waiting[0]?.(done);
    expect(await first).toEqual(done);
    const next = client.ask(get);
    await expect.poll(() => waiting.length).toBe(2);
    waiting[1]?.(done);
    expect(await next).toEqual(done);
  });

  it('on the share of bytes delays requests in order, and refuses them if that lasts', async () => {
    const waiting: ((answer: Answer) => void)[] = [];
    const answer = () => new Promise<Answer>((resolve) => waiting.push(resolve));
    await open({ limits: { maxPendingBytes: 600 }, answer });
    const client = await connectClient();
    const answers = [200, 200, 1, 200].map((size) => client.ask(getOf(new Uint8Array(size))));
    await expect.poll(() => waiting.length).toBe(1);
    waiting[0]?.(done);
    expect(await answers.pop()).toMatchObject({ reason: 'overloaded' });
    for (const resolve of waiting) resolve(done);
    expect(await Promise.all(answers)).toEqual([done, done, done]);
  });

  it('on requests pauses a client after a refusal, because it would ask again at once', async () => {
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    await open({ limits: { maxPending: 1 }, answer: () => new Promise(() => undefined) });
    const [client, other] = [await connectClient(), await connectClient()];
    const refused = { type: 'refused', reason: 'overloaded' };
    try {
      client.ask(get).catch(() => undefined);
      expect(await client.ask(get)).toMatchObject(refused);
      let isAnswered = false;
      const next = client.ask(get).finally(() => (isAnswered = true));
      expect(await other.ask(get)).toMatchObject(refused);
      expect(isAnswered).toBe(false);
      vi.advanceTimersByTime(100);
      expect(await next).toMatchObject(refused);
    } finally {
      vi.useRealTimers();
    }
  });

  it('on unread answers disconnects a client that does not read', async () => {
    const value = new Uint8Array(1 << 20);
    await open({
      answer: async () => valueReply(value),
      limits: { unreadBytes: 8 << 20 },
    });
    const socket = new WebSocket(`ws://${address}/client`, protocol.name);
    await new Promise((resolve) => socket.on('open', resolve));
    socket.on('error', () => undefined);
    const closed = new Promise((resolve) => socket.on('close', resolve));
    socket.pause();
    for (let id = 0; id < 200; id += 1) {
      socket.send(encodeRequest({ id, forwarded: false, request: get }));
      await new Promise((resolve) => setImmediate(resolve));
    }
    await expect
      .poll(() => new Promise((resolve) => server.getConnections((_, count) => resolve(count))))
      .toBe(0);
    socket.resume();
    await closed;
  });

  it('on unread answers drops an answer beyond it, and keeps the connection', async () => {
    const long = valueReply(new Uint8Array(2 << 20));
    const answer = async (request: NodeRequest): Promise<Answer> =>
      request.type === 'query' ? long : done;
    await open({ answer, limits: { unreadBytes: 3 << 20 } });
    const client = await connectClient();
    const asked = [...Array.from({ length: 6 }, () => get), remove];
    const answers = await Promise.all(asked.map((request) => client.ask(request)));
    const types = answers.map(({ type }) => type);
    expect(new Set(types.slice(0, -1))).toEqual(new Set(['reply', 'unknown']));
    expect(types.at(-1)).toBe('result');
  });

  it('on unread answers lets a client repeat a burst of long reads on its connection', async () => {
    const long = valueReply(new Uint8Array(10_000));
    await open({ answer: async () => long, limits: { unreadBytes: 200_000 } });
    let connections = 0;
    server.on('connection', () => (connections += 1));
    const store = keyValueClient([address], { webSocket: WebSocket, timeoutMs: 50_000 });
    await Promise.all(Array.from({ length: 150 }, () => store.get('k'))).finally(store.close);
    expect(connections).toBe(1);
  });

  it('on unread answers disconnects a client after too many dropped answers', async () => {
    const long = valueReply(new Uint8Array(16 << 20));
    const answer = async (request: NodeRequest): Promise<Answer> =>
      request.type === 'query' ? long : done;
    const protocolWithLongAnswers = { ...protocol, maxAnswerBytes: 32 << 20 };
    await open({ answer, protocol: protocolWithLongAnswers, limits: { unreadBytes: 1 << 20 } });
    const socket = new WebSocket(`ws://${address}/client`, protocol.name);
    sockets.push(socket);
    await new Promise((resolve) => socket.on('open', resolve));
    socket.on('error', () => undefined);
    socket.pause();
    socket.send(encodeRequest({ id: 0, forwarded: false, request: get }));
    for (let id = 1; id <= 20_000; id += 1) {
      socket.send(encodeRequest({ id, forwarded: false, request: remove }));
    }
    const connections = (): Promise<number> =>
      new Promise((resolve) => server.getConnections((_, count) => resolve(count)));
    await expect.poll(connections).toBe(0);
  });

  it('on unread answers counts the overhead of each answer', async () => {
    const long = valueReply(new Uint8Array(16 << 20));
    let asked = 0;
    const answer = async (request: NodeRequest): Promise<Answer> => {
      asked += 1;
      return request.type === 'query' ? long : done;
    };
    const protocolWithLongAnswers = { ...protocol, maxAnswerBytes: 32 << 20 };
    await open({ answer, protocol: protocolWithLongAnswers, limits: { unreadBytes: 17 << 20 } });
    const socket = new WebSocket(`ws://${address}/client`, protocol.name);
    sockets.push(socket);
    await new Promise((resolve) => socket.on('open', resolve));
    const types: string[] = [];
    socket.on('message', (frame: Buffer) => {
      types.push(...decodeAnswers(protocol, frame).map(({ answer }) => answer.type));
    });
    socket.pause();
    socket.send(encodeRequest({ id: 0, forwarded: false, request: get }));
    for (let id = 1; id <= 5000; id += 1) {
      socket.send(encodeRequest({ id, forwarded: false, request: remove }));
    }
    await expect.poll(() => asked).toBe(5001);
    await new Promise(setImmediate);
    socket.resume();
    await expect.poll(() => types.length).toBe(5001);
    const received = types.filter((type) => type === 'result').length;
    // The limit is one MiB.
    expect(received).toBeGreaterThan(1000);
    expect(received).toBeLessThan(2000);
  });

  it('on unread answers allows a longer answer if nothing else is unread', async () => {
    const long = valueReply(new Uint8Array(2 << 20));
    await open({ answer: async () => long, limits: { unreadBytes: 1 << 20 } });
    expect((await (await connectClient()).ask(get)).type).toBe('reply');
  });

  it('on the answers of all clients refuses only reads', async () => {
    const value = new Uint8Array(1 << 20);
    const answer = async (request: NodeRequest): Promise<Answer> =>
      request.type === 'query' ? valueReply(value) : done;
    await open({ answer, limits: { answerBytes: 1 } });
    const client = await connectClient();
    const [first, second] = await Promise.all([client.ask(get), client.ask(get)]);
    expect([first.type, second.type]).toEqual(['reply', 'refused']);
    expect(await client.ask(remove)).toEqual(done);
    // Answers that were read no longer count.
    expect((await client.ask(get)).type).toBe('reply');
  });
});

describe('a limit with certificates', () => {
  const identity = (name: string): Identity => ({ name, role: 'node', prefixes: [], address: '' });

  /** Each connection seems to come from another address. Requests are never answered. */
  async function openForNames(limits: { clients?: number; maxPending?: number }) {
    const admitted: string[] = [];
    await open({
      limits,
      identify: ({ headers }) => identity(headers.from ?? ''),
      answer: (_, __, { name }) => new Promise(() => admitted.push(name)),
    });
    server.on('connection', (socket) => {
      Object.defineProperty(socket, 'remoteAddress', { value: `192.0.2.${sockets.length}` });
    });
    return admitted;
  }

  async function connectAs(name: string): Promise<WebSocket> {
    const options = { headers: { from: name } };
    const socket = new WebSocket(`ws://${address}/client`, protocol.name, options);
    sockets.push(socket);
    await once(socket, 'open');
    return socket;
  }

  it('on connections counts a name, from any address', async () => {
    await openForNames({ clients: 2 });
    await connectAs('greedy');
    await expect(connectAs('greedy')).rejects.toThrow('503');
    await connectAs('other');
  });

  it('on requests counts a name, from any address and through other nodes', async () => {
    const admitted = await openForNames({ maxPending: 4 });
    const send = (socket: WebSocket, name?: string): void => {
      const sender = name === undefined ? {} : { client: encodeIdentity(identity(name)) };
      socket.send(encodeRequest({ id: 1, forwarded: false, request: get, ...sender }));
    };
    for (let count = 0; count < 3; count += 1) send(await connectAs('greedy'));
    const node = await connectAs('n2');
    send(node, 'greedy');
    send(node, 'other');
    await expect.poll(() => admitted).toEqual(['greedy', 'greedy', 'other']);
    send(await connectAs('anonymous'), 'invented');
    await expect.poll(() => admitted.at(-1)).toBe('anonymous');
  });
});

describe('a watch', () => {
  const request = toNodeRequest({ type: 'watch', key, isPrefix: true, from: null });
  const watching = (index: number): NodeAnswer => watchReply({ type: 'watching', index });

  it('gets one answer after the other until the client disconnects', async () => {
    let isLeft = false;
    const sendUntilAborted = async function* (signal: AbortSignal): AsyncGenerator<NodeAnswer> {
      yield watching(1);
      yield watching(2);
      await new Promise((resolve) => signal.addEventListener('abort', resolve));
      isLeft = true;
    };
    await open({
      watch: (asked, signal) => (asked.type === 'subscribe' ? sendUntilAborted(signal) : null),
    });
    const client = await connectClient();
    const received: Answer[] = [];
    const listening = client.answers(request).subscribe({
      next: (answer) => received.push(answer),
      error: () => undefined,
    });
    await expect.poll(() => received).toEqual([watching(1), watching(2)]);
    // Others are served meanwhile.
    expect(await client.ask(get)).toEqual(done);
    listening.unsubscribe();
    client.close();
    await expect.poll(() => isLeft).toBe(true);
  });

  it('errors when the node is lost', async () => {
    await open({ watch: () => null });
    const client = await connectClient();
    const ended = new Promise((resolve) => client.answers(get).subscribe({ error: resolve }));
    subscription.unsubscribe();
    expect(await ended).toBeInstanceOf(ConnectionLost);
    expect(
      await new Promise((resolve) => client.answers(get).subscribe({ error: resolve })),
    ).toBeInstanceOf(ConnectionLost);
  });

  it('is refused beyond the limit, or if the stream fails', async () => {
    const hang = new Promise(() => undefined);
    await open({
      limits: { watches: 1 },
      watch: async function* (asked) {
        yield watching(1);
        if (asked.type === 'query') throw new Error('a fault');
        await hang;
      },
    });
    const client = await connectClient();
    const received: Answer[] = [];
    client
      .answers(get)
      .subscribe({ next: (answer) => received.push(answer), error: () => undefined });
    await expect
      .poll(() => received.at(-1))
      .toEqual({ type: 'refused', reason: 'failed', text: 'a fault' });
    for (let i = 0; i < 2; i += 1) {
      client
        .answers(request)
        .subscribe({ next: (each) => received.push(each), error: () => undefined });
    }
    await expect
      .poll(() => received)
      .toContainEqual(expect.objectContaining({ type: 'refused', reason: 'overloaded' }));
  });

  it('pauses if the client does not read, and then closes the connection with a reason', async () => {
    let made = 0;
    const list = [{ key, value: new Uint8Array(1 << 20) }];
    await open({
      limits: { watchBytes: 1 << 20, watchMs: 200 },
      watch: async function* () {
        for (;;) {
          made += 1;
          yield watchReply({ type: 'changes', index: made, changes: list });
        }
      },
    });
    const socket = new WebSocket(`ws://${address}/client`, protocol.name);
    await new Promise((resolve) => socket.on('open', resolve));
    socket.on('error', () => undefined);
    const closed = new Promise((resolve) =>
      socket.on('close', (code, reason) => resolve(`${code} ${reason.toString()}`)),
    );
    socket.pause();
    socket.send(encodeRequest({ id: 1, forwarded: false, request }));
    await expect.poll(() => made).toBeGreaterThan(1);
    let before = -1;
    await expect.poll(() => before === (before = made), { interval: 400 }).toBe(true);
    expect(made).toBeLessThan(40);
    socket.resume();
    expect(await closed).toBe('1008 the client reads changes too slowly');
  });

  it('pauses at the limit of all clients, and new watches are refused', async () => {
    let made = 0;
    const list = [{ key, value: new Uint8Array(256 << 10) }];
    await open({
      limits: { answerBytes: 4 << 20, watchBytes: 16 << 20 },
      watch: async function* () {
        for (;;) {
          made += 1;
          yield watchReply({ type: 'changes', index: made, changes: list });
        }
      },
    });
    const asked = encodeRequest({ id: 1, forwarded: false, request });
    for (let each = 0; each < 10; each += 1) {
      const socket = new WebSocket(`ws://${address}/client`, protocol.name);
      socket.on('error', () => undefined);
      await new Promise((resolve) => socket.on('open', resolve));
      sockets.push(socket);
      socket.pause();
      socket.send(asked);
    }
    let before = -1;
    await expect
      .poll(() => before === (before = made), { interval: 400, timeout: 9000 })
      .toBe(true);
    // The system buffers some answers, too. Without the common limit there would be more than 640.
    expect(made).toBeLessThan(400);
    const client = await connectClient();
    const answer = await new Promise((resolve) =>
      client.answers(request).subscribe({ next: resolve, error: () => undefined }),
    );
    expect(answer).toMatchObject({ type: 'refused', reason: 'overloaded' });
  });
});

it('goes on refusing requests if sockets can not be paused, as on Bun', async () => {
  const methods = Object.getOwnPropertyDescriptors(WebSocket.prototype);
  Reflect.deleteProperty(WebSocket.prototype, 'pause');
  onTestFinished(() => void Object.defineProperty(WebSocket.prototype, 'pause', methods.pause));
  await open({ limits: { maxPendingBytes: 1 } });
  const client = await connectClient();
  expect(await client.ask(get)).toMatchObject({ reason: 'overloaded' });
  expect(await client.ask(get)).toMatchObject({ reason: 'overloaded' });
});
