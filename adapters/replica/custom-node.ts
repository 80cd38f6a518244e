/** A node on a store and a network of the user, or of a test. */
import { nodeTime } from '../clock/node-time.js';
import { inlineSnapshots } from '../codec/snapshot-store.js';
import type { Store } from '../storage/store.js';
import { customNetwork } from './custom-network.js';
import type { Extensions } from './extensions.js';
import type { Devices, NodeEndpoint, NodeOptions, OpenDevices } from './options.js';
import type { StartedNode } from './replica-node.js';
import { ReplicaNode } from './replica-node.js';

type Bytes = Uint8Array;

/** Protects a cluster from a member that returns with an empty store. */
export type StartPolicy = (
  node: ReplicaNode,
  open: OpenDevices,
) => { readonly open: OpenDevices; readonly requests: NodeEndpoint };

export interface CustomNodeOptions extends NodeOptions, Pick<Devices, 'network' | 'duties'> {
  /** It holds each snapshot as one byte array. */
  readonly store: () => Store<Bytes, Bytes> | Promise<Store<Bytes, Bytes>>;
  /** Default: the node starts at once, and trusts each vote. */
  readonly startPolicy?: StartPolicy | undefined;
  /** Default: none, as in a room. */
  readonly extensions?: Extensions;
}

export interface CustomNode extends StartedNode {
  readonly requests: NodeEndpoint;
}

/** Throws a ConfigError. */
export function startCustomNode(options: CustomNodeOptions): CustomNode {
  const { machine, duties, startPolicy } = options;
  const { upkeep } = nodeTime(options.scheduler);
  const peers = customNetwork(options, upkeep, (text) => machine.warn(text));
  const node = new ReplicaNode({ ...options, connect: peers.connect }, options.extensions);
  const devicesOf = (store: Store<Bytes, Bytes>): Devices => ({
    store: { ...store, snapshots: inlineSnapshots },
    network: peers.network,
    duties,
  });
  const openAtOnce: OpenDevices = () => {
    const store = options.store();
    return 'storage' in store ? devicesOf(store) : store.then(devicesOf);
  };
  const { open = openAtOnce, requests = node } = startPolicy?.(node, openAtOnce) ?? {};
  const ended = node.start(open);
  const served = peers.serve((request, onAnswer) => {
    if (request.type === 'start') void requests.answer(request, true).then(onAnswer);
    // Without a promise, a refusal is known before the next command of its batch.
    else node.requests.answer(request, true, onAnswer);
  });
  node.tracker.phase$.subscribe((phase) => phase === 'ended' && served.unsubscribe());
  return { node, ended, requests };
}
