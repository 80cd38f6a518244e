/** Which moments a source has, as far as the names of its files tell. */
import type { LogIndex } from '../../lib/position.js';
import { positionAfter, revisionAt } from '../store/index.js';
import { describePoint, describeSpan } from './moment.js';
import type { Base, EntryRange, Source, Span } from './source.js';

/** The states from a base up to the entry `last`. */
interface Stretch {
  readonly base: Base;
  last: LogIndex;
  /** The times of its first and last write, or 0. */
  earliest: number;
  latest: number;
}

const maxDescribed = 10;

export function indexOf(revision: number): LogIndex {
  return positionAfter(revision - 1).from;
}

export function basesOf({ logs }: Source): Base[] {
  return logs.flatMap(({ bases }) => bases).sort((a, b) => a.index - b.index);
}

export function lastIndexOf({ logs }: Source): LogIndex {
  const ends = logs.flatMap(({ bases, ranges }) => [bases.at(-1)?.index, ranges.at(-1)?.last]);
  return Math.max(...ends.map((index) => index ?? 0));
}

export function stretchesOf(source: Source): Stretch[] {
  const ranges = source.logs.flatMap((log) => log.ranges).sort((a, b) => a.first - b.first);
  const stretches: Stretch[] = [];
  let next = 0;
  for (const base of basesOf(source)) {
    if (base.index <= (stretches.at(-1)?.last ?? -1)) continue;
    const stretch = { base, last: base.index, earliest: 0, latest: 0 };
    for (; (ranges[next]?.first ?? Infinity) <= stretch.last + 1; next += 1) {
      const { last, earliest, latest } = ranges[next] as EntryRange;
      if (last <= stretch.last) continue;
      stretch.last = last;
      stretch.earliest ||= earliest;
      if (earliest > 0) stretch.latest = latest;
    }
    stretches.push(stretch);
  }
  return stretches;
}

export function describeCoverage(source: Source): string {
  const stretches = stretchesOf(source);
  const texts = stretches.slice(-maxDescribed).map(({ base, last, earliest, latest }) => {
    const time = Math.min(base.time, earliest || Infinity);
    const from = { revision: revisionAt(base.index), time: time < Infinity ? time : null };
    if (last === base.index) return `only ${describePoint(from)}`;
    const to = { revision: revisionAt(last), time: latest || null };
    return `${describePoint(from)} to ${describePoint(to)}`;
  });
  if (stretches.length > maxDescribed) texts.unshift('older parts');
  return texts.join(', and ') || 'no base: a file base-… is missing';
}

/** What is missing after an entry that no range follows. `isGap`: a node has named it. */
export function holeAfter({ logs }: Source, index: LogIndex): { text: string; isGap: boolean } {
  const gap = logs
    .flatMap(({ gaps }) => gaps)
    .find(({ first, last }) => first <= index + 1 && index < last);
  const ends = logs.flatMap(({ ranges, bases, gaps }) => [
    ...[ranges, gaps].map(
      (spans) => (spans.find(({ first }) => first > index + 1)?.first ?? Infinity) - 1,
    ),
    bases.find((base) => base.index > index)?.index ?? Infinity,
  ]);
  const span: Span = { first: index + 1, last: Math.min(...ends) };
  if (gap) return { text: `there is a gap of ${describeSpan(span)}`, isGap: true };
  const before = logs.flatMap(({ ranges }) => ranges.find(({ last }) => last === index) ?? [])[0];
  const place = before ? ` after ${before.path}` : '';
  return { text: `the file with ${describeSpan(span)} is missing${place}`, isGap: false };
}
