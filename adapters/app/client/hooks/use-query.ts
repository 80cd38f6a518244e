import type { Observable } from 'rxjs';
import type { QueryState, Skippable } from './subscription.js';
import { keyOf, openQuery, useSubscription } from './subscription.js';

/**
 * Subscribes while the component is mounted, and again when the input is another one as JSON.
 * Queries that change together are rendered together. Pass the query itself, not a new function.
 *
 *     const { value: seats = [] } = useQuery(api.query.row, 'A');
 */
export function useQuery<Args extends unknown[], Value>(
  query: (...input: Args) => Observable<Value>,
  ...input: NoInfer<Args>
): QueryState<Value>;
/** With `skip` as an argument, it does not subscribe: `useQuery(api.query.row, row ?? skip)`. */
export function useQuery<Input extends unknown[], Value>(
  query: (...input: Input) => Observable<Value>,
  ...input: Skippable<NoInfer<Input>>
): QueryState<Value>;
export function useQuery<Args extends unknown[], Value>(
  query: (...input: Args) => Observable<Value>,
  ...input: Skippable<NoInfer<Args>>
): QueryState<Value> {
  return useSubscription(query, keyOf(input), () => openQuery(query, input as Args));
}
