/**
 * Saves the state of a node that finds damage on its disk while it sends old data to a follower.
 */
import type { MonoTypeOperatorFunction, SchedulerLike } from 'rxjs';
import { catchError, concatWith, defer, EMPTY, ignoreElements, throwError, timeout } from 'rxjs';
import { StoreError } from '../../../storage/index.js';
import type { SavedState, Snapshots } from './snapshots.js';

/** The damaged disk may hang. */
const rescueTimeoutMs = 60_000;

/**
 * Delays a StoreError of the network until the disk has a new snapshot, because the state in memory
 * may be the only good copy. The network has ended by then, so the others elect a leader meanwhile.
 */
export function rescueState<T>(
  snapshots: Pick<Snapshots<unknown, unknown>, 'isCurrent' | 'take'>,
  saved: Pick<SavedState<unknown>, 'save'>,
  scheduler: SchedulerLike,
): MonoTypeOperatorFunction<T> {
  return catchError((error: unknown) => {
    if (!(error instanceof StoreError)) throw error;
    return defer(() => saveAgain(snapshots, saved)).pipe(
      timeout(rescueTimeoutMs, scheduler),
      ignoreElements(),
      catchError(() => EMPTY),
      concatWith(throwError(() => error)),
    );
  });
}

export function saveAgain(
  snapshots: Pick<Snapshots<unknown, unknown>, 'isCurrent' | 'take'>,
  saved: Pick<SavedState<unknown>, 'save'>,
): Promise<unknown> {
  // The core takes no second snapshot at one index. Saving the same pieces replaces their file.
  return snapshots.isCurrent ? saved.save() : snapshots.take();
}
