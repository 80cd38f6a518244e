/** The data of one past moment. */
import { noop } from 'rxjs';
import type { LogPosition } from '../../../lib/index.js';
import type { Store } from '../store/internal.js';
import { areKeysOfApp, revisionAt } from '../store/internal.js';
import { holeAfter } from './holes.js';
import { describeCoverage, indexOf, reachFrom, stretchesOf } from './stretches.js';
import type { Moment, Point } from './moment.js';
import { describeMoment, describePoint, firstWriteAfter } from './moment.js';
import { openSource } from './open-source.js';
import { withPrivateStore } from './private-state.js';
import { firstRangeOf } from './ranges.js';
import type { PastOptions } from './replay.js';
import { isDamage, Replay } from './replay.js';
import type { Base, Source } from './source.js';
import { ArchiveError, basesOf, lastIndexOf } from './source.js';

export interface Past {
  readonly kind: Source['kind'];
  readonly cluster: string;
  readonly position: LogPosition;
  /** The last log entry of the source, which may be far beyond `position`. */
  readonly lastIndex: number;
  readonly point: Point;
  readonly isApp: boolean;
  /** A private copy without indexes. After many changes, await `store.file?.makeRoom()`. */
  readonly store: Store;
  /** The pieces of a backup of the store as it is at the call. */
  snapshot(): Iterable<Uint8Array>;
}

/** Where a replay ends. */
export interface Target {
  readonly at: Moment | undefined;
  readonly revision: number;
  /** For a time: the first write that is later. */
  readonly next: Point | null;
}

/**
 * Reads an archive, a backup or the folder of a stopped node, and changes none of them. Rejects
 * with an ArchiveError, a BackupError or a StoreError before `use` is called.
 */
export async function withPast<T>(
  from: string,
  options: PastOptions,
  use: (past: Past) => Promise<T>,
): Promise<T> {
  const source = await openSource(from, options.onWarning ?? noop, options.takesAll);
  const target = await targetOf(source, options);
  return withPrivateStore(async (store) => {
    const replay = new Replay(source, store, options);
    await reach(replay, target, options.onWarning ?? noop);
    return use({
      kind: source.kind,
      cluster: replay.cluster,
      position: replay.position,
      lastIndex: lastIndexOf(source.logs),
      point: replay.point,
      isApp: areKeysOfApp(replay.store.keys),
      store: replay.store,
      snapshot: () => replay.state.snapshot(),
    });
  });
}

/** Rejects with an ArchiveError if no files lead to the moment. */
export async function targetOf(source: Source, { at, onWarning }: PastOptions): Promise<Target> {
  const end = revisionAt(lastIndexOf(source.logs));
  const next =
    at && 'time' in at ? await firstWriteAfter(source, at.time, onWarning ?? noop) : null;
  const revision = at && 'revision' in at ? at.revision : next ? next.revision - 1 : end;
  const base = basesUpTo(source, revision).at(-1);
  if (base === undefined) {
    const oldest = await Promise.all(source.logs.map(firstRangeOf));
    const reason = oldest.some((range) => range !== undefined && range.last <= indexOf(revision))
      ? 'the file base-… before it has expired or is missing'
      : 'it is before the first snapshot';
    throw await notCovered(source, at, reason);
  }
  if (revision > end) throw await notCovered(source, at, 'it is after the end');
  const { last } = await reachFrom(source, base.index, indexOf(revision));
  if (revision <= revisionAt(last)) return { at, revision, next };
  const advice = `For the data before that, give --at ${revisionAt(last)}`;
  throw await notCovered(source, at, `${(await holeAfter(source, last)).text}. ${advice}`);
}

export function basesUpTo(source: Source, revision: number): Base[] {
  return basesOf(source).filter(({ index }) => revisionAt(index) <= revision);
}

/** Whether the entries after an older base lead to this one. */
async function isContinuation(source: Source, { index }: Base): Promise<boolean> {
  const older = basesUpTo(source, revisionAt(index - 1)).at(-1);
  return older !== undefined && (await reachFrom(source, older.index, index)).last >= index;
}

/** Begins with the newest base before the target, and tries older ones if that is not enough. */
export async function reach(
  replay: Replay,
  target: Target,
  warn: (text: string) => void,
): Promise<Base> {
  const { source } = replay;
  const damages: Error[] = [];
  let doubt: Error | null = null;
  let newer: Base | undefined;
  for (const base of basesUpTo(source, target.revision).reverse()) {
    if (newer && base.index < newer.index && !(await isContinuation(source, newer))) break;
    newer = base;
    try {
      await replay.load(base);
    } catch (error) {
      if (!isDamage(error)) throw error;
      damages.push(error);
      continue;
    }
    for (const { message } of damages.splice(0)) warn(`${message}. Read ${base.path}`);
    await replay.advance(target.revision).catch((error: unknown) => {
      if (isDamage(error)) {
        const reached = describePoint(replay.point);
        error.message += `. Use another copy, or read up to ${reached} with --at`;
      }
      throw error;
    });
    doubt = await doubtOf(replay, base, target);
    if (doubt === null) {
      const isDatedByBase = target.next !== null && replay.point.time === null && base.index > 0;
      if (isDatedByBase && !(await isContinuation(source, base))) {
        const taken = describePoint({ ...replay.point, time: base.time });
        warn(`This is the snapshot of ${taken}. If its node's clock was behind, it is too new.`);
      }
      return base;
    }
    if (replay.firstTime !== undefined) break;
  }
  throw damages[0] ?? (doubt as Error);
}

/** A time is covered if the last write is not later, and the next one is. Null: it is covered. */
export async function doubtOf(
  replay: Replay,
  base: Base,
  { at, next }: Target,
): Promise<ArchiveError | null> {
  if (at === undefined || 'revision' in at) return null;
  const { source, point, firstTime } = replay;
  if (firstTime !== undefined && point.time === null) {
    const text = 'an older leader has logged writes without a time, so give a revision';
    return notCovered(source, at, text);
  }
  const time = point.time ?? base.time;
  if (time > at.time) {
    const before = (await stretchesOf(source)).filter(({ last }) => last < base.index).at(-1);
    const first = next ? `the first write, ${describePoint(next)}` : 'the snapshot';
    return notCovered(
      source,
      at,
      before ? (await holeAfter(source, before.last)).text : `it is before ${first}`,
    );
  }
  if (next !== null || time === at.time) return null;
  const text = `the data ends at ${describePoint(point)}, and later writes may be missing`;
  return notCovered(source, at, `${text}. For that end, give --at ${point.revision}`);
}

async function notCovered(
  source: Source,
  at: Moment | undefined,
  reason: string,
): Promise<ArchiveError> {
  const moment = at ? describeMoment(at) : 'the end';
  const rest = `The ${source.kind} has ${await describeCoverage(source)}`;
  return new ArchiveError(source.path, `${moment} is not covered: ${reason}.\n${rest}`);
}
