/** A start from the file does not load the snapshot, so its damage would show only in a rebuild. */
import type { Observable } from 'rxjs';
import {
  catchError,
  defer,
  EMPTY,
  finalize,
  ignoreElements,
  repeat,
  switchMap,
  takeWhile,
  timer,
} from 'rxjs';
import { isSnapshotLost } from '../../../codec/internal.js';
import { errorMessage } from '../../../errors.js';
import type { NodeParts } from '../node-parts.js';
import type { ReplicaStore } from '../options.js';
import { saveAgain } from '../state/rescue.js';
import type { SavedState, Snapshots } from '../state/snapshots.js';

/** After each piece. That limits the check to about 50 MB a second. */
const pauseMs = 5;

/** Reads the snapshot slowly, and writes a new one if it is damaged. */
export function checkSnapshot<S>(
  { options: { id, machine }, upkeep, tracker }: NodeParts,
  store: ReplicaStore<S>,
  { snapshots, saved }: { snapshots: Snapshots<Uint8Array, S>; saved: SavedState<S> },
): Observable<never> {
  const { snapshot } = store.recovered;
  if (snapshot === null) return EMPTY;
  const pieces = store.snapshots.read(snapshot.data)[Symbol.asyncIterator]();
  const read$ = defer(() => pieces.next()).pipe(
    repeat({ delay: () => timer(pauseMs, upkeep) }),
    takeWhile(({ done }) => done !== true),
    finalize(() => void pieces.return?.().catch(() => undefined)),
  );
  return tracker.loaded$.pipe(
    switchMap(() => read$),
    catchError((error: unknown) => {
      if (!isSnapshotLost(error)) return EMPTY;
      machine.warn(`${id} replaces its damaged snapshot: check the disk`);
      return saveAgain(snapshots, saved).catch((cause: unknown) => {
        machine.warn(`${id} has no intact snapshot (${errorMessage(cause)}): run rxraft snapshot`);
      });
    }),
    ignoreElements(),
  );
}
