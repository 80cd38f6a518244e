/** Moments of the past, and the revision that a time stands for. */
import { revisionAt } from '../store/internal.js';
import { RangeCursor, rangesFrom } from './ranges.js';
import type { EntryRange, KeptLog, Source, Span } from './source.js';
import { ArchiveError } from './source.js';
import { stepsOf } from './steps.js';

/** A time means the state just before the first write that is later. */
export type Moment = { readonly revision: number } | { readonly time: number };

export interface Point {
  readonly revision: number;
  /** Of the last write. Null: it is not known. */
  readonly time: number | null;
}

export function describePoint({ revision, time }: Point): string {
  return `revision ${revision}${time === null ? '' : ` (${new Date(time).toISOString()})`}`;
}

export function describeMoment(at: Moment): string {
  return 'time' in at ? new Date(at.time).toISOString() : `revision ${at.revision}`;
}

export function describeSpan({ first, last }: Span): string {
  const revisions = `revisions ${revisionAt(first, 0)} to ${revisionAt(last)}`;
  return `${revisions} (log entries ${first} to ${last})`;
}

/**
 * The first write that is later than a time, or null. Warns if the clock went back after it. A
 * clock can go back anywhere, so this reads the names of all ranges.
 */
export async function firstWriteAfter(
  { logs }: Source,
  time: number,
  warn: (text: string) => void,
): Promise<Point | null> {
  const found: Around[] = [];
  for (const log of logs) found.push(await rangesAround(log, time));
  const candidates = found
    .flatMap(({ log, firstLater }) => (firstLater ? { log, range: firstLater } : []))
    .sort((a, b) => a.range.first - b.range.first);
  const start = candidates[0]?.range.first ?? 0;
  let fault: ArchiveError | undefined;
  for (const { log, range } of candidates) {
    // Another node stands in for a damaged file only if it has the same entries.
    if ((await new RangeCursor(log).rangeWith(start)) === undefined) continue;
    try {
      const { later, earlierAgain } = await search(range, time);
      const other = found
        .flatMap(({ lastEarlier }) => lastEarlier ?? [])
        .find(({ first }) => first > range.last);
      const again = other ? revisionAt(other.last) : earlierAgain;
      if (later !== null && again !== null) {
        warn(
          `The clock of the leaders went back after ${describePoint(later)}, so this time comes ` +
            `again near revision ${again}. This is the first one: give a revision to choose.`,
        );
      }
      return later;
    } catch (error) {
      if (!(error instanceof ArchiveError)) throw error;
      fault ??= error;
    }
  }
  if (fault !== undefined) throw fault;
  return null;
}

/** The first range with a write after a time, and the last one with a write up to that time. */
interface Around {
  readonly log: KeptLog;
  firstLater?: EntryRange;
  lastEarlier?: EntryRange;
}

async function rangesAround(log: KeptLog, time: number): Promise<Around> {
  const around: Around = { log };
  for await (const range of rangesFrom(log, 0)) {
    if (range.latest > time) around.firstLater ??= range;
    if (range.earliest > 0 && range.earliest <= time) around.lastEarlier = range;
  }
  return around;
}

async function search(
  range: EntryRange,
  wanted: number,
): Promise<{ later: Point | null; earlierAgain: number | null }> {
  let later: Point | null = null;
  let earlierAgain: number | null = null;
  for await (const entry of (await range.open()).entries) {
    for (const { revision, time } of stepsOf(entry)) {
      if (time === null) continue;
      if (time > wanted) later ??= { revision, time };
      else if (later !== null) earlierAgain = revision;
    }
  }
  return { later, earlierAgain };
}
