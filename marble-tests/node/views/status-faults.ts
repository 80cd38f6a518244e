/** Finds contradictions within one status. */
import type { Load, StatusFrame } from '../../../adapters/node/server/dashboard/protocol.js';
import type { LogTail } from '../../../adapters/node/replica/log-tail.js';

/** The contradictions, as text. */
export function checkStatus(status: StatusFrame): string[] {
  const { node, role, leader, commit, applied, log, peers, load, members } = status;
  const faults: string[] = [];
  if ((role === 'leader') !== (leader === node)) faults.push(`a ${role} with the leader ${leader}`);
  if (role === 'candidate' && leader !== null) faults.push(`a candidate with the leader ${leader}`);
  if (applied > commit) faults.push(`${applied} applied, but ${commit} committed`);
  if (commit > log.last.index) faults.push(`${commit} committed in a log up to ${log.last.index}`);
  if (!Object.hasOwn(members, node)) faults.push('the members do not include the node');
  if (role !== 'leader' && peers.length > 0) faults.push(`a ${role} with the progress of peers`);
  for (const { id, matchIndex, nextIndex } of peers) {
    const isWrong = id === node || matchIndex >= nextIndex || matchIndex > log.last.index;
    if (isWrong) faults.push(`${id} at ${matchIndex}, next ${nextIndex} of ${log.last.index}`);
  }
  if (new Set(peers.map(({ id }) => id)).size < peers.length) faults.push('a duplicate peer');
  return [...faults, ...checkLog(log), ...checkLoad(load)];
}

function checkLog({ last, snapshot, entries }: LogTail): string[] {
  const faults: string[] = [];
  if (snapshot > last.index) faults.push(`a snapshot up to ${snapshot} in a log to ${last.index}`);
  entries.forEach(({ index, term }, at) => {
    const before = entries[at - 1];
    if (before === undefined) return;
    if (index !== before.index + 1) faults.push(`entry ${index} after ${before.index}`);
    if (term < before.term) faults.push(`entry ${index} of term ${term} after term ${before.term}`);
  });
  const end = entries.at(-1);
  if (end !== undefined && (end.index !== last.index || end.term !== last.term)) {
    faults.push(`a log up to ${last.index} whose last entry is ${end.index}`);
  }
  return faults;
}

function checkLoad({ answered, failed, medianMs, p99Ms }: Load): string[] {
  const faults: string[] = [];
  if (failed > answered) faults.push(`${failed} of ${answered} requests failed`);
  const areTimed = medianMs !== null && p99Ms !== null;
  if (areTimed !== answered > 0)
    faults.push(`${answered} requests with a median of ${medianMs} ms`);
  if ((medianMs ?? 0) > (p99Ms ?? 0))
    faults.push(`a median of ${medianMs} ms above the 99th percentile`);
  return faults;
}
