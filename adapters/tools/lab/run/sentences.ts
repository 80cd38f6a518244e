/** What happens, in sentences, each with the section of the Raft paper that says so. */
import type { ClusterConfig, Refusal } from '../../../../lib/index.js';
import { isJointConsensus, isVoter } from '../../../../lib/index.js';
import { hasQuorum } from '../../../../lib/internal.js';
import type { Mark, RunEvent } from '../../../node/views/internal.js';
import { formatShare } from '../../../node/views/internal.js';

export type Sentence = Pick<RunEvent, 'mark' | 'text' | 'section'>;

const sentence = (mark: Mark, text: string, section: string | null = null): Sentence => ({
  mark,
  text,
  section,
});

const transferFailures: Partial<Record<Refusal, string>> = {
  noTarget: 'only another node that stays a voter can take over',
  transferring: 'another handover is under way',
  transferTimedOut: 'no node has taken over in time',
};

export const sentences = {
  step: (text: string) => sentence('you', text),

  candidate: (id: string, term: number) =>
    sentence(
      'candidate',
      `${id} has received nothing from a leader in time. ` +
        `It asks all for their votes in term ${term}.`,
      '§5.2',
    ),
  takesOver: (id: string, term: number) =>
    sentence(
      'candidate',
      `${id} is told to take over. It asks all for their votes in term ${term}.`,
      'thesis §3.10',
    ),
  notTransferred: (id: string, reason: Refusal) =>
    sentence(
      'client',
      `The handover by ${id} fails: ${transferFailures[reason] ?? 'it does not lead any more'}.`,
      'thesis §3.10',
    ),
  leader: (id: string, term: number, granted: readonly string[], config: ClusterConfig) => {
    const votes = granted.filter((each) => isVoter(config, each));
    const share = formatShare(config, (each) => votes.includes(each));
    return sentence(
      'leader',
      `${id} leads term ${term}, with ${share} votes: ${listed(votes)}.`,
      isJointConsensus(config) ? '§6' : '§5.2',
    );
  },
  newerTerm: (id: string, term: number) =>
    sentence('follower', `${id} learns of term ${term}, and stops leading.`, '§5.1'),
  lostMajority: (id: string) =>
    sentence(
      'follower',
      `${id} has reached no majority for a while, and stops leading.`,
      'thesis §6.2',
    ),

  removed: (id: string) =>
    sentence('follower', `${id} is no member any more, and stops leading.`, '§6'),

  committed: (write: string, isHolder: (id: string) => boolean, config: ClusterConfig) =>
    sentence(
      'committed',
      `${write} is on ${formatShare(config, isHolder)} disks, ` +
        (hasQuorum(config, isHolder)
          ? `and a majority${isJointConsensus(config) ? ' of each' : ''} is enough: `
          : 'which is no majority, but ') +
        'it is committed, and the client is told.',
      '§5.3',
    ),
  replaced: (id: string, what: string, leader: string, wasCommitted: boolean) =>
    sentence(
      'replaced',
      `${id} deletes ${what}, ${wasCommitted ? 'although it was' : 'which was never'} ` +
        `committed, and takes the entries of ${leader}.`,
      '§5.3',
    ),

  redirected: (from: string, to: string) =>
    sentence('client', `${from} does not lead. The client goes on to ${to}.`, '§8'),
  unknown: (write: string) =>
    sentence('client', `The client of ${write} is told: unknown. It may still be written.`, '§8'),
  hasRead: (id: string, answer: string) =>
    sentence('client', `${id} answers the client: ${answer}.`, '§8'),

  learner: (id: string, nodes: readonly string[]) =>
    sentence('members', `${id} sends its log to ${listed(nodes)}, which has no vote yet.`, '§6'),
  joint: (id: string, joining: readonly string[], leaving: readonly string[]) =>
    sentence(
      'members',
      `${id} begins to change the members: ${changes(joining, leaving)}. ` +
        'Until that is committed, the old majority and the new one must both agree.',
      '§6',
    ),
  members: (id: string, voters: readonly string[]) =>
    sentence('members', `${id} ends the change: the members are ${listed(voters)}.`, '§6'),
  restored: (id: string, index: number) =>
    sentence('snapshot', `${id} has a snapshot in place of the entries up to ${index}.`, '§7'),

  started: (id: string, index: number) => {
    const disk = index === 0 ? 'an empty disk' : `the entries up to ${index} on its disk`;
    return sentence('follower', `${id} starts, with ${disk}.`);
  },
  silent: (id: string, ms: number) =>
    sentence(
      'follower',
      `${id} is silent for ${Math.round(ms)} ms: its process has ended, or hangs.`,
    ),
  traceEnds: (id: string) => sentence('follower', `The trace of ${id} ends here.`),
  slowWrite: (id: string, ms: number) =>
    sentence('slowDisk', `The disk of ${id} has taken ${Math.round(ms)} ms for a write.`),
  differs: (id: string) =>
    sentence(
      'differs',
      `${id} no longer acts as recorded, so what follows did not happen this way. ` +
        'A message was changed, or another version of rxraft made the recording.',
    ),

  violation: (text: string) => sentence('violation', text),
} as const;

function changes(joining: readonly string[], leaving: readonly string[]): string {
  const parts = [
    ...(joining.length > 0 ? [`${listed(joining)} joins`] : []),
    ...(leaving.length > 0 ? [`${listed(leaving)} leaves`] : []),
  ];
  return parts.join(', ');
}

/** `n1, n2 and n3`. */
export function listed(ids: readonly string[]): string {
  const sorted = [...ids].sort();
  const last = sorted.pop() ?? 'none';
  return sorted.length === 0 ? last : `${sorted.join(', ')} and ${last}`;
}
