/** Projects the status of a node for other nodes, clients, the dashboard and the gauges. */
import { uniqueNodes } from '../../../lib/index.js';
import type { NodeId, Progress } from '../../../lib/index.js';
import { ownAbilities } from './formats.js';
import type { LogTail } from './log-tail.js';
import { tailOf } from './log-tail.js';
import type { NodeParts } from './node-parts.js';
import type { RunningNode } from './node.js';
import type { NodeStatus } from './protocol.js';
import type { ReplicaStatus } from './status.js';

/** The status, with the parts that the protocol does not carry. */
export interface StatusReport extends Pick<ReplicaStatus, 'config' | 'snapshotFault'> {
  readonly status: NodeStatus;
  /** Null until the node has opened its store. */
  readonly log: LogTail | null;
  /** Empty unless this node leads. */
  readonly peers: readonly Progress[];
}

export function reportOf(node: NodeParts, running: RunningNode | null): StatusReport {
  const { config, snapshotFault } = node.tracker.current;
  const core = running?.core ?? null;
  const peers = core?.role === 'leader' ? core.peers : [];
  const status = nodeStatusOf(node, running);
  return { status, config, snapshotFault, log: core && tailOf(core), peers };
}

/** The address of each member. Unlike a status, it reads no records, so each request may ask. */
export function membersOf({ addresses, options, tracker }: NodeParts): Map<NodeId, string> {
  const { id, config } = tracker.current;
  const hasVoters = uniqueNodes({ ...config, nonVoters: [] }).length > 0;
  const members = new Map([[id, addresses.addressOf(id) ?? options.identity?.().address ?? '']]);
  for (const each of hasVoters ? uniqueNodes(config) : addresses.known) {
    const address = addresses.addressOf(each);
    if (address !== undefined) members.set(each, address);
  }
  return members;
}

export function nodeStatusOf(node: NodeParts, running: RunningNode | null): NodeStatus {
  const { options, tracker } = node;
  const { history$ } = tracker;
  const own = options.identity?.() ?? { cluster: '', address: '', pid: 0 };
  const { id, role, term, config } = tracker.current;
  const leader = tracker.lastLeader;
  const { commitIndex: commit, appliedIndex: applied } = tracker.current;
  const voters = uniqueNodes({ ...config, nonVoters: [] });
  const members = membersOf(node);
  const { keys, bytes, reducer, readsMarks, isApp, triggers, isHeld, work } =
    options.machine.status();
  const { active, wanted } = options.machine.format;
  const { all: limits, lowest: lowestLimit } = running?.limits ?? {};
  return {
    ...own,
    id,
    address: members.get(id) ?? own.address,
    role,
    term,
    commit,
    applied,
    leader,
    isReady: tracker.isReadyNow,
    ...(keys !== undefined && { keys }),
    ...(bytes !== undefined && { bytes }),
    ...(tracker.health && { health: tracker.health.report(running?.saved.isLoading ?? true) }),
    voters,
    nonVoters: [...config.nonVoters],
    members: Object.fromEntries(members),
    ...(limits && { limits }),
    ...(lowestLimit && { lowestLimit }),
    ...(reducer && { reducer }),
    ...(tracker.checksum !== null && { state: tracker.checksum }),
    ...(history$.value !== null && { history: history$.value }),
    ...(active < wanted && { upgradeAwaits: [...tracker.upgradeAwaits] }),
    ...ownAbilities,
    ...(readsMarks && { readsMarks }),
    ...(isApp && { isApp }),
    ...(triggers && { triggers }),
    ...(isHeld !== undefined && { isHeld }),
    ...(work && { work }),
  };
}
