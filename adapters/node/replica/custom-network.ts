/** What a node adds to the network of the user. */
import type { MonoTypeOperatorFunction, SchedulerLike } from 'rxjs';
import { defer, filter, Subscription } from 'rxjs';
import { positionedEntries } from '../../../lib/index.js';
import type { NetworkInput } from '../../../lib/index.js';
import { checkedOperator, hasInputShape } from '../../../lib/internal.js';
import type { Network, PeerStreams } from '../../network/internal.js';
import type { OnAnswer } from '../rpc/forwarding.js';
import { connectToPeer, servePeer } from '../rpc/peer-connection.js';
import type { Devices, NodeOptions } from './options.js';
import type { NodeAnswer, NodeRequest } from './protocol.js';
import { nodeProtocol } from './protocol.js';
import { timingOf } from './timing.js';

type Bytes = Uint8Array;

interface CustomNetworkOptions extends Pick<
  NodeOptions,
  'id' | 'connect' | 'timeoutMs' | 'electionTimeoutMs' | 'clock'
> {
  readonly network: Network<Bytes, Bytes>;
  readonly streams?: PeerStreams | undefined;
}

export interface CustomNetwork extends Pick<Devices, 'network'>, Pick<NodeOptions, 'connect'> {
  /** Answers the requests that other nodes forward, until it is unsubscribed. */
  serve(answer: (request: NodeRequest, onAnswer: OnAnswer<NodeAnswer>) => void): Subscription;
}

/** Drops changed messages. On a network with streams, also carries the requests between nodes. */
export function customNetwork(
  options: CustomNetworkOptions,
  scheduler: SchedulerLike,
  warn: (text: string) => void,
): CustomNetwork {
  const { id, timeoutMs = timingOf(options).scaled(5000) } = options;
  const network = checkedOperator('network', options.network);
  const streams =
    options.connect === undefined ? (options.streams ?? options.network.streams) : undefined;
  // With short batches, the first commands of a burst end early on a slow link.
  const protocol = { ...nodeProtocol(), maxFrameBytes: 64 << 10 };
  const peers = { protocol, scheduler, silenceMs: timeoutMs };
  const warnOfChange = (): void =>
    warn(
      `${id} drops messages that were changed on their way, as JSON changes bytes: ` +
        'use channelNetwork, or encode them with messageCodec',
    );
  return {
    network: (action$) => defer(() => action$.pipe(network, dropChanged(warnOfChange))),
    connect: streams ? (to) => connectToPeer(streams, to, peers) : options.connect,
    serve: (answer) =>
      streams?.accepted$.subscribe((stream) => servePeer(stream, answer, peers)) ??
      Subscription.EMPTY,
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
