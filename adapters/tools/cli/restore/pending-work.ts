/** The timers, tasks and crons in the snapshot of an app. */
import { plainValues, timersTable } from '../../../data/app/internal.js';
import type { Timer } from '../../../data/app/internal.js';
import { stripControlChars, table } from '../../../codec/internal.js';
import type { Pieces } from '../../../node/replica/internal.js';
import { scanSnapshot, valueOf, withPrefix } from '../../../data/store/internal.js';

/** The work of one kind and name. */
interface Group {
  readonly kind: string;
  readonly name: string;
  due: number;
  later: number;
  earliest: number;
}

const maxRows = 20;

/** The earliest first. Leaves out the failed work, which runs only if an operator retries it. */
export async function pendingWorkIn(pieces: Pieces, now: number): Promise<Group[]> {
  const groups = new Map<string, Group>();
  for await (const record of scanSnapshot(pieces, withPrefix(`${timersTable}/`))) {
    const { queue, name, at } = plainValues.decode(valueOf(record)) as Timer;
    if (queue === 'failed') continue;
    const kind = queue === 'command' ? 'timer' : queue;
    const group = groups.get(`${kind} ${name}`) ?? { kind, name, due: 0, later: 0, earliest: at };
    group[at <= now ? 'due' : 'later'] += 1;
    group.earliest = Math.min(group.earliest, at);
    groups.set(`${kind} ${name}`, group);
  }
  return [...groups.values()].sort((a, b) => a.earliest - b.earliest);
}

export function describeWork(groups: readonly Group[]): string {
  if (groups.length === 0) return 'The data has no pending timer, task or cron.\n';
  const rows = groups
    .slice(0, maxRows)
    .map((group) => rowOf(`${group.kind} ${stripControlChars(group.name)}`, [group]));
  const rest = groups.slice(maxRows);
  if (rest.length > 0) rows.push(rowOf(`${rest.length} more`, rest));
  return `The data has this pending work, which the old cluster may have done or cancelled since:

${table([['  work', 'due now', 'due later', 'earliest'], ...rows])}
`;
}

function rowOf(label: string, groups: readonly Group[]): string[] {
  const sum = (field: 'due' | 'later'): string =>
    groups.reduce((total, group) => total + group[field], 0).toLocaleString('en-US');
  const earliest = new Date(groups[0]?.earliest ?? NaN).toJSON() ?? 'out of range';
  return [`  ${label}`, sum('due'), sum('later'), earliest];
}
