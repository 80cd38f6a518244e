/** A node on a store and a network of the user, or of a test. */
import type { NodeId } from '../../lib/position.js';
import { warnOfPromise } from '../clock/diagram-promises.js';
import { nodeTime } from '../clock/node-time.js';
import { inlineSnapshots } from '../codec/snapshot-store.js';
import type { Store } from '../storage/store.js';
import { customNetwork } from './custom-network.js';
import type { Devices, NodeEndpoint, NodeOptions, OpenDevices } from './options.js';
import type { StartedNode } from './replica-node.js';
import { ReplicaNode } from './replica-node.js';
import { withStartRules } from './start/custom-start.js';
import { guardEmptyVoters } from './start/empty-voters.js';

type Bytes = Uint8Array;

export interface CustomNodeOptions extends NodeOptions, Pick<Devices, 'network' | 'duties'> {
  /** It holds each snapshot as one byte array. */
  readonly store: () => Store<Bytes, Bytes> | Promise<Store<Bytes, Bytes>>;
  readonly startRules?: boolean | { readonly contacts: readonly NodeId[] };
  /** Whether to distrust the vote of a member that has lost its store. Default false. */
  readonly guardsVotes?: boolean;
}

export interface CustomNode extends StartedNode {
  readonly requests: NodeEndpoint;
}

/** Throws a ConfigError. */
export function startCustomNode(options: CustomNodeOptions): CustomNode {
  const { machine, duties, startRules = false } = options;
  const { upkeep } = nodeTime(options.scheduler);
  const warn = (text: string): void => machine.warn(text);
  const peers = customNetwork(options, upkeep, warn);
  const node = new ReplicaNode({ ...options, connect: peers.connect });
  const devicesOf = (store: Store<Bytes, Bytes>): Devices => ({
    store: { ...store, snapshots: inlineSnapshots },
    network: options.guardsVotes
      ? guardEmptyVoters(peers.network, {
          id: options.id,
          knownPeers: store.knownPeers,
          config: () => node.tracker.current.config,
          warn,
        })
      : peers.network,
    duties,
  });
  const openAtOnce: OpenDevices = () => {
    const store = options.store();
    return 'storage' in store ? devicesOf(store) : store.then(devicesOf);
  };
  const { open, requests } = startRules
    ? withStartRules(node, openAtOnce, startRules === true ? [] : startRules.contacts)
    : { open: openAtOnce, requests: node };
  const ended = node.start(() => {
    const opening = open();
    if (startRules) warnOfPromise(opening, 'the option startRules', 'leave it out');
    return opening;
  });
  const served = peers.serve((request, onAnswer) => {
    if (request.type === 'start') void requests.answer(request, true).then(onAnswer);
    // Without a promise, a refusal is known before the next command of its batch.
    else node.requests.answer(request, true, onAnswer);
  });
  node.tracker.phase$.subscribe((phase) => phase === 'ended' && served.unsubscribe());
  return { node, ended, requests };
}
