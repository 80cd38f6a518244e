/** What a node adds to the network of the user. */
import type { MonoTypeOperatorFunction, SchedulerLike } from 'rxjs';
import { BehaviorSubject, defer, EMPTY, filter, NEVER, Subscription, switchMap } from 'rxjs';
import { positionedEntries } from '../../lib/entries.js';
import type { NetworkInput } from '../../lib/input.js';
import { hasInputShape } from '../../lib/shapes.js';
import { checkedOperator } from '../../lib/loop.js';
import type { ChannelNetwork } from '../network/channel/channel-network.js';
import type { OnAnswer } from '../rpc/forwarding.js';
import { connectToPeer, servePeer } from '../rpc/peer-connection.js';
import type { Extensions } from './extensions.js';
import type { Devices, NodeOptions } from './options.js';
import type { Connect } from './peers.js';
import { noConnection } from './peers.js';
import type { NodeAnswer, NodeRequest } from './protocol.js';
import { nodeProtocol } from './protocol.js';

type Bytes = Uint8Array;

interface CustomNetworkOptions extends Pick<NodeOptions, 'id' | 'connect' | 'timeoutMs'> {
  readonly network: ChannelNetwork<Bytes, Bytes>;
  readonly startRules?: unknown;
  readonly extensions?: Extensions;
}

export interface CustomNetwork extends Pick<Devices, 'network'>, Pick<NodeOptions, 'connect'> {
  /** Answers the requests that other nodes forward, until it is unsubscribed. */
  serve(answer: (request: NodeRequest, onAnswer: OnAnswer<NodeAnswer>) => void): Subscription;
  /** Call it instead of `serve` if the node can't be made. */
  cancel(): void;
}

/** Drops changed messages. On channels, also carries the requests between nodes. */
export function customNetwork(
  options: CustomNetworkOptions,
  scheduler: SchedulerLike,
  warn: (text: string) => void,
): CustomNetwork {
  const { id, timeoutMs = 5000 } = options;
  const network = checkedOperator('network', options.network);
  const isForwarding = options.connect === undefined;
  const named = isForwarding ? options.network.streams : undefined;
  const streams$ = new BehaviorSubject(named);
  // With short batches, the first commands of a burst end early on a slow link.
  const protocol = { ...nodeProtocol(), maxFrameBytes: 64 << 10 };
  const peers = { protocol, scheduler, silenceMs: timeoutMs };
  const warnOfChange = (): void =>
    warn(
      `${id} drops messages that were changed on their way, as JSON changes bytes: ` +
        'use channelNetwork, or encode them with messageCodec',
    );
  const needsStreams = isForwarding && Boolean(options.startRules);
  const find = isForwarding && named === undefined ? options.extensions?.findStreams : undefined;
  const run = find?.(network, (streams) => streams$.next(streams), needsStreams) ?? network;
  const untilStart = new Subscription();
  // The start rules ask other nodes before the core runs. Its messages are lost until then.
  const runUntilStart = (): void => {
    const error = (cause: unknown): void => warn(`${id} can't start: ${String(cause)}`);
    untilStart.add(NEVER.pipe(run).subscribe({ error }));
  };
  // Behind other operators, only a subscription shows whether the network has streams.
  if (needsStreams && named === undefined) runUntilStart();
  const connect: Connect = (to) =>
    streams$.value ? connectToPeer(streams$.value, to, peers) : noConnection();
  const mayConnect = isForwarding && !(needsStreams && streams$.value === undefined);
  return {
    network: (action$) =>
      defer(() => {
        untilStart.unsubscribe();
        return action$.pipe(run, dropChanged(warnOfChange));
      }),
    connect: mayConnect ? connect : options.connect,
    serve: (answer) => {
      const served = streams$
        .pipe(switchMap((streams) => streams?.accepted$ ?? EMPTY))
        .subscribe((stream) => servePeer(stream, answer, peers));
      served.add(untilStart);
      if (needsStreams && named !== undefined) runUntilStart();
      return served;
    },
    cancel: () => untilStart.unsubscribe(),
  };
}

/** The core checks the shape, too, but not that commands and snapshots are still bytes. */
function dropChanged(onFirst: () => void): MonoTypeOperatorFunction<NetworkInput<Bytes, Bytes>> {
  let isFirst = true;
  return filter((input) => {
    if (hasInputShape(input) && hasBytes(input)) return true;
    if (isFirst) onFirst();
    isFirst = false;
    return false;
  });
}

function hasBytes(input: NetworkInput<Bytes, Bytes>): boolean {
  if (input.type === 'snapshotReceived') return ArrayBuffer.isView(input.snapshot.data);
  if (input.type !== 'received' || input.message.type !== 'appendEntriesCall') return true;
  for (const { entry } of positionedEntries(input.message.entries)) {
    if (entry.type === 'command' && !ArrayBuffer.isView(entry.command)) return false;
  }
  return true;
}
