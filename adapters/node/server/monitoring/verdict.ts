/**
 * Says how a cluster is, and what to do about it. `rxraft status` and `/status` begin with this
 * text. The dashboard shows it as a headline and its detail.
 */
import type { LogIndex, NodeId, Role, Term } from '../../../../lib/index.js';
import type { Health } from '../../replica/health.js';
import { isOlder, oldestRelease } from '../../replica/formats.js';
import { safetyFaultOf } from './safety.js';

export { conflictNotice } from './safety.js';

/** What a verdict needs of the status of a node. */
export interface NodeReport {
  readonly id: NodeId;
  readonly role: Role;
  readonly term: Term;
  readonly leader: NodeId | null;
  readonly commit: LogIndex;
  readonly voters: readonly NodeId[];
  readonly nonVoters: readonly NodeId[];
  readonly paused?: number | undefined;
  readonly writeMs?: number | undefined;
  readonly activePeers?: readonly NodeId[] | undefined;
  readonly timesDeposed?: number | undefined;
  readonly notice?: string | undefined;
  readonly health?: Health | undefined;
  readonly cluster?: string;
  readonly history?: string | undefined;
  readonly address?: string;
  readonly pid?: number;
}

/** A node is slow if it is paused for a greater part of the time. */
const maxPaused = 0.3;

/** A node is slow if its disk takes longer for a write. */
const maxWriteMs = 100;

/**
 * Leaders come and go if so many were deposed. A node counts only its own terms as a leader, so
 * restarts add nothing.
 */
const manyDeposed = 3;

export const timeoutOption = '--election-timeout-ms (electionTimeoutMs)';

/** The maximum number of nodes to name: a report can have any number. */
const maxNamed = 5;

const unsafePrefix = 'Unsafe:';

const nonVoterText = 'is a non-voter until it has caught up';

/** `reports`: of all nodes that answer. */
export function verdictOf(reports: readonly NodeReport[]): string {
  if (reports.length === 0) return 'No node answers: start the nodes, or check their addresses.';
  const fault = safetyFaultOf(reports);
  if (fault !== null) return `${unsafePrefix} ${fault}.`;
  const newest = newestOf(reports);
  const notices = noticesOf(reports);
  if (newest === null) {
    if (notices.length > 0) return `Not ready: ${notices.join(' ')}`;
    return `No cluster yet: add ${named(reports.map(({ id }) => id))} with rxraft add.`;
  }
  const byId = new Map(reports.map((report) => [report.id, report]));
  const leader = leaderOf(reports);
  const groups = newest.health?.joint ?? [newest.voters];
  const unseen = unseenOf(newest, byId, leader);
  const [outage] = groups.flatMap((voters) => outageOf(voters, byId, unseen, leader) ?? []);
  if (outage !== undefined) return outage;

  const problems = problemsOf(newest, byId, leader);
  const spareOf = (counts: (id: NodeId) => boolean): number =>
    Math.min(...groups.map((voters) => voters.filter(counts).length - majorityOf(voters)));
  const spare = spareOf((id) => !problems.has(id));
  // A voter that never leads still refuses its vote to candidates with shorter logs (§5.4.1).
  const passive = newest.voters.filter((id) => byId.get(id)?.health?.neverLeads);
  const sureSpare = spareOf((id) => !problems.has(id) && !passive.includes(id));
  const seen = [...problems].flatMap(([id, text]) => (unseen.includes(id) ? [] : [text]));
  const changes = leaderChangesOf(reports);
  const sentences = new Set([...seen.slice(0, maxNamed), ...changes, ...notices]);
  if (unseen.length > 0) {
    const advice = 'if this lasts, check the network';
    sentences.add(`The status of ${named(unseen)} does not arrive here: ${advice}.`);
  }
  if (spare > 0 && sureSpare < spare) {
    sentences.add(`With priority never, ${named(passive)} can block an election: prefer 0.`);
  }
  if (groups.length > 1) sentences.add('A change of the voters is in progress.');
  if (changes.length > 0 && spare > 0) {
    return [...sentences, 'Writes may have to wait for elections.'].join(' ');
  }
  if (spare < 0 && spareOf((id) => !problems.has(id) || unseen.includes(id)) >= 0) {
    return [...sentences, 'The cluster works, but too few nodes report their health.'].join(' ');
  }
  if (sentences.size > 0) return [...sentences, outlook(spare, sureSpare)].join(' ');
  return spare > 0
    ? `Healthy: survives the loss of ${counted(spare, 'more node')}.`
    : 'Works, but the loss of 1 node stops it: run at least 3 nodes.';
}

/** Whether a verdict reports evidence of broken safety. */
export function isUnsafe(verdict: string): boolean {
  return verdict.startsWith(unsafePrefix);
}

/**
 * Splits a verdict into the one sentence that gives the state of the cluster, and all others. The
 * state is the first sentence, unless the verdict ends with an `outlook`.
 */
export function headlineOf(verdict: string): { readonly state: string; readonly detail: string } {
  const sentences = verdict.split(/(?<=\.) /);
  const endsWithOutlook = /^(The cluster works|Writes may have to)/.test(sentences.at(-1) ?? '');
  const state = (endsWithOutlook ? sentences.pop() : sentences.shift()) ?? '';
  return { state, detail: sentences.join(' ') };
}

type ReportsById = ReadonlyMap<NodeId, NodeReport>;

function majorityOf(voters: readonly NodeId[]): number {
  return (voters.length >> 1) + 1;
}

/** The members without a report that take part in Raft: only the way to them is slow or broken. */
function unseenOf(
  { voters, nonVoters }: NodeReport,
  byId: ReportsById,
  leader: NodeId | null,
): NodeId[] {
  const active = new Set([...byId.values()].flatMap(({ activePeers = [] }) => activePeers));
  const silent = [...voters, ...nonVoters].filter((id) => !byId.has(id));
  // A follower gets messages only from its leader, which would step down without a majority.
  const isLed = leader !== null && silent.includes(leader);
  return isLed ? silent : silent.filter((id) => active.has(id));
}

/** The sentences about leaders that come and go, or none. */
function leaderChangesOf(reports: readonly NodeReport[]): string[] {
  const count = reports.reduce((sum, { timesDeposed = 0 }) => sum + timesDeposed, 0);
  if (count < manyDeposed) return [];
  return [
    `Leaders come and go: ${count} were deposed recently.`,
    `If links, disks or nodes are slow, raise ${timeoutOption}.`,
  ];
}

/** The verdict if no majority of these voters follows a leader, or else null. */
function outageOf(
  voters: readonly NodeId[],
  byId: ReportsById,
  unseen: readonly NodeId[],
  leader: NodeId | null,
): string | null {
  const reports = [...byId.values()];
  const silent = voters.filter((id) => !byId.has(id) && !unseen.includes(id));
  const answering = voters.length - silent.length;
  const needed = majorityOf(voters);
  const count = `${answering} of ${counted(voters.length, 'node')}`;
  if (answering < needed) {
    const verbs = [answering === 1 ? 'answers' : 'answer', needed === 1 ? 'is' : 'are'] as const;
    const rest = needed - answering;
    return `No quorum: ${count} ${verbs[0]}, ${needed} ${verbs[1]} needed. ${start(silent, rest)}.`;
  }
  const blocked = reports.filter((each) => voters.includes(each.id) && blockerOf(each) !== null);
  const able = answering - blocked.length;
  if (able < needed) {
    const ableCount = `${able} of ${voters.length} nodes`;
    const text = `No quorum: ${ableCount} can take part, ${needed} are needed.`;
    const causes = noticesOf(blocked).join(' ');
    if (silent.length > 0) return `${text} Start ${named(silent)}. ${causes}`;
    return `${text} ${causes} If this lasts, see rxraft recover.`;
  }
  const following = voters.filter(
    (id) => id === leader || byId.get(id)?.leader === leader || unseen.includes(id),
  );
  if (leader === null || following.length < needed) {
    const causes = causesOfElections(voters, byId, silent);
    return [`No leader: ${count} are electing one.`, ...causes, ...noticesOf(reports)].join(' ');
  }
  return null;
}

/** Why a majority that runs may have no leader, and what to do. */
function causesOfElections(
  voters: readonly NodeId[],
  byId: ReportsById,
  silent: readonly NodeId[],
): string[] {
  const changes = leaderChangesOf([...byId.values()]);
  const slow = voters.flatMap((id) => {
    const slowness = slownessOf(byId.get(id) ?? {});
    return slowness === null ? [] : [`${id} ${slowness}.`];
  });
  if (slow.length === 0) return [...changes, 'If this lasts, check the network between them.'];
  return [
    ...slow.slice(0, maxNamed),
    ...(silent.length > 0 ? [`Start ${named(silent)}.`] : []),
    ...(changes.length > 0 ? changes : [`If you can't speed that up, raise ${timeoutOption}.`]),
  ];
}

/** A sentence for each member that the cluster can't count on. */
function problemsOf(
  { voters, nonVoters, health }: NodeReport,
  byId: ReportsById,
  leader: NodeId | null,
): Map<NodeId, string> {
  const problems = new Map<NodeId, string>();
  for (const id of [...voters, ...nonVoters]) {
    const report = byId.get(id);
    const isUnexplained = nonVoters.includes(id) && !report?.notice;
    const isBehind = [health, report?.health].some((each) => each?.behind?.includes(id));
    const problem =
      problemOf(report, leader) ??
      (isUnexplained ? nonVoterText : null) ??
      (isBehind ? `is behind: if this lasts, read its output and that of ${leader}` : null);
    if (problem !== null) problems.set(id, `${id} ${problem}.`);
  }
  // The voters that count must all reach each other, because any of them may have to lead next.
  const counts = (id: NodeId): boolean => !problems.has(id) && voters.includes(id);
  for (const id of voters.filter((each) => !problems.has(each))) {
    const other = byId.get(id)?.health?.unreachable?.find(counts);
    if (other !== undefined) problems.set(id, `${id} can't reach ${other}: check the network.`);
  }
  return problems;
}

/** Each text once: nodes with the same state have the same notice. */
function noticesOf(reports: readonly NodeReport[]): string[] {
  const sentences = new Map<string, string>();
  for (const { id, notice } of [...reports].sort((a, b) => (a.id < b.id ? -1 : 1))) {
    if (notice && !sentences.has(notice)) sentences.set(notice, `${id} ${notice}.`);
  }
  return [...sentences.values()].slice(0, maxNamed);
}

/** What is wrong with a member while there is a leader, or null. */
function problemOf(report: NodeReport | undefined, leader: NodeId | null): string | null {
  if (report === undefined) return 'does not answer: start it';
  const cause = slownessOf(report) ?? blockerOf(report);
  if (cause !== null) return cause;
  if (report.health?.isLoading) return 'is loading its state';
  if (report.leader === leader) return null;
  if (isOlder(report)) return `runs a release before ${oldestRelease}`;
  return `does not follow ${leader}: check the network`;
}

/** Why a node is slow, or null. */
function slownessOf(report: Pick<NodeReport, 'paused' | 'writeMs'>): string | null {
  const { paused = 0, writeMs = 0 } = report;
  // First: a paused node also measures long writes.
  if (paused > maxPaused) {
    return `is slow: it is paused ${Math.round(paused * 10) * 10} % of the time`;
  }
  if (writeMs > maxWriteMs) {
    return `is slow: its disk needs ${Number(writeMs.toPrecision(2))} ms for a write`;
  }
  return null;
}

/** Why a node that answers takes no part in the cluster, or null. */
function blockerOf({ term, notice }: NodeReport): string | null {
  return term === 0 ? (notice ?? null) : null;
}

/** `sureSpare`: without the voters that never lead. */
function outlook(spare: number, sureSpare: number): string {
  if (spare < 0) return 'Writes may have to wait for these nodes.';
  if (spare === 0) return 'The cluster works, but the loss of 1 more node stops it.';
  if (sureSpare <= 0) return 'The cluster works, but the loss of 1 more node can stop it.';
  return `The cluster works, and survives the loss of ${counted(sureSpare, 'more node')}.`;
}

/** The leader of the newest term, also one that does not answer but still sends messages. */
function leaderOf(reports: readonly NodeReport[]): NodeId | null {
  let newest: NodeReport | null = null;
  for (const each of reports) {
    // A node that is cut off raises its term with each election, and knows no leader.
    if (each.leader !== null && each.term > (newest?.term ?? -1)) newest = each;
  }
  const leader = newest?.leader ?? null;
  if (leader === null) return null;
  const own = reports.find(({ id }) => id === leader);
  if (own !== undefined) return own.role === 'leader' ? leader : null;
  return reports.some(({ activePeers }) => activePeers?.includes(leader)) ? leader : null;
}

/** The report with the current members: the leader's, or else that of the highest commit index. */
export function newestOf<Report extends NodeReport>(reports: readonly Report[]): Report | null {
  let newest: Report | null = null;
  for (const each of reports) {
    if (each.voters.length === 0) continue;
    if (newest === null || isNewer(each, newest)) newest = each;
  }
  return newest;
}

/** Compares the commit index before the term: a partitioned candidate keeps raising its term. */
function isNewer(a: NodeReport, b: NodeReport): boolean {
  const [ofA, ofB] = [a, b].map(({ role }) => role === 'leader');
  if (ofA !== ofB) return ofA === true;
  if (ofA === true) return a.term > b.term;
  return a.commit === b.commit ? a.term > b.term : a.commit > b.commit;
}

/** "Start n2", "Start n2 or n3", "Start 2 of n2, n3 and n4". */
function start(silent: readonly NodeId[], count: number): string {
  if (silent.length === count) return `Start ${named(silent)}`;
  return count === 1 ? `Start ${named(silent, 'or')}` : `Start ${count} of ${named(silent)}`;
}

function named(ids: readonly NodeId[], conjunction = 'and'): string {
  const rest = ids.length - maxNamed;
  const names = rest > 0 ? [...ids.slice(0, maxNamed), `${rest} more`] : ids;
  const last = names.at(-1) ?? '';
  return names.length < 2 ? last : `${names.slice(0, -1).join(', ')} ${conjunction} ${last}`;
}

function counted(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? '' : 's'}`;
}
