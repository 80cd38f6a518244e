/**
 * What a cluster has done, as the views show it. Times are milliseconds.
 *
 *     simulated   lab/run/run.ts                      ┐
 *     recorded    lab/recording.ts                    ├─► History ─► ring, logs, story, diagram
 *     live        server/dashboard/page/timeline.ts   ┘
 */
import type { ClusterConfig, Role } from '../../../lib/index.js';
import type { MessageSummary } from './message-kinds.js';

export interface History<View extends NodeView = NodeView> {
  /** Time 0 of a real cluster, in milliseconds since 1970. Null: a simulated run. */
  readonly recordedAt: number | null;
  readonly nodes: readonly string[];
  readonly views: ReadonlyMap<string, readonly View[]>;
  readonly timers: ReadonlyMap<string, readonly TimerStart[]>;
  /** In the order of `sentAt`. */
  readonly messages: readonly Transmission[];
  readonly events: readonly RunEvent[];
}

/** One entry of a log, as a view shows it. */
export interface LogCell {
  readonly term: number;
  /**
   * `term` is the empty entry with which a leader begins its term (§8). `digest` is a command of a
   * real cluster.
   */
  readonly kind: 'term' | 'config' | 'command' | 'digest';
  /** A write such as `x = 1`, the voters, or the digest. */
  readonly text: string;
}

/** A node from `at` until its next view. */
export interface NodeView {
  readonly at: number;
  /** `silent`: a real node that writes no trace, or does not respond. */
  readonly state: 'up' | 'paused' | 'down' | 'silent';
  readonly role: Role;
  readonly term: number;
  readonly commitIndex: number;
  /** The last entry on the node's own disk. */
  readonly durableIndex: number;
  /** A snapshot has replaced the entries up to here, or a real node has not reported them. */
  readonly snapshotIndex: number;
  /** The entries after the snapshot. */
  readonly log: readonly LogCell[];
  /** The state machine of a simulated node, by key. The newest write is last. */
  readonly values?: ReadonlyMap<string, string>;
  /** The latest members in its log. */
  readonly config: ClusterConfig;
  readonly isVoter: boolean;
}

/** An election timer that was started at `at`, and elapses at `until` unless it is restarted. */
export interface TimerStart {
  readonly at: number;
  readonly until: number;
}

export interface Transmission {
  readonly from: string;
  readonly to: string;
  readonly sentAt: number;
  arrivesAt: number;
  /** Set when it should have arrived: the link was cut, or the receiver was down. */
  isLost: boolean;
  readonly summary: MessageSummary;
  /** The value that it writes. */
  readonly value?: string | undefined;
}

/** What the marble diagram shows for an event. */
export type Mark =
  | 'you'
  | 'candidate'
  | 'ownWrite'
  | 'leader'
  | 'follower'
  | 'slowDisk'
  | 'committed'
  | 'replaced'
  | 'snapshot'
  | 'members'
  | 'client'
  | 'differs'
  | 'violation';

export interface RunEvent {
  readonly at: number;
  readonly node: string | null;
  readonly mark: Mark;
  readonly term: number;
  readonly text: string;
  /** Where the paper says so, such as `§5.2`. */
  readonly section: string | null;
}

/** The last element that begins at `at` or before. */
export function latest<T extends { readonly at: number }>(
  list: readonly T[],
  at: number,
): T | undefined {
  return list[countWhile(list, (each) => each.at <= at) - 1];
}

/** The messages that were sent in this time, including both ends. */
export function sentBetween(
  { messages }: Pick<History, 'messages'>,
  from: number,
  to: number,
): Transmission[] {
  const first = countWhile(messages, ({ sentAt }) => sentAt < from);
  return messages.slice(
    first,
    countWhile(messages, ({ sentAt }) => sentAt <= to),
  );
}

/** A binary search in a sorted list. */
function countWhile<T>(list: readonly T[], isBefore: (each: T) => boolean): number {
  let low = 0;
  let high = list.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (isBefore(list[middle] as T)) low = middle + 1;
    else high = middle;
  }
  return low;
}

export const lastIndexOf = ({ snapshotIndex, log }: NodeView): number => snapshotIndex + log.length;

export interface NodeAt<View = NodeView> {
  readonly id: string;
  readonly view: View;
}

/** The nodes that exist at a moment. */
export function nodesAt<View extends NodeView>(run: History<View>, at: number): NodeAt<View>[] {
  return run.nodes.flatMap((id) => {
    const view = latest(run.views.get(id) ?? [], at);
    return view === undefined ? [] : [{ id, view }];
  });
}

/** The running leaders at a moment, the highest term first. */
export function leadersAt<View extends NodeView>(run: History<View>, at: number): NodeAt<View>[] {
  return nodesAt(run, at)
    .filter(({ view }) => view.state === 'up' && view.role === 'leader')
    .sort((a, b) => b.view.term - a.view.term);
}

/** Milliseconds, or for a real cluster the time of day (UTC), to compare it with other logs. */
export function timeText({ recordedAt }: History, at: number, precisionMs = 1): string {
  if (recordedAt === null) return String(Math.round(at));
  return new Date(Math.round(recordedAt + at))
    .toISOString()
    .slice(11, precisionMs < 1000 ? 23 : 19);
}

/** The CSS class with the colour of a term. */
export function termClass(term: number): string {
  return term === 0 ? 't0' : `t${((term - 1) % 5) + 1}`;
}
