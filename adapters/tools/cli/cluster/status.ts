/** The command `status`: asks all nodes for their status, and prints a verdict and a table. */
import { styleText } from 'node:util';
import { defer, fromEvent, lastValueFrom, merge, repeat, takeUntil, tap } from 'rxjs';
import type { NodeId } from '../../../../lib/index.js';
import type { DialTls } from '../../../network/websocket/internal.js';
import {
  distantConnectMs,
  isAccessFault,
  isSameProcess,
  isUnsafe,
  limitText,
  newestOf,
  Survey,
  unevenLimit,
  verdictOf,
} from '../../../node/server/internal.js';
import { isOlder, oldestRelease, release } from '../../../node/replica/internal.js';
import type { NodeStatus, PendingWork } from '../../../node/replica/internal.js';
import type { MemberLimit } from '../../../state-machine/internal.js';
import { stripControlChars, table, wrapped } from '../../../codec/internal.js';
import type { ClientFlags } from '../shell/client-commands.js';
import { tlsOf } from '../shell/client-commands.js';
import { exitCodes, flushAndExit, announceWait } from '../shell/output.js';

/**
 * As the leader reports it, or else the node with the highest commit index. `unknown`: no node that
 * answers knows the members, for example because all still wait to start.
 */
export type Membership = 'voter' | 'nonVoter' | 'none' | 'unknown';

type NodeState = Omit<NodeStatus, 'leader' | 'members' | 'cluster' | 'voters' | 'nonVoters'>;

export type NodeReport =
  | (NodeState & { readonly reachable: true; readonly membership: Membership })
  | {
      readonly reachable: false;
      readonly membership: Membership;
      /** Null if no other node knows the id. */
      readonly id: NodeId | null;
      readonly address: string;
      readonly error: string;
    };

export interface ClusterReport {
  /** The health of the cluster, and what to do about it. */
  readonly verdict: string;
  /** If several nodes claim to lead, the one with the latest term (§5.1). */
  readonly leader: NodeId | null;
  readonly nodes: readonly NodeReport[];
  /** The lowest limit of the voters. Only if another member has a higher one. */
  readonly lowestLimit?: MemberLimit;
  /** Only for an app, from the node that has applied the most. */
  readonly isHeld?: boolean;
  /** Likewise: its timers, tasks and crons by name, with those that have failed. */
  readonly work?: readonly PendingWork[];
}

/** Asks at most this many of the members that one node reports: the node may be hostile. */
const maxMembers = 64;

/** Node, address, process and role. */
const minColumns = 4;

const refreshMs = 1000;

export interface StatusFlags extends ClientFlags {
  readonly json?: true;
  readonly watch?: true;
}

/** Prints the report, with `--watch` again and again until Ctrl-C. */
export async function status(flags: StatusFlags): Promise<void> {
  const { nodes, timeout, json, watch } = flags;
  const tls = tlsOf(flags);
  const { stdout } = process;
  const isScreen = watch === true && stdout.isTTY;
  const endWait = announceWait('Waiting for the nodes to answer.');
  const timeoutMs = Math.min(timeout * 1000, distantConnectMs);
  const report$ = defer(() => clusterReport(nodes, timeoutMs, tls)).pipe(
    tap((report) => {
      endWait();
      const text = json ? `${JSON.stringify(report)}\n` : formatReport(report, stdout.columns);
      stdout.write(isScreen ? onScreen(text) : text);
      const hasFailed = report.leader === null || isUnsafe(report.verdict);
      process.exitCode = hasFailed ? exitCodes.refused : exitCodes.done;
    }),
  );
  if (watch !== true) return lastValueFrom(report$).then(() => undefined);
  const signals = ['SIGINT', 'SIGTERM'].map((name) => fromEvent(process, name));
  const stop$ = merge(...signals, fromEvent(stdout, 'error'));
  await lastValueFrom(report$.pipe(repeat({ delay: refreshMs }), takeUntil(stop$)), {
    defaultValue: undefined,
  });
  flushAndExit();
}

/** Overwrites the screen line by line, because clearing it first would flicker. */
function onScreen(text: string): string {
  return `\u001b[H${text.replaceAll('\n', '\u001b[K\n')}\u001b[J`;
}

/**
 * Asks these nodes, and then all members that they report. Never rejects. It waits `waitMs` for a
 * hung node, and up to `timeoutMs` for a distant one: see `Survey`.
 */
export async function clusterReport(
  addresses: readonly string[],
  timeoutMs = distantConnectMs,
  tls?: DialTls,
  waitMs = 1500,
): Promise<ClusterReport> {
  const survey = new Survey({ waitMs, limitMs: timeoutMs, tls });
  const asked = survey.answers;
  await survey.ask(addresses);
  const ids = new Map<string, NodeId>();
  for (const status of asked.values()) {
    if (status instanceof Error) continue;
    const members = Object.entries(status.members).slice(0, maxMembers);
    for (const [id, address] of members) ids.set(address, id);
  }
  await survey.ask([...ids.keys()]);
  deleteAliases(asked, ids);

  const { statuses } = survey;
  const membershipOf = membershipIn(statuses);
  const nodes = [...asked].map(([address, status]): NodeReport => {
    if (status instanceof Error) {
      const id = ids.get(address) ?? null;
      const { message: error } = status;
      return { reachable: false, membership: membershipOf(id), id, address, error };
    }
    const { id, pid, role, term, commit, applied, keys, bytes, reducer, archive } = status;
    const membership = membershipOf(id);
    const state = { keys, bytes, reducer, address, membership, reachable: true } as const;
    const more = {
      isReady: status.isReady,
      release: releaseOf(status),
      ...(archive && { archive }),
    };
    return { id, pid, role, term, commit, applied, ...state, ...more };
  });
  nodes.sort(byId);
  const denial = nodes.flatMap((node) => (node.reachable ? [] : node.error)).find(isAccessFault);
  const health = verdictOf(statuses);
  // A node with a refused certificate runs, so the advice to start it would be wrong.
  const isDenied = statuses.length === 0 || (tls !== undefined && !isUnsafe(health));
  const verdict = isDenied && denial !== undefined ? `No access to ${denial}.` : health;
  const lowestLimit = unevenLimit(newestOf(statuses));
  const { isHeld = false, work } =
    statuses.filter((each) => each.work).sort((a, b) => b.applied - a.applied)[0] ?? {};
  return {
    verdict,
    leader: leaderOf(nodes),
    nodes,
    ...(lowestLimit && { lowestLimit }),
    ...(work && { isHeld, work }),
  };
}

function releaseOf(status: NodeStatus): string {
  return status.release ?? (isOlder(status) ? `before ${oldestRelease}` : oldestRelease);
}

/** Keeps one address for each process that answers, if possible the one that the members use. */
function deleteAliases(
  asked: Map<string, NodeStatus | Error>,
  ids: ReadonlyMap<string, NodeId>,
): void {
  const aliasesFirst = [...asked].sort(([a], [b]) => Number(ids.has(a)) - Number(ids.has(b)));
  for (const [address, status] of aliasesFirst) {
    const isAlias = [...asked.values()].some((other) => {
      if (other === status || other instanceof Error) return false;
      return status instanceof Error ? ids.get(address) === other.id : isSameProcess(status, other);
    });
    if (isAlias) asked.delete(address);
  }
}

/** The columns that do not fit into `width` are left out, from the right. */
export function formatReport(
  { verdict, nodes, lowestLimit, work = [] }: ClusterReport,
  width = 80,
): string {
  const head = ['node', 'address', 'process', 'role', 'term', 'commit', 'applied', 'keys', 'size'];
  const rows = nodes.map((node) =>
    node.reachable
      ? [
          ...[node.id, node.address, String(node.pid), roleOf(node)],
          ...[node.term, node.commit, node.applied, node.keys ?? '-'].map(String),
          sizeOf(node),
        ]
      : [node.id ?? '?', node.address, '-', 'unreachable'],
  );
  const cells = [head, ...rows.map((row) => row.map(stripControlChars))];
  const tables = Array.from({ length: head.length - minColumns + 1 }, (_, left) =>
    table(cells.map((row) => row.slice(0, head.length - left))),
  );
  const isNarrow = (text: string): boolean =>
    text.split('\n').every((line) => line.length <= width);
  const fitting = tables.find(isNarrow) ?? tables.at(-1) ?? '';
  const lines = [
    ...(lowestLimit ? [limitText(lowestLimit)] : []),
    ...releaseLines(nodes),
    ...versionLines(nodes),
    ...nodes.flatMap(archiveLines),
  ].map((line) => wrapped(stripControlChars(line), width));
  const below = lines.length === 0 ? '' : `\n${lines.join('\n')}\n`;
  const color = verdict.startsWith('Healthy')
    ? 'green'
    : verdict.startsWith('No ') || isUnsafe(verdict)
      ? 'red'
      : 'bold';
  const headline = styleText(color, wrapped(stripControlChars(verdict), width));
  return `${headline}\n\n${fitting}\n${below}${workTable(work)}`;
}

function workTable(work: readonly PendingWork[]): string {
  if (work.length === 0) return '';
  const rows = work.map(({ name, count }) => [
    stripControlChars(name),
    count.toLocaleString('en-US'),
  ]);
  return `\n${table([['work', 'pending or failed'], ...rows])}\n`;
}

/** Only if a node has another release than this program. */
function releaseLines(nodes: readonly NodeReport[]): string[] {
  const known = nodes.filter((node) => node.reachable).filter((node) => node.release);
  if (known.every((node) => node.release === release)) return [];
  return [`Releases of rxraft: ${known.map((node) => `${node.id} ${node.release}`).join(', ')}`];
}

/** Which version of the reducer is active, and why a newer one is not. */
function versionLines(nodes: readonly NodeReport[]): string[] {
  const members = nodes.filter(({ membership }) => membership !== 'none');
  const known = members.flatMap((node) => (node.reachable && node.reducer ? [node.reducer] : []));
  if (known.length === 0) return [];
  const active = Math.max(...known.map(({ version }) => version));
  const newest = Math.max(...known.map((each) => each.newest));
  const line = `Version ${active} of the reducer is active`;
  if (newest === active) return [line];
  const reasons = members.flatMap((node) => {
    const name = node.id ?? node.address;
    if (!node.reachable) return [`${name} (unreachable)`];
    const { newest: own = 1, fault } = node.reducer ?? {};
    if (own < newest) return [`${name} (has version ${own})`];
    return node.role === 'leader' && fault !== undefined ? [`${name} (${fault})`] : [];
  });
  return [line, `Version ${newest} waits for ${reasons.join(', ') || 'the leader'}`];
}

function archiveLines(node: NodeReport): string[] {
  if (!node.reachable || node.archive === undefined) return [];
  const { revision, behindMs, gaps } = node.archive;
  const lag = behindMs > 0 ? `${(behindMs / 1000).toFixed(1)} s behind` : 'up to date';
  const missing = gaps === 0 ? '' : `, ${gaps} ${gaps === 1 ? 'gap' : 'gaps'}`;
  return [`The archive of ${node.id} reaches revision ${revision} (${lag}${missing})`];
}

function sizeOf({ bytes }: Pick<NodeStatus, 'bytes'>): string {
  if (bytes === undefined) return '-';
  return bytes < 1e9 ? `${(bytes / 1e6).toFixed(1)} MB` : `${(bytes / 1e9).toFixed(1)} GB`;
}

/** Only voters have a role of Raft to show. */
function roleOf({ membership, role }: { membership: Membership; role: string }): string {
  return { voter: role, nonVoter: 'non-voter', none: 'not a member', unknown: 'waiting' }[
    membership
  ];
}

function membershipIn(statuses: readonly NodeStatus[]): (id: NodeId | null) => Membership {
  const newest = newestOf(statuses);
  return (id) => {
    if (newest === null) return 'unknown';
    if (id === null) return 'none';
    if (newest.voters.includes(id)) return 'voter';
    return newest.nonVoters.includes(id) ? 'nonVoter' : 'none';
  };
}

function leaderOf(nodes: readonly NodeReport[]): NodeId | null {
  let newest: { readonly id: NodeId; readonly term: number } | null = null;
  for (const node of nodes) {
    if (!node.reachable || node.role !== 'leader') continue;
    if (newest === null || node.term > newest.term) newest = node;
  }
  return newest?.id ?? null;
}

function byId(a: NodeReport, b: NodeReport): number {
  const [left, right] = [a, b].map((node) => node.id ?? `\uffff${node.address}`) as [
    string,
    string,
  ];
  return left < right ? -1 : left > right ? 1 : 0;
}
