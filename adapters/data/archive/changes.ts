/** All changes between two moments. */
import { noop } from 'rxjs';
import type { Change, Key, Store } from '../store/internal.js';
import { revisionAt } from '../store/internal.js';
import { holeAfter } from './holes.js';
import type { Moment, Point } from './moment.js';
import { describeMoment, describePoint, firstWriteAfter } from './moment.js';
import { openSource } from './open-source.js';
import type { Target } from './past.js';
import { doubtOf, reach, targetOf } from './past.js';
import { withPrivateStore } from './private-state.js';
import type { PastOptions } from './replay.js';
import { Replay } from './replay.js';
import type { Source } from './source.js';
import { ArchiveError, basesOf, lastIndexOf } from './source.js';
import { describeEnds, indexOf, reachFrom } from './stretches.js';

export interface ChangeOptions extends PastOptions {
  /** Changes after this moment count. Default: the beginning of the source. */
  readonly since?: Moment | undefined;
}

/** One revision. Each key has one change, from before that revision to after it. */
export interface Write {
  readonly point: Point;
  readonly changes: readonly Change[];
}

export interface ChangeReader {
  /** Gets the data at `since`. */
  begin?(store: Store): void;
  isWanted(key: Key): boolean;
  /** Gets the writes of one log entry, and the data after them. Both are valid until it settles. */
  onWrites(writes: readonly Write[], store: Store): Promise<void>;
}

export interface ChangesRead {
  readonly start: Point;
  readonly end: Point;
  /** The data at `end`. */
  readonly store: Store;
}

/**
 * Reports the oldest change first, and keeps none. Rejects like `withPast`. If the source has a gap
 * between the two moments, it rejects before it reports a change.
 */
export async function withChanges<T>(
  from: string,
  options: ChangeOptions,
  reader: ChangeReader,
  use: (read: ChangesRead) => Promise<T>,
): Promise<T> {
  const warn = options.onWarning ?? noop;
  const source = await openSource(from, warn);
  const end = await targetOf(source, options);
  if (basesOf(source).every(({ index }) => index >= lastIndexOf(source.logs))) {
    const text = `this ${source.kind} has only one moment, and so no changes: read an archive`;
    throw new ArchiveError(source.path, text);
  }
  const start = await startOf(source, end, options);
  await requireAllBetween(source, start, end);
  return withPrivateStore(async (store) => {
    const replay = new Replay(source, store, options);
    const base = await reach(replay, start, warn);
    const first = { revision: start.revision, time: replay.point.time };
    reader.begin?.(replay.store);
    const writes: Write[] = [];
    replay.commit$.subscribe((commit) => {
      const changes = netChanges(commit.changes.filter(({ key }) => reader.isWanted(key)));
      if (changes.length > 0) writes.push({ point: replay.point, changes });
    });
    const report = async (): Promise<void> => {
      if (writes.length > 0) await reader.onWrites(writes.splice(0), replay.store);
    };
    replay.onEntry = report;
    await replay.advance(end.revision);
    await report();
    const doubt = await doubtOf(replay, base, end);
    if (doubt !== null) throw doubt;
    const last = replay.point.revision > first.revision ? replay.point : first;
    return use({ start: first, end: last, store: replay.store });
  });
}

export function describeChanges({ start, end }: Pick<ChangesRead, 'start' | 'end'>): string {
  return `after ${describePoint(start)} up to ${describePoint(end)}`;
}

async function startOf(source: Source, end: Target, options: ChangeOptions): Promise<Target> {
  const { since } = options;
  const bases = basesOf(source);
  if (since === undefined) {
    // The entries after the oldest bases may have expired before them.
    for (const { index, time } of bases) {
      const { last } = await reachFrom(source, index, indexOf(end.revision));
      const isLast = revisionAt(last) >= end.revision;
      if (!isLast && (await holeAfter(source, last)).kind === 'expired') continue;
      if (index > 0) {
        const point = describePoint({ revision: revisionAt(index), time });
        options.onWarning?.(`the ${source.kind} has no changes before ${point}.`);
      }
      return afterEntry(index);
    }
    return end;
  }
  if (bases[0]?.index === 0 && (await isBeforeAllWrites(source, since, end))) return afterEntry(0);
  const start = await targetOf(source, { ...options, at: since });
  if ('time' in since && start.next === null) {
    const text = `no write is later than --since ${describeMoment(since)}: check the time zone`;
    throw new ArchiveError(source.path, `${text}.\nThe ${source.kind} has ${describeEnds(source)}`);
  }
  if (start.revision <= end.revision) return start;
  const text = `--since must be before --at, but ${describeMoment(since)} is later`;
  throw new ArchiveError(source.path, text);
}

/** For a source that begins with the first log entry, before which nothing has changed. */
async function isBeforeAllWrites(source: Source, since: Moment, end: Target): Promise<boolean> {
  if ('revision' in since) return since.revision < revisionAt(0);
  // Only the files of an archive have times in their names.
  if (source.kind === 'folder') {
    return since.time < ((await firstWriteAfter(source, 0, noop))?.time ?? 0);
  }
  return since.time < (await reachFrom(source, 0, indexOf(end.revision))).earliest;
}

function afterEntry(index: number): Target {
  return { at: undefined, revision: revisionAt(index), next: null };
}

async function requireAllBetween(source: Source, start: Target, end: Target): Promise<void> {
  const first = indexOf(start.revision + 1) - 1;
  const { last } = await reachFrom(source, first, indexOf(end.revision));
  if (end.revision <= revisionAt(last)) return;
  const next = basesOf(source).find(({ index }) => index > last);
  const after = next ? `, or those after it with --since ${revisionAt(next.index)}` : '';
  throw new ArchiveError(
    source.path,
    `changes are missing: ${(await holeAfter(source, last)).text}. ` +
      `Read the changes before that with --at ${revisionAt(last)}${after}`,
  );
}

/** A transaction can write one key several times, and can delete a key that it has created. */
function netChanges(changes: readonly Change[]): Change[] {
  const byKey = new Map<Key, Change>();
  for (const { key, old, value } of changes) {
    const first = byKey.get(key);
    byKey.set(key, { key, old: first ? first.old : old && new Uint8Array(old), value });
  }
  return [...byKey.values()].filter(({ old, value }) => old !== null || value !== null);
}
