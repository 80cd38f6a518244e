/** Several groups with the same node ids on one channel. */
import type { Observable } from 'rxjs';
import { firstValueFrom, share, Subject } from 'rxjs';
import { afterEach, expect, it } from 'vitest';
import { WebSocket } from 'ws';
import { byteCodec } from '../../adapters/codec/values.js';
import type { NetworkEvent, PeerChannel } from '../../adapters/network/channel/channel-network.js';
import {
  broadcastChannel,
  channelNetwork,
  subjectChannel,
  webSocketChannel,
} from '../../adapters/network/channel/channel-network.js';
import { relay } from '../../adapters/node/relay/relay.js';
import { clusterOf } from '../../lib/cluster-config.js';
import type { Action } from './websocket-nodes.js';
import { cleanups, cleanUp, until, vote } from './websocket-nodes.js';

afterEach(cleanUp);

type Channels = Observable<PeerChannel>;

async function relayPath(): Promise<Channels> {
  const event$ = relay({ listen: '127.0.0.1:0' }).pipe(share());
  const running = event$.subscribe();
  cleanups.push(() => running.unsubscribe());
  const event = await firstValueFrom(event$);
  if (event.type !== 'listening') throw new Error(event.type);
  return webSocketChannel(`${event.url.replace(/\/$/, '')}/all`, { webSocket: WebSocket });
}

function nodeOn(channels: Channels, cluster: string, id: string) {
  const action$ = new Subject<Action>();
  const inputs: { readonly type: string }[] = [];
  const events: NetworkEvent[] = [];
  const onEvent = (event: NetworkEvent) => events.push(event);
  const codecs = { commands: byteCodec, snapshots: byteCodec };
  const network = channelNetwork({ ...codecs, cluster, id, channels, onEvent });
  const running = action$.pipe(network).subscribe((input) => inputs.push(input));
  cleanups.push(() => running.unsubscribe());
  return { action$, inputs, events, running };
}

it.each<[string, () => Channels | Promise<Channels>]>([
  ['one path of a relay', relayPath],
  ['one Subject', () => subjectChannel(new Subject<string>())],
  ['one BroadcastChannel', () => broadcastChannel('groups')],
])('groups on %s get only their own messages and snapshots', async (_, open) => {
  const channels = await open();
  const groups = [1, 2].map((term) => ({
    term,
    a: nodeOn(channels, `group-${term}`, 'a'),
    b: nodeOn(channels, `group-${term}`, 'b'),
  }));
  const reach = ({ term, a, b }: (typeof groups)[number]) => {
    const before = a.inputs.length;
    return until(() => {
      b.action$.next({ type: 'sendMessage', to: 'a', message: vote('b', term) });
      return a.inputs.length > before;
    }, 'a message');
  };
  await Promise.all(groups.map(reach));
  const dataOf = (term: number) => new Uint8Array(40_000).fill(term);
  for (const { term, b } of groups) {
    const config = clusterOf(['a', 'b']);
    const snapshot = { position: { term, index: 5 }, config, data: dataOf(term) };
    b.action$.next({ type: 'installSnapshot', to: 'a', term, snapshot });
  }
  await until(() => groups.every(({ b }) => b.inputs.length > 0), 'the end of both transfers');
  for (const { term, a, b } of groups) {
    const messages = a.inputs.filter(({ type }) => type === 'received');
    expect(messages).toEqual(messages.map(() => ({ type: 'received', message: vote('b', term) })));
    expect(a.inputs.filter(({ type }) => type !== 'received')).toMatchObject([
      { type: 'snapshotReceived', term, snapshot: { data: dataOf(term) } },
    ]);
    // Each frame of the other group is reported.
    const faults = [...a.events, ...b.events].flatMap((event) =>
      event.type === 'unsent' ? [] : ['reason' in event ? event.reason : event.type],
    );
    expect(new Set(faults)).toEqual(new Set(['cluster']));
  }
  for (const { a, b } of groups.splice(0, 1)) for (const node of [a, b]) node.running.unsubscribe();
  await Promise.all(groups.map(reach));
});
