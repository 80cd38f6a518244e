/** The streams of `websocketNetwork`, on which replicas forward requests. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { firstValueFrom, lastValueFrom, mergeMap, Subject, take, tap, toArray } from 'rxjs';
import { expect, it, onTestFinished } from 'vitest';
import type { PeerStream, PeerStreams } from '../../adapters/network/channel/streams.js';
import {
  acceptPeers,
  websocketNetwork,
} from '../../adapters/network/websocket/websocket-network.js';
import type { NetworkAction } from '../../lib/index.js';

type Bytes = Uint8Array;

async function pair(tokens: Record<string, string> = {}) {
  const ports = new Map<string, number>();
  async function start(id: string) {
    const server = createServer().listen(0, '127.0.0.1');
    await once(server, 'listening');
    ports.set(id, (server.address() as AddressInfo).port);
    const network = websocketNetwork({
      cluster: 'c',
      id,
      token: tokens[id] ?? '',
      sockets: acceptPeers(server),
      peers: (peer) => (ports.has(peer) ? `127.0.0.1:${ports.get(peer)}` : undefined),
      onEvent: () => undefined,
    });
    const action$ = new Subject<NetworkAction<Bytes, Bytes>>();
    const running = network(action$).subscribe();
    onTestFinished(() => (running.unsubscribe(), void server.close()));
    const speakFor = (clusterId: number, to: string) => {
      const head = { from: id, term: 1, voteGranted: false, clusterId };
      const message = { type: 'requestVoteReply', ...head } as never;
      action$.next({ type: 'sendMessage', to, message });
    };
    return { streams: network.streams as PeerStreams, running, speakFor };
  }
  const [a, b] = [await start('a'), await start('b')];
  const open = () => a.streams.open('b') as PeerStream;
  const echo = () =>
    b.streams.accepted$
      .pipe(mergeMap((stream) => stream.received$.pipe(tap((bytes) => stream.send(bytes)))))
      .subscribe();
  return { a, b, open, echo };
}

/** The answer to one frame, or null if the stream ends first. */
function ask(stream: PeerStream): Promise<Bytes | null> {
  stream.send(Uint8Array.of(1));
  return firstValueFrom(stream.received$, { defaultValue: null });
}

it('carries small and large frames in order, in both directions', async () => {
  const { open, echo } = await pair();
  echo();
  const stream = open();
  const lengths = [0, 1, 5 << 20, 2];
  for (const length of lengths) stream.send(new Uint8Array(length));
  const received = await lastValueFrom(stream.received$.pipe(take(4), toArray()));
  expect(received.map(({ length }) => length)).toEqual(lengths);
});

it('ends with the network of either side', async () => {
  for (const side of ['a', 'b'] as const) {
    const nodes = await pair();
    nodes.echo();
    const stream = nodes.open();
    expect(await ask(stream)).toEqual(Uint8Array.of(1));
    nodes[side].running.unsubscribe();
    expect(await lastValueFrom(stream.received$.pipe(toArray()))).toEqual([]);
  }
});

it('has no stream to an unknown node, and ends one to a node that takes no requests', async () => {
  const { a, open } = await pair();
  expect(a.streams.open('x')).toBeNull();
  expect(await ask(open())).toBeNull();
});

it('takes no request with another token', async () => {
  for (const [token, answer] of [
    ['other', null],
    ['secret', Uint8Array.of(1)],
  ] as const) {
    const { open, echo } = await pair({ a: token, b: 'secret' });
    echo();
    expect(await ask(open())).toEqual(answer);
  }
});

it('takes no request from a node of a cluster that was founded apart', async () => {
  const { a, b, open, echo } = await pair();
  echo();
  b.speakFor(1, 'a');
  a.speakFor(2, 'b');
  expect(await ask(open())).toBeNull();
  a.speakFor(1, 'b');
  expect(await ask(open())).toEqual(Uint8Array.of(1));
});
