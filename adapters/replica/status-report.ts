/** Projects the status of a node for other nodes, clients, the dashboard and the gauges. */
import { uniqueNodes } from '../../lib/cluster-config.js';
import type { Progress } from '../../lib/node.js';
import type { LogTail } from './log-tail.js';
import { tailOf } from './log-tail.js';
import type { NodeParts, NodeView } from './node-view.js';
import type { NodeStatus } from './protocol.js';
import { upgradeVersion } from './requests/command-log.js';
import type { ReplicaStatus } from './status.js';

/** The status, with the parts that the protocol does not carry. */
export interface StatusReport extends Pick<ReplicaStatus, 'config' | 'snapshotFault'> {
  readonly status: NodeStatus;
  /** Null until the node has opened its store. */
  readonly log: LogTail | null;
  /** Empty unless this node leads. */
  readonly peers: readonly Progress[];
}

export function reportOf<S>(node: NodeParts<S> | NodeView<S>): StatusReport {
  const { config, snapshotFault } = node.tracker.current;
  const core = 'core' in node ? node.core.node : null;
  const peers = core?.role === 'leader' ? core.peers : [];
  return { status: nodeStatusOf(node), config, snapshotFault, log: core && tailOf(core), peers };
}

export function nodeStatusOf<S>(node: NodeParts<S> | NodeView<S>): NodeStatus {
  const { addresses, options, tracker, history$ } = node;
  const own = options.identity?.() ?? { cluster: '', address: '', pid: 0 };
  const { id, role, term, leaderId: leader, config } = tracker.current;
  const { commitIndex: commit, appliedIndex: applied } = tracker.current;
  const voters = uniqueNodes({ ...config, nonVoters: [] });
  const ids = voters.length > 0 ? uniqueNodes(config) : addresses.known;
  const members = new Map([[id, addresses.addressOf(id) ?? own.address]]);
  for (const each of ids) {
    const address = addresses.addressOf(each);
    if (address !== undefined) members.set(each, address);
  }
  const { keys, bytes, versions, upgrade } = options.application;
  return {
    ...{ ...own, id, address: members.get(id) ?? own.address, role, term, commit, applied },
    ...{ leader, ...(keys !== undefined && { keys }), ...(bytes !== undefined && { bytes }) },
    health: tracker.health.report(!('state' in node) || node.state.saved.isLoading),
    ...{ voters, nonVoters: [...config.nonVoters], members: Object.fromEntries(members) },
    ...(versions !== undefined && versions.newest > 1 && { reducer: versions.status }),
    ...(tracker.checksum !== null && { state: tracker.checksum }),
    ...(history$.value !== null && { history: history$.value }),
    ...(upgrade?.isDone === false &&
      upgrade.isWanted !== false && { upgradeAwaits: [...upgrade.awaited] }),
    logFormat: upgradeVersion,
    keepsNotes: true,
    ...(keys !== undefined && { readsMarks: true }),
  };
}
