/** The jobs of the first release. Its logs need this reducer: today's has another state. */
import type { Observable, ObservableInput } from 'rxjs';
import { concatMap, EMPTY, from, mergeMap } from 'rxjs';
import { requireStorableName } from '../../../recipes/slices.js';
import type { Part } from '../../recipes/part.js';
import type { Slice } from '../../../recipes/slices.js';

export type Jobs = Readonly<Record<string, number>>;

export interface JobClaim {
  readonly job: string;
  readonly firing: number;
}

export const jobs: Slice<Jobs, JobClaim, boolean> = {
  initialState: {},
  reducer(state, { job, firing }) {
    requireStorableName(job);
    const newest = Object.hasOwn(state, job) ? state[job] : undefined;
    if (newest !== undefined && firing <= newest) return { state, result: false };
    return { state: { ...state, [job]: firing }, result: true };
  },
};

/** @deprecated For new data, use `runOnce` of `rxraft/recipes`. */
export function runOnce<T>(
  r: Part<Jobs, JobClaim, boolean>,
  job: string,
  firing$: Observable<number>,
  work: (firing: number) => ObservableInput<T>,
): Observable<T> {
  const isClaimed = (firing: number): Promise<boolean> =>
    r.dispatch({ job, firing }).catch(() => false);
  return firing$.pipe(
    concatMap(async (firing) => ((await isClaimed(firing)) ? firing : null)),
    mergeMap((firing) => (firing === null ? EMPTY : from(work(firing)))),
  );
}
