/**
 * Checks every file of a source, and that its entries lead from each base to the next. It checks
 * each node alone, so it can find faults that a reader avoids.
 */
import { noop } from 'rxjs';
import type { LogIndex } from '../../../lib/index.js';
import { Pace } from '../../node/replica/internal.js';
import type { Store } from '../store/internal.js';
import { revisionAt } from '../store/internal.js';
import { holeAfter, HoleError, holesBetween, startOf } from './holes.js';
import type { Point } from './moment.js';
import { describePoint } from './moment.js';
import { openSource, openSources } from './open-source.js';
import { withPrivateStore } from './private-state.js';
import { firstRangeOf, rangesFrom } from './ranges.js';
import type { Opened, PastOptions } from './replay.js';
import { isDamage, maxNamed, Replay, requireChain } from './replay.js';
import type { EntryRange, KeptLog, Source } from './source.js';
import { basesOf, lastIndexOf } from './source.js';
import { describeEnds, reachFrom } from './stretches.js';

/** Each list has at most `maxNamed` items, and then a text that counts the others. */
export interface Verification {
  readonly path: string;
  readonly covered: Covered[];
  /** What retention or a rule of a bucket has removed. */
  readonly notes: string[];
  /** The node has named these. */
  readonly gaps: string[];
  /** Missing and damaged files. */
  readonly faults: string[];
}

interface Covered {
  readonly from: Point;
  readonly to: Point;
}

/** A check begins again if the node has deleted its oldest files meanwhile. */
const maxRepeats = 3;

/** Resolves with a report for each history and node. */
export async function verifySource(from: string, options: PastOptions): Promise<Verification[]> {
  const reports: Verification[] = [];
  const sources = await openSources(from, options.onWarning ?? noop);
  for (const source of sources) {
    const others = sources.filter((each) => each !== source);
    for (const log of source.logs) {
      reports.push(await verifyLog(log, source, others, options, maxRepeats));
    }
  }
  return reports;
}

async function verifyLog(
  log: KeptLog,
  history: Source,
  others: readonly Source[],
  options: PastOptions,
  repeats: number,
): Promise<Verification> {
  const { path } = log;
  const [gaps, faults] = [new Findings(), new Findings()];
  const oldest = await firstRangeOf(log);
  // All bases of an old history expire before its last entries do.
  const successor = others.find((other) => basesOf(other).some(({ time }) => time > log.lastTime));
  const start = (await startOf(history, log)) ?? (successor ? Infinity : null);
  if (start === null) faults.add(`${oldest?.path ?? path}: the file base-… before it is missing`);
  const covered = await withPrivateStore((store) =>
    replayAll(new Replay({ ...history, path, logs: [log] }, store, options), log, faults),
  );
  await checkRanges(log, start, { gap: gaps, fault: faults }, options);
  if (history.kind === 'archive' && faults.texts.length > 0 && repeats > 0) {
    const [now = log] = (await openSource(path, noop)).logs;
    const isPruned =
      now.bases[0]?.path !== log.bases[0]?.path || (await firstRangeOf(now))?.path !== oldest?.path;
    if (isPruned) return verifyLog(now, history, others, options, repeats - 1);
  }
  const notes: string[] = [];
  const isWhole = start === log.bases[0]?.index && (oldest?.last ?? start) >= start;
  if (start !== null && !isWhole) {
    const rest = basesOf(history).length > 0 ? history : (successor ?? history);
    notes.push(describeExpiry(covered, start, rest));
  }
  notes.push(...(await notesOnEnd(log, history)));
  if (covered.length > maxNamed) notes.push(`it covers ${covered.length - maxNamed} older parts`);
  return { path, covered: covered.slice(-maxNamed), notes, gaps: gaps.texts, faults: faults.texts };
}

function describeExpiry(covered: readonly Covered[], start: LogIndex, rest: Source): string {
  const first = covered.find(({ to }) => to.revision >= revisionAt(start));
  const last = covered.at(-1);
  if (first === undefined || last === undefined) {
    return `its files have expired in part or in full. ${rest.path} has ${describeEnds(rest)}`;
  }
  const range = `${describePoint(first.from)} to ${describePoint(last.to)}`;
  return `older files have expired or were deleted. It still covers ${range}`;
}

/** The subfolder of a lost node stays, while the other nodes delete the files that followed it. */
async function notesOnEnd(log: KeptLog, history: Source): Promise<string[]> {
  const last = lastIndexOf([log]);
  if (log.bases.length === 0 || last >= lastIndexOf(history.logs)) return [];
  if ((await reachFrom(history, last, last + 1)).last > last) return [];
  const { kind, text } = await holeAfter(history, last);
  const advice = 'If the node was removed, you can delete its subfolder';
  return kind === 'expired' ? [`no other node continues it: ${text}. ${advice}`] : [];
}

/** Opens each range, also those that no replay reaches, and finds the holes between them. */
async function checkRanges(
  log: KeptLog,
  start: LogIndex | null,
  findings: Record<'gap' | 'fault', Findings>,
  { signal, onProgress }: PastOptions,
): Promise<void> {
  let furthest: EntryRange | undefined;
  let opened: Opened | null = null;
  let count = 0;
  const pace = new Pace(50);
  const findHolesBefore = (range: EntryRange | undefined): void => {
    for (const { kind, text } of holesBetween(log, start, [furthest, range])) {
      if (kind !== 'expired') findings[kind].add(text);
    }
  };
  for await (const range of rangesFrom(log, 0)) {
    if (pace.isDue) await pace.pause();
    signal?.throwIfAborted();
    count += 1;
    onProgress?.(`Checking file ${count}, at log entry ${range.first} of ${log.lastEntry}`);
    findHolesBefore(range);
    if (range.last > (furthest?.last ?? 0)) furthest = range;
    await succeeds(findings.fault, async () => {
      const content = await range.open();
      const before = opened;
      opened = { log, range, checksum: content.checksum };
      if (!log.mayOverlap) requireChain(before, range, content);
    });
  }
  findHolesBefore(undefined);
}

async function replayAll(replay: Replay, log: KeptLog, faults: Findings): Promise<Covered[]> {
  const covered: Covered[] = [];
  for (const [at, base] of log.bases.entries()) {
    const isReached = covered.length > 0 && replay.position.index === base.index;
    const expected = isReached ? await checksumOf(replay.store) : null;
    const isLoaded = await succeeds(faults, () => replay.load(base));
    if (!isLoaded && !isReached) continue;
    if (isLoaded && isReached && expected !== (await checksumOf(replay.store))) {
      faults.add(`${base.path}: it differs from the result of the entries before it`);
    }
    const { revision } = replay.point;
    const end = log.bases[at + 1]?.index ?? lastIndexOf([log]);
    await succeeds(faults, () => replay.advance(revisionAt(end)));
    const earlier = isReached ? covered.pop() : undefined;
    const time = Math.min(base.time, replay.firstTime ?? Infinity);
    covered.push({
      from: earlier?.from ?? { revision, time: time < Infinity ? time : null },
      to: {
        revision: revisionAt(replay.position.index),
        time: replay.point.time ?? earlier?.to.time ?? null,
      },
    });
  }
  return covered;
}

/** Notes a damaged file. `checkRanges` notes the holes. */
async function succeeds(faults: Findings, work: () => Promise<unknown>): Promise<boolean> {
  try {
    await work();
    return true;
  } catch (error) {
    if (!isDamage(error)) throw error;
    if (!(error instanceof HoleError)) faults.add(error.message);
    return false;
  }
}

async function checksumOf(store: Store): Promise<number | null> {
  const pace = new Pace(50);
  let last: number | null = null;
  for (last of store.checksums()) if (pace.isDue) await pace.pause();
  return last;
}

/** Keeps the first different texts, and counts the others. */
class Findings {
  private readonly named = new Set<string>();
  private others = 0;

  get texts(): string[] {
    return [...this.named, ...(this.others > 0 ? [`and ${this.others} more`] : [])];
  }

  add(text: string): void {
    if (this.named.size < maxNamed) this.named.add(text);
    else if (!this.named.has(text)) this.others += 1;
  }
}
