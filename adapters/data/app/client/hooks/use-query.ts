import type { Observable } from 'rxjs';
import type { QueryState, Skippable } from './subscription.js';
import { keyOf, openQuery, useSubscription } from './subscription.js';

/**
 * Subscribes to a query while the component is mounted, and subscribes again when the JSON of the
 * input changes. Queries that change together are rendered together. After a `Refused`, the hook
 * stays subscribed, and has the value when the user gets the right.
 *
 * When the user loses that permission, `value` becomes undefined, and `error` is set again. Any
 * other error, whose code begins with `rxraft/`, ends the subscription. The hook subscribes again
 * when its query or input changes, or the component is mounted or shown again.
 *
 * An input that changes at each render, such as `Date.now()`, never loads. After 15 tries, the hook
 * has an `error` that says so, and warns in the console.
 *
 * In place of a query, you can pass any function that returns an Observable, if it stays the same
 * function between renders. To outlast a refusal, such a function must call
 * `withRefusals(api.query.name)(input)`, and pass on each `Refused` that this emits.
 *
 * @example
 * ```tsx
 * import type { Observable } from 'rxjs';
 * import { useQuery } from 'rxraft/react';
 *
 * declare const api: { query: { taken(row: string): Observable<string[]> } }; // from connect
 *
 * export function Taken({ row }: { row: string }) {
 *   const { value, error } = useQuery(api.query.taken, row);
 *   return <p>{value?.join() ?? error?.message ?? 'Loading'}</p>;
 * }
 * ```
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
