/** Which moments a source has, as far as the names of its files tell. */
import type { LogIndex } from '../../../lib/index.js';
import { positionAfter, revisionAt } from '../store/internal.js';
import { describePoint } from './moment.js';
import { RangeCursor } from './ranges.js';
import type { Base, EntryRange, Source } from './source.js';
import { basesOf, lastIndexOf } from './source.js';

/** How far the ranges lead without a hole. */
interface Reach {
  last: LogIndex;
  /** The times of the first and the last write, or 0. */
  earliest: number;
  latest: number;
}

/** The states from a base up to the entry `last`. */
interface Stretch extends Reach {
  readonly base: Base;
}

const maxDescribed = 10;
const noBase = 'no base: each file base-… has expired or is missing';

export function indexOf(revision: number): LogIndex {
  return positionAfter(revision - 1).from;
}

/** Follows the ranges of all nodes after an entry, until a hole or until one has `upTo`. */
export async function reachFrom({ logs }: Source, from: LogIndex, upTo: LogIndex): Promise<Reach> {
  const cursors = logs.map((log) => new RangeCursor(log));
  const reach = { last: from, earliest: 0, latest: 0 };
  while (reach.last < upTo) {
    let range: EntryRange | undefined;
    for (const cursor of cursors) range ??= await cursor.rangeWith(reach.last + 1);
    if (range === undefined) break;
    reach.last = range.last;
    reach.earliest ||= range.earliest;
    if (range.earliest > 0) reach.latest = range.latest;
  }
  return reach;
}

/** Lists all groups, so it is only for errors. */
export async function stretchesOf(source: Source): Promise<Stretch[]> {
  const stretches: Stretch[] = [];
  for (const base of basesOf(source)) {
    if (base.index <= (stretches.at(-1)?.last ?? -1)) continue;
    stretches.push({ base, ...(await reachFrom(source, base.index, Infinity)) });
  }
  return stretches;
}

export async function describeCoverage(source: Source): Promise<string> {
  const stretches = await stretchesOf(source);
  const texts = stretches.slice(-maxDescribed).map(describeStretch);
  if (stretches.length > maxDescribed) texts.unshift('older parts');
  return texts.join(', and ') || noBase;
}

/** The oldest base and the last entry. It lists no group, and so ignores holes. */
export function describeEnds(source: Source): string {
  const [base] = basesOf(source);
  if (base === undefined) return noBase;
  const latest = Math.max(...source.logs.map(({ lastTime }) => lastTime));
  return describeStretch({ base, last: lastIndexOf(source.logs), earliest: 0, latest });
}

function describeStretch({ base, last, earliest, latest }: Stretch): string {
  const time = Math.min(base.time, earliest || Infinity);
  const from = { revision: revisionAt(base.index), time: time < Infinity ? time : null };
  if (last === base.index) return `only ${describePoint(from)}`;
  const to = { revision: revisionAt(last), time: latest || null };
  return `${describePoint(from)} to ${describePoint(to)}`;
}
