/** Checks every file of a source, and that its entries lead from each base to the next. */
import { noop } from 'rxjs';
import { Pace } from '../replica/index.js';
import type { Store } from '../store/index.js';
import { revisionAt } from '../store/index.js';
import { holeAfter, lastIndexOf, stretchesOf } from './stretches.js';
import type { Point } from './moment.js';
import { openSource, openSources } from './open-source.js';
import { withPrivateStore } from './private-state.js';
import type { PastOptions } from './replay.js';
import { isDamage, Replay } from './replay.js';
import type { KeptLog, Source } from './source.js';

export interface Verification {
  readonly path: string;
  readonly covered: { from: Point; to: Point }[];
  /** The node has named these. */
  readonly gaps: string[];
  /** Missing and damaged files. */
  readonly faults: string[];
}

/** A check begins again if the node has deleted its oldest files meanwhile. */
const maxRepeats = 3;

/** Resolves with a report for each history and node. */
export async function verifySource(from: string, options: PastOptions): Promise<Verification[]> {
  const reports: Verification[] = [];
  for (const { kind, logs } of await openSources(from, options.onWarning ?? noop)) {
    for (const log of logs) {
      reports.push(await verifyLog(kind, log, options, maxRepeats));
    }
  }
  return reports;
}

async function verifyLog(
  kind: Source['kind'],
  log: KeptLog,
  options: PastOptions,
  repeats: number,
): Promise<Verification> {
  const source = { kind, path: log.path, logs: [log] };
  const report: Verification = { path: log.path, covered: [], gaps: [], faults: [] };
  findHoles(source, log, report);
  for (const [at, range] of log.ranges.entries()) {
    options.signal?.throwIfAborted();
    options.onProgress?.(`Checking file ${at + 1} of ${log.ranges.length}`);
    await succeeds(range.open(), report);
  }
  await withPrivateStore((store) => replayAll(new Replay(source, store, options), log, report));
  if (kind === 'archive' && report.faults.length > 0 && repeats > 0) {
    const [current = log] = (await openSource(log.path, noop)).logs;
    const isPruned = current.ranges[0]?.path !== log.ranges[0]?.path;
    if (isPruned) return verifyLog(kind, current, options, repeats - 1);
  }
  return { ...report, faults: [...new Set(report.faults)] };
}

function findHoles(source: Source, { path, bases, ranges }: KeptLog, report: Verification): void {
  const [base, range] = [bases[0], ranges[0]];
  if (base === undefined || (range !== undefined && range.last < base.index)) {
    const doubt = base ? ', or the node has not finished deleting old files' : '';
    report.faults.push(`${range?.path ?? path}: the file base-… before it is missing${doubt}`);
  }
  const spans = [
    ...ranges.map(({ first, last }) => ({ after: first - 1, last })),
    ...bases.map(({ index }) => ({ after: index, last: index })),
  ].sort((a, b) => a.after - b.after);
  let end = spans[0]?.last ?? 0;
  for (const { after, last } of spans) {
    if (after > end) {
      const { text, isGap } = holeAfter(source, end);
      (isGap ? report.gaps : report.faults).push(text);
    }
    end = Math.max(end, last);
  }
}

async function replayAll(replay: Replay, { bases }: KeptLog, report: Verification): Promise<void> {
  const { source } = replay;
  const stretches = stretchesOf(source);
  for (const [at, base] of bases.entries()) {
    const isReached = report.covered.length > 0 && replay.position.index === base.index;
    const expected = isReached ? await checksumOf(replay.store) : null;
    const isLoaded = await succeeds(replay.load(base), report);
    if (!isLoaded && !isReached) continue;
    if (isLoaded && isReached && expected !== (await checksumOf(replay.store))) {
      report.faults.push(`${base.path}: it differs from the result of the entries before it`);
    }
    const { revision } = replay.point;
    const end = stretches.find(({ last }) => last >= base.index)?.last ?? lastIndexOf(source);
    await succeeds(replay.advance(revisionAt(Math.min(end, bases[at + 1]?.index ?? end))), report);
    const earlier = isReached ? report.covered.pop() : undefined;
    const time = Math.min(base.time, replay.firstTime ?? Infinity);
    report.covered.push({
      from: earlier?.from ?? { revision, time: time < Infinity ? time : null },
      to: {
        revision: revisionAt(replay.position.index),
        time: replay.point.time ?? earlier?.to.time ?? null,
      },
    });
  }
}

async function succeeds(work: Promise<unknown>, { faults }: Verification): Promise<boolean> {
  try {
    await work;
    return true;
  } catch (error) {
    if (!isDamage(error)) throw error;
    faults.push(error.message);
    return false;
  }
}

async function checksumOf(store: Store): Promise<number | null> {
  const pace = new Pace(50);
  let last: number | null = null;
  for (last of store.checksums()) if (pace.isDue) await pace.pause();
  return last;
}
