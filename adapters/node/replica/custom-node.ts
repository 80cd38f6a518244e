/** A node on a store and a network of the user, or of a test. */
import { nodeTime } from '../../clock/internal.js';
import { inlineSnapshots } from '../../codec/internal.js';
import type { Store } from '../../storage/index.js';
import { customNetwork } from './custom-network.js';
import type { Extensions } from './extensions.js';
import type { Devices, NodeOptions } from './options.js';
import type { StartedNode } from './replica-node.js';
import { ReplicaNode } from './replica-node.js';

type Bytes = Uint8Array;

export interface CustomNodeOptions extends NodeOptions, Pick<Devices, 'network' | 'duties'> {
  /** It holds each snapshot as one byte array. */
  readonly store: () => Store<Bytes, Bytes> | Promise<Store<Bytes, Bytes>>;
  /** Default: none, as in a room. */
  readonly extensions?: Extensions;
}

/** Throws a ConfigError. */
export function startCustomNode(options: CustomNodeOptions): StartedNode {
  const { id, machine, duties, extensions } = options;
  const { upkeep } = nodeTime(options.scheduler);
  const peers = customNetwork(options, upkeep, (text) => machine.warn(text));
  const node = new ReplicaNode({ ...options, connect: peers.connect }, extensions);
  const devicesOf = (store: Store<Bytes, Bytes>): Devices => {
    const { network } = peers;
    const devices = { store: { ...store, snapshots: inlineSnapshots }, network, duties };
    return extensions?.guardReplacedStores?.(id, devices) ?? devices;
  };
  const ended = node.start(() => {
    const store = options.store();
    return 'storage' in store ? devicesOf(store) : store.then(devicesOf);
  });
  // Without a promise, a refusal is known before the next command of its batch.
  const served = peers.serve((request, onAnswer) => node.requests.answer(request, true, onAnswer));
  node.tracker.phase$.subscribe((phase) => phase === 'ended' && served.unsubscribe());
  return { node, ended };
}
