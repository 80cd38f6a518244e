/** Removes the locks and tickets of crashed owners, whose names may never be requested again. */
import { catchError, concatMap, defer, EMPTY, from } from 'rxjs';
import { wholeState } from '../reducer/state/views.js';
import type { LockCommand, LockResult, Locks } from './locks.js';
import type { ReplicaPart } from './slices.js';
import { pathOf } from './slices.js';

const sweepEveryMs = 60_000;
export const sweepOwner = 'rxraft:sweep';

interface Sweep {
  readonly at: number;
  /** When this node first saw each renewal. */
  readonly seenAt: ReadonlyMap<number, number>;
}

/** Keyed by the `status$` of a replica, then by slice. */
const lastSweeps = new WeakMap<object, Map<string, Sweep>>();

/** Takes each expired lock, which fails if it was renewed meanwhile, and releases it. */
export function sweepIfDue(r: ReplicaPart<Locks, LockCommand, LockResult>): void {
  const sweeps = lastSweeps.get(r.status$) ?? new Map<string, Sweep>();
  const path = JSON.stringify(pathOf(r));
  const last = sweeps.get(path);
  const at = r.scheduler.now();
  if (last !== undefined && at - last.at < sweepEveryMs) return;
  const all = Object.entries(wholeState(r.state));
  const since = (renewed: number): number => last?.seenAt.get(renewed) ?? at;
  const seenAt = new Map(all.map(([, { renewed }]) => [renewed, since(renewed)]));
  lastSweeps.set(r.status$, sweeps.set(path, { at, seenAt }));
  from(all.filter(([, { renewed, forMs }]) => at - since(renewed) > forMs))
    .pipe(
      concatMap(([name, { renewed: expired }]) =>
        defer(() =>
          r.dispatch({ type: 'acquire', name, owner: sweepOwner, forMs: 1, expired }),
        ).pipe(
          concatMap((token) =>
            token === null ? EMPTY : r.dispatch({ type: 'release', name, token }),
          ),
        ),
      ),
      // The next sweep removes the rest.
      catchError(() => EMPTY),
    )
    .subscribe();
}
