/**
 * The canonical form of a member: a hash of all its fields, private ones too. A new field of `Node`
 * therefore counts without a change here. The order within a Map or Set does not count, because it
 * only decides the order in which one turn sends its messages. Nor does the identity of equal
 * configurations, which only saves work.
 *
 * The exceptions below trust `lib/`: if it read such a field too early, a run could be lost.
 */
import { createHash } from 'node:crypto';

const ignored = new Set([
  // These are equal in all states of a scenario.
  'setup',
  'limits',
  // These are overwritten before they are read.
  'outputs',
  'sendFrom',
  'sendTo',
  // These are caches of `Log` and `Column`.
  'shared',
  'newest',
  // The sizes of commands stay far below the limits in bytes.
  'bytes',
  'totalBytes',
  // Only `selectStatus` reads it.
  'unanswered',
  // These act only after more timeouts than a scenario has.
  'patience',
  'overdueCall',
  'checkpoint',
  'probation',
  'callsAsLeader',
  'stall',
]);

/** `startPreVote` resets these fields, and they are read only while `preVoting`. */
const ofPreVote = new Set(['preVotes', 'preVoteTerm']);

export function keyOf(member: object): string {
  return createHash('sha1').update(textOf(member)).digest('base64');
}

function textOf(value: unknown): string {
  if (typeof value === 'function') return '';
  if (typeof value !== 'object' || value === null) return String(value);
  if (value instanceof Map || value instanceof Set) {
    return value.size === 0 ? '<>' : `<${[...value].map(textOf).sort().join()}>`;
  }
  let text = '';
  if (Array.isArray(value)) {
    // A chunk of a `Column` has 1,024 slots, nearly all of them empty.
    for (let at = 0; at < value.length; at += 1) {
      if (value[at] !== undefined) text += `${at}:${textOf(value[at])},`;
    }
    return `[${text}]`;
  }
  const fields = value as Readonly<Record<string, unknown>>;
  const isIdle = fields['preVoting'] === false;
  for (const name in fields) {
    if (!ignored.has(name) && !(isIdle && ofPreVote.has(name))) text += `${textOf(fields[name])},`;
  }
  return `{${text}}`;
}
