/** A copy of what the rules read of a node, so that they can compare it before and after a step. */
import type { ClusterConfig, LogPosition, Node, NodeId, Role } from '../../../lib/index.js';
import { positionedEntries } from '../../../lib/index.js';
import { joiningVote } from '../../../lib/stages.js';

export interface View {
  readonly id: NodeId;
  readonly role: Role;
  readonly term: number;
  /** Null also while the node joins. */
  readonly votedFor: NodeId | null;
  /** It has yet to catch up with a leader: it is blank, joins, or runs on a copy. */
  readonly isNew: boolean;
  readonly commitIndex: number;
  /** The last compacted entry, and the last entry. */
  readonly base: LogPosition;
  readonly last: LogPosition;
  /** Those of the entries after `base`. */
  readonly terms: readonly number[];
  /** The configuration at `base`, and then those in the log. */
  readonly configs: readonly { readonly index: number; readonly config: ClusterConfig }[];
}

export function viewOf(node: Node<string, string>): View {
  const { id, role, currentTerm: term, commitIndex, compactedIndex: index, log } = node;
  const { lastPosition: last } = log;
  const entries = log.slice(index, last.index);
  const terms = [...positionedEntries(entries)].map(({ position }) => position.term);
  const configs = [{ index, config: log.configAt(index) }, ...entries.configs];
  const { prevPosition: base } = entries;
  const joins = node.votedFor === joiningVote;
  const votedFor = joins ? null : node.votedFor;
  const isNew = joins || term === 0 || node['state'].own.copy !== null;
  return { id, role, term, votedFor, isNew, commitIndex, base, last, terms, configs };
}

export function termAt({ base, terms }: View, index: number): number | undefined {
  return index === base.index ? base.term : terms[index - base.index - 1];
}

/** The newest configuration up to an index. */
export function configAt({ configs }: View, index: number): ClusterConfig {
  return configs.reduce((newest, each) => (each.index <= index ? each : newest)).config;
}
