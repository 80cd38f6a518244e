import { useEffect, useRef } from 'react';
import { isSameOwner, useOwner } from './owner.js';
import type { QueryState } from './subscription.js';

/**
 * Keeps the last value while a new input loads. An error, `skip`, another client or another user
 * clears the kept value.
 *
 *     const { value: hits, isLoading } = useLastValue(useQuery(api.query.search, text));
 */
export function useLastValue<State extends QueryState<unknown>>(state: State): State {
  const { value, isLoading } = state;
  const owner = useOwner(state);
  const last = useRef({ value, owner });
  // A closed client keeps its last state, which must not pass for that of the next user.
  useEffect(() => {
    if (!isLoading) last.current = { value, owner };
  }, [value, isLoading, owner.source]);
  if (!isLoading || !isSameOwner(last.current.owner, owner)) return state;
  return { ...state, value: last.current.value };
}
