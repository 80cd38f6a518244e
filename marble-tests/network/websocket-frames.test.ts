/** Messages and snapshots over WebSockets, and malformed ones (failures H, C12). */
import { afterEach, describe, expect, it } from 'vitest';
import { packSnapshot } from '../../adapters/codec/entries.js';
import { pack } from '../../adapters/codec/message-pack.js';
import { byteCodec, valueCodec } from '../../adapters/codec/values.js';
import { encodedSnapshots } from '../../adapters/codec/snapshot-store.js';
import { acceptPeers } from '../../adapters/network/websocket/websocket-network.js';
import type { Message } from '../../lib/message.js';
import type { Action, Options } from './websocket-nodes.js';
import {
  codec,
  cleanUp,
  until,
  Site,
  Node,
  vote,
  largeAppend,
  hello,
  Client,
  fakeServer,
  welcome,
  open,
  pair,
} from './websocket-nodes.js';

afterEach(cleanUp);

describe('a frame', () => {
  async function connected(
    options: Options = {},
  ): Promise<{ a: Node; client: Client; servers: Site }> {
    const { servers, a } = await open(options);
    const client = new Client(servers, hello);
    await until(() => client.received.length > 0, 'the welcome');
    a.events.length = 0;
    return { servers, a, client };
  }

  it('with another sender is dropped and reported (H2)', async () => {
    const { a, client } = await connected();
    client.socket.send(codec.encode(vote('c', 7)));
    client.socket.send(codec.encode(vote('b', 8)));
    await until(() => a.inputs.length > 0, 'the valid one');
    expect(a.inputs).toEqual([{ type: 'received', message: vote('b', 8) }]);
    expect(a.events).toMatchObject([{ type: 'dropped', from: 'b', reason: 'foreignSender' }]);
  });

  it('that is not a message is dropped and reported (H9)', async () => {
    const { a, client } = await connected();
    const good = codec.encode(vote('b', 8));
    const bad = [new Uint8Array(0), Uint8Array.of(1, 2, 3), good.slice(1), good.slice(0, -1)];
    for (const each of bad) client.socket.send(each);
    client.socket.send('text');
    client.socket.send(JSON.stringify({ ...vote('b') }));
    client.socket.send(good);
    await until(() => a.inputs.length > 0, 'the valid one');
    expect(a.inputs).toHaveLength(1);
    expect(a.of('dropped').map(({ reason }) => reason)).toEqual(Array(6).fill('malformed'));
    const frames = 'a text frame instead of a message';
    expect(a.of('dropped').map(({ cause }) => cause === frames)).toEqual([
      ...[false, false, false, false],
      ...[true, true],
    ]);
    expect(a.errors).toEqual([]);
  });

  it('over the limit of the server closes its connection (H10)', async () => {
    const servers = new Site();
    const server = await servers.open('a');
    servers.ports.set('b', 9);
    const a = new Node(servers, 'a', { sockets: acceptPeers(server, { maxPayload: 1000 }) });
    const client = new Client(servers, hello);
    await until(() => client.received.length > 0, 'the welcome');
    client.socket.send(codec.encode(largeAppend('b', 2000)));
    await until(() => client.ended !== null, 'the end');
    expect(client.ended?.[0]).toBe(1009);
    expect(a.of('dropped')).toMatchObject([{ from: 'b', reason: 'tooLarge' }]);
    expect([a.inputs, a.errors]).toEqual([[], []]);
  });

  it('is never compressed, so that a small frame stays small (H10)', async () => {
    const { client } = await connected();
    expect(client.socket.extensions).toBe('');
    const servers = new Site();
    await servers.open('a');
    const server = await fakeServer(servers, { perMessageDeflate: true });
    const offered: unknown[] = [];
    server.on('connection', (_, { headers }) => offered.push(headers['sec-websocket-extensions']));
    const a = new Node(servers, 'a');
    a.send('b', vote('a', 1));
    await until(() => offered.length > 0, 'the upgrade request');
    expect(offered).toEqual([undefined]);
  });

  it('over the limit of the network is dropped (H10)', async () => {
    const { a, client } = await connected({ maxFrameBytes: 1000 });
    client.socket.send(codec.encode(largeAppend('b', 2000)));
    client.socket.send(codec.encode(vote('b', 8)));
    await until(() => a.inputs.length > 0, 'the valid one');
    expect(a.inputs).toEqual([{ type: 'received', message: vote('b', 8) }]);
    expect(a.of('dropped')).toMatchObject([{ from: 'b', reason: 'tooLarge' }]);
  });

  it('over the limit is not sent, but reported', async () => {
    const { a, b } = await pair({ maxFrameBytes: 1000 });
    await a.reaches('b', b, 'a');
    a.events.length = 0;
    a.send('b', { ...largeAppend('a', 2000), commitIndex: 9 } as Message<Uint8Array>);
    expect(a.events).toEqual([{ type: 'unsent', to: 'b', reason: 'tooLarge' }]);
    await a.reaches('b', b, 'a');
    expect(a.of('disconnected')).toEqual([]);
  });

  it('on an older connection of a peer is not read: the newer one closes it (H16)', async () => {
    const { servers, a, client } = await connected();
    const newer = new Client(servers, hello);
    await until(() => newer.received.length > 0, 'the welcome');
    client.socket.send(codec.encode(vote('b', 7)));
    await until(() => client.ended !== null, 'the older one ends');
    newer.socket.send(codec.encode(vote('b', 8)));
    await until(() => a.inputs.length > 0, 'the newer one is read');
    expect(a.inputs).toEqual([{ type: 'received', message: vote('b', 8) }]);
    expect(newer.ended).toBeNull();
  });
});

describe('a snapshot', () => {
  const snapshotOf = (data: Uint8Array) => ({
    position: { term: 3, index: 9 },
    config: { voters: ['a', 'b'], newVoters: [], nonVoters: [] },
    data,
  });
  const install = (data: Uint8Array, term = 3): Action => ({
    type: 'installSnapshot',
    to: 'b',
    term,
    snapshot: snapshotOf(data),
  });
  /** The first frame of a transfer, with the digest in place of the data. */
  const header = (
    data: Uint8Array,
    term: unknown = 3,
    bytes: unknown = data.length,
  ): Uint8Array => {
    const { digest } = encodedSnapshots(byteCodec).describe(data);
    return pack([term, bytes, packSnapshot({ ...snapshotOf(data), data: digest }, valueCodec())]);
  };
  const asSnapshot = [...hello.slice(0, 5), 'snapshot', '', ''];

  it('of 3 MiB arrives unchanged, and does not delay messages', async () => {
    const { a, b } = await pair();
    await a.reaches('b', b, 'a');
    const data = Uint8Array.from({ length: 3 << 20 }, (_, at) => (at * 31 + (at >>> 8)) & 0xff);
    a.action$.next(install(data));
    a.send('b', vote('a', 2));
    await until(() => a.inputs.length > 0, 'the transfer is over');
    expect(a.inputs).toEqual([{ type: 'snapshotSent', to: 'b' }]);
    const [overtaking, last] = b.inputs.slice(-2);
    expect(overtaking).toEqual({ type: 'received', message: vote('a', 2) });
    expect(last).toMatchObject({ type: 'snapshotReceived', from: 'a', term: 3 });
    if (last?.type !== 'snapshotReceived') throw new Error('no snapshot');
    expect(Buffer.compare(last.snapshot.data, data)).toBe(0);
    expect(last.snapshot.config).toEqual(snapshotOf(data).config);
  });

  it('with a byte changed or added, or without a header, is dropped (C12)', async () => {
    const { servers, a } = await open();
    const data = new Uint8Array(1000).fill(1);
    const half = data.slice(0, 600);
    const wrong: [string, ...(string | Uint8Array)[]][] = [
      ['a wrong digest', header(data), data.slice().fill(2, 500, 501)],
      ['more bytes than announced', header(data), half, half],
      ['a text frame within a snapshot', header(data, 3, 999), 'text'],
      ['expected an integer from 0', header(data, -1)],
      ['expected an integer from 0', header(data, '3')],
      ['a snapshot of 4503599627370496 bytes', header(data, 1, 2 ** 52)],
      ['a snapshot without a header', pack([1, 2, 3])],
      ['expected 3 fields, got 2', pack([1, 2])],
    ];
    for (const [at, [cause, ...frames]] of wrong.entries()) {
      const client = new Client(servers, asSnapshot);
      await until(() => client.received.length > 0, 'the welcome');
      for (const frame of frames) client.socket.send(frame);
      await until(() => client.ended !== null, `the end of ${at}`);
      expect(a.of('dropped').slice(at)).toEqual([
        { type: 'dropped', from: 'b', reason: 'malformed', cause },
      ]);
    }
    expect([a.inputs, a.errors]).toEqual([[], []]);
  });

  it('continues on the next connection where the last one ended', async () => {
    const { servers, a } = await open();
    const data = Uint8Array.from({ length: 1000 }, (_, at) => at & 0xff);
    const first = new Client(servers, asSnapshot);
    await until(() => first.received.length === 1, 'the welcome');
    first.socket.send(header(data));
    first.socket.send(data.slice(0, 600));
    await until(() => first.received.length === 2, 'the answer');
    first.socket.close();
    await until(() => first.ended !== null, 'the end');
    const second = new Client(servers, asSnapshot);
    await until(() => second.received.length === 1, 'the welcome');
    second.socket.send(header(data));
    await until(() => second.received.length === 2, 'the answer');
    second.socket.send(data.slice(600));
    await until(() => second.received.length === 3, 'the end of the transfer');
    expect([...first.received.slice(1), ...second.received.slice(1)]).toEqual([
      ...['["continue",0]', '["continue",1]', '["received"]'],
    ]);
    const snapshot = snapshotOf(data);
    expect(a.inputs).toEqual([{ type: 'snapshotReceived', from: 'b', term: 3, snapshot }]);
  });

  it('begins anew after a part of another snapshot (C12)', async () => {
    const { servers, a } = await open();
    const [one, other] = [new Uint8Array(1000).fill(1), new Uint8Array(1000).fill(2)];
    const client = new Client(servers, asSnapshot);
    await until(() => client.received.length === 1, 'the welcome');
    client.socket.send(header(one));
    client.socket.send(one.slice(0, 600));
    const second = new Client(servers, asSnapshot);
    await until(() => client.ended !== null, 'the older one ends');
    second.socket.send(header(other));
    await until(() => second.received.length === 2, 'the answer');
    expect(second.received[1]).toBe('["continue",0]');
    second.socket.send(other);
    await until(() => a.inputs.length > 0, 'it arrives');
    expect(a.inputs).toMatchObject([{ snapshot: snapshotOf(other) }]);
  });

  it('over the limit is neither sent nor received', async () => {
    const { a } = await pair({ maxSnapshotBytes: 1000 });
    a.action$.next(install(new Uint8Array(2000)));
    await until(() => a.inputs.length > 0, 'the transfer is over');
    expect(a.of('transferFailed')).toEqual([
      {
        type: 'transferFailed',
        to: 'b',
        cause: 'it has 2000 bytes, and maxSnapshotBytes is 1000',
      },
    ]);
    const { servers, a: other } = await open({ maxSnapshotBytes: 1000 });
    const client = new Client(servers, asSnapshot);
    await until(() => client.received.length > 0, 'the welcome');
    client.socket.send(header(new Uint8Array(2000)));
    await until(() => client.ended !== null, 'the end');
    expect(other.of('dropped')).toHaveLength(1);
  });

  it('ends once when the connection is lost', async () => {
    const { servers, a } = await open();
    const server = await fakeServer(servers);
    server.on('connection', (socket) => {
      let frames = 0;
      socket.on('message', () => {
        frames += 1;
        if (frames === 1) socket.send(welcome);
        if (frames === 2) socket.send('["continue",0]');
        if (frames === 3) socket.terminate();
      });
    });
    a.action$.next(install(new Uint8Array(8 << 20)));
    await until(() => a.inputs.length > 0, 'the transfer is over');
    expect(a.inputs).toEqual([{ type: 'snapshotSent', to: 'b' }]);
    expect(a.of('transferFailed')).toHaveLength(1);
  });

  it('ends with its connection in a new term', async () => {
    const { servers, a } = await open();
    const server = await fakeServer(servers);
    let ended = 0;
    let handshakes = 0;
    server.on('connection', (socket) => {
      socket.once('message', () => {
        handshakes += 1;
        socket.send(welcome);
      });
      socket.on('close', () => (ended += 1));
    });
    a.action$.next(install(new Uint8Array(1000)));
    await until(() => handshakes === 1, 'the transfer begins');
    a.action$.next(install(new Uint8Array(1000)));
    a.send('z', vote('a', 3));
    expect(a.inputs).toEqual([]);
    a.send('z', vote('a', 4));
    expect(a.inputs).toEqual([{ type: 'snapshotSent', to: 'b' }]);
    await until(() => ended === 1, 'the connection is cut');
    a.action$.next(install(new Uint8Array(1000), 4));
    await until(() => handshakes === 2, 'the next transfer begins');
  });

  it('ends when it makes no progress', async () => {
    const { servers, a } = await open({ stallTimeoutMs: 100 });
    const server = await fakeServer(servers);
    server.on('connection', (socket) => {
      socket.once('message', () => socket.send(welcome));
    });
    a.action$.next(install(new Uint8Array(1000)));
    await until(() => a.inputs.length > 0, 'the transfer is over');
    expect(a.of('transferFailed')).toMatchObject([{ cause: 'no progress for 100 ms' }]);
  });
});
