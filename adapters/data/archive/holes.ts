/**
 * Decides whether entries that a source lacks are damage. All readers and `verify` ask here.
 *
 *     ..--.--B----B---....G---.--B---     B: a base    G: a base that names a gap
 *     ^^  ^           ^^^^    ^           -: a range   .: no file
 *     expired         gap     fault
 */
import type { LogIndex } from '../../../lib/index.js';
import { describeSpan } from './moment.js';
import { firstRangeOf, RangeCursor } from './ranges.js';
import type { EntryRange, KeptLog, Source, Span } from './source.js';
import { ArchiveError, basesOf, lastIndexOf } from './source.js';

export interface Hole {
  readonly kind: 'expired' | 'gap' | 'fault';
  readonly text: string;
}

/** A replay has reached a hole. */
export class HoleError extends ArchiveError {
  constructor(
    path: string,
    readonly hole: Hole,
  ) {
    super(path, hole.text);
  }
}

/**
 * The index from which a log must have all entries. Retention or a rule of a bucket may have
 * removed any file before it. Null: the log has entries, but no base leads to them or replaces
 * them.
 */
export async function startOf(source: Source, log: KeptLog): Promise<LogIndex | null> {
  const [oldest] = log.bases;
  const range = await firstRangeOf(log);
  if (range === undefined) return oldest?.index ?? Infinity;
  // A base in the middle of a group is newer than the first ranges after it, so they expire first.
  const isInGroup =
    oldest === undefined ||
    (log.groups.some(({ first }) => first <= oldest.index) &&
      log.groups.every(({ first }) => first !== oldest.index + 1));
  const next = [...log.bases, ...basesOf(source)].find(({ index }) => index + 1 >= range.first);
  return ((isInGroup ? next : undefined) ?? oldest)?.index ?? null;
}

/** The holes of one log between two of its ranges. Undefined: its beginning, or its end. */
export function holesBetween(
  log: KeptLog,
  start: LogIndex | null,
  [before, after]: readonly [EntryRange | undefined, EntryRange | undefined],
): Hole[] {
  const [from, to] = [before?.last ?? -1, (after?.first ?? Infinity) - 1];
  if (from >= to) return [];
  const bases = log.bases.map(({ index }) => index).filter((index) => from < index && index < to);
  const ends = [...new Set([from, ...bases, to])].filter((end) => end >= 0 && end < Infinity);
  return ends.slice(1).map((last, at) => {
    const span = { first: (ends[at] ?? 0) + 1, last };
    return holeOf(kindOf(log, start, span), span, [log], before);
  });
}

/** The hole after an entry that no range of any node follows. */
export async function holeAfter(source: Source, index: LogIndex): Promise<Hole> {
  const kinds = new Set<Hole['kind']>();
  const span = { first: index + 1, last: Infinity };
  let before: EntryRange | undefined;
  for (const log of source.logs.filter((each) => lastIndexOf([each]) > index)) {
    const cursor = new RangeCursor(log);
    await cursor.moveTo(span.first);
    const base = log.bases.find((each) => each.index > index);
    const last = Math.min((cursor.ahead?.first ?? Infinity) - 1, base?.index ?? Infinity);
    kinds.add(kindOf(log, await startOf(source, log), { ...span, last }));
    span.last = Math.min(span.last, last);
    if (cursor.behind?.last === index) before ??= cursor.behind;
  }
  if (kinds.has('fault')) return holeOf('fault', span, source.logs, before);
  span.last = basesOf(source).find((base) => base.index > index)?.index ?? span.last;
  return holeOf(kinds.has('gap') ? 'gap' : 'expired', span, source.logs, before);
}

function kindOf({ gaps }: KeptLog, start: LogIndex | null, hole: Span): Hole['kind'] {
  if (gaps.some(({ first, last }) => first <= hole.first && hole.first <= last)) return 'gap';
  return start !== null && hole.last <= start ? 'expired' : 'fault';
}

function holeOf(
  kind: Hole['kind'],
  span: Span,
  logs: readonly KeptLog[],
  before: EntryRange | undefined,
): Hole {
  if (kind === 'gap') return { kind, text: `there is a gap of ${describeSpan(span)}` };
  if (kind === 'expired') {
    return { kind, text: `${describeSpan(span)} have expired, or were never archived` };
  }
  const gap = logs
    .flatMap(({ gaps }) => gaps)
    .find(({ first }) => span.first < first && first <= span.last);
  const missing = describeSpan({ ...span, last: gap ? gap.first - 1 : span.last });
  const place = before?.last === span.first - 1 ? ` after ${before.path}` : '';
  return { kind, text: `the file with ${missing} is missing${place}` };
}
