/** All versions of one key. */
import { noop } from 'rxjs';
import type { Key } from '../store/internal.js';
import { areKeysOfApp, revisionOf, valueOf } from '../store/internal.js';
import { HoleError } from './holes.js';
import type { Point } from './moment.js';
import { openSource } from './open-source.js';
import { basesUpTo, doubtOf, targetOf } from './past.js';
import { withPrivateStore } from './private-state.js';
import type { PastOptions } from './replay.js';
import { isDamage, Replay } from './replay.js';
import type { Base } from './source.js';

export type Version =
  | {
      readonly type: 'version';
      readonly point: Point;
      /** Null: the key was deleted. */
      readonly value: Uint8Array | null;
      readonly isApp: boolean;
      /** It was written at an unknown time, before the part that the source covers. */
      readonly isFromBase: boolean;
      /** The value that the key `beside` of the options had with this version, if any. */
      readonly beside?: Uint8Array;
    }
  /** Versions may be missing here. `isFault`: a file is missing or damaged. */
  | { readonly type: 'gap'; readonly text: string; readonly isFault: boolean };

/** Reports the oldest first. Resolves with the point reached, or rejects like `withPast`. */
export async function readVersions(
  from: string,
  key: Key,
  options: PastOptions & { readonly beside?: Key | undefined },
  onVersion: (version: Version) => Promise<void> | void,
): Promise<Point> {
  const source = await openSource(from, options.onWarning ?? noop);
  const target = await targetOf(source, options);
  const bases = basesUpTo(source, target.revision);
  return withPrivateStore(async (store) => {
    const replay = new Replay(source, store, options);
    const found: Version[] = [];
    /** Of the last version. Null: the key is absent. */
    let lastRevision: number | null = null;
    const add = (point: Point, bytes: Uint8Array | null, isFromBase: boolean): void => {
      const value = bytes && new Uint8Array(bytes);
      const other = options.beside === undefined ? null : replay.store.keys.get(options.beside);
      found.push({
        type: 'version',
        point,
        value,
        isApp: areKeysOfApp(replay.store.keys),
        isFromBase,
        ...(other && { beside: new Uint8Array(valueOf(other)) }),
      });
      lastRevision = value && point.revision;
    };
    const report = async (): Promise<void> => {
      for (const version of found.splice(0)) await onVersion(version);
    };
    const readFrom = async (base: Base): Promise<void> => {
      await replay.load(base);
      const record = replay.store.keys.get(key);
      const revision = record && revisionOf(record);
      const point = { revision: revision ?? replay.point.revision, time: null };
      if (revision !== lastRevision) add(point, record && valueOf(record), true);
      await report();
      await replay.advance(target.revision);
    };
    replay.onEntry = report;
    replay.commit$.subscribe(({ changes }) => {
      const change = changes.filter((each) => each.key === key).at(-1);
      if (change !== undefined) add(replay.point, change.value, false);
    });
    let fault: unknown;
    for (const base of bases) {
      if (base.index <= replay.position.index && replay.point.revision > 0) continue;
      try {
        await readFrom(base);
      } catch (error) {
        if (!isDamage(error)) throw error;
        const isFault = !(error instanceof HoleError) || error.hole.kind === 'fault';
        found.push({ type: 'gap', text: error.message, isFault });
        fault = error;
        continue;
      }
      fault = await doubtOf(replay, base, target);
      if (fault === null) return replay.point;
      break;
    }
    throw fault;
  });
}
