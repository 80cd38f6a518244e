/** Says whose data a state of a hook has, so that no hook keeps it for another user. */
import { useSyncExternalStore } from 'react';
import { targetOf } from '../api.js';
import { userChanges } from '../user-changes.js';

export interface Owner {
  /** The client of a query, or a function of the program. Undefined: no hook has made the state. */
  readonly source: object | undefined;
  readonly userChanges: number;
}

const sources = new WeakMap<object, object>();

/** Notes that the state has data of this query. */
export function owned<State extends object>(state: State, query: object): State {
  sources.set(state, sourceOf(query));
  return state;
}

export function useUserChanges(): number {
  return useSyncExternalStore(onUserChange, countOfChanges, countOfChanges);
}

export function useOwner(state: object): Owner {
  return { source: sources.get(state), userChanges: useUserChanges() };
}

export function isSameOwner(one: Owner, other: Owner): boolean {
  return one.source === other.source && one.userChanges === other.userChanges;
}

function sourceOf(query: object): object {
  return targetOf(query)?.calls ?? query;
}

function countOfChanges(): number {
  return userChanges.count;
}

function onUserChange(listener: () => void): () => void {
  const subscription = userChanges.noticed$.subscribe(listener);
  return () => subscription.unsubscribe();
}
