/** Finds the ranges of a log. It lists one group at a time, and only the groups that it needs. */
import type { LogIndex } from '../../../lib/index.js';
import type { EntryRange, KeptLog } from './source.js';

type Groups = Pick<KeptLog, 'groups' | 'mayOverlap'>;

/** Sorted by their first entry. It begins with the group that has an index, or the one before. */
export async function* rangesFrom(log: Groups, index: LogIndex): AsyncGenerator<EntryRange, void> {
  const groups = log.groups.slice(await groupWith(log, index));
  let later: EntryRange[] = [];
  for (const [at, group] of groups.entries()) {
    const ranges = [...later, ...(await group.list())].sort((a, b) => a.first - b.first);
    const next = groups[at + 1]?.first ?? Infinity;
    later = ranges.filter(({ first }) => first >= next);
    yield* ranges.filter(({ first }) => first < next);
  }
}

async function groupWith({ groups, mayOverlap }: Groups, index: LogIndex): Promise<number> {
  for (let at = groups.filter(({ first }) => first <= index).length - 1; at > 0; at -= 1) {
    const ranges = (await groups[at]?.list()) ?? [];
    if (ranges.some(({ last }) => !mayOverlap || last >= index)) return at;
  }
  return 0;
}

export async function firstRangeOf(log: KeptLog): Promise<EntryRange | undefined> {
  return (await rangesFrom(log, 0).next()).value ?? undefined;
}

/** Walks through the ranges of one log. For rising indexes, it passes each range once. */
export class RangeCursor {
  private ranges: AsyncGenerator<EntryRange, void> | undefined;
  private index: LogIndex = 0;
  /** Of the ranges that begin up to `index`, this one reaches furthest. */
  behind: EntryRange | undefined;
  /** The first range that begins after `index`. */
  ahead: EntryRange | undefined;

  constructor(readonly log: KeptLog) {}

  /** Resolves with the range that has the entry, if there is one. */
  async rangeWith(index: LogIndex): Promise<EntryRange | undefined> {
    if (index > this.log.lastEntry) return undefined;
    await this.moveTo(index);
    return this.behind !== undefined && index <= this.behind.last ? this.behind : undefined;
  }

  async moveTo(index: LogIndex): Promise<void> {
    if (this.ranges === undefined || index < this.index) {
      this.ranges = rangesFrom(this.log, index);
      this.behind = undefined;
      this.ahead = (await this.ranges.next()).value ?? undefined;
    }
    this.index = index;
    while (this.ahead !== undefined && this.ahead.first <= index) {
      if (this.ahead.last >= (this.behind?.last ?? 0)) this.behind = this.ahead;
      this.ahead = (await this.ranges.next()).value ?? undefined;
    }
  }
}
