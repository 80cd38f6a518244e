/** `webSocketChannel` and `subjectChannel`. */
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import type { Observable } from 'rxjs';
import { merge, Subject } from 'rxjs';
import { webSocket } from 'rxjs/webSocket';
import { describe, expect, it, onTestFinished } from 'vitest';
import { WebSocket, WebSocketServer } from 'ws';
import { pack } from '../../adapters/codec/message-pack.js';
import { byteCodec } from '../../adapters/codec/values.js';
import type { NetworkEvent, PeerChannel } from '../../adapters/network/channel/channel-network.js';
import {
  channelNetwork,
  subjectChannel,
  webSocketChannel,
} from '../../adapters/network/channel/channel-network.js';
import { PartReader } from '../../adapters/network/channel/parts.js';
import { PieceReader, piecesOf } from '../../adapters/network/channel/text-frames.js';
import { networkAcceptance } from '../../adapters/tools/testing/network-acceptance.js';
import type { NetworkAction, NetworkInput } from '../../lib/index.js';
import { clusterOf, entriesOf } from '../../lib/index.js';
import { advance } from '../stepped-time.js';
import { VirtualRelay } from './virtual-relay.js';

const common = { cluster: 'ours', commands: byteCodec, snapshots: byteCodec };

const test = (name: string, body: () => void | Promise<void>) =>
  it.concurrent(name, async ({ expect }) => expect(await body()).toBeUndefined());

const networkOn = (channelsOf: (id: string) => Observable<PeerChannel>) => ({
  command: (number: number) => Uint8Array.of(number, 255),
  data: (number: number) => new Uint8Array(100_000).fill(number),
  adapter: (id: string) => channelNetwork({ ...common, id, channels: channelsOf(id) }),
});

/** `isCareless`: it makes each frame binary, and returns it to its sender, too. */
async function startRelay(isCareless = false) {
  const server = new WebSocketServer({ host: '127.0.0.1', port: 0, maxPayload: 16 << 10 });
  server.on('connection', (from) =>
    from.on('message', (data: Buffer) => {
      for (const to of server.clients) {
        if (isCareless || to !== from) to.send(data, { binary: isCareless });
      }
    }),
  );
  await once(server, 'listening');
  const url = `ws://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return { url, held: () => server.clients.size, close: () => server.close() };
}

describe('webSocketChannel, through a careless relay', () => {
  networkAcceptance(test, async () => {
    const relay = await startRelay(true);
    return { ...relay, ...networkOn(() => webSocketChannel(relay.url, { webSocket: WebSocket })) };
  });
});

describe('subjectChannel on a WebSocketSubject with JSON, beside a webSocketChannel', () => {
  networkAcceptance(test, async () => {
    const { url, ...relay } = await startRelay();
    const channelsOf = (id: string) =>
      id === 'c'
        ? webSocketChannel(url, { webSocket: WebSocket })
        : subjectChannel(webSocket({ url, WebSocketCtor: WebSocket as never }));
    return { ...relay, ...networkOn(channelsOf) };
  });
});

describe('subjectChannel on a Subject for each pair', () => {
  networkAcceptance(test, () => {
    const pairs = ['ab', 'ac', 'bc'].map((ids) => ({ ids, text$: new Subject<string>() }));
    const channelsOf = (id: string) =>
      pairs
        .filter(({ ids }) => ids.includes(id))
        .map(({ ids, text$ }) => subjectChannel(text$, { peer: ids.replace(id, '') }));
    const held = () => pairs.filter(({ text$ }) => text$.observed).length;
    return { ...networkOn((id) => merge(...channelsOf(id))), held };
  });
});

function nodeOn(relay: VirtualRelay, id: string) {
  const scheduler = relay.time;
  const action$ = new Subject<NetworkAction<Uint8Array, Uint8Array>>();
  const inputs: NetworkInput[] = [];
  const events: NetworkEvent[] = [];
  const losses: string[] = [];
  const onLost = (cause: string) => losses.push(cause);
  const channels = subjectChannel(relay.subject(id), { scheduler, onLost });
  const onEvent = (event: NetworkEvent) => events.push(event);
  const limits = { maxBufferedBytes: 100_000, maxBufferedFrames: 16 };
  const network = channelNetwork({ ...common, ...limits, id, channels, scheduler, onEvent });
  const running = action$.pipe(network).subscribe((input) => inputs.push(input));
  onTestFinished(() => running.unsubscribe());
  const send = (length = 1) => {
    const command = new Uint8Array(length);
    const entries = entriesOf({ term: 1, index: 1 }, [{ type: 'command', command }]);
    const head = { type: 'appendEntriesCall', from: id, term: 1, round: 1 } as const;
    action$.next({ type: 'sendMessage', to: 'b', message: { ...head, commitIndex: 0, entries } });
  };
  return { action$, inputs, events, losses, send, running };
}

async function twoOn(relay = new VirtualRelay()) {
  const [a, b] = [nodeOn(relay, 'a'), nodeOn(relay, 'b')];
  await relay.pass(200);
  return { relay, a, b };
}

describe('a connection', () => {
  it('stays open while it is idle', async () => {
    const { relay, a, b } = await twoOn();
    await relay.pass(100_000);
    expect([a.losses, b.losses]).toEqual([[], []]);
  });

  it('gives its subject only pings until another node answers', async () => {
    const relay = new VirtualRelay();
    const a = nodeOn(relay, 'a');
    a.send(1000);
    await relay.pass(12_000);
    expect(relay.sent).toBeLessThan(400);
    expect(a.losses).toEqual(['no other node answers']);
  });

  it('limits what is unread, and has room again after a reconnect', async () => {
    const { relay, a, b } = await twoOn();
    relay.change = () => null;
    for (let count = 0; count < 1000; count += 1) a.send(2000);
    await relay.pass(15_000);
    expect(relay.sent).toBeLessThan(100_000);
    expect(a.events).toContainEqual({ type: 'unsent', to: 'b', reason: 'overloaded' });
    relay.change = (text) => text;
    await relay.pass(1500);
    a.send();
    a.send();
    await relay.pass(50);
    expect(b.inputs).toHaveLength(2);
  });

  it('is replaced if it only receives', async () => {
    const { relay, a } = await twoOn();
    relay.change = (text, from) => (from === 'a' ? null : text);
    await relay.pass(65_000);
    expect(a.losses).toHaveLength(1);
  });

  it('leaves no timer after its end', async () => {
    const { relay, a, b } = await twoOn();
    a.send(50_000);
    for (const { running } of [a, b]) running.unsubscribe();
    await relay.pass(50);
    expect(relay.time.actions).toEqual([]);
  });

  it.each<[string, (text: string) => unknown]>([
    ['with one other letter', (text) => text.replace('AAAAAAAA', 'AAAABAAA')],
    ['cut', (text) => text.slice(0, -9)],
    ['wrapped', (text) => ({ text })],
  ])('reports a frame that arrives %s, and goes on', async (_, change) => {
    const { relay, a, b } = await twoOn();
    relay.change = change;
    a.send(100);
    await relay.pass(50);
    expect(b.events).toEqual([{ type: 'refused', from: null, reason: 'malformed' }]);
    relay.change = (text) => text;
    a.send();
    await relay.pass(50);
    expect(b.inputs).toHaveLength(1);
  });
});

it('short calls on a fast link go directly again when the peer has answered a part', async () => {
  const { relay, a, b } = await twoOn(new VirtualRelay(0));
  for (let count = 0; count < 100; count += 1) {
    a.send();
    advance(relay.time, 1);
  }
  // A call that waits in the queue also sends a heartbeat.
  const lengths = b.inputs.map((input) =>
    input.type === 'received' && 'entries' in input.message ? input.message.entries.length : null,
  );
  expect(lengths.filter((length) => length === 1)).toHaveLength(100);
  expect(lengths.filter((length) => length === 0)).toHaveLength(3);
});

it('a snapshot on a slow link lets messages pass, and survives a restart of the relay', async () => {
  const { relay, a, b } = await twoOn(new VirtualRelay(20, 50));
  const data = Uint8Array.from({ length: 1_500_000 }, (_, at) => at % 251);
  const snapshot = { position: { term: 1, index: 2 }, config: clusterOf(['a']), data };
  a.action$.next({ type: 'installSnapshot', to: 'b', term: 1, snapshot });
  for (let count = 1; count <= 50; count += 1) {
    a.send();
    await relay.pass(400);
    expect(b.inputs).toHaveLength(count);
  }
  relay.restart();
  await relay.pass(60_000);
  const last = b.inputs.at(-1);
  const arrived = last?.type === 'snapshotReceived' ? (last.snapshot.data as Uint8Array) : [];
  expect(Buffer.from(arrived).equals(data)).toBe(true);
  expect([a.inputs, a.losses]).toEqual([[{ type: 'snapshotSent', to: 'b' }], ['closed']]);
});

describe('at its limit, a receiver drops the oldest incomplete', () => {
  it('frame', () => {
    const reader = new PieceReader();
    const read = (sender: string, fields: readonly string[] = []) =>
      reader.read({ sender, kind: 'piece', fields });
    const frame = 'x'.repeat(20_000);
    const [first, last] = piecesOf(frame);
    read('old', first);
    for (let at = 0; at < 5599; at += 1) read(String(at), ['0', '2', '0', 'AAAA']);
    read('new', first);
    expect(() => read('old', last)).toThrow('missing');
    expect(read('new', last)).toBe(frame);
  });

  it('transfer', () => {
    const reader = new PartReader(12_000);
    const all = pack(['x'.repeat(9000)]);
    const head = {
      rxraft: 2,
      cluster: '',
      to: [],
      type: 'part',
      lane: 'queue',
      id: 1,
      ask: 1,
    } as const;
    const read = (from: string, offset: number) =>
      reader.read({
        ...head,
        from,
        offset,
        length: all.length,
        bytes: all.subarray(offset, offset + 5000),
      });
    for (const from of ['a', 'b', 'c']) read(from, 0);
    expect(['a', 'b', 'c', 'c'].map((from) => read(from, 5000).length)).toEqual([0, 1, 1, 0]);
  });
});

it.each<[string, () => unknown]>([
  ['use ws://', () => webSocketChannel('localhost:8081')],
  ['use ws://', () => webSocketChannel('ws://localhost:port')],
  ['use webSocketChannel', () => subjectChannel('ws://localhost:8081' as never)],
  ['silenceMs', () => subjectChannel(new Subject(), { silenceMs: 0 })],
])('a wrong argument throws at once: %s', (text, call) => {
  expect(call).toThrow(text);
});
