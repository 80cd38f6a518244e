/** `rxraft/adapters/recipes/while-leader` of the first release. */
import type { Observable, ObservableInput } from 'rxjs';
import { distinctUntilChanged, EMPTY, map, switchMap } from 'rxjs';
import type { Term } from '../../../../lib/position.js';
import { stackSafe } from '../../../clock/stack-safe.js';
import type { Part } from '../../recipes/part.js';

export interface Leadership {
  readonly term: Term;
}

/** @deprecated Use `whileLeader` of `rxraft/recipes`. */
export function whileLeader<T>(
  node: Pick<Part<unknown, never, unknown>, 'status$'>,
  work: (leadership: Leadership) => ObservableInput<T>,
): Observable<T> {
  return node.status$.pipe(
    map(({ role, term }) => (role === 'leader' ? term : null)),
    distinctUntilChanged(),
    switchMap((term) => (term === null ? EMPTY : work({ term }))),
    stackSafe(),
  );
}
