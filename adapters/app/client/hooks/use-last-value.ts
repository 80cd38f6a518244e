import { useEffect, useRef } from 'react';
import type { QueryState } from './subscription.js';

/**
 * Keeps the last value while a new input loads. An error or `skip` clears the kept value, but a
 * new client does not. If the user can change without a page load, give the component a `key`.
 *
 *     const { value: hits, isLoading } = useLastValue(useQuery(api.query.search, text));
 */
export function useLastValue<State extends QueryState<unknown>>(state: State): State {
  const last = useRef(state.value);
  useEffect(() => {
    if (!state.isLoading) last.current = state.value;
  });
  return state.isLoading ? { ...state, value: last.current } : state;
}
