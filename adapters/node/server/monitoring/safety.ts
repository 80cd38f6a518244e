/** Finds evidence that a cluster has split, or has lost committed entries. */
import type { NodeReport } from './verdict.js';

/** Part of the protocol: other nodes recognize the notice by these words. */
const conflictPrefix = 'has committed entries that the leader lacks';

/** The notice of a node whose core has dropped a message as a contradiction. */
export const conflictNotice =
  `${conflictPrefix}, or saw two leaders in one term, so acknowledged writes may be lost: see ` +
  '"When a disk dies" in docs/guides/recovery.md';

export function hasConflict({ notice }: Pick<NodeReport, 'notice'>): boolean {
  return notice?.startsWith(conflictPrefix) === true;
}

/** A process can answer at several addresses. */
export function isSameProcess(a: NodeReport, b: NodeReport): boolean {
  const haveSameStart = a.health?.startedAt === b.health?.startedAt;
  return a.id === b.id && a.pid === b.pid && a.address === b.address && haveSameStart;
}

type Check = (a: NodeReport, b: NodeReport) => string | false;

/** In this order: the terms and ids of different histories have nothing to do with each other. */
const checks: readonly Check[] = [
  (a, b) =>
    differ(a.cluster, b.cluster) &&
    `${a.id} and ${b.id} belong to different clusters: check the addresses`,
  (a, b) =>
    differ(a.history, b.history) &&
    `${a.id} and ${b.id} have different histories, because they were founded, restored or ` +
      'recovered separately: keep one, and add the other nodes to it with empty folders',
  (a, b) =>
    a.term === b.term &&
    differ(a.leader, b.leader) &&
    `${a.leader} and ${b.leader} both lead in term ${a.term}, so acknowledged writes may be ` +
      'lost: stop the clients, and back up both nodes',
  (a, b) =>
    a.id === b.id && !isSameProcess(a, b) && `two processes run as ${a.id}: stop the older one`,
];

/** A sentence without its full stop, or null if there is no evidence. */
export function safetyFaultOf(reports: readonly NodeReport[]): string | null {
  for (const check of checks) {
    for (const a of reports) {
      const fault = reports.map((b) => check(a, b)).find(Boolean);
      if (fault) return fault;
    }
  }
  const witness = reports.find(hasConflict);
  return witness === undefined ? null : `${witness.id} ${witness.notice}`;
}

/** False if one of the values is unknown. */
function differ(a: string | null | undefined, b: string | null | undefined): boolean {
  return !!a && !!b && a !== b;
}
